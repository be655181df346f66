package revisions_test

import (
	"slices"
	"testing"

	"github.com/tesd/tesd/fsm/internal/revisions"
)

// TestList checks that a list keeps at least the last 200 of 1,000 revisions, drops many of the others, and leaves an
// early copy unchanged. The revisions are squares, so that their distances vary.
func TestList(t *testing.T) {
	var list, early revisions.List
	var all []uint64
	for i := range uint64(1000) {
		revision := (i + 1) * (i + 1)
		all = append(all, revision)
		oldest := all[max(0, len(all)-200)]
		list.Append(revision, oldest)
		list.Append(revision, oldest) // which is ignored
		if i == 149 {
			early = list
		}
	}
	for _, kept := range []int{199, 128, 1, 0} {
		last := len(all) - kept - 1
		if got := slices.Collect(list.After(all[last])); !slices.Equal(got, all[last+1:]) {
			t.Errorf("after %d: got %v, want %v", all[last], got, all[last+1:])
		}
	}
	if n := len(slices.Collect(list.After(0))); n > 600 {
		t.Errorf("the list still has %d revisions", n)
	}
	if got := slices.Collect(early.After(0)); !slices.Equal(got, all[:150]) {
		t.Errorf("an early copy has changed to %v", got)
	}
}
