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
// Release 0.6.0 reports that only in the text of a warning (older), and later releases also in State (newer).
func TestDiagnosisOfAFullCluster(t *testing.T) {
	nodes := []client.NodeStatus{{
		ID: "n1", Voter: true, Reachable: true, Role: new("leader"), StateBytes: 2,
		Warning: "the state has reached its state-limit of 1 B, so new versions are refused",
	}}
	older := &client.ClusterStatus{ClusterID: "c", Node: "n1", Nodes: nodes}
	newer := &client.ClusterStatus{ClusterID: "c", Node: "n2", Nodes: nodes, State: &client.StateStatus{Bytes: 2, Limit: 1, Full: true}}
	if d := newDiagnosis([]*client.ClusterStatus{older, newer}); d.AcceptsWrites || !d.hasReadyLeader {
		t.Errorf("the diagnosis is %+v, want a ready leader that accepts no writes", d)
	}
	const want = "The cluster does not accept writes, except those that free up space."
	if got := newDiagnosis([]*client.ClusterStatus{newer}).headline(); got != want {
		t.Errorf("the status begins with %q, want %q", got, want)
	}
	if d := newDiagnosis([]*client.ClusterStatus{older}); d.AcceptsWrites {
		t.Error("the diagnosis ignores the warning of a node of 0.6.0")
	}

	// Now only n2 is full. It has no vote, so it does not stop writes.
	older.Nodes = append(older.Nodes, client.NodeStatus{ID: "n2", Voter: false, Reachable: true, Warning: nodes[0].Warning})
	older.Nodes[0].Warning = "the state uses more than 80 % of its state-limit of 2 B"
	if d := newDiagnosis([]*client.ClusterStatus{older}); !d.AcceptsWrites {
		t.Error("the diagnosis calls the cluster full, although only a node without a vote is")
	}
}

// TestDiagnosisOfMixedReleases checks that the status prefers the report of the newer release, in whichever order the nodes are
// asked. Otherwise it would lose the warnings about the cluster, which 0.5.0 does not send.
//
// The release is inferred from the fields of a report. One without StateBytes counts as 0.5.0 or older, and one with StateBytes
// but without State as 0.6.0.
func TestDiagnosisOfMixedReleases(t *testing.T) {
	report := func(node string, stateBytes int64, warnings ...string) *client.ClusterStatus {
		return &client.ClusterStatus{ClusterID: "c", Node: node, Leader: "old", Term: 2, Warnings: warnings, Nodes: []client.NodeStatus{
			{ID: "old", Voter: true, Reachable: true, Role: new("leader")},
			{ID: "new", Voter: true, Reachable: true, Role: new("follower"), StateBytes: stateBytes},
		}}
	}
	older, newer := report("old", 0), report("new", 100, "The nodes run different releases.")
	for _, reports := range [][]*client.ClusterStatus{{older, newer}, {newer, older}} {
		if d := newDiagnosis(reports); !slices.Equal(d.Warnings, newer.Warnings) {
			t.Errorf("if %s is asked first, the warnings are %q, want that of the newer node", reports[0].Node, d.Warnings)
		}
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
