package publish

import (
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
)

func TestRivals(t *testing.T) {
	for _, c := range []struct {
		name   string
		state  history.State // of the run
		branch string        // of the run
		other  history.Release
		want   bool
	}{
		{"running", history.StateNew, "main", history.Release{Branch: "main", Status: history.Running}, true},
		{"failed", history.StateNew, "main", history.Release{Branch: "main", Status: history.Failed}, true},
		{"freed", history.StateNew, "main", history.Release{Branch: "main", Status: history.Freed}, true},
		{"superseded", history.StateNew, "main", history.Release{Branch: "main", Status: history.Superseded}, false},
		{"committed", history.StateNew, "main", history.Release{Branch: "main", Status: history.Committed}, false},
		{"of another branch", history.StateNew, "main", history.Release{Branch: "1.x", Status: history.Running}, false},
		{"both branches are unknown", history.StateNew, "", history.Release{Status: history.Running}, false},
		{"a rerun has none", history.StateContinued, "main", history.Release{Branch: "main", Status: history.Running}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := scenario{state: c.state}.open(t)
			f.project.Branch.Name = c.branch
			f.history.Releases = []*history.Release{&c.other}
			expect(t, len(f.rivals()) == 1, c.want)
		})
	}
}

func TestOnlyUploadsOfSupersededReleaseAreReleased(t *testing.T) {
	for state, want := range map[history.State]string{
		history.StateContinued:  "a@1.1.0 b@1.1.0",
		history.StateRestoring:  "a@1.1.0 b@1.1.0",
		history.StateSuperseded: "b@1.1.0",
	} {
		t.Run(state.String(), func(t *testing.T) {
			f := scenario{args: "a=minor b=minor", state: state, repeats: "a@1.1.0 b@1.1.0"}.open(t)
			f.earlier.Digests = map[string]string{"b": "digest"}
			expect(t, describeReleases(f.decide(t).released().Releases), want)
		})
	}
}
