package cluster

import (
	"slices"
	"strings"
	"testing"
)

// TestReadiness checks, for each condition of a node, which readiness checks fail, and whether the node may still serve
// and lead.
func TestReadiness(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name    string
		change  func(*condition) // to a healthy node
		failing []string         // the checks that fail, in order
		problem string           // a part of the first one's detail
		serves  bool
		leads   bool
	}{
		{name: "healthy", change: func(*condition) {}, serves: true, leads: true},
		{
			name: "starting", change: func(c *condition) { *c = condition{} }, failing: []string{"member"},
			problem: "the node is starting", serves: false, leads: false,
		},
		{
			name:    "waiting for peers",
			change:  func(c *condition) { *c = condition{standing: standing{joining: "waiting for n2"}} },
			failing: []string{"member"}, problem: "waiting for n2", serves: false, leads: false,
		},
		{
			name: "stopping", change: func(c *condition) { c.draining = true }, failing: []string{"running"},
			problem: "shutting down", serves: true, leads: true,
		},
		{
			name: "not added yet", change: func(c *condition) { c.inConfiguration = false },
			failing: []string{"member"}, problem: "configuration", serves: true, leads: true,
		},
		{
			name: "removed", change: func(c *condition) { c.removed = true }, failing: []string{"member", "settings"},
			problem: "configuration", serves: false, leads: false,
		},
		{
			name: "no leader", change: func(c *condition) { c.knowsLeader = false }, failing: []string{"leader"},
			problem: "no leader", serves: true, leads: true,
		},
		{
			name: "new cluster", change: func(c *condition) { c.founded = false }, failing: []string{"founded"},
			problem: "not been bootstrapped", serves: true, leads: true,
		},
		{
			name:   "restarted without a leader's word",
			change: func(c *condition) { c.founded, c.knowsCluster = false, true }, failing: []string{"founded"},
			problem: "commit index", serves: true, leads: true,
		},
		{
			name: "behind", change: func(c *condition) { c.lag = "too slow" }, failing: []string{"applied"},
			problem: "too slow", serves: true, leads: true,
		},
		{
			name: "never caught up", change: func(c *condition) { c.caughtUp = false }, failing: []string{"reads"},
			problem: "not caught up", serves: true, leads: true,
		},
		{
			name: "full disk", change: func(c *condition) { c.diskFull = true }, failing: []string{"storage"},
			problem: "free some space", serves: true, leads: false,
		},
		{
			name: "lost snapshot", change: func(c *condition) { c.snapshotFault = "lost" },
			failing: []string{"storage"}, problem: "lost", serves: true, leads: true,
		},
		{
			name:   "lost snapshot on a full disk",
			change: func(c *condition) { c.snapshotFault, c.diskFull = "lost", true }, failing: []string{"storage"},
			problem: "lost", serves: true, leads: false,
		},
		{
			name: "last copy", change: func(c *condition) { c.lastCopy = true }, failing: []string{"storage"},
			problem: "tesd backup --stale", serves: false, leads: false,
		},
		{
			name: "diverged", change: func(c *condition) { c.diverged = true }, failing: []string{"settings"},
			problem: "differs", serves: false, leads: false,
		},
		{
			name: "restored without its peers", change: func(c *condition) { c.incomplete = "n3 is missing" },
			failing: []string{"settings"}, problem: "n3 is missing", serves: false, leads: false,
		},
		{
			name: "claimed by two clusters", change: func(c *condition) { c.splitBrain = "two clusters" },
			failing: []string{"settings"}, problem: "two clusters", serves: false, leads: false,
		},
		{
			name: "wrong setting", change: func(c *condition) { c.wrongSetting = "wrong key" },
			failing: []string{"settings"}, problem: "wrong key", serves: false, leads: false,
		},
		{
			name: "bad initial registry", change: func(c *condition) { c.seedFailure = "bad file" },
			failing: []string{"registry-file"}, problem: "bad file", serves: true, leads: false,
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			c := condition{started: true, inConfiguration: true, knowsLeader: true, founded: true, caughtUp: true}
			test.change(&c)

			var failing []string
			for _, check := range c.checks() {
				if check.OK != (check.Detail == "") {
					t.Errorf("the check %+v must have a detail exactly if it fails", check)
				}
				if !check.OK {
					failing = append(failing, check.Name)
				}
			}
			if !slices.Equal(failing, test.failing) {
				t.Errorf("the checks %q fail, want %q", failing, test.failing)
			}
			if problem := c.firstProblem(); !strings.Contains(problem, test.problem) {
				t.Errorf("the first problem is %q, want one with %q", problem, test.problem)
			}
			if err := c.checkServing(); (err == nil) != test.serves {
				t.Errorf("checkServing returns %v, want serving: %t", err, test.serves)
			}
			if problem := c.leadingProblem(); (problem == "") != test.leads {
				t.Errorf("leadingProblem returns %q, want leading: %t", problem, test.leads)
			}
		})
	}
}
