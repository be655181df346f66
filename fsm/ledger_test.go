package fsm_test

import (
	"bytes"
	"crypto/sha1"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/testenv"
)

func inDefault(op fsm.Op) fsm.Command {
	return fsm.Command{Registry: defaultRegistry, Actor: "anonymous", Op: op}
}

func listVersions(t *testing.T, r fsm.Registry, f fsm.VersionFilter) (all []fsm.VersionInfo) {
	for v, err := range r.Versions(f) {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, v)
	}
	return all
}

func listLedgers(t *testing.T, m *fsm.Machine) (all []fsm.VersionInfo) {
	for r := range m.View().Registries() {
		all = append(all, listVersions(t, r, fsm.VersionFilter{})...)
	}
	return all
}

// TestBackfill checks that the ledger that an upgrade builds from an older state is the same whether it is built at
// once, or in small steps with bumps and restarts in between. The states are those of release 8bf4fea.
func TestBackfill(t *testing.T) {
	forEachHistory(t, "level-5", func(t *testing.T, read func(string) []byte) {
		atOnce, inSteps := restore(t, read("snapshot")), restore(t, read("snapshot"))
		upgrade(atOnce, fsm.LedgerLevel)
		steps := 0
		for ; inSteps.View().Level() < fsm.LedgerLevel; steps++ {
			fsm.SetBackfillStep(inSteps, 5+10*steps)
			upgrade(inSteps, fsm.LedgerLevel)
			inSteps = restore(t, snapshot(t, inSteps.View()))
			bump := fsm.Command{Registry: defaultRegistry, Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: fsm.Bump{Scope: fsm.Patch, Cascade: true}}
			apply(atOnce, bump)
			apply(inSteps, bump)
		}
		if d := diff(listLedgers(t, atOnce), listLedgers(t, inSteps)); d != "" || steps < 2 {
			t.Errorf("the ledger after %d steps (+):\n%s", steps, d)
		}

		// It lists each current version as released.
		for r := range inSteps.View().Registries() {
			for e := range r.Entities("") {
				if found := listVersions(t, r, fsm.VersionFilter{EntityID: e.ID, Version: e.CurrentVersion}); len(found) != 1 || found[0].State != fsm.VersionReleased {
					t.Errorf("%s is at %s, and the ledger has %+v", e.ID, e.CurrentVersion, found)
				}
			}
		}

		// A backup leads to the same ledger.
		var backup bytes.Buffer
		if _, err := atOnce.View().WriteTo(&backup); err != nil {
			t.Fatal(err)
		}
		restored := restore(t, backup.Bytes())
		upgrade(restored, fsm.LedgerLevel)
		if d := diff(listLedgers(t, atOnce), listLedgers(t, restored)); d != "" || restored.StateHash() != atOnce.StateHash() {
			t.Errorf("the ledger from a backup (+):\n%s", d)
		}
	})
}

func commitHash(i int) string { return fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, i))) }

// machineWithComponents returns a machine at the highest feature level that has imported a root with n children.
func machineWithComponents(n int) *fsm.Machine { return withVersions(fsm.MaxLevel, n, 0, nil) }

// withVersions returns a machine at a feature level that has made n bumps, spread over some entities.
func withVersions(level uint64, entities, n int, ref func(int) string) *fsm.Machine {
	m := fsm.New()
	apply(m, genesis(), fsm.Command{Op: fsm.Upgrade{Level: level}}, rootWithChildren(entities))
	for i := range n {
		bump := fsm.Bump{Scope: fsm.Patch, EntityID: fmt.Sprint("component:", i%entities), Ref: ref(i)}
		m.Apply(uint64(i+2), fsm.Entry{Stamp: scriptStart + int64(i), Commands: []fsm.Command{inDefault(bump)}})
	}
	return m
}

// TestVersionsByRefAndPage checks that a query by the prefix of a ref finds the same versions as filtering the whole
// ledger, wherever its page starts.
func TestVersionsByRefAndPage(t *testing.T) {
	ref := func(i int) string { return []string{"", "sha256:", "refs/tags/"}[i%3] + commitHash(i/6) }

	// Four components share 3,000 bumps. Freeing the last 300 leaves 675 for each, plus the first versions of five
	// entities.
	m := withVersions(fsm.MaxLevel, 4, 3000, ref)
	for revision := uint64(3001); revision > 2701; revision-- { // empties whole pages
		apply(m, inDefault(fsm.Revert{Revision: revision, Reuse: true}))
	}
	r, _ := restore(t, snapshot(t, m.View())).View().Registry(defaultRegistry)
	all := listVersions(t, r, fsm.VersionFilter{})
	if len(all) != 5+2700 {
		t.Fatalf("the ledger has %d versions", len(all))
	}
	for _, prefix := range []string{"", "a", "sha256:", ref(7)[:14], ref(8)[:30], ref(9), ref(9) + "0", ref(2999)} {
		want := slices.DeleteFunc(slices.Clone(all), func(v fsm.VersionInfo) bool { return !strings.HasPrefix(v.Ref, prefix) })
		for f := (fsm.VersionFilter{Ref: prefix}); ; {
			if got := listVersions(t, r, f); !slices.Equal(got, want) {
				t.Fatalf("%+v finds %d versions, want %d", f, len(got), len(want))
			} else if len(want) == 0 {
				break
			}

			// Continue after the middle of what is left.
			last := want[len(want)/2]
			f.After, want = last.EntityID+"@"+last.Version, want[len(want)/2+1:]
		}
	}

	// A hotfix of 1.0.0 skips the 675 patches that are still taken.
	far := apply(m, inDefault(fsm.Bump{Scope: fsm.Patch, EntityID: "component:0", From: "1.0.0"}))[0]
	if got := far.Entities[0].CurrentVersion; got != "1.0.676" {
		t.Errorf("the next free patch after 675 others is %s", got)
	}
}

