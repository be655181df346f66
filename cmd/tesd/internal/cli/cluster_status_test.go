package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
)

// TestStatusShowsReleasesOnlyInATerminal checks that a pipe keeps its columns.
func TestStatusShowsReleasesOnlyInATerminal(t *testing.T) {
	status := &client.ClusterStatus{Nodes: []client.NodeStatus{{ID: "n1", Version: "0.8.0"}}}
	for width, want := range map[int]bool{0: false, 80: true} {
		var out bytes.Buffer
		(&Page{out: &out, width: width}).status(status)
		if got := strings.Contains(out.String(), "0.8.0"); got != want {
			t.Errorf("in %d columns, showing the release is %t, want %t:\n%s", width, got, want, &out)
		}
	}
}

// TestLeaderWithoutSnapshotAcceptsWrites has the one leader that is not ready, but serves and stays in office.
func TestLeaderWithoutSnapshotAcceptsWrites(t *testing.T) {
	leader := client.NodeStatus{Reachable: true, Role: new("leader"), Ready: new(false), Problem: "the newest snapshot was removed or damaged"}
	d := newDiagnosis([]*client.ClusterStatus{{ClusterID: "c", Nodes: []client.NodeStatus{leader}}})
	if got, want := d.headline(), "The cluster accepts writes."; got != want {
		t.Errorf("the status begins with %q, want %q", got, want)
	}
}
