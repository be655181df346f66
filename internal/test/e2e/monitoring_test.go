package e2e_test

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/e2e"
)

// checkMonitoring finds metrics that the alerts or the dashboard use and that the leader does not export, and alerts that
// link to no section of the manual, or to one that does not start with a command. The cluster must have TLS and some bumps.
func checkMonitoring(t *testing.T, c *e2e.Cluster) {
	t.Helper()
	resp, err := c.HTTP().Get(c.Leader().URL + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	exported, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	read := func(file string) string {
		text, err := os.ReadFile("../../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	alerts, manual := read("packaging/monitoring/alerts.yml"), read("docs/cluster/operations.md")
	used := regexp.MustCompile(`\btesd_\w+`).FindAllString(alerts+read("packaging/monitoring/dashboard.json"), -1)
	for _, metric := range used {
		if metric == "tesd_token_expires_timestamp_seconds" { // absent unless a token expires; the tests of httpapi cover it
			continue
		}
		if !regexp.MustCompile(`(?m)^` + metric + `[{ ]`).Match(exported) {
			t.Errorf("the leader does not export %s", metric)
		}
	}
	for _, step := range []string{"queue", "disk", "replication", "apply"} {
		if !regexp.MustCompile(`_step_duration_seconds_count{step="` + step + `"} [1-9]`).Match(exported) {
			t.Errorf("the leader did not measure the step %s", step)
		}
	}
	names := regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(alerts, -1)
	for _, name := range names {
		if !strings.Contains(alerts, "operations.md#"+strings.ToLower(name[1])+"\n") || !strings.Contains(manual, "\n### "+name[1]+"\n\n```") {
			t.Errorf("%s does not link to a section of docs/cluster/operations.md that starts with a command", name[1])
		}
	}
	if len(used) == 0 || len(names) == 0 {
		t.Error("there are no alerts")
	}
}
