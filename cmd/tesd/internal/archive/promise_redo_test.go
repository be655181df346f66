package archive_test

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
)

// redo runs the commands that an undo suggests, as the manual says, and checks that the later releases are back.
func (g *game) redo(u undoing, later *oracle, report fsm.Undone) {
	undone := slices.DeleteFunc(g.oracle.existing(), func(b *book) bool { return u.only != nil && !slices.Contains(u.only, b.id) })
	for _, b := range undone {
		g.run(system(b.id, fsm.Freeze{}))
	}
	for _, v := range report.Reverted {
		g.revert(v)
	}
	for _, b := range undone {
		b.checkRenames(g.machine.View(), u.kept.book(b.id), later.book(b.id))
	}
	for _, v := range report.Released {
		g.record(v, u.lastState(v.RegistryID))
	}
	for _, b := range undone {
		b.checkReleasesAreBack(u.kept.book(b.id), later.book(b.id))
	}
	g.oracle.checkListings(g.machine.View())
}

// revert may be refused, for example if the history has dropped the release.
func (g *game) revert(v fsm.UndoneVersion) {
	r, _ := g.machine.View().Registry(v.RegistryID)
	for _, info := range listing(r, v.EntityID) {
		if info.Version == v.Version && g.run(system(v.RegistryID, fsm.Revert{Revision: info.Revision})).Refusal == nil {
			g.counts["repeated reverts"]++
			return
		}
	}
}

// record first creates the entity again if it must, and repeats a change of its scheme.
func (g *game) record(v fsm.UndoneVersion, end fsm.Registry) {
	last, _ := end.LastState(end.Family(v.EntityID)[0])
	if v.DeletedAt != "" {
		g.run(system(v.RegistryID, fsm.Apply{Entities: []fsm.Entity{entity(v.EntityID, last.Scheme, v.DeletedAt)}}))
	}
	r, _ := g.machine.View().Registry(v.RegistryID)
	if e, ok := r.Entity(v.EntityID); ok && e.Scheme == "" && last.Scheme != "" {
		e.Scheme = last.Scheme
		g.run(system(v.RegistryID, fsm.Put{Entity: e}))
	}
	g.run(system(v.RegistryID, fsm.Record{Versions: []fsm.Recorded{{EntityID: v.EntityID, Version: v.Version, ReleasedAt: v.ReleasedAt}}}))
}

// checkReleasesAreBack looks for each later release under the ids that its entity had at the time of the undo. If it did not exist
// then, its id at the end counts. An entity that it was later merged with must not get the release. The listings show afterwards
// whether the release has its facts.
func (b *book) checkReleasesAreBack(kept, later *book) {
	for _, end := range later.where(func(v *version) bool { return v.state == released && later.isSure(v) }) {
		ids := kept.living(later.family(end.id))
		if len(ids) == 0 {
			ids = later.living(later.family(end.id))
		}
		wasNotPending := func(id string) bool {
			return slices.ContainsFunc(kept.alike(id, end.text), func(v *version) bool { return v.state != pending })
		}
		own := kept.family(end.id)
		if renamed := kept.living(end.family); len(kept.living(own)) == 0 && len(renamed) == 1 { // the id itself came later
			own = renamed
		}
		hasOwner := wasNotPending(end.id) || len(kept.living(own)) > 0
		for _, id := range ids {
			v := b.named(id, end.text)
			switch {
			case v == nil || v.unsure || wasNotPending(id):
			case hasOwner && !slices.Contains(own, id):
				if v.state == released {
					b.find(id, "the suggested commands give %s the release %s of %s", id, end.text, end.id)
				}
			case v.state == released:
				b.counts["releases that came back"]++
			case !strings.ContainsAny(end.text, "r+"): // the present scheme may be unable to read a pre-release or a local version
				b.find(id, "the suggested commands do not bring back %s %s", id, end.text)
			}
		}
	}
}

// checkRenames checks that repeating a later rename would not move the entity, after the later reverts were repeated.
func (b *book) checkRenames(view fsm.View, kept, later *book) {
	for _, old := range kept.living(kept.ids()) {
		family := later.family(old)
		isMerged := slices.ContainsFunc(family, func(id string) bool {
			_, wasKnown := kept.places[id]
			wasCreated := slices.ContainsFunc(later.versions, func(v version) bool { return v.id == id && v.isFirst })
			return (wasKnown || wasCreated) && !slices.Contains(kept.family(old), id)
		})
		for _, id := range family {
			if _, wasKnown := kept.places[id]; wasKnown || isMerged {
				continue
			}
			renamed := entity(id, "", "")
			renamed.Formerly = &old
			plan, refusal := view.Plan(system(b.id, fsm.Apply{Entities: []fsm.Entity{renamed}, Delete: []string{old}}))
			if refusal != nil { // it has children
				continue
			}
			b.counts["repeated renames"]++
			if from, to := b.places[old].version, plan.Changes[0].NewVersion; from != to {
				b.find(old, "renaming %s to %s again would move it from %s to %s", old, id, from, to)
			}
		}
	}
}
