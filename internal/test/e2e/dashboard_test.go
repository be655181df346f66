package e2e_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestDashboardColors checks that the panels that give a verdict show the present, in the right
// color. promtool evaluates their queries.
func TestDashboardColors(t *testing.T) {
	testenv.SkipUnlessLong(t)
	testenv.Need(t, "promtool")
	t.Parallel()
	const writes, spare, expiry = "Are writes accepted?", "How many more voters may fail?", "When do certificates expire?"
	type metrics map[string]int
	for _, c := range []struct {
		name, panel string
		metrics     metrics // without the prefix tesd_
		value       int
		color       string
	}{
		{name: "ready leader", panel: writes, metrics: metrics{"leader": 1, "ready": 1, "state_full": 0}, value: 1, color: "green"},
		{name: "full state", panel: writes, metrics: metrics{"leader": 1, "ready": 1, "state_full": 1}, value: 0, color: "red"},
		{name: "no node", panel: writes, value: 0, color: "red"},
		{name: "three voters", panel: spare, metrics: metrics{"voters": 3, "failure_tolerance": 1}, value: 1, color: "green"},
		{name: "one voter down", panel: spare, metrics: metrics{"voters": 3, "failure_tolerance": 0}, value: 0, color: "red"},
		{name: "single voter", panel: spare, metrics: metrics{"voters": 1, "failure_tolerance": 0}, value: -1, color: "text"},
		{name: "no voter", panel: spare, value: 0, color: "red"},
		{name: "new certificate", panel: expiry, metrics: metrics{"certificate_expires_timestamp_seconds": 3e7}, value: 3e7, color: "green"},
		{name: "expired certificate", panel: expiry, metrics: metrics{"certificate_expires_timestamp_seconds": -1}, value: -1, color: "red"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := readPanel(t, c.panel)
			if !p.Targets[0].Instant {
				t.Error("the query covers a range, so Grafana would keep showing its last value")
			}
			wantQueryResult(t, p.Targets[0].Expr, c.metrics, c.value)
			if got := p.color(c.value); got != c.color {
				t.Errorf("%d has the color %q, want %q", c.value, got, c.color)
			}
		})
	}
}

// A panel is an element of "panels" in packaging/monitoring/dashboard.json.
type panel struct {
	Title   string
	Targets []struct {
		Expr    string
		Instant bool
	}
	FieldConfig struct {
		Defaults struct {
			Mappings   []struct{ Options map[string]any }
			Thresholds struct {
				Steps []struct {
					Color string
					Value int
				}
			}
		}
	}
}

func readPanel(t *testing.T, title string) panel {
	text, err := os.ReadFile("../../../packaging/monitoring/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct{ Panels []panel }
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, p := range dashboard.Panels {
		if p.Title == title {
			return p
		}
	}
	t.Fatalf("the dashboard has no panel %q", title)
	return panel{}
}

// color returns the color of a value's mapping, or else that of the last threshold that it reaches.
func (p panel) color(value int) (color string) {
	for _, m := range p.FieldConfig.Defaults.Mappings {
		if result, ok := m.Options[fmt.Sprint(value)].(map[string]any); ok {
			return fmt.Sprint(result["color"])
		}
	}
	for i, step := range p.FieldConfig.Defaults.Thresholds.Steps {
		if i == 0 || value >= step.Value {
			color = step.Color
		}
	}
	return color
}

// wantQueryResult checks the result of a query at time 0, given the metrics of one node.
func wantQueryResult(t *testing.T, query string, metrics map[string]int, want int) {
	var series []string
	for name, value := range metrics {
		series = append(series, fmt.Sprintf(`{series: 'tesd_%s{job="$job"}', values: '%d'}`, name, value))
	}
	test := fmt.Sprintf(`tests:
  - interval: 1m
    input_series: [%s]
    promql_expr_test: [{expr: 'sum(%s)', exp_samples: [{labels: '{}', value: %d}]}]
`, strings.Join(series, ", "), query, want)
	file := filepath.Join(t.TempDir(), "test.yml")
	if err := os.WriteFile(file, []byte(test), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
