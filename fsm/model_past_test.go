package fsm_test

import (
	"cmp"
	"slices"

	"github.com/tesd/tesd/fsm"
	"pgregory.net/rapid"
)

func queryLedger(t rapid.TB, r fsm.Registry, f fsm.VersionFilter) (all []fsm.VersionInfo) {
	for v, err := range r.Versions(f) {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, v)
	}
	return all
}

// checkLedger compares the ledgers. Of the versions from before a truncated history the machine may list any subset,
// which the model adopts.
func checkLedger(t rapid.TB, model *modelRegistry, r fsm.Registry) {
	got := queryLedger(t, r, fsm.VersionFilter{Details: true})
	var want []fsm.VersionInfo
	for i := range model.ledger {
		e := &model.ledger[i]
		v, listed := e.VersionInfo, fsm.VersionInfo{}
		v.Initial = e.initial && !e.recorded && e.details == nil
		for _, g := range got {
			if g.EntityID == e.EntityID && (g.Version == e.Version || e.vague && listed.State == 0 && model.find(g.EntityID, g.Version) == e) {
				listed = g
			}
		}
		switch e.lost = e.vague && listed.State == 0; {
		case e.lost:
			continue
		case e.vague:
			v = listed
			v.State = e.State
		case e.Revision < r.OldestRevision():
			v.Reason, v.Cause = "", ""
		case e.Reservation != 0 && e.Reservation < r.OldestRevision(): // only the commit is left
			v.Actor, v.Reason, v.Cause = model.log[e.Revision-1].Actor, listed.Reason, listed.Cause
		default: // a cause that the transaction does not store depends on today's parent
			v.Actor, v.Cause = model.log[e.Revision-1].Actor, cmp.Or(v.Cause, listed.Cause)
		}
		v.Details = e.visibleDetails(r.OldestRevision())
		want = append(want, v)
	}
	slices.SortFunc(want, func(a, b fsm.VersionInfo) int {
		if a.EntityID != b.EntityID {
			return cmp.Compare(a.EntityID, b.EntityID)
		}
		return cmp.Or(model.compare(a.EntityID, b.Version, a.Version), cmp.Compare(a.Version, b.Version))
	})
	if d := diff(want, got); d != "" {
		t.Fatalf("ledger of %q: model (-), machine (+):\n%s", r.ID(), d)
	}
	if model.level >= fsm.ReleaseLevel {
		checkDependents(t, model, r)
	}
	for id, e := range model.entities {
		if found := queryLedger(t, r, fsm.VersionFilter{EntityID: id, Version: e.CurrentVersion, State: fsm.VersionReleased}); found == nil {
			t.Fatalf("the current version %s of %q is not listed as released", e.CurrentVersion, id)
		}
	}
}

// checkFilters compares random queries with filtering the whole ledger.
func checkFilters(t rapid.TB, d dice, model *modelRegistry, r fsm.Registry) {
	all := queryLedger(t, r, fsm.VersionFilter{})
	for range min(len(all), 20) {
		v, skip := pick(d, all...), pick(d, 0, d(len(all)+1))
		f := fsm.VersionFilter{
			EntityID: pick(d, "", v.EntityID), Version: pick(d, "", "", v.Version), Ref: v.Ref[:d(len(v.Ref)+1)], State: pick(d, 0, v.State),
		}
		if v.Details != nil && d.rarely(2) {
			f.Ref = pick(d, v.Details.Tag, v.Details.Commit[:d(len(v.Details.Commit)+1)])
		}
		all := all
		if len(r.Family(f.EntityID)) > 1 { // the versions of all its ids form one list
			all = slices.DeleteFunc(slices.Clone(all), func(v fsm.VersionInfo) bool { return !model.same(v.EntityID, f.EntityID) })
			slices.SortFunc(all, func(a, b fsm.VersionInfo) int {
				return cmp.Or(model.compare(f.EntityID, b.Version, a.Version), cmp.Compare(a.Version, b.Version))
			})
			skip %= len(all)
		}
		if skip > 0 {
			f.After = all[skip-1].EntityID + "@" + all[skip-1].Version
		}
		want := slices.DeleteFunc(slices.Clone(all[skip:]), func(v fsm.VersionInfo) bool {
			return f.EntityID != "" && !model.same(v.EntityID, f.EntityID) || f.State != 0 && v.State != f.State ||
				!hasRef(v, f.Ref) || f.Version != "" && model.compare(v.EntityID, v.Version, f.Version) != 0
		})
		if d := diff(want, queryLedger(t, r, f)); d != "" {
			t.Fatalf("Versions(%+v): want (-), got (+):\n%s", f, d)
		}
	}
}

// checkPast compares the answers about each revision with what a read returned then. reads starts at revision 1.
func checkPast(t rapid.TB, reads []fsm.Registry, r fsm.Registry) {
	for _, then := range reads {
		var want []fsm.EntityVersion
		for e := range then.Entities("") {
			want = append(want, fsm.EntityVersion{EntityID: e.ID, Version: e.CurrentVersion})
		}
		got, err := r.VersionsAt(then.Revision())
		if dropped := then.Revision() < r.OldestRevision(); dropped != (err == fsm.ErrCompacted) || !dropped && (err != nil || !slices.Equal(got, want)) {
			t.Fatalf("VersionsAt(%d) = %v, %v; a read returned %v", then.Revision(), got, err, want)
		}
		for _, at := range []int64{then.LastTimestamp() - 1, then.LastTimestamp()} {
			var want uint64
			for _, read := range reads {
				if read.LastTimestamp() <= at {
					want = read.Revision()
				}
			}
			got, err := r.RevisionAt(at)
			if dropped := max(want, 1) < r.OldestRevision(); dropped != (err == fsm.ErrCompacted) || !dropped && (err != nil || got != want) {
				t.Fatalf("RevisionAt(%d) = %d, %v; want %d", at, got, err, want)
			}
		}
	}
	if _, err := r.VersionsAt(r.Revision() + 1); err != fsm.ErrNoRevision {
		t.Fatalf("VersionsAt of a future revision: %v", err)
	}
}
