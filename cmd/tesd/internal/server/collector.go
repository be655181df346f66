package server

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// A node allocates quickly. While its heap is small, the default of Go's garbage collector takes a tenth of a busy leader's
// CPU time, and memory is cheap. Once the heap is large, the collector runs rarely anyway, and memory is what matters.
const (
	garbageAllowance = 128 << 20 // bytes between two collections, within the following percentages of the live heap
	minGCPercent     = 75
	maxGCPercent     = 400

	// The soft limit leaves a part of the container's memory to the program's code and to the log file. If the state is too
	// large for that, the soft limit grows with the state. Otherwise the collector would run all the time, and the node would
	// miss its heartbeats. It stays below the container's limit, at which the kernel would kill the node.
	containerShare = 0.85
	maxShare       = 0.95
	minGrowth      = 1.25
	runtimeBytes   = 32 << 20 // that the runtime needs besides the heap

	tuneEvery = 250 * time.Millisecond
)

// gcPercent returns GOGC for a live heap. It changes in steps, because each change briefly stops the program.
func gcPercent(live uint64) int {
	const step = 25
	percent := min(garbageAllowance*100/max(live, 1), maxGCPercent)
	return max(int(percent)/step*step, minGCPercent)
}

// softLimit returns GOMEMLIMIT for a live heap in a container with a memory limit.
func softLimit(live, container uint64) int64 {
	needed := minGrowth*float64(live) + runtimeBytes
	return int64(min(max(needed, containerShare*float64(container)), maxShare*float64(container)))
}

// tuneCollector adapts the garbage collector to the live heap until ctx is done. It leaves alone what the user has set
// through GOGC or GOMEMLIMIT.
func tuneCollector(ctx context.Context, getenv func(string) string) {
	container, err := memlimit.FromCgroup() // which fails if there is no limit
	setsLimit := err == nil && getenv("GOMEMLIMIT") == ""
	setsPercent := getenv("GOGC") == ""

	ticker := time.NewTicker(tuneEvery)
	defer ticker.Stop()
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	percent, limit := 0, int64(0)
	for {
		metrics.Read(sample)
		live := sample[0].Value.Uint64()
		if wanted := gcPercent(live); setsPercent && wanted != percent {
			percent = wanted
			debug.SetGCPercent(percent)
		}
		if wanted := softLimit(live, container); setsLimit && wanted != limit {
			limit = wanted
			debug.SetMemoryLimit(limit)
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}
