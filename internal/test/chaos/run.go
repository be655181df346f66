// Package chaos injects faults into whole clusters in virtual time and checks every response that clients receive.
//
// [Run] is the entry point. Its parts are:
//
//   - cluster.go: the nodes, their HTTP servers and the network
//   - faults.go and faults_*.go: fault injection
//   - users.go: clients that bump, put, delete and read; reach.go: their transports
//   - releasers.go and release_requests.go: release jobs
//   - teams.go: clients that use the same idempotency keys in several registries
//   - witness.go: a client that reads its own writes through every route
//   - watchers.go and watch_connections.go: watch clients
//   - history.go: the committed history, replayed from the Raft logs
//
// Package historycheck compares the responses with the history. To show that the harness can fail, the tests plant
// bugs through [Seams] and require that it finds them.
package chaos

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/historycheck"
)

// Options describe a run.
type Options struct {
	Seed   uint64   // decides the faults and the requests, but not how Go schedules goroutines
	Storms int      // number of bursts of concurrent faults
	Faults []string // names of faults; nil for all but the stuckFaults

	Nodes     int           // 0 for 3
	Direct    int           // users who call nodes in their own process; 0 for 48
	Web       int           // users over HTTP
	Watchers  int           // for each of the three ways to watch
	Releasers int           // concurrent release jobs
	Calm      time.Duration // longest time between two storms
	Think     time.Duration // longest pause of a user between two requests; 0 for 100 ms
	Repeats   int           // one in Repeats writes resends an earlier one; 0 for 64

	// Far names a node whose round trip to the others takes a quarter of an election timeout more,
	// as it would from another region. It may be empty.
	Far string

	// DefaultTiming keeps the timing of a real cluster. Otherwise elections take a tenth of the time.
	DefaultTiming bool

	// Keyless leaves all users without idempotency keys, and has the nodes compact the history. Otherwise one user in
	// four has no keys.
	Keyless bool

	// Upgrade starts the nodes at an earlier feature level, and upgrades them one by one during the storms.
	Upgrade bool

	// TLS makes the nodes use certificates with each other.
	TLS bool

	Seams Seams // where tests plant bugs
}

// Report is the result of a run.
type Report struct {
	Findings []error // violated properties
	Counts   map[string]int

	Operations int // reads and writes
	Writes     int
	Unknown    int           // writes with an unknown outcome
	Slowest    time.Duration // until the cluster accepted writes again after faults
	Virtual    time.Duration
}

// catchUp is how long watchers may take until they have heard everything.
const catchUp = 30 * time.Second

// prompt is how soon all watchers must hear of a bump in a healthy cluster. It is shorter than the time between
// heartbeats, which would hide that a watcher was not woken.
const prompt = 500 * time.Millisecond

// Run injects faults into one cluster. Call it from a testing/synctest bubble, which also detects leaked goroutines.
func Run(t *testing.T, o Options) *Report {
	t.Helper()
	o.Nodes, o.Direct, o.Repeats = cmp.Or(o.Nodes, 3), cmp.Or(o.Direct, 48), cmp.Or(o.Repeats, 64)
	o.Think = cmp.Or(o.Think, 100*time.Millisecond)
	began := time.Now()
	r := startCluster(t, o)
	watchers := r.watch()
	r.delayLinks(rand.New(rand.NewPCG(o.Seed, 2)), watchers.names())
	users := r.gather()
	defer users.stop()
	jobs := r.release()
	finishTeams := r.startTeams()
	finishWitness := r.startWitness()

	in := &injector{run: r, rng: rand.New(rand.NewPCG(o.Seed, 1))}
	stormy, calm := context.WithCancel(context.Background())
	var group sync.WaitGroup
	group.Go(func() { r.watchForFalseAlarms(stormy) })
	if o.Watchers > 0 {
		others := &injector{run: r, rng: rand.New(rand.NewPCG(o.Seed, 4))}
		group.Go(func() { others.disturb(stormy, watchers.names()) })
	}
	slowest := in.storms()
	calm()
	group.Wait()
	r.Net.HealAll()
	in.repair()
	in.checkMembers()

	jobs.stop()
	finishTeams()
	finishWitness()
	users.stop()
	streams := watchers.finish(users)
	record := users.record()
	if h, releases := r.history(); h != nil {
		if err := h.Check(); err != nil {
			r.fail("%w", err)
		}
		findings := append(h.CheckWrites(record), jobs.allocations.Check(releases)...)
		for _, s := range streams {
			findings = append(findings, h.CheckWatch(s)...)
		}
		for _, err := range findings {
			r.fail("%w", err)
		}
	}
	taken, given := r.archive.Snapshots()
	r.count("snapshots taken", taken)
	r.count("snapshots given", given)
	report := &Report{
		Findings: r.findings, Counts: r.counts, Slowest: slowest, Virtual: time.Since(began),
		Operations: int(r.done.Load()), Writes: len(record.Writes),
	}
	for i := range record.Writes {
		if record.Writes[i].Outcome == historycheck.Unknown {
			report.Unknown++
		}
	}
	return report
}

// Faults returns how many faults had an effect, and how many had none.
func (r *Report) Faults() (effective, without int) {
	for name, n := range r.Counts {
		if strings.HasPrefix(name, struck) {
			effective += n
		} else if strings.HasPrefix(name, missed) {
			without += n
		}
	}
	return effective, without
}

// count counts things that happened.
func (r *run) count(what string, n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[what] += n
}

// fail reports something that must not happen. It keeps every finding: one mistake can cause thousands during the run, and the
// checks that name the broken promise come last.
func (r *run) fail(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.findings = append(r.findings, fmt.Errorf(format, args...))
}

// learn notes that a user knows of a revision.
func (r *run) learn(revision uint64) {
	for {
		old := r.known.Load()
		if revision <= old || r.known.CompareAndSwap(old, revision) {
			return
		}
	}
}

// pause waits for d or for the end of ctx.
func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// closed returns whether a channel is closed on which nothing is sent.
func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// upTo returns a random duration below d.
func upTo(rng *rand.Rand, d time.Duration) time.Duration { return time.Duration(rng.Int64N(int64(d))) }
