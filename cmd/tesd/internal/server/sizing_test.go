package server

import (
	"testing"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/testenv"
)

const (
	sizingPage = "../../../../docs/cluster/sizing.md"
	alertsFile = "../../../../packaging/monitoring/alerts.yml"
)

// measured returns a row of the manual's measurements, in MB. The headline is about the second column.
func measured(t *testing.T, row string) []float64 {
	t.Helper()
	return testenv.NumbersIn(t, sizingPage, `\| `+row+` \| (\d+) MB \| (\d+) MB \| (\d+) MB \|`)
}

// TestRecommendedMemoryRaisesNoAlert checks that a node with the memory that the manual recommends does not count as
// nearly full.
func TestRecommendedMemoryRaisesNoAlert(t *testing.T) {
	rule := testenv.NumbersIn(t, sizingPage, `(\S+) times its live heap, plus (\d+) MB`)
	overcount := testenv.NumbersIn(t, sizingPage, `can exceed its live heap \| up to (\S+)`)[0]
	threshold := testenv.NumbersIn(t, alertsFile, `tesd_state_limit_bytes > 0\)\) >= (0\.\d+)`)[0]
	recommended := func(heap float64) float64 { return (rule[0]*heap + rule[1]) * 1e6 }

	// Try the heaps that the manual has measured, and three more from tiny to huge. All are in MB.
	heaps := measured(t, "live heap")
	for _, heap := range append(heaps, 1, 1300, 100_000) {
		room := cluster.Room{Size: int64(overcount * heap * 1e6), Limit: limitFor(uint64(recommended(heap)))}
		if room.NearlyFull() {
			t.Errorf("with the recommended memory, a live heap of %v MB takes %d of %d bytes", heap, room.Size, room.Limit)
		}
	}

	// The status and the alert agree on what is nearly full.
	at, below := cluster.Room{Size: int64(threshold * 1000), Limit: 1000}, cluster.Room{Size: int64(threshold*1000) - 1, Limit: 1000}
	if !at.NearlyFull() || below.NearlyFull() {
		t.Errorf("the alert fires at %v of the limit, but the status warns at another share", threshold)
	}

	// The page's headline follows its own rule.
	if headline := testenv.NumbersIn(t, sizingPage, `(\d+) GiB of memory and`)[0] * (1 << 30); headline < recommended(heaps[1]) {
		t.Errorf("the headline recommends %.0f bytes of memory, but the rule %.0f", headline, recommended(heaps[1]))
	}
}
