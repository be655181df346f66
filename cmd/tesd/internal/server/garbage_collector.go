package server

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/internal/node/admission"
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

// softLimit returns GOMEMLIMIT for a live heap in a container or on a machine with the given memory.
func softLimit(live, container uint64) int64 {
	needed := minGrowth*float64(live) + runtimeBytes
	return int64(min(max(needed, containerShare*float64(container)), maxShare*float64(container)))
}

// newBudget returns the budget for the state and the requests of a node. The collector keeps the garbage within the same memory.
func newBudget(memory uint64) *admission.Budget {
	return &admission.Budget{
		Memory:    int64(containerShare * float64(memory)),
		SoftLimit: debug.SetMemoryLimit(-1), // GOMEMLIMIT, which is huge by default
	}
}

// A memoryAlarm warns when the live heap takes half of the memory limit, and again with each further tenth. From half on,
// the node has no room for a snapshot from the leader beside its own state.
type memoryAlarm struct {
	log    hclog.Logger
	limit  uint64 // in bytes
	warned uint64 // tenths of the limit that were live at the last warning
}

func (a *memoryAlarm) observe(live uint64) {
	const half = 5
	switch tenths := live * 10 / a.limit; {
	case tenths >= half && tenths > a.warned:
		a.warned = tenths
		a.log.Warn("memory_low", "liveBytes", live, "limitBytes", a.limit,
			"advice", "raise the memory limit of every node, before the state outgrows it and the kernel kills the nodes")
	case tenths < half-1: // a heap that hovers around half must not fill the log
		a.warned = 0
	}
}

// tuneCollector adapts the garbage collector to the live heap until ctx is done, and warns if memory runs low. It leaves
// alone what the user has set through GOGC or GOMEMLIMIT.
func tuneCollector(ctx context.Context, available uint64, getenv func(string) string, log hclog.Logger) {
	setsLimit := available > 0 && getenv("GOMEMLIMIT") == ""
	setsPercent := getenv("GOGC") == ""

	alarm := memoryAlarm{log: log, limit: uint64(max(debug.SetMemoryLimit(-1), 1))} // GOMEMLIMIT, which is huge by default

	machine, _ := memlimit.FromSystem()
	if available != machine { // a container or the setting memory limits the node
		alarm.limit = min(alarm.limit, available)
	}

	ticker := time.NewTicker(tuneEvery)
	defer ticker.Stop()
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	percent, limit := 0, int64(0)
	for {
		metrics.Read(sample)
		live := sample[0].Value.Uint64()
		alarm.observe(live)
		if wanted := gcPercent(live); setsPercent && wanted != percent {
			percent = wanted
			debug.SetGCPercent(percent)
		}
		if wanted := softLimit(live, available); setsLimit && wanted != limit {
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
