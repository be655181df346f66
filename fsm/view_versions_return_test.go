package fsm

import "testing"

// TestMayReturnInAnotherScheme checks that a deleted entity may be created again with another scheme only from
// LedgerLevel on.
func TestMayReturnInAnotherScheme(t *testing.T) {
	for level, want := range map[uint64]bool{LedgerLevel - 1: false, LedgerLevel: true} {
		m, e := New(), *bareEntity("app")
		applyAt(t, m, 1, Genesis{ClusterID: "c1", RegistryID: "main"}, Upgrade{level}, Put{Entity: e}, Delete{e.ID})
		r, _ := m.View().Registry("main")
		e.Scheme, e.CurrentVersion = "pep440", "9.0"
		if got := r.MayReturn(e); got != want {
			t.Errorf("at level %d, MayReturn = %v", level, got)
		}
	}
}
