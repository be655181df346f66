package e2e_test

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestFullCluster fills a cluster with one large registry, and uses the commands that an operator needs then.
func TestFullCluster(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := e2e.New(t, binary, "--state-limit", "500KiB")
	seed(t, c)
	var entities []client.Entity
	for i := range 1000 {
		entities = append(entities, client.Entity{
			ID: fmt.Sprint("part", i), Type: "component", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: "Part",
		})
	}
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
	if code != 5 || !strings.Contains(status, "with a state-limit of 500 KiB") || !strings.Contains(status, `in "large"`) {
		t.Errorf("status --strict exits with %d:\n%s", code, status)
	}

	for _, command := range [][]string{
		{"status", "--ready"},
		{"get", hot},
		{"record", hot, "1.0.0"}, // which the registry has
		{"backup", filepath.Join(c.Dir(), "backup")},
		{"journal", filepath.Join(c.Dir(), "journal"), "--once"},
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
