package main

import (
	"strings"
	"testing"
	"time"
)

// TestWatchAndSizing checks that the benchmarks watch and sizing run to their end against real nodes, and print their table row.
func TestWatchAndSizing(t *testing.T) {
	for _, test := range []struct{ args, row string }{
		{"watch --alone --watchers 5 --rate 10 --bumps 10 --apply 100", "| 5 watchers of the leader "},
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

// TestVerdict checks that a comparison fails only if tesd's median rate is below 0.95 of that of a baseline. tesd makes 950 reads
// per second in each of three rounds, and a case has the rates of the other system. A ratio is printed as "MEDIAN (MIN to MAX)".
func TestVerdict(t *testing.T) {
	rates := func(all ...float64) (results []result) {
		for _, rate := range all {
			results = append(results, result{rate, time.Millisecond, time.Second})
		}
		return results
	}
	loads := []load{{name: "bumps"}, {name: "reads"}}
	for _, test := range []struct {
		name     string
		baseline bool
		theirs   []result
		ratio    string
		failure  string
	}{
		{name: "exactly at the limit", baseline: true, theirs: rates(1000, 1000, 1000), ratio: "0.95 (0.95 to 0.95)", failure: ""},
		{name: "one slow round", baseline: true, theirs: rates(950, 1900, 950), ratio: "1.00 (0.50 to 1.00)", failure: ""},
		{
			name: "just below the limit", baseline: true, theirs: rates(1002, 475, 1002), ratio: "0.95 (0.95 to 2.00)",
			failure: "reads: 0.948 of the rate of other is below 0.95",
		},
		{
			name: "slower than a system that is no baseline", baseline: false, theirs: rates(1900, 1900, 1900),
			ratio: "0.50 (0.50 to 0.50)", failure: "",
		},
	} {
		c := comparison{
			systems: []system{{name: "tesd", loads: loads}, {name: "other", baseline: test.baseline, loads: loads}},
			results: map[string][]result{
				"tesd, bumps": rates(300, 300, 300), "other, bumps": rates(100, 100, 100),
				"tesd, reads": rates(950, 950, 950), "other, reads": test.theirs,
			},
		}
		var out strings.Builder
		c.print(&out)
		if !strings.Contains(out.String(), test.ratio) {
			t.Errorf("%s: the table lacks %q:\n%s", test.name, test.ratio, &out)
		}
		var failure string
		if err := c.verdict(); err != nil {
			failure = err.Error()
		}
		if failure != test.failure {
			t.Errorf("%s: the verdict is %q, want %q", test.name, failure, test.failure)
		}
	}
}
