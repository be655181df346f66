package httpapi

import (
	"bytes"
	"fmt"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/admission"
)

// The outcomes of a bump that was proposed, besides those of errors.
const (
	bumpSuccess  = "success"
	bumpReplayed = "replayed" // the response of an earlier request with the same key
)

// metrics holds what GET /metrics returns.
type metrics struct {
	registry     *prometheus.Registry
	requests     *prometheus.CounterVec // by operation and status
	bumps        *prometheus.CounterVec // by outcome
	bumpDuration prometheus.Histogram
	lastBackup   prometheus.Gauge
}

// newMetrics returns the metrics of a server and its node.
func newMetrics(s *Server, version string) *metrics {
	m := &metrics{
		registry: prometheus.NewRegistry(),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "tesd_http_requests_total", Help: "HTTP requests that got a response, by operation and status.",
		}, []string{"operation", "code"}),
		bumps: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "tesd_bumps_total", Help: "Bumps, batches, reservations, commits, abandons, reverts, records and changes of contents that this node proposed, by outcome.",
		}, []string{"outcome"}),
		lastBackup: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "tesd_last_backup_timestamp_seconds", Help: "The time of the last backup, continuous or not, that this node has served; 0 if none since it started.",
		}),
		bumpDuration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "tesd_bump_duration_seconds", Help: "Duration of the requests that tesd_bumps_total counts.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
		}),
	}
	// Counters exist from the start, so that the first event is an increase from 0.
	for _, outcome := range []string{
		bumpSuccess, bumpReplayed, string(client.OutcomeRejected), string(client.OutcomeNotApplied), string(client.OutcomeUnknown),
	} {
		m.bumps.WithLabelValues(outcome)
	}
	for _, r := range routes() {
		m.requests.WithLabelValues(r.operation, "200")
	}
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "tesd_build_info", Help: "Always 1; the labels give the versions of tesd and Go.",
		ConstLabels: prometheus.Labels{"version": version, "go_version": runtime.Version()},
	})
	build.Set(1)
	m.registry.MustRegister(m.requests, m.bumps, m.bumpDuration, m.lastBackup, build, newCollector(s),
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// Metrics returns the registerer for additional metrics in GET /metrics.
func (s *Server) Metrics() prometheus.Registerer { return s.metrics.registry }

// metrics returns the metrics in the Prometheus text format, without registries that the caller may not read.
func (c *call) metrics(none) (*response, error) {
	families, err := c.s.metrics.registry.Gather()
	if err != nil {
		return nil, fmt.Errorf("gathering metrics: %w", err)
	}
	format := expfmt.NewFormat(expfmt.TypeTextPlain)
	var text bytes.Buffer
	enc := expfmt.NewEncoder(&text, format)
	for _, family := range families {
		visible := family.Metric[:0]
		for _, m := range family.Metric {
			perRegistry := len(m.Label) > 0 && m.Label[0].GetName() == "registry"
			if !perRegistry || c.may(fsm.VerbRead, m.Label[0].GetValue()) == nil {
				visible = append(visible, m)
			}
		}
		family.Metric = visible
		if len(visible) == 0 {
			continue
		}
		if err := enc.Encode(family); err != nil {
			return nil, fmt.Errorf("encoding metrics: %w", err)
		}
	}
	return &response{contentType: string(format), body: text.Bytes()}, nil
}

// moment is the state of the server and its node at one moment.
type moment struct {
	status               cluster.Status
	connections          int
	view                 fsm.View
	registries, entities int
	ready, full          bool
}

func (s *Server) moment() moment {
	m := moment{status: s.node.Status(), connections: s.connections.count(), view: s.node.View(), ready: len(failing(s.checks())) == 0}
	m.full = s.room(m.view).Full()
	for r := range m.view.Registries() {
		m.registries++
		m.entities += r.Len()
	}
	return m
}

// reading is a metric that is computed when GET /metrics is called.
type reading struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*moment) float64
}

// collector computes the readings. It asks no other node.
type collector struct {
	s         *Server
	readings  []reading
	open, age *prometheus.Desc // of reservations, by registry

	// These are absent if they have no value.
	tolerance, tokenExpiry *prometheus.Desc

	started time.Time
}

