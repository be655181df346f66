package tree_test

import (
	"slices"
	"testing"

	"github.com/tesd/tesd/fsm/internal/tree"
)

// TestNeighbors checks that Floor finds the nearest key at or below a limit, and Ceiling the nearest at or above it.
// Each pair has their values, with "" for none.
func TestNeighbors(t *testing.T) {
	m := tree.New[int, string]()
	m.Set(10, "a")
	m.Set(20, "b")
	for limit, want := range map[int][2]string{5: {"", "a"}, 10: {"a", "a"}, 15: {"a", "b"}, 25: {"b", ""}} {
		_, floor, hasFloor := m.Floor(limit)
		_, ceiling, hasCeiling := m.Ceiling(limit)
		if [2]string{floor, ceiling} != want || hasFloor != (floor != "") || hasCeiling != (ceiling != "") {
			t.Errorf("around %d: %q, %v and %q, %v; want %q", limit, floor, hasFloor, ceiling, hasCeiling, want)
		}
	}
}

// TestCopy checks that a copy and its original do not see each other's changes.
func TestCopy(t *testing.T) {
	original := tree.New[int, string]()
	original.Set(1, "a")
	copied := original.Copy()
	original.Set(2, "b")
	copied.Set(1, "c")
	if !slices.Equal(original.Values(), []string{"a", "b"}) || !slices.Equal(copied.Values(), []string{"c"}) {
		t.Errorf("the original has %q, and the copy %q", original.Values(), copied.Values())
	}
}
