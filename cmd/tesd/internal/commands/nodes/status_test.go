package nodes

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// TestStatusShowsReleasesOnlyInATerminal checks that "tesd status" shows the release of each node only in a terminal, so that
// scripts keep getting the same columns. A width of 0 means that the output is not a terminal.
func TestStatusShowsReleasesOnlyInATerminal(t *testing.T) {
	status := &client.ClusterStatus{Nodes: []client.NodeStatus{{ID: "n1", Version: "0.8.0"}}}
	for width, want := range map[int]bool{0: false, 80: true} {
		p := (&cli.App{Environ: []string{"TESD_FORCE_TTY=" + strconv.Itoa(width)}}).NewPage()
		writeStatus(p, status)
		if got := strings.Contains(string(p.Bytes()), "0.8.0"); got != want {
			t.Errorf("in %d columns, showing the release is %t, want %t:\n%s", width, got, want, p.Bytes())
		}
	}
}

// TestLeaderWithoutSnapshotAcceptsWrites checks that the status says that writes are accepted if the leader has lost its
// snapshot. Such a leader is not ready, but it keeps leading and serving.
func TestLeaderWithoutSnapshotAcceptsWrites(t *testing.T) {
	leader := client.NodeStatus{Reachable: true, Role: new("leader"), Ready: new(false), Problem: "the newest snapshot was removed or damaged"}
	d := newDiagnosis([]*client.ClusterStatus{{ClusterID: "c", Nodes: []client.NodeStatus{leader}}})
	if got, want := d.headline(), "The cluster accepts writes."; got != want {
		t.Errorf("the status begins with %q, want %q", got, want)
	}
}

// TestDiagnosisOfAFullCluster checks that the status says that writes are refused if a voter has reached its state-limit.
func TestDiagnosisOfAFullCluster(t *testing.T) {
	nodes := []client.NodeStatus{{ID: "n1", Voter: true, Reachable: true, Role: new("leader"), StateBytes: 2}}
	report := &client.ClusterStatus{ClusterID: "c", Node: "n1", Nodes: nodes, State: &client.StateStatus{Bytes: 2, Limit: 1, Full: true}}

	d := newDiagnosis([]*client.ClusterStatus{report})

	if d.AcceptsWrites || !d.hasReadyLeader {
		t.Errorf("the diagnosis is %+v, want a ready leader that accepts no writes", d)
	}
	const want = "The cluster does not accept writes, except those that free up space."
	if got := d.headline(); got != want {
		t.Errorf("the status begins with %q, want %q", got, want)
	}
}

// TestDiagnosisBeforeBootstrap checks that a running endpoint counts as reachable before a cluster
// exists, although each node then reports only on itself.
func TestDiagnosisBeforeBootstrap(t *testing.T) {
	const waiting = "waiting for n3 to answer"
	ofN1 := &client.ClusterStatus{Node: "n1", Nodes: []client.NodeStatus{{ID: "n1", Reachable: true, Problem: waiting}, {ID: "n2"}, {ID: "n3"}}}
	ofN2 := &client.ClusterStatus{Node: "n2", Nodes: []client.NodeStatus{{ID: "n1"}, {ID: "n2", Reachable: true, Problem: waiting}, {ID: "n3"}}}

	d := newDiagnosis([]*client.ClusterStatus{ofN1, ofN2})

	var unreachable []string
	for _, n := range d.Nodes {
		if !n.Reachable {
			unreachable = append(unreachable, n.ID)
		}
	}
	if !slices.Equal(unreachable, []string{"n3"}) {
		t.Errorf("the unreachable nodes are %q, want only n3", unreachable)
	}
}
