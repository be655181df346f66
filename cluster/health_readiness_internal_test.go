package cluster

import (
	"slices"
	"strings"
	"testing"
)

// TestReadiness checks, for each condition of a node, which readiness checks fail, whether the node accepts requests, and whether
// it would hand leadership over if it led. A failing check alone implies neither of the other two:
//   - A node refuses requests only before it has started, or if its data, its membership or its settings cannot be relied on. The
//     check "settings" reports such reasons, despite its name, so a removed node fails it too.
//   - A node hands over if it refuses requests, has a full disk, or could not import its initial registry.
//   - A node that has not started reports only "member". One whose data directory is gone, so that its memory has the last copy of
//     the data, fails only "storage".
func TestReadiness(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name      string
		change    func(*condition) // to a healthy node
		failing   []string         // the checks that fail, in order
		problem   string           // a part of the first one's detail
		serves    bool             // requests are let in, although they may fail later
		handsOver bool
	}{
		{name: "healthy", change: func(*condition) {}, serves: true, handsOver: false},
		{
			name: "starting", change: func(c *condition) { *c = condition{} }, failing: []string{"member"},
			problem: "the node is starting", serves: false, handsOver: true,
		},
		{
			name:    "waiting for peers",
			change:  func(c *condition) { *c = condition{joining: "waiting for n2"} },
			failing: []string{"member"}, problem: "waiting for n2", serves: false, handsOver: true,
		},
		{
			name: "stopping", change: func(c *condition) { c.draining = true }, failing: []string{"running"},
			problem: "shutting down", serves: true, handsOver: false,
		},
		{
			name: "not added yet", change: func(c *condition) { c.inConfiguration = false },
			failing: []string{"member"}, problem: "configuration", serves: true, handsOver: false,
		},
		{
			name: "removed", change: func(c *condition) { c.removed = true }, failing: []string{"member", "settings"},
			problem: "configuration", serves: false, handsOver: true,
		},
		{
			name: "no leader", change: func(c *condition) { c.knowsLeader = false }, failing: []string{"leader"},
			problem: "no leader", serves: true, handsOver: false,
		},
		{
			name: "new cluster", change: func(c *condition) { c.founded = false }, failing: []string{"founded"},
			problem: "not been bootstrapped", serves: true, handsOver: false,
		},
		{
			name:   "restarted, and has not heard from a leader",
			change: func(c *condition) { c.founded, c.knowsCluster = false, true }, failing: []string{"founded"},
			problem: "commit index", serves: true, handsOver: false,
		},
		{
			name: "behind", change: func(c *condition) { c.lag = "too slow" }, failing: []string{"applied"},
			problem: "too slow", serves: true, handsOver: false,
		},
		{
			name: "never caught up", change: func(c *condition) { c.caughtUp = false }, failing: []string{"reads"},
			problem: "not caught up", serves: true, handsOver: false,
		},
		{
			name: "stuck", change: func(c *condition) { c.writes.problem = commitProblem }, failing: []string{"writes"},
			problem: "cannot commit", serves: true, handsOver: false,
		},
		{
			name: "full disk", change: func(c *condition) { c.diskFull = true }, failing: []string{"storage"},
			problem: "free some space", serves: true, handsOver: true,
		},
		{
			name: "lost snapshot", change: func(c *condition) { c.snapshotFault = "lost" },
			failing: []string{"storage"}, problem: "lost", serves: true, handsOver: false,
		},
		{
			name:   "lost snapshot on a full disk",
			change: func(c *condition) { c.snapshotFault, c.diskFull = "lost", true }, failing: []string{"storage"},
			problem: "lost", serves: true, handsOver: true,
		},
		{
			name: "data directory is gone", change: func(c *condition) { c.lastCopy = true }, failing: []string{"storage"},
			problem: "tesd backup --stale", serves: false, handsOver: true,
		},
		{
			name: "diverged", change: func(c *condition) { c.diverged = true }, failing: []string{"settings"},
			problem: "differs", serves: false, handsOver: true,
		},
		{
			name: "restored without its peers", change: func(c *condition) { c.incomplete = "n3 is missing" },
			failing: []string{"settings"}, problem: "n3 is missing", serves: false, handsOver: true,
		},
		{
			name: "claimed by two clusters", change: func(c *condition) { c.splitBrain = "two clusters" },
			failing: []string{"settings"}, problem: "two clusters", serves: false, handsOver: true,
		},
		{
			name: "wrong setting", change: func(c *condition) { c.wrongSetting = "wrong key" },
			failing: []string{"settings"}, problem: "wrong key", serves: false, handsOver: true,
		},
		{
			name: "bad initial registry", change: func(c *condition) { c.seedFailure = "bad file" },
			failing: []string{"registry-file"}, problem: "bad file", serves: true, handsOver: true,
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
			if problem := c.leadingProblem(); (problem != "") != test.handsOver {
				t.Errorf("leadingProblem returns %q, want a handover: %t", problem, test.handsOver)
			}
		})
	}
}
