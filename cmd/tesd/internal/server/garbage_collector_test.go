package server

import (
	"bytes"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

// TestCollectorSettings checks that GOGC falls from 400 to 75 as the live heap grows, and that the soft limit rises
// from 85% to at most 95% of the container.
//
// Within those bounds, GOGC allows 128 MiB of garbage, and the limit is 1.25 times the live heap plus 32 MiB.
func TestCollectorSettings(t *testing.T) {
	const mib, container = 1 << 20, 1000 << 20
	for _, c := range []struct {
		live    uint64
		percent int
		limit   int64
	}{
		{live: 0, percent: 400, limit: 850 * mib},
		{live: 30 * mib, percent: 400, limit: 850 * mib},
		{live: 64 * mib, percent: 200, limit: 850 * mib},
		{live: 500 * mib, percent: 75, limit: 850 * mib},
		{live: 720 * mib, percent: 75, limit: 932 * mib}, // the collector must still have room to work
		{live: 800 * mib, percent: 75, limit: 950 * mib},
	} {
		if percent, limit := gcPercent(c.live), softLimit(c.live, container); percent != c.percent || limit != c.limit {
			t.Errorf("for %d MiB: GOGC is %d and the limit %d MiB, want %d and %d MiB", c.live/mib, percent, limit/mib, c.percent, c.limit/mib)
		}
	}
}

// TestMemoryAlarm checks that a node warns when its live heap reaches half of the limit, and again whenever it reaches a
// higher tenth. The warnings start over only after the heap has fallen below 40%.
func TestMemoryAlarm(t *testing.T) {
	var log bytes.Buffer
	alarm := memoryAlarm{log: hclog.New(&hclog.LoggerOptions{Output: &log}), limit: 1000}
	for i, step := range []struct {
		live  uint64
		warns bool
	}{
		{0, false}, {499, false}, {500, true}, {590, false},
		{450, false}, {510, false}, // the heap has not fallen below 40%, so half is not reported again
		{600, true}, {950, true}, {700, false},
		{300, false}, {500, true},
	} {
		log.Reset()
		alarm.observe(step.live)
		if warned := strings.Contains(log.String(), "memory_low"); warned != step.warns {
			t.Errorf("step %d, with %d bytes: the log has %q", i, step.live, &log)
		}
	}
}
