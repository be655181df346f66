package e2e_test

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestFullCluster checks that a full cluster refuses bumps and names the cause, that an operator's commands still work,
// and that deleting the large registry lets writes resume.
func TestFullCluster(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := e2e.New(t, binary, "--state-limit", "500KiB")
	createHotEntity(t, c)
	var entities []client.Entity
	for i := range 1000 {
		entities = append(entities, client.Entity{
			ID: fmt.Sprint("part", i), Type: "component", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: "Part",
		})
	}
	entities[1].CurrentVersion = "2.0.0" // so that part2 lacks a version of part1
	if _, err := c.Client().InRegistry("large").Migrate(t.Context(), client.MigrateRequest{Source: "test", Entities: entities}); err != nil {
		t.Fatal(err)
	}

	for _, n := range c.Nodes {
		_, err := c.Client(n).Bump(t.Context(), patch())
		refused, ok := errors.AsType[*client.Error](err)
		if !ok || refused.Status != http.StatusInsufficientStorage || refused.Outcome != client.OutcomeNotApplied {
			t.Errorf("a bump at %s ends with %v", n.ID, err)
		}
	}
	c.Ready()
	status, code := c.Run("status", "--strict")
	if code != exitUnavailable || !strings.Contains(status, "with a state-limit of 500 KiB") || !strings.Contains(status, `in "large"`) {
		t.Errorf("status --strict exits with %d:\n%s", code, status)
	}

	if list, _ := c.Run("registries"); !regexp.MustCompile(`(?m)^large .* [5-9]\d\d KiB$`).MatchString(list) {
		t.Errorf("tesd registries does not show that \"large\" exceeds the limit:\n%s", list)
	}

	// Dry runs warn, and so does adding a node whose limit is too low.
	wantWarning(t, c, "state is full", "rename", "part1", "renamed", "--registry", "large", "--dry-run")
	wantWarning(t, c, "state is full", "record", "part2", "--from-entity", "part1", "--registry", "large", "--dry-run")

	small := c.Add("n4")
	c.StartWith(small, "serve", "--join", "--state-limit", "100KiB",
		"--node-id", small.ID, "--data-dir", small.DataDir, "--http", small.HTTP, "--raft", small.Raft)
	wantWarning(t, c, "n4: it cannot become a voter", "node", "add", "n4="+small.Raft)

	// Commands that do not grow the state succeed.
	for _, command := range [][]string{
		{"status", "--ready"},
		{"get", hot},
		{"record", hot, "1.0.0"}, // which the registry has
		{"backup", filepath.Join(c.Dir(), "backup")},
		{"registry", "delete", "large", "--yes"},
	} {
		if _, code := c.Run(command...); code != 0 {
			t.Errorf("tesd %s exits with %d", strings.Join(command, " "), code)
		}
	}
	c.Wait("writes do not resume", time.Minute, func() bool {
		_, code := c.Run("bump", "patch", hot)
		return code == 0
	})
}

// wantWarning runs a command, which must succeed and print a warning that contains the given text.
func wantWarning(t *testing.T, c *e2e.Cluster, text string, args ...string) {
	t.Helper()
	out, err := exec.Command(binary, append(args, "--endpoints", c.Nodes[0].URL)...).CombinedOutput()
	if err != nil || !regexp.MustCompile(`(?m)^tesd: warning: .*`+regexp.QuoteMeta(text)).Match(out) {
		t.Errorf("tesd %s ended with %v, want a warning with %q:\n%s", strings.Join(args, " "), err, text, out)
	}
}
