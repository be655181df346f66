package main

import (
	"io"
	"strings"
	"testing"
	"time"
)

// TestWatchAndSizing runs both against real nodes, with few writes.
func TestWatchAndSizing(t *testing.T) {
	for _, test := range []struct{ args, row string }{
		{"watch --watchers 5 --rate 100 --bumps 50", "| 5 watchers of the leader "},
		{"sizing --releases 200 --build-numbers 200 --rounds 1 --bumps 200", "| 200 releases and 200 build numbers "},
	} {
		var out strings.Builder
		if err := run(t.Context(), strings.Fields(test.args), &out); err != nil {
			t.Fatalf("%s: %v", test.args, err)
		}
		if !strings.HasPrefix(out.String(), test.row) {
			t.Errorf("%s printed\n%s", test.args, &out)
		}
	}
}

// TestMissedTarget has tesd reach its target in one of three rounds.
func TestMissedTarget(t *testing.T) {
	rates := func(all ...float64) (results []result) {
		for _, rate := range all {
			results = append(results, result{rate, time.Millisecond, time.Second})
		}
		return results
	}
	bumps, reads := load{name: "bumps over all nodes"}, load{name: "linearizable reads"}
	c := comparison{
		clients: targetClients,
		systems: []system{{name: "tesd", loads: []load{bumps, reads}}, {name: "etcd", targets: targets{bumps.name: 2, reads.name: 3}, loads: []load{bumps, reads}}},
		results: map[string][]result{
			"tesd, " + bumps.name: rates(1000, 1000, 1000), "etcd, " + bumps.name: rates(400, 625, 1000),
			"tesd, " + reads.name: rates(900, 900, 900), "etcd, " + reads.name: rates(300, 300, 300),
		},
	}
	var out strings.Builder
	err := c.print(&out)
	if err == nil || err.Error() != "missed the target for bumps over all nodes (etcd)" {
		t.Errorf("print returned %v", err)
	}
	for _, want := range []string{"1.60 (1.00 to 2.50) | 2: **missed** |", "3.00 (3.00 to 3.00) | 3: reached    |"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the table lacks %q:\n%s", want, &out)
		}
	}
	c.results["etcd, "+bumps.name] = rates(400, 500, 1000)
	if err := c.print(io.Discard); err != nil {
		t.Errorf("print returned %v though tesd reached its targets", err)
	}
}
