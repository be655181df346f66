package server

import "testing"

func TestCollectorSettings(t *testing.T) {
	const mib, container = 1 << 20, 1000 << 20
	for _, c := range []struct {
		live    uint64
		percent int
		limit   int64
	}{
		{0, 400, 850 * mib},
		{30 * mib, 400, 850 * mib},
		{64 * mib, 200, 850 * mib},
		{500 * mib, 75, 850 * mib},
		{720 * mib, 75, 932 * mib}, // the collector must still have room to work
		{800 * mib, 75, 950 * mib},
	} {
		if percent, limit := gcPercent(c.live), softLimit(c.live, container); percent != c.percent || limit != c.limit {
			t.Errorf("for %d MiB: GOGC is %d and the limit %d MiB, want %d and %d MiB", c.live/mib, percent, limit/mib, c.percent, c.limit/mib)
		}
	}
}
