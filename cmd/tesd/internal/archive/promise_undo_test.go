package archive_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/restore"
	"github.com/tesd/tesd/fsm"
)

// An undoing is an undo that has seen the log.
type undoing struct {
	*fsm.Undo
	view   fsm.View // on whose backup it is finished
	truths []truth  // from the kept state to the end of the backup
	kept   *oracle  // of the first truth
	hasGap bool     // the undo has not seen all truths

	only       []string // the registries that go back; nil for the whole cluster
	toDeletion bool     // each of them goes back to just before its deletion, and not to the first truth

	run *restore.Report // the same undo by restore.Run, which is then checked instead; may be nil
}

// result returns the state and the report of the finished undo.
func (u undoing) result(clusterID string) (fsm.View, fsm.Undone) {
	if u.run != nil {
		return u.run.View, *u.run.Undone
	}
	m := must(fsm.Restore(backupOf(u.view)))
	report := must(u.Finish(m, clusterID, u.end().Stamp()))
	return m.View(), report
}

func (u undoing) end() fsm.View { return u.truths[len(u.truths)-1].view }

// lastState returns a registry as it was at the end of the backup, or just before its deletion.
func (u undoing) lastState(id string) fsm.Registry {
	for _, t := range slices.Backward(u.truths) {
		if r, ok := t.view.Registry(id); ok {
			return r
		}
	}
	panic("registry " + id + " has never existed")
}

// finish finishes an undo, checks its result, and continues the game there.
func (g *game) finish(u undoing) {
	view, report := u.result(fmt.Sprint("cluster-", g.random.Uint64()))
	m := upgraded(view)
	restored, later := m.View(), u.kept.after(u.truths[1:])
	if u.only == nil {
		g.start(m, g.expectAll(u, restored, later, report))
	} else {
		g.start(m, g.expectOnly(u, restored, later, report))
	}
	g.oracle.checkListings(restored)
	if g.chance(3) { // it is slow, and the listings show most of what it finds
		g.oracle.askAgain(machineOf(restored))
	}
	if !u.toDeletion && !g.chance(4) {
		g.redo(u, later, report)
	}
}

// expectAll returns the oracle for an undo of the whole cluster, and checks what the oracle does not know.
func (g *game) expectAll(u undoing, restored fsm.View, later *oracle, report fsm.Undone) *oracle {
	g.counts["undos"]++
	g.checkCredentials(restored, u.truths)
	o := u.kept.after(nil)
	for _, id := range slices.Sorted(maps.Keys(later.books)) {
		if _, existed := u.truths[0].view.Registry(id); existed || !later.books[id].deleted {
			g.takeBack(o.book(id), u, restored, later, report)
		} else {
			o.book(id).deleted = true
			g.checkRetired(restored, id)
		}
	}
	return o
}

// takeBack turns the book of a kept registry into that of the restored one, which must have the same entities.
func (v *verdict) takeBack(b *book, u undoing, restored fsm.View, later *oracle, report fsm.Undone) {
	end := later.book(b.id)
	b.undo(end)
	b.doubted = b.doubted || v.isDoubted(b.id, u, report)
	if got, want := entitiesOf(restored, b.id), entitiesOf(u.truths[0].view, b.id); got != want {
		v.find("the undo gives registry %s the entities %s, want %s", b.id, got, want)
	}
	if r, ok := restored.Registry(b.id); ok {
		b.noteExtras(r, end)
		b.noteDeletedIDs(r, end)
		b.checkCounter(restored, end)
	}
}

// checkCounter checks that the counter continues above its last number, even if it has skipped some.
func (b *book) checkCounter(restored fsm.View, later *book) {
	plan, refusal := restored.Plan(system(b.id, fsm.Bump{EntityID: counter, Scope: fsm.Next}))
	last, err := strconv.Atoi(later.places[counter].version)
	if refusal != nil || err != nil || b.doubted { // the registry is frozen, or has no counter
		return
	}
	if next := must(strconv.Atoi(plan.Changes[0].NewVersion)); next <= last {
		b.find(counter, "the counter was at %d, but continues with %d after the undo", last, next)
	}
}

// isDoubted reports whether an undo says that it may have lost versions of a registry, which only a gap can excuse.
func (v *verdict) isDoubted(id string, u undoing, report fsm.Undone) bool {
	for _, doubt := range report.Doubts {
		switch {
		case !u.hasGap:
			v.find("the log has no gap, but the undo has a doubt: %s", doubt)
		case strings.Contains(doubt, "registry "+id+" was deleted during a gap"), strings.Contains(doubt, "registry "+id+", so versions"):
			v.counts["registries with doubts"]++
			return true
		}
	}
	return false
}

func (v *verdict) checkRetired(restored fsm.View, id string) {
	if !slices.Contains(restored.DeletedRegistries(), id) {
		v.find("the id of the deleted registry %s can be used again", id)
	}
}

func entitiesOf(view fsm.View, id string) string {
	var text []byte
	if r, ok := view.Registry(id); ok {
		for e := range r.Entities("") {
			text = e.AppendJSON(text)
		}
	}
	return string(text)
}

func (v *verdict) checkCredentials(restored fsm.View, truths []truth) {
	kept, last := truths[0].view, truths[len(truths)-1].view
	if restored.Cluster().KeyID != last.Cluster().KeyID || len(restored.ReplacedKeys()) != len(last.ReplacedKeys()) {
		v.find("a signing key was revived")
	}
	callers := []fsm.Caller{{}}
	for _, g := range kept.Grants() {
		if g.Name != fsm.Anonymous {
			callers = append(callers, fsm.Caller{Actor: g.Name, Grant: g.Number})
		}
	}
	for _, who := range callers {
		for _, verb := range []fsm.Verb{fsm.VerbRead, fsm.VerbBump, fsm.VerbAdmin} {
			may := func(view fsm.View) bool { return view.Authorize(who, 0, verb, "") == nil }
			wasEverRefused := slices.ContainsFunc(truths, func(t truth) bool { return !may(t.view) })
			if may(restored) && !(may(kept) && may(last)) {
				v.find("the permission %s of %+v was revived", verb, who)
			} else if !may(restored) && !wasEverRefused {
				v.find("the permission %s of %+v was lost", verb, who)
			}
		}
	}
}
