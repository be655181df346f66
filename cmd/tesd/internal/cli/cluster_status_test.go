package cli

import (
	"testing"

	"github.com/tesd/tesd/client"
)

// TestStateUse gives the nodes different sizes, as if some had their old history in memory. n1 leads.
func TestStateUse(t *testing.T) {
	for name, test := range map[string]struct {
		n1, n2, nonvoter stateUse
		want             stateUse
	}{
		"older releases":                   {},
		"no limits":                        {n1: stateUse{50, 0}, n2: stateUse{70, 0}, want: stateUse{70, 0}},
		"the smallest limit":               {n1: stateUse{50, 200}, n2: stateUse{50, 100}, want: stateUse{50, 100}},
		"a large follower with room":       {n1: stateUse{50, 100}, n2: stateUse{150, 400}, want: stateUse{50, 100}},
		"a large follower without room":    {n1: stateUse{50, 100}, n2: stateUse{200, 200}, want: stateUse{200, 200}},
		"a follower that is behind":        {n1: stateUse{100, 0}, n2: stateUse{10, 100}, want: stateUse{100, 100}},
		"a full node that has no vote yet": {n1: stateUse{50, 100}, nonvoter: stateUse{150, 60}, want: stateUse{50, 100}},
	} {
		status := &client.ClusterStatus{Leader: "n1", Nodes: []client.NodeStatus{
			{ID: "n1", Voter: true, StateBytes: test.n1.size, StateLimit: test.n1.limit},
			{ID: "n2", Voter: true, StateBytes: test.n2.size, StateLimit: test.n2.limit},
			{ID: "n3", StateBytes: test.nonvoter.size, StateLimit: test.nonvoter.limit},
		}}
		if got := stateUseOf(status); got != test.want {
			t.Errorf("%s: the state has %q, want %q", name, got, test.want)
		}
	}
}

// TestDiagnosisOfMixedReleases asks a node of 0.5.0, which has no warnings about the cluster, and a node of this release.
func TestDiagnosisOfMixedReleases(t *testing.T) {
	report := func(node string, stateBytes int64, warnings ...string) *client.ClusterStatus {
		return &client.ClusterStatus{ClusterID: "c", Node: node, Leader: "old", Term: 2, Warnings: warnings, Nodes: []client.NodeStatus{
			{ID: "old", Voter: true, Reachable: true, Role: new("leader")},
			{ID: "new", Voter: true, Reachable: true, Role: new("follower"), StateBytes: stateBytes},
		}}
	}
	older, newer := report("old", 0), report("new", 100, "The nodes run different releases.")
	for _, reports := range [][]*client.ClusterStatus{{older, newer}, {newer, older}} {
		if d := newDiagnosis(reports); len(d.Warnings) != 1 {
			t.Errorf("if %s is asked first, the warnings are %q, want that of the newer node", reports[0].Node, d.Warnings)
		}
	}
}
