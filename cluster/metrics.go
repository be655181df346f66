package cluster

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics holds the node's instruments. Values that can be sampled on demand are in [Status].
type metrics struct {
	free, required prometheus.Gauge // see checkSpace
	stateAge       prometheus.Gauge // see watchLag

	// The stages of a log entry, in order. They are observed per entry, not per command.
	steps                           *prometheus.HistogramVec
	queue, disk, replication, apply prometheus.Observer
	lastDisk, lastApply             atomic.Int64 // how long the last entry took there
}

func newMetrics() *metrics {
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: "tesd_" + name, Help: help})
	}
	m := &metrics{
		free:     gauge("disk_free_bytes", "Free space for the data directory."),
		required: gauge("disk_required_bytes", "Free space below which the node rejects writes."),
		stateAge: gauge("state_age_seconds", "Time since this node was last fully caught up."),
		steps: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "tesd_write_step_duration_seconds",
			Help:    "Latency of log entries by step: queue and replication on the leader, disk and apply on every node.",
			Buckets: []float64{.00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
		}, []string{"step"}),
	}
	m.queue, m.disk = m.steps.WithLabelValues("queue"), m.steps.WithLabelValues("disk")
	m.replication, m.apply = m.steps.WithLabelValues("replication"), m.steps.WithLabelValues("apply")
	return m
}

// Metrics returns the node's Prometheus collectors.
func (n *Node) Metrics() []prometheus.Collector {
	m := n.metrics
	return []prometheus.Collector{m.free, m.required, m.stateAge, m.steps}
}

// written records the latency of a disk write.
func (m *metrics) written(took time.Duration) {
	m.disk.Observe(took.Seconds())
	m.lastDisk.Store(int64(took))
}

// applied records the time taken to apply entries.
func (m *metrics) applied(took time.Duration) {
	m.apply.Observe(took.Seconds())
	m.lastApply.Store(int64(took))
}

// committed records the time from dequeuing an entry to applying it on the leader. Only one entry is in
// flight, so the time not spent on the disk or in the state machine is replication.
func (m *metrics) committed(queued, took time.Duration) {
	m.queue.Observe(queued.Seconds())
	m.replication.Observe(max(0, took-time.Duration(m.lastDisk.Load()+m.lastApply.Load())).Seconds())
}
