package fsm

import "testing"

// TestTableOfKindsIsComplete checks that each kind of command has a decoder, and says whether it grows the state.
func TestTableOfKindsIsComplete(t *testing.T) {
	for k := range maxKind + 1 {
		if s := k.spec(); s.name != "" && (s.grows == nil || s.decode == nil) {
			t.Errorf("the row of %s must say whether the command grows the state, and how to decode it", k)
		}
	}
}
