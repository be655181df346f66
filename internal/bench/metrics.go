package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// metrics returns the metrics of a node that have no labels.
func metrics(n node) (map[string]float64, error) {
	c := newConn(n)
	defer c.close()
	text, err := c.do("GET", "/metrics", "")
	found := map[string]float64{}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		found[name], _ = strconv.ParseFloat(value, 64)
	}
	return found, err
}

// total returns the sum of a metric over all nodes.
func (c *cluster) total(metric string) (sum float64) {
	for _, n := range c.nodes {
		m, _ := metrics(n) // a node that has stopped makes the next request fail
		sum += m[metric]
	}
	return sum
}

// cpuTime returns how many seconds of CPU time the nodes have used.
func (c *cluster) cpuTime() float64 { return c.total("process_cpu_seconds_total") }

// liveHeap returns how many bytes of its heap a node needs. Only the garbage collector knows that, so liveHeap has the node
// produce garbage until the collector has run.
func liveHeap(ctx context.Context, n node) (float64, error) {
	const collections = "go_gc_duration_seconds_count"
	first, err := metrics(n)
	for err == nil && ctx.Err() == nil {
		var m map[string]float64
		if m, err = metrics(n); m[collections] > first[collections] {
			// The collector runs again when the heap has grown by GOGC percent.
			return m["go_memstats_next_gc_bytes"] / (1 + m["go_gc_gogc_percent"]/100), nil
		}
	}
	return 0, cmp.Or(err, ctx.Err())
}

// processMemory returns a field of /proc/PID/status in bytes, such as VmHWM. It needs Linux.
func processMemory(p *os.Process, field string) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid))
	if err != nil {
		return 0, err
	}
	_, value, _ := strings.Cut(string(status), field+":")
	var kibibytes float64
	if _, err := fmt.Sscan(value, &kibibytes); err != nil {
		return 0, fmt.Errorf("reading %s of process %d: %w", field, p.Pid, err)
	}
	return kibibytes * 1024, nil
}
