package cluster

import (
	"slices"
	"strings"
	"testing"
)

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
		{"healthy", func(*condition) {}, nil, "", true, true},
		{"starting", func(c *condition) { *c = condition{} }, []string{"member"}, "the node is starting", false, false},
		{"waiting for peers", func(c *condition) { *c = condition{standing: standing{joining: "waiting for n2"}} },
			[]string{"member"}, "waiting for n2", false, false},
		{"stopping", func(c *condition) { c.draining = true }, []string{"running"}, "shutting down", true, true},
		{"not added yet", func(c *condition) { c.inConfiguration = false }, []string{"member"}, "configuration", true, true},
		{"removed", func(c *condition) { c.removed = true }, []string{"member", "settings"}, "configuration", false, false},
		{"no leader", func(c *condition) { c.knowsLeader = false }, []string{"leader"}, "no leader", true, true},
		{"new cluster", func(c *condition) { c.founded = false }, []string{"founded"}, "not been bootstrapped", true, true},
		{"restarted without a leader's word", func(c *condition) { c.founded, c.knowsCluster = false, true },
			[]string{"founded"}, "commit index", true, true},
		{"behind", func(c *condition) { c.lag = "too slow" }, []string{"applied"}, "too slow", true, true},
		{"never caught up", func(c *condition) { c.caughtUp = false }, []string{"reads"}, "not caught up", true, true},
		{"full disk", func(c *condition) { c.diskFull = true }, []string{"storage"}, "free some space", true, false},
		{"lost snapshot", func(c *condition) { c.snapshotFault = "lost" }, []string{"storage"}, "lost", true, true},
		{"lost snapshot on a full disk", func(c *condition) { c.snapshotFault, c.diskFull = "lost", true },
			[]string{"storage"}, "lost", true, false},
		{"last copy", func(c *condition) { c.lastCopy = true }, []string{"storage"}, "tesd backup --stale", false, false},
		{"diverged", func(c *condition) { c.diverged = true }, []string{"settings"}, "differs", false, false},
		{"restored without its peers", func(c *condition) { c.incomplete = "n3 is missing" },
			[]string{"settings"}, "n3 is missing", false, false},
		{"claimed by two clusters", func(c *condition) { c.splitBrain = "two clusters" }, []string{"settings"}, "two clusters", false, false},
		{"wrong setting", func(c *condition) { c.wrongSetting = "wrong key" }, []string{"settings"}, "wrong key", false, false},
		{"bad initial registry", func(c *condition) { c.seedFailure = "bad file" }, []string{"registry-file"}, "bad file", true, false},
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
