package fsm_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// TestNewestByRef checks that a query by ref lists the same versions as the ledger. The refs are so frequent that the
// query starts with the timeline, and may change to the ref index midway.
func TestNewestByRef(t *testing.T) {
	const versions = 3000
	m := withVersions(fsm.MaxLevel, 1, versions, func(i int) string {
		if i < 600 || i >= versions-10 {
			return "old-and-new"
		}
		return "main"
	})
	timed := updateTimelines(t, make(map[string]fsm.Timeline), m.View())

	// A ref matches by its prefix, so "old" finds the first 600 versions and the last 10.
	for ref, count := range map[string]int{"main": versions - 610, "old": 610, "other": 0} {
		var want []string // the highest version is also the newest
		for _, v := range listVersions(t, timed[0].Registry, fsm.VersionFilter{Ref: ref}) {
			want = append(want, v.Version)
		}
		var got []string
		for v, err := range fsm.Newest(timed, fsm.NewestFilter{Ref: ref}) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, v.Version)
		}
		if len(got) != count || !slices.Equal(got, want) {
			t.Errorf("ref %s: got %d versions, want %d; want (-), got (+):\n%s", ref, len(got), count, diff(want, got))
		}
	}
}

// checkNewestAgainstLedgers compares the results of Newest with sorting all ledgers, from the start and after several positions.
func checkNewestAgainstLedgers(t *testing.T, timed []fsm.TimedRegistry, filter fsm.VersionFilter) {
	t.Helper()
	all := sortLedgers(t, timed, filter)
	if len(all) == 0 {
		t.Fatalf("no version matches %+v", filter)
	}
	for _, skip := range []int{0, min(1, len(all)-1), len(all) / 3} {
		f := fsm.NewestFilter{VersionFilter: filter}
		if skip > 0 {
			f.After = new(all[skip-1].Position())
		}
		checkNewestQuery(t, timed, f, all[skip:])
	}
}

// TestNewestAfterPositionWithoutRevision checks that a list continues correctly after a position that lacks its
// revision, as older programs build it.
func TestNewestAfterPositionWithoutRevision(t *testing.T) {
	m := machineWithComponents(2)
	bump := inDefault(fsm.Bump{Scope: fsm.Patch, Cascade: true})
	m.Apply(m.View().Index()+1, fsm.Entry{Stamp: m.View().Stamp() + 1, Commands: []fsm.Command{bump, bump}})
	timed := updateTimelines(t, make(map[string]fsm.Timeline), m.View())
	all := sortLedgers(t, timed, fsm.VersionFilter{})
	if len(all) != 9 { // three entities, each with a first version and two bumps
		t.Fatalf("got %d versions, want 9", len(all))
	}
	for i, v := range all[:len(all)-1] {
		after := fsm.Position{Timestamp: v.Timestamp, RegistryID: v.RegistryID, EntityID: v.EntityID, Version: v.Version}
		checkNewestQuery(t, timed, fsm.NewestFilter{After: &after}, all[i+1:])
	}
	checkNewestQuery(t, timed, fsm.NewestFilter{After: &fsm.Position{Timestamp: all[0].Timestamp, RegistryID: defaultRegistry}}, all)
}

// TestNewestOrdersByScheme checks that the versions of one transaction are ordered by their entity's scheme, also after
// it changes.
//
// Newest reads an index by time, the timeline, and must give the same list as sorting the ledger. That has 4.0.0 before 4.0.0-0 in
// SemVer, and after it in PEP 440.
func TestNewestOrdersByScheme(t *testing.T) {
	m := machineWithComponents(1)
	sdk := plainEntity("sdk", "1.0")
	mustApply(t, m, defaultRegistry, fsm.Put{Entity: sdk})
	mustApply(t, m, defaultRegistry, fsm.Record{Versions: []fsm.Recorded{{EntityID: "sdk", Version: "4.0.0-0"}, {EntityID: "sdk", Version: "4.0.0"}}})
	timelines := make(map[string]fsm.Timeline)
	checkNewestAgainstLedgers(t, updateTimelines(t, timelines, m.View()), fsm.VersionFilter{})

	sdk.CurrentVersion = ""
	sdk.Scheme = "pep440" // which reads 4.0.0-0 as a post-release
	mustApply(t, m, defaultRegistry, fsm.Put{Entity: sdk})
	checkNewestAgainstLedgers(t, updateTimelines(t, timelines, m.View()), fsm.VersionFilter{})
}

