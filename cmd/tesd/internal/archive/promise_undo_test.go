package archive_test

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/fsm"
)

// checkUndo finishes an undo, and then tries to get back what it must keep. truths begins with the kept state.
func (d *disaster) checkUndo(r *archive.Replayed, truths []truth) {
	m := must(fsm.Restore(backupOf(r.View)))
	if d.bug.unseen != nil {
		r.Undo = faultyUndo(truths, d.bug.unseen)
	}
	doubts := strings.Join(must(r.Undo.Finish(m, "undone", 0)).Doubts, "\n")
	if doubts != "" {
		d.counts["undos with doubts"]++
		if !d.hasGap(r.Index, truths[len(truths)-1].view.Index()) {
			d.find("the log has no gap, but the undo has doubts: %s", doubts)
		}
	}
	d.counts["undos"]++
	m = must(fsm.Restore(backupOf(m.View())))
	run := func(registry string, op fsm.Op) fsm.Result {
		return m.Apply(m.View().Index()+1, fsm.Entry{Commands: []fsm.Command{system(registry, op)}})[0]
	}
	for m.View().Level() < fsm.MaxLevel {
		run("", fsm.Upgrade{Level: fsm.MaxLevel})
	}
	restored := m.View()
	d.checkEntities(restored, truths[0].view)
	d.checkCredentials(restored, truths)
	last := make(map[string]fsm.Registry)
	for _, later := range truths {
		for r := range later.view.Registries() {
			last[r.ID()] = r
		}
	}
	for _, later := range truths[1:] {
		for _, result := range later.results {
			t := result.Transaction
			if t == nil || result.Replayed || slices.Contains(restored.DeletedRegistries(), t.RegistryID) {
				continue
			}
			if strings.Contains(doubts, "registry "+t.RegistryID+" was deleted during a gap") {
				continue
			}
			if registry, ok := restored.Registry(t.RegistryID); !ok || registry.Revision() < t.Revision {
				d.find("the number %d of registry %s is free again", t.Revision, t.RegistryID)
			}
			if strings.Contains(doubts, "registry "+t.RegistryID+", so versions that they freed") {
				continue
			}
			run(t.RegistryID, fsm.Freeze{})
			for _, c := range t.Versions() {
				for _, id := range last[t.RegistryID].Family(c.EntityID) {
					d.askAgain(func(op fsm.Op) fsm.Result { return run(t.RegistryID, op) }, id, c.NewVersion)
				}
			}
		}
	}
}

// askAgain tries to get a version by creating its entity there, and by a bump from below. It resumes a deleted entity for the bumps.
func (d *disaster) askAgain(run func(fsm.Op) fsm.Result, id, version string) {
	scheme, lowest := "", "0.0.0"
	if id == "build" {
		scheme, lowest = "counter", ""
	}
	for _, op := range []fsm.Op{
		fsm.Put{Entity: entity(id, scheme, version), CreateOnly: true},
		fsm.Bump{EntityID: id, Version: version},
		fsm.Bump{EntityID: id, Version: version, From: lowest},
	} {
		refusal := run(op).Refusal
		if refusal == nil {
			d.find("%s %s was handed out again by %+v", id, version, op)
			continue
		}
		d.counts["refused with "+string(refusal.Code)]++
		if refusal.Deleted && run(fsm.Apply{Entities: []fsm.Entity{entity(id, scheme, refusal.Actual)}}).Refusal == nil {
			d.counts["resumed entities"]++
			defer run(fsm.Delete{EntityID: id}) // so that the next version is also tried by creating the entity
		}
	}
	d.counts["versions asked for again"]++
}

func (d *disaster) checkEntities(restored, kept fsm.View) {
	list := func(view fsm.View) string {
		var text []byte
		for r := range view.Registries() {
			for e := range r.Entities("") {
				text = e.AppendJSON(append(text, r.ID()...))
			}
		}
		return string(text)
	}
	if got, want := list(restored), list(kept); got != want {
		d.find("the undo gives the entities %s, want %s", got, want)
	}
}

func (d *disaster) checkCredentials(restored fsm.View, truths []truth) {
	kept, last := truths[0].view, truths[len(truths)-1].view
	if restored.Cluster().KeyID != last.Cluster().KeyID || len(restored.ReplacedKeys()) != len(last.ReplacedKeys()) {
		d.find("a signing key was revived")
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
				d.find("the permission %s of %+v was revived", verb, who)
			} else if !may(restored) && !wasEverRefused {
				d.find("the permission %s of %+v was lost", verb, who)
			}
		}
	}
}
