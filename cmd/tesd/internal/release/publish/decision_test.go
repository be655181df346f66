package publish

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
)

// TestRivals checks which other releases a new one must wait for or supersede: those of its own branch that are neither committed
// nor already superseded.
func TestRivals(t *testing.T) {
	for _, c := range []struct {
		name   string
		state  history.State // of the run
		branch string        // of the run
		other  history.Release
		want   bool
	}{
		{
			name: "running", state: history.StateNew, branch: "main",
			other: history.Release{Branch: "main", Status: history.Running}, want: true,
		},
		{
			name: "failed", state: history.StateNew, branch: "main",
			other: history.Release{Branch: "main", Status: history.Failed}, want: true,
		},
		{
			name: "freed", state: history.StateNew, branch: "main",
			other: history.Release{Branch: "main", Status: history.Freed}, want: true,
		},
		{
			name: "superseded", state: history.StateNew, branch: "main",
			other: history.Release{Branch: "main", Status: history.Superseded}, want: false,
		},
		{
			name: "committed", state: history.StateNew, branch: "main",
			other: history.Release{Branch: "main", Status: history.Committed}, want: false,
		},
		{
			name: "of another branch", state: history.StateNew, branch: "main",
			other: history.Release{Branch: "1.x", Status: history.Running}, want: false,
		},
		{name: "both branches are unknown", state: history.StateNew, other: history.Release{Status: history.Running}, want: false},
		{
			name: "a rerun has none", state: history.StateContinued, branch: "main",
			other: history.Release{Branch: "main", Status: history.Running}, want: false,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{state: c.state}.open(t)
			f.project.Branch.Name = c.branch
			f.history.Releases = []*history.Release{&c.other}
			expect(t, len(f.rivals()) == 1, c.want)
		})
	}
}

// TestOnlyUploadsOfSupersededReleaseAreReleased checks that a rerun releases all its versions, unless it was
// superseded. Then only the uploaded ones count.
func TestOnlyUploadsOfSupersededReleaseAreReleased(t *testing.T) {
	for state, want := range map[history.State]string{
		history.StateContinued:  "a@1.1.0 b@1.1.0",
		history.StateRestoring:  "a@1.1.0 b@1.1.0",
		history.StateSuperseded: "b@1.1.0",
	} {
		t.Run(state.String(), func(t *testing.T) {
			f := scenario{args: "a=minor b=minor", state: state, repeats: "a@1.1.0 b@1.1.0"}.open(t)
			f.earlier.Digests = map[string]string{"b": "digest"} // only b was uploaded
			expect(t, describeReleases(f.decide(t).released().Releases), want)
		})
	}
}
