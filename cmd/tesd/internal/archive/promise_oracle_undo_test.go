package archive_test

import (
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// undo changes a book as an undo to its time must change the registry. later is the same book at the end of the backup.
func (b *book) undo(later *book) {
	b.story = append(slices.Clip(later.story), event{undoneTo: b.revision})
	b.revision, b.oldest = later.revision, later.oldest
	b.doubted = later.doubted
	maps.DeleteFunc(b.keys, func(key string, job uint64) bool { return later.keys[key] != job }) // a Reuse has ended its reservation
	kept := b.clone()
	for i := range b.versions {
		if !b.versions[i].freed {
			b.revisit(&b.versions[i], &later.versions[i], kept, later)
		}
	}
	for i := range later.versions {
		if isLater := i >= len(kept.versions); isLater || !later.versions[i].freed {
			b.withhold(&later.versions[i], kept, later)
		}
	}
}

// revisit notes what happened later to a version that was already taken. Only a release keeps its facts, so that a wrong correction
// can be undone.
func (b *book) revisit(v, end *version, kept, later *book) {
	wasPublished := v.state == pending && end.state != pending
	switch {
	case end.givenAway, end.freed && v.state == pending && !end.unsure: // for a reservation, freeing suffices
		b.counts["versions that their job has lost"]++
		v.lost = true
		b.dropKeys(v.job)
	case end.freed && (end.unsure || later.timesHad(v.id, v.text) > 1): // after a merge, it may count as lost
		v.mayBeLost = true
		b.dropKeys(v.job)
	}
	v.protected = v.protected || end.protected || wasPublished || v.lost
	switch v.state {
	case pending:
		v.takeLatestFacts(end, kept, later)
	case reverted: // it is not released, but it has been
		v.unsure = v.unsure || end.freed || end.facts != v.facts
	}
}

// withhold keeps a version taken under every id of its entity, because the book may not know that those belong together.
func (b *book) withhold(end *version, kept, later *book) {
	family := later.family(end.id)
	isOld := slices.ContainsFunc(family, func(id string) bool {
		return slices.ContainsFunc(kept.holders(id, end.text), func(v *version) bool { return v.state != pending })
	})
	for _, id := range family {
		if b.holders(id, end.text) == nil {
			v := version{id: id, text: end.text, state: pending, protected: true, unsure: isOld}
			v.takeLatestFacts(end, kept, later)
			b.versions = append(b.versions, v)
			b.counts["withheld versions"]++
		}
	}
}

// takeLatestFacts takes the facts of the same version at the end, or of its successor if it was freed.
func (v *version) takeLatestFacts(end *version, kept, later *book) {
	latest := later.named(v.id, v.text)
	isOfMergedEntity := latest != end && !end.freed
	if latest == nil || latest.unsure || isOfMergedEntity || latest.text != v.text { // an undo keeps each spelling apart
		v.unsure = true
		return
	}
	v.facts, v.described = latest.facts, latest.described
	if id, text, ok := strings.Cut(v.contents, "@"); ok && len(later.family(id)) > 1 { // teams store only one pin
		switch holders := kept.idsWithRelease(later.named(id, text), later); {
		case len(holders) != 1:
			v.unsure = true
		case !slices.Contains(kept.family(id), holders[0]):
			v.contents = holders[0] + "@" + text
			kept.counts["pins that got another id"]++
		}
	}
}

// idsWithRelease returns the ids that may have a release of the later book after an undo to this one, and the suggested commands.
func (b *book) idsWithRelease(release *version, later *book) []string {
	if release == nil || release.unsure {
		return nil
	}
	for _, v := range b.holders(release.id, release.text) {
		if v.id == release.id && v.state != pending {
			return []string{v.id}
		}
	}
	if own := b.living(b.family(release.id)); len(own) > 0 {
		return own
	}
	return b.living(later.family(release.id))
}

// noteExtras reads which other versions an undo keeps taken. It may keep more than it has to.
func (b *book) noteExtras(r fsm.Registry, later *book) {
	for _, id := range later.ids() {
		for _, info := range listing(r, id) {
			if b.holders(id, info.Version) == nil {
				b.versions = append(b.versions, version{id: info.EntityID, text: info.Version, state: pending, unsure: true})
			}
		}
	}
}

// timesHad counts how often an entity has had a version or one like it, including those that were freed.
func (b *book) timesHad(id, text string) (n int) {
	for _, v := range b.versions {
		if slices.Contains(b.family(id), v.id) && public(v.text) == public(text) {
			n++
		}
	}
	return n
}

// noteDeletedIDs reads at which versions an undo has left the ids that do not exist. An entity may continue there, so it must be a
// version that the entity had. An entity that was simply created later must be left at its first one.
func (b *book) noteDeletedIDs(r fsm.Registry, later *book) {
	for _, id := range later.ids() {
		old, wasKnown := b.places[id]
		if old.exists {
			continue
		}
		e, ok := r.LastState(id)
		if !ok {
			b.find(id, "the later id %s is unknown", id)
			continue
		}
		text := e.CurrentVersion
		if text == old.version {
			continue
		}
		b.places[id] = place{version: text}
		own := slices.DeleteFunc(later.of(id), func(v *version) bool { return v.id != id })
		isPlain := !wasKnown && len(later.family(id)) == 1
		switch {
		case later.timesHad(id, text) == 0:
			b.find(id, "%s counts as deleted at %s, which it never had", id, text)
		case isPlain && text != own[0].text:
			b.find(id, "%s counts as deleted at %s, but its first version was %s", id, text, own[0].text)
		}
		for _, info := range listing(r, id) {
			if info.Version == text && info.State == fsm.VersionReleased {
				b.change(id, text, func(v *version) { v.state = released })
			}
		}
	}
}