// TestTokenCannotFillTheKeyTable checks that a token gets at most half of the idempotency keys that others leave: 50 of
// 100 for the first, and 25 for the second. The count survives a restore.
func TestTokenCannotFillTheKeyTable(t *testing.T) {
	m := machineWithComponents(1)
	for i, want := range []int{50, 25} {
		c := patchOf("component:0")
		c.Actor, c.Grant = fmt.Sprint("team", i), uint64(i+1)
		apply(m, fsm.Command{Op: fsm.AllowAccess{Grant: fsm.Grant{Name: c.Actor, Secret: fsm.Hash{1, byte(i)}, Rules: []fsm.Rule{{Verb: fsm.VerbBump}}}}})
		accepted := 0
		for n := range 100 {
			m = restore(t, snapshot(t, m.View()))
			fsm.SetMaxKeys(m, 100)
			if c.Key = fmt.Sprint(i, n); apply(m, c)[0].Refusal == nil {
				accepted++
			}
		}
		if accepted != want {
			t.Errorf("%s got %d of 100 keys, want %d", c.Actor, accepted, want)
		}
	}
}

// TestHoldsExpire checks that with history-keep, failed releases leave little more than their ledger entries.
func TestHoldsExpire(t *testing.T) {
	testenv.SkipUnlessWide(t)
	// growth returns the bytes that one abandon and one revert add to a snapshot, once the history is being trimmed.
	growth := func(level uint64) int {
		const rounds = 512
		m := fsm.New()
		apply(m, genesisKeeping(10), fsm.Command{Op: fsm.Upgrade{Level: level}}, rootWithChildren(1))
		bump, before := patchOf("component:0"), 0
		for i := range uint64(2 * rounds) {
			if i == rounds {
				before = len(snapshot(t, m.View()))
			}

			// Each round takes ten minutes and four revisions, which follow the import in revision 1.
			m.Apply(i+2, fsm.Entry{Stamp: int64(i) * 600_000, Commands: []fsm.Command{
				inDefault(fsm.Reserve{Bump: bump.Op.(fsm.Bump)}), inDefault(fsm.Abandon{Reservation: 4*i + 2}),
				bump, inDefault(fsm.Revert{Revision: 4*i + 4}),
			}})
		}
		return (len(snapshot(t, m.View())) - before) / rounds
	}
	old, now := growth(5), growth(fsm.MaxLevel)
	t.Logf("snapshot bytes for an abandon and a revert: %d at level 5, %d now", old, now)
	const ledgerEntryBytes = 40 // the allowance for each of the two versions
	if now > 2*ledgerEntryBytes {
		t.Error("the state grows by more than two ledger entries")
	}
}

// TestReachFollowsDependencies checks that the reach of a bump counts the entity, its children and their dependents.
// global:main has 2,000 children, and one of them has a dependent.
func TestReachFollowsDependencies(t *testing.T) {
	m := machineWithComponents(2000)
	dependent := validRoot("dependent")
	dependent.DependsOn = []fsm.Dependency{{ID: "component:0", From: "patch"}}
	apply(m, inDefault(fsm.Put{Entity: dependent}))
	for id, want := range map[string]int{"component:0": 2, "component:1": 1, "global:main": 2002} {
		if got := m.View().Reach(patchOf(id)); got != want {
			t.Errorf("%s reaches %d entities, want %d", id, got, want)
		}
	}
}

// BenchmarkLedgerMemory reports what the ledger adds to the heap for each version, not counting its ref.
func BenchmarkLedgerMemory(b *testing.B) {
	for _, size := range []int{0, 40} {
		b.Run(fmt.Sprintf("ref-of-%d-bytes", size), func(b *testing.B) {
			const versions = 100_000
			for b.Loop() {
				m := withVersions(fsm.LedgerLevel-1, 100, versions, func(i int) string { return commitHash(i)[:size] })
				before := heap()
				for m.View().Level() < fsm.LedgerLevel {
					upgrade(m, fsm.LedgerLevel)
				}
				b.ReportMetric(float64(heap()-before)/versions-float64(size), "B/version")
				m.View() // keeps m alive
			}
		})
	}
}

// BenchmarkAllocate compares the cost of a version after a thousand and after a million others of the same entity.
func BenchmarkAllocate(b *testing.B) {
	for _, versions := range []int{1_000, 1_000_000} {
		m := withVersions(fsm.MaxLevel, 1, versions, func(int) string { return "" })
		for _, from := range []string{"", "1.0.x", "1.0.0"} {
			b.Run(fmt.Sprintf("after-%d/from=%s", versions, from), func(b *testing.B) {
				benchApply(b, m, inDefault(fsm.Bump{Scope: fsm.Patch, EntityID: "component:0", From: from}))
			})
		}
	}
}
