package archive_test

import (
	"slices"

	"github.com/tesd/tesd/fsm"
)

// listing returns the versions that a reader sees for an entity.
func listing(r fsm.Registry, id string) (all []fsm.VersionInfo) {
	for info, err := range r.Versions(fsm.VersionFilter{EntityID: id, Details: true}) {
		all = append(all, must(info, err))
	}
	return all
}

func stateOf(info fsm.VersionInfo) state {
	switch info.State {
	case fsm.VersionReleased:
		return released
	case fsm.VersionReverted:
		return reverted
	}
	return pending
}

func factsOf(info fsm.VersionInfo) facts {
	if info.Details == nil {
		return facts{ref: info.Ref}
	}
	var pins fsm.Contents
	for _, r := range info.Details.Requires {
		pins = append(pins, fsm.EntityVersion{EntityID: r.Name, Version: r.Range})
	}
	return facts{ref: info.Ref, commit: info.Details.Commit, contents: contentsText(pins), notes: info.Details.Notes}
}

// checkListings checks that readers see every version of the oracle, with its state and its facts.
func (o *oracle) checkListings(view fsm.View) {
	for _, b := range o.existing() {
		r, ok := view.Registry(b.id)
		if !ok {
			b.find("", "nothing is left")
			continue
		}
		if r.Revision() < b.revision && !r.Skipped(b.revision) {
			b.find("", "the number %d is free again", b.revision)
		}
		b.oldest = max(b.oldest, r.OldestRevision())
		for _, id := range b.ids() {
			if id != b.family(id)[0] { // each id lists the versions of all
				continue
			}
			listed := listing(r, id)
			for _, v := range b.of(id) {
				b.checkListed(v, listed)
			}
		}
	}
}

func (b *book) checkListed(v *version, listed []fsm.VersionInfo) {
	i := slices.IndexFunc(listed, func(info fsm.VersionInfo) bool { return info.Version == v.text })
	if i < 0 {
		i = slices.IndexFunc(listed, func(info fsm.VersionInfo) bool { return spelling(info.Version) == spelling(v.text) })
	}
	if i < 0 {
		b.find(v.id, "%s %s is no longer listed", v.id, v.text)
		return
	}
	if !b.isSure(v) {
		b.counts["listed versions with open facts"]++
		return
	}
	b.counts["listed versions with known facts"]++
	if got := stateOf(listed[i]); got != v.state {
		b.find(v.id, "%s %s is %s, want %s", v.id, v.text, got, v.state)
	}
	got, want := factsOf(listed[i]), v.facts
	if got.notes == "" && v.described < b.oldest {
		want.notes = ""
	}
	if got != want {
		b.find(v.id, "%s %s has the facts %+v, want %+v", v.id, v.text, got, want)
	}
}

// askAgain tries to get each version of the oracle once more, in each scheme. It works on a machine that nobody else uses.
func (o *oracle) askAgain(m *fsm.Machine) {
	for _, b := range o.existing() {
		execute(m, system(b.id, fsm.Freeze{}))
		for _, id := range b.ids() {
			if r, ok := m.View().Registry(b.id); ok && r.Family(id)[0] == id { // a former id gets no versions
				b.askFor(m, id)
			}
		}
	}
}

// askFor tries to create an entity at each of its versions, unless it exists. It then tries bumps from below.
func (b *book) askFor(m *fsm.Machine, id string) {
	schemes, lowest := []string{"semver", "pep440"}, "0.0.0"
	if id == counter {
		schemes, lowest = []string{"counter"}, ""
	}
	ask := func(request func(text string) fsm.Op) {
		view := m.View()
		for _, v := range b.of(id) {
			op := request(v.text)
			if _, refusal := view.Plan(system(b.id, op)); refusal != nil {
				b.counts["refused with "+string(refusal.Code)]++
			} else {
				b.find(id, "%s %s would be handed out again by a %T", id, v.text, op)
			}
		}
	}
	at := b.places[id]
	for _, scheme := range schemes {
		if !at.exists {
			ask(func(text string) fsm.Op {
				if public(text) == public(at.version) { // the entity may continue there
					text = ""
				}
				return fsm.Apply{Entities: []fsm.Entity{entity(id, scheme, text)}}
			})
		}
	}
	for _, scheme := range schemes {
		if execute(m, system(b.id, fsm.Apply{Entities: []fsm.Entity{entity(id, scheme, at.version)}})).Refusal == nil {
			ask(func(text string) fsm.Op { return fsm.Bump{EntityID: id, Version: text, From: lowest} })
		}
	}
}
