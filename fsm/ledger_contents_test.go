package fsm_test

import (
	"bytes"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// TestPinsAfterUpgrade checks that a revert cannot free a version that a product contains. Contents that were stored below feature
// level 9 give no such protection until the version is recorded. Here auth goes from 1.0.0 to 1.1.0, which shop then contains.
func TestPinsAfterUpgrade(t *testing.T) {
	pin := fsm.Requirement{Ecosystem: fsm.ContentsEcosystem, Name: "auth", Range: "1.1.0"}
	product := fsm.Described{EntityID: "shop", Version: "1.0.0", Commit: "c", Requires: []fsm.Requirement{pin}}
	for _, c := range []struct {
		name   string
		level  uint64
		record bool
		want   string
	}{
		{name: "pinned at level 8", level: 8, want: "1.1.0"},
		{name: "pinned at level 8 and recorded", level: 8, record: true, want: "1.2.0"},
		{name: "pinned at level 9", level: 9, want: "1.2.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := atLevel(c.level, "auth", "shop")
			run := func(op fsm.Op) *fsm.Transaction {
				t.Helper()
				result := apply(m, inDefault(op))[0]
				if result.Refusal != nil {
					t.Fatalf("%T was refused: %v", op, result.Refusal)
				}
				return result.Transaction
			}
			bump := run(minorOf("auth"))
			run(fsm.Describe{Versions: []fsm.Described{product}})
			apply(m, fsm.Command{Op: fsm.Upgrade{Level: 9}})
			if c.record {
				run(fsm.Record{Versions: []fsm.Recorded{{EntityID: "auth", Version: "1.1.0"}}})
			}

			// Try to free auth 1.1.0. The next bump gets it again only if that has worked.
			run(fsm.Revert{Revision: bump.Revision, Reuse: true})
			if got := run(minorOf("auth")).Changes[0].NewVersion; got != c.want {
				t.Errorf("the next version is %s, want %s", got, c.want)
			}
		})
	}
}

// TestMayHaveContents checks that a registry has contents only if a requirement is a pin, and that a node which starts from a
// snapshot gives the same answer.
func TestMayHaveContents(t *testing.T) {
	for ecosystem, want := range map[string]bool{fsm.ContentsEcosystem: true, "npm": false} {
		original := atLevel(9, "auth", "shop")
		requires := []fsm.Requirement{{Ecosystem: ecosystem, Name: "auth", Range: "1.0.0"}}
		shop := fsm.Described{EntityID: "shop", Version: "1.0.0", Commit: "c", Requires: requires}
		if result := apply(original, inDefault(fsm.Describe{Versions: []fsm.Described{shop}}))[0]; result.Refusal != nil {
			t.Fatal(result.Refusal)
		}
		var snapshot bytes.Buffer
		if _, err := original.View().WriteTo(&snapshot); err != nil {
			t.Fatal(err)
		}
		for name, m := range map[string]*fsm.Machine{"original": original, "restored": restore(t, snapshot.Bytes())} {
			r, _ := m.View().Registry(defaultRegistry)
			if got := r.MayHaveContents(); got != want {
				t.Errorf("with a requirement in %s, the %s registry reports %t, want %t", ecosystem, name, got, want)
			}
		}
	}
}
