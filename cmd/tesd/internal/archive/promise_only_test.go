package archive_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/fsm"
)

// This file has the restores of only some registries. Those go back to a time, or to just before their deletion.

func registryIDs(view fsm.View) (ids []string) {
	for r := range view.Registries() {
		ids = append(ids, r.ID())
	}
	return ids
}

// deletedIn returns the registries that are deleted after the first of the truths.
func deletedIn(truths []truth) []string {
	before, after := truths[0].view.DeletedRegistries(), truths[len(truths)-1].view.DeletedRegistries()
	return slices.DeleteFunc(slices.Clone(after), func(id string) bool { return slices.Contains(before, id) })
}

// some returns one or two of the ids.
func (m *teams) some(ids []string) []string {
	return slices.Compact([]string{pick(m.random, ids...), pick(m.random, ids...)})
}

// undoOnly takes back some registries of a game.
func (g *game) undoOnly() {
	var u undoing
	if deleted := deletedIn(g.log); len(deleted) > 0 && !g.chance(3) {
		u = g.undoing(0, "")
		u.only, u.toDeletion = g.some(deleted), true
		u.OnlyDeletions(u.only)
	} else {
		u = g.undoing(g.chooseCut(), "then")
		u.only = g.some(registryIDs(u.view))
		u.Only(u.only)
	}
	watch(u.Undo, u.truths, g.bug.unseen)
	u.view = must(u.Graft())
	g.finish(u)
}

// checkOnly takes back some registries of a cluster to a time, for which a full undo has kept the truth at cut.
func (d *disaster) checkOnly(until time.Time, truths []truth, cut int) {
	only := d.some(registryIDs(truths[cut].view))
	r, err := archive.Replay(d.t.Context(), d.dir, until, only...)
	if err != nil {
		d.find("the undo of only %s has failed: %v", only, err)
		return
	}
	u := d.undoing(r, truths, cut)
	u.only = only
	d.goOn(u)
}

// checkRevival brings back a registry that a cluster has deleted, if there is one.
func (d *disaster) checkRevival(truths []truth) {
	deleted := deletedIn(truths)
	if len(deleted) == 0 {
		return
	}
	id := pick(d.random, deleted...)
	deletion := truths[slices.IndexFunc(truths, func(t truth) bool { return slices.Contains(t.view.DeletedRegistries(), id) })].view
	r, err := archive.Replay(d.t.Context(), d.dir, time.Time{}, id)
	isUncovered := errors.Is(err, client.ErrNotFound)
	switch {
	case isUncovered && time.Since(time.UnixMilli(deletion.Stamp())) > d.keep:
		d.counts["revivals from a pruned time"]++
	case isUncovered && d.hasGap(deletion.Index(), deletion.Index()):
		d.counts["revivals from a gap"]++
	case err != nil:
		d.find("the revival of registry %s has failed: %v", id, err)
	default:
		if named := r.Revivable(truths[len(truths)-1].view); !slices.Contains(named, id) {
			d.find("registry %s can be revived, but another restore would name only %q", id, named)
		}
		u := d.undoing(r, truths, 0)
		u.only, u.toDeletion = []string{id}, true
		d.goOn(u)
	}
}

// expectOnly returns the oracle for a restore of only some registries, and checks that nothing else has changed.
func (g *game) expectOnly(u undoing, restored fsm.View, later *oracle, report fsm.Undone) *oracle {
	o, end := later.after(nil), u.end()
	for _, id := range u.only {
		if u.toDeletion {
			g.counts["revivals"]++
			o.books[id].deleted = false
		} else {
			g.counts["undos of only one registry"]++
			o.books[id] = u.kept.book(id).clone()
			g.takeBack(o.books[id], u, restored, later, report)
		}
		o.books[id].shareKeys(u.truths)
	}
	for _, id := range slices.Sorted(maps.Keys(o.books)) {
		switch {
		case o.books[id].deleted:
			g.checkRetired(restored, id)
		case u.toDeletion || !slices.Contains(u.only, id):
			r, _ := restored.Registry(id)
			g.checkSame("registry "+id, describeRegistry(r), describeRegistry(u.lastState(id)))
		}
	}
	if u.toDeletion && len(report.Reverted)+len(report.Released) > 0 {
		g.find("a revival leaves something to redo: %+v", report)
	}
	g.checkSame("the credentials", describeCredentials(restored), describeCredentials(end))
	g.checkAudit(restored, end, u.only)
	return o
}

// shareKeys notes the exception to an exact restore: a reservation loses its idempotency key if another registry has used that.
func (b *book) shareKeys(truths []truth) {
	for _, t := range truths {
		for _, r := range t.responses {
			if r.command.Registry != b.id {
				delete(b.keys, r.command.Key)
			}
		}
	}
}

func (v *verdict) checkAudit(restored, end fsm.View, only []string) {
	var undone []string
	var others []fsm.AuditEntry
	for i, entry := range restored.AuditLog() {
		if i >= len(end.AuditLog()) && entry.Action == "registry.undo" {
			undone = append(undone, entry.Subject)
		} else if i < len(end.AuditLog()) || entry.Action != "cluster.upgrade" { // the level of a backup can be lower
			others = append(others, entry)
		}
	}
	v.checkSame("the audit log", describe(others), describe(end.AuditLog()))
	v.checkSame("the undone registries in the audit log", slices.Sorted(slices.Values(undone)), slices.Sorted(slices.Values(only)))
}

// checkSame finds the first line in which two descriptions differ.
func (v *verdict) checkSame(subject string, got, want []string) {
	got, want = append(got, "nothing more"), append(want, "nothing more")
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			v.find("after a restore of only some registries, %s has %s, want %s", subject, got[i], want[i])
			return
		}
	}
}

func describe[T any](values []T) (lines []string) {
	for _, value := range values {
		lines = append(lines, string(must(json.Marshal(value))))
	}
	return lines
}

func describeCredentials(view fsm.View) []string {
	key := fmt.Sprint(view.Cluster().KeyID, view.Cluster().Key)
	return slices.Concat(describe(view.Grants()), describe(view.ReplacedKeys()), []string{key})
}

// describeRegistry returns all that a reader can see. The hash of the last transaction stands for the history.
func describeRegistry(r fsm.Registry) []string {
	reason, isFrozen := r.Frozen()
	lines := []string{fmt.Sprintf("revisions %d to %d, hash %x, frozen %t %q", r.OldestRevision(), r.Revision(), r.LastHash(), isFrozen, reason)}
	lines = append(lines, describe(slices.Collect(r.Entities("")))...)
	lines = append(lines, describe(listing(r, ""))...)
	for v, err := range r.Reservations(0, true) {
		lines = append(lines, string(must(json.Marshal(must(v, err)))))
	}
	return append(lines, string(must(json.Marshal(maps.Collect(r.Owners())))))
}