// mustApply applies an operation to a registry, in a log entry of its own, and returns its revision.
func mustApply(t *testing.T, m *fsm.Machine, registry string, op fsm.Op) uint64 {
	t.Helper()
	command := fsm.Command{Registry: registry, Actor: "anonymous", Op: op}
	result := m.Apply(m.View().Index()+1, fsm.Entry{Stamp: m.View().Stamp() + 1, Commands: []fsm.Command{command}})[0]
	if result.Refusal != nil {
		t.Fatal(result.Refusal)
	}
	return result.Revision
}

// TestNewestWithStaleKeys checks that a list has each version once, although the timeline still has keys from its
// earlier states. The test reverts and restores versions, so that a query changes to the ref index at a stale key. A
// version keeps its time when its state changes, so its valid key has the same position.
func TestNewestWithStaleKeys(t *testing.T) {
	type transaction struct {
		registry string
		revision uint64
	}
	m := machineWithComponents(2)
	mustApply(t, m, "other", rootWithChildren(2).Op)
	var transactions []transaction
	for i := range 24 {
		registry := []string{defaultRegistry, "other"}[i%2]
		bump := fsm.Bump{Scope: fsm.Patch, EntityID: fmt.Sprint("component:", i/2%2), Ref: "main"}
		transactions = append(transactions, transaction{registry, mustApply(t, m, registry, bump)})
	}
	timelines := make(map[string]fsm.Timeline)
	updateTimelines(t, timelines, m.View())
	for _, state := range []fsm.VersionState{fsm.VersionReverted, fsm.VersionReleased} {
		slices.Reverse(transactions)
		for i, tx := range transactions {
			transactions[i].revision = mustApply(t, m, tx.registry, fsm.Revert{Revision: tx.revision})
		}
		timed := updateTimelines(t, timelines, m.View())
		checkNewestAgainstLedgers(t, timed, fsm.VersionFilter{Ref: "main"})
		checkNewestAgainstLedgers(t, timed, fsm.VersionFilter{Ref: "main", EntityID: "component:1"})
		checkNewestAgainstLedgers(t, timed, fsm.VersionFilter{Ref: "main", State: state})
	}
}

// TestTimelineOfEarlierState checks that a timeline, the index that Newest reads, can go back to an older view. It first sees a
// version as released, and then as still reserved. Both times, Newest must give the same list as sorting the ledger of that view.
func TestTimelineOfEarlierState(t *testing.T) {
	m := machineWithComponents(1)
	timelines := make(map[string]fsm.Timeline)
	updateTimelines(t, timelines, m.View())
	reservation := mustApply(t, m, defaultRegistry, fsm.Reserve{Bump: fsm.Bump{Scope: fsm.Patch, EntityID: "component:0"}})
	earlier := m.View()
	mustApply(t, m, defaultRegistry, fsm.Commit{Reservation: reservation})
	checkNewestAgainstLedgers(t, updateTimelines(t, timelines, m.View()), fsm.VersionFilter{})
	checkNewestAgainstLedgers(t, updateTimelines(t, timelines, earlier), fsm.VersionFilter{})
}

// TestTimelineAfterCompactedOriginal checks that a timeline follows a chain of reverts whose original bump the history
// has dropped.
//
// The history keeps two revisions. The test reverts the bump, then that revert, and so on until the bump is gone. After one more
// revert, Newest, which reads the timeline, must give the same list as sorting the ledger.
func TestTimelineAfterCompactedOriginal(t *testing.T) {
	m := fsm.New()
	apply(m, genesisKeeping(2), fsm.Command{Op: fsm.Upgrade{Level: fsm.MaxLevel}}, rootWithChildren(2))
	oldest := func() uint64 {
		r, _ := m.View().Registry(defaultRegistry)
		return r.OldestRevision()
	}
	original := mustApply(t, m, defaultRegistry, fsm.Bump{Scope: fsm.Patch, EntityID: "component:0"})
	last := original
	for oldest() <= original {
		last = mustApply(t, m, defaultRegistry, fsm.Revert{Revision: last})
	}
	timelines := make(map[string]fsm.Timeline)
	updateTimelines(t, timelines, m.View())
	mustApply(t, m, defaultRegistry, fsm.Revert{Revision: last})
	checkNewestAgainstLedgers(t, updateTimelines(t, timelines, m.View()), fsm.VersionFilter{})
}