func newCollector(s *Server) collector {
	byRegistry := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("tesd_"+name, help, []string{"registry"}, nil)
	}
	c := collector{
		s: s, started: time.Now(),
		open:      byRegistry("open_reservations", "Reservations that were neither committed nor abandoned."),
		age:       byRegistry("oldest_open_reservation_age_seconds", "Age of the oldest open reservation; 0 if there is none."),
		tolerance: prometheus.NewDesc("tesd_failure_tolerance", "How many more voters may fail before writes stop; only at the leader.", nil, nil),
		tokenExpiry: prometheus.NewDesc("tesd_token_expires_timestamp_seconds",
			"When the next token expires that was made for a week or more; absent if there is none.", nil, nil),
	}
	add := func(kind prometheus.ValueType, name, help string, value func(*moment) float64) {
		c.readings = append(c.readings, reading{prometheus.NewDesc("tesd_"+name, help, nil, nil), kind, value})
	}
	gauge, counter := prometheus.GaugeValue, prometheus.CounterValue
	add(gauge, "leader", "1 if this node leads, else 0.", func(m *moment) float64 { return oneIf(m.status.Role == cluster.Leader) })
	add(gauge, "leader_known", "1 if this node knows of a leader, else 0.", func(m *moment) float64 { return oneIf(m.status.Leader != "") })
	add(gauge, "ready", "1 if this node is ready to serve, else 0.", func(m *moment) float64 { return oneIf(m.ready) })
	add(gauge, "voters", "Members that have a vote.", func(m *moment) float64 { return float64(m.status.Voters) })
	add(gauge, "clock_ahead_seconds", "By how much this node's clock is ahead of all other voters; negative if it is behind all of them.",
		func(m *moment) float64 { return m.status.ClockAhead.Seconds() })
	add(gauge, "state_time_ahead_seconds", "By how much the last timestamp of the log is ahead of every voter's clock.",
		func(m *moment) float64 { return m.status.StateAhead.Seconds() })
	add(gauge, "state_bytes", "The counted size of the state in memory.", func(m *moment) float64 { return float64(m.status.StateBytes) })
	add(gauge, "state_limit_bytes", "This node's state-limit; 0 if it has none.", func(m *moment) float64 { return float64(m.status.StateLimit) })
	add(gauge, "state_full", "1 if the state has reached the state-limit of a voter, so that new versions are refused, else 0.",
		func(m *moment) float64 { return oneIf(m.full) })
	add(gauge, "memory_room_bytes", "The memory that the state leaves for requests, including what they have claimed.",
		func(m *moment) float64 { return float64(s.memory.Room(m.view.Size())) })
	add(gauge, "memory_request_claims_bytes", "The estimated memory of the bodies and changes that are being served.",
		func(*moment) float64 {
			return float64(s.memory.Held(admission.Ordinary) + s.memory.Held(admission.Large))
		})
	add(gauge, "memory_response_claims_bytes", "The memory of the large responses and events that are being sent.",
		func(*moment) float64 { return float64(s.memory.Held(admission.Response) + s.watchBudget.Held()) })
	add(gauge, "backup_complete_timestamp_seconds", "The time up to which a continuous backup was complete when it last asked this node; 0 if none has.",
		func(m *moment) float64 { return float64(m.status.BackupComplete) / 1000 })
	add(gauge, "term", "The current Raft term.", func(m *moment) float64 { return float64(m.status.Term) })
	add(gauge, "commit_index", "The index up to which this node knows the log to be committed.",
		func(m *moment) float64 { return float64(m.status.CommitIndex) })
	add(gauge, "applied_index", "The index of the last entry in the state that this node serves.",
		func(m *moment) float64 { return float64(m.status.AppliedIndex) })
	add(gauge, "level", "The feature level, which rises once all nodes run a newer tesd.", func(m *moment) float64 { return float64(m.view.Level()) })
	add(counter, "snapshot_failures_total", "Failed snapshot attempts; each is retried.",
		func(m *moment) float64 { return float64(m.status.SnapshotsFailed) })
	add(gauge, "registries", "Registries in the state.", func(m *moment) float64 { return float64(m.registries) })
	add(gauge, "entities", "Entities in the state, of all registries.", func(m *moment) float64 { return float64(m.entities) })
	add(gauge, "watch_connections", "WebSockets and event streams that are open.", func(m *moment) float64 { return float64(m.connections) })
	add(gauge, "idempotency_keys", "Idempotency keys that are remembered.", func(m *moment) float64 { return float64(m.view.Keys()) })
	add(counter, "malformed_commands_total", "Commands of the log that could not be read; each was refused, on every node.",
		func(m *moment) float64 { return float64(m.view.Malformed()) })
	add(counter, "state_checks_total", "Comparisons of this node's state with that of the voters at one index, if at least one of them responded.",
		func(m *moment) float64 { return float64(m.status.Compared.Checks) })
	add(counter, "state_mismatches_total", "Voters whose state differed from this node's at the same index, summed over all comparisons.",
		func(m *moment) float64 { return float64(m.status.Compared.Mismatches) })
	add(gauge, "state_checked_index", "The last index at which a majority of voters had the same state as this node.",
		func(m *moment) float64 { return float64(m.status.Compared.Index) })
	return c
}

// Describe implements [prometheus.Collector].
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for _, r := range c.readings {
		ch <- r.desc
	}
	ch <- c.open
	ch <- c.age
	ch <- c.tolerance
	ch <- c.tokenExpiry
}

// Collect implements [prometheus.Collector]. All values come from one sample of the state.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	m := c.s.moment()
	for _, r := range c.readings {
		ch <- prometheus.MustNewConstMetric(r.desc, r.kind, r.value(&m))
	}
	if m.status.Role == cluster.Leader {
		ch <- prometheus.MustNewConstMetric(c.tolerance, prometheus.GaugeValue, float64(m.status.FailureTolerance))
	}
	if grants := expiringGrants(m.view, c.s.now()); len(grants) > 0 {
		ch <- prometheus.MustNewConstMetric(c.tokenExpiry, prometheus.GaugeValue, float64(time.UnixMilli(grants[0].Expires).Unix()))
	}
	for r := range m.view.Registries() {
		count, oldest := r.OpenReservations()
		age := 0.0
		if v, err := r.Reservation(oldest); err == nil {
			age = c.ageOf(v.Made, m.view).Seconds()
		}
		ch <- prometheus.MustNewConstMetric(c.open, prometheus.GaugeValue, float64(count), r.ID())
		ch <- prometheus.MustNewConstMetric(c.age, prometheus.GaugeValue, age, r.ID())
	}
}

// ageOf returns the time since a transaction. After a restore with --reset-clock, its timestamp can be far in the future.
// Its age is then unknown, but it is at least as old as this process.
func (c collector) ageOf(t fsm.Transaction, view fsm.View) time.Duration {
	if t.Timestamp > view.Stamp() {
		return time.Since(c.started)
	}
	return max(c.s.now().Sub(time.UnixMilli(t.Timestamp)), 0)
}

func oneIf(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}
