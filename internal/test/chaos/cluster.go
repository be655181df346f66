package chaos

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/historycheck"
)

// Seams are where a test plants a bug between the parts of a node. All may be nil.
type Seams struct {
	Handler func(http.Handler) http.Handler                            // between the HTTP server and its clients
	Storage func(n *clustertest.Node, s *cluster.Storage)              // between the node and its stores, at each start
	Fault   func(c *clustertest.Cluster, rng *rand.Rand) (effect bool) // the fault "planted"

	// Node is between a node and its users. ctx ends with the run.
	Node func(ctx context.Context, of *clustertest.Node, n httpapi.Node) httpapi.Node

	// Told rewrites the messages to a watcher before they are recorded.
	Told func(v Peek, watcher string, s historycheck.Step) []historycheck.Step
}

// Peek gives a planted bug read access to the cluster.
type Peek interface {
	Revision(node string) uint64 // of one node, or the highest of all if the node is "any"
	Given() int                  // how many snapshots leaders have sent
}

const (
	httpPort  = ":8000"
	heartbeat = 2 * time.Second // of watches
)

// run is a cluster of whole nodes in a bubble, with everyone who uses it.
type run struct {
	*clustertest.Cluster
	t       *testing.T
	o       Options
	unit    time.Duration // how long a follower waits for its leader: the measure of what is long and short
	archive *clustertest.Archive
	members map[string]*member // by node ID
	busy    busy
	gate    clustertest.Gate
	certs   *clustertest.Identities // nil without Options.TLS
	jitter  func() time.Duration    // how long messages take without faults and distance

	known    atomic.Uint64 // highest revision that any user knows
	fill     atomic.Bool   // users write much, so that the log is compacted soon
	rollout  atomic.Bool   // nodes start with the new release; see Options.Upgrade
	acked    atomic.Int64  // writes
	done     atomic.Int64  // reads and writes
	delayed  atomic.Int64  // messages that a fault delayed
	overtook atomic.Int64  // messages that arrived before an earlier one

	losesLarge atomic.Bool // some link loses large messages, or did so until recently

	mu       sync.Mutex // guards what follows, and the members
	counts   map[string]int
	findings []error
}

// member is what a node has besides its stores.
type member struct {
	clock  clock
	node   httpapi.Node // as users see it, since the last start
	api    *httpapi.Server
	server *http.Server // nil while the node does not serve HTTP
	ended  error        // why it last stopped by itself

	stableFuse atomic.Int64 // see watchedStable
}

// startCluster bootstraps a cluster and waits until its nodes are ready.
func startCluster(t *testing.T, o Options) *run {
	r := &run{
		t: t, o: o, unit: 50 * time.Millisecond, archive: clustertest.NewArchive(),
		members: make(map[string]*member), counts: make(map[string]int), busy: busy{nodes: make(map[*clustertest.Node]bool)},
	}
	if o.DefaultTiming {
		r.unit = 500 * time.Millisecond
	}
	if o.TLS {
		r.certs = clustertest.NewIdentities(t)
	}
	r.Cluster = clustertest.Prepare(t, o.Nodes, r.configure)
	for _, n := range r.Nodes {
		r.members[n.ID] = &member{}
	}
	t.Cleanup(func() {
		for _, n := range r.Nodes {
			r.closeServer(n)
		}
	})
	for _, n := range r.Nodes {
		r.archive.Keep(n)
		r.start(n)
	}
	r.Ready()
	return r
}

// configure changes the configuration of a node that is about to start. Snapshots come often and leave little of the
// log.
func (r *run) configure(cfg *cluster.Config) {
	cfg.HTTPAddress = cfg.NodeID + httpPort
	cfg.Clock = r.members[cfg.NodeID].clock.now
	cfg.Seed = func() (fsm.Migrate, error) { return fsm.Migrate{Source: "test", Entities: entities()}, nil }
	cfg.SnapshotBytes, cfg.TrailingLogs = 128<<10, 4
	if r.o.TLS {
		cfg.Credentials, cfg.RequireTLS = r.certs.Of(cfg.NodeID), true
	}
	if r.o.Keyless {
		cfg.HistoryKeep = 50
	}
	if r.o.Upgrade && !r.rollout.Load() {
		cfg.MaxLevel = fsm.RecoveryLevel // that of the last release
	}
	if !r.o.DefaultTiming {
		cfg.Timing = cluster.Timing{
			Heartbeat: r.unit, LeaderLease: 40 * time.Millisecond, Commit: 15 * time.Millisecond,
			LeaderWait: 200 * time.Millisecond, Stop: 200 * time.Millisecond,
		}
	}
	cfg.Storage.Snapshots = clustertest.SlowListing(cfg.Storage.Snapshots)
	cfg.Storage.Stable = watchedStable{cfg.Storage.Stable, &r.members[cfg.NodeID].stableFuse}
	r.gate.Install(cfg)
	if r.o.Seams.Storage != nil {
		r.o.Seams.Storage(r.byID(cfg.NodeID), cfg.Storage)
	}
}

func (r *run) byID(id string) *clustertest.Node {
	for _, n := range r.Nodes {
		if n.ID == id {
			return n
		}
	}
	return nil
}

// node returns a node as its users see it. One that does not run refuses what they ask for.
func (r *run) node(n *clustertest.Node) httpapi.Node {
	if r.o.Seams.Node == nil {
		return n.Current()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.members[n.ID].node
}

// start starts a node, which has no reason to refuse, and its HTTP server.
func (r *run) start(n *clustertest.Node) {
	if err := r.TryStart(n); err != nil {
		r.fail("%s does not start: %w", n.ID, err)
		return
	}
	var node httpapi.Node = n.Current()
	if r.o.Seams.Node != nil {
		node = r.o.Seams.Node(r.t.Context(), n, node)
	}
	r.mu.Lock()
	r.members[n.ID].node = node
	r.mu.Unlock()
	if r.o.Web+r.o.Watchers > 0 { // a server takes longer to start than a node
		r.serve(n, node)
	}
}

func (r *run) serve(n *clustertest.Node, node httpapi.Node) {
	if r.o.Web > 0 {
		node = &laggingNode{Node: node}
	}
	api, err := httpapi.New(httpapi.Config{
		Node: node, DefaultRegistry: clustertest.Registry, AlarmTimeout: 5 * time.Minute, Log: hclog.NewNullLogger(),
		MaxConnections: 1000, Heartbeat: heartbeat, Patience: 2 * time.Second,
	})
	if err != nil {
		r.t.Fatal(err)
	}
	handler := api.Handler()
	if r.o.Seams.Handler != nil {
		handler = r.o.Seams.Handler(handler)
	}
	l, err := r.Net.Listen(n.ID + httpPort)
	if err != nil {
		r.t.Fatal(err)
	}
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 5 * time.Second}
	r.mu.Lock()
	r.members[n.ID].api, r.members[n.ID].server = api, server
	r.mu.Unlock()
	go server.Serve(l)
}

// takeServer returns the HTTP server of a node, which has none from then on; nil if it had none.
func (r *run) takeServer(n *clustertest.Node) (*httpapi.Server, *http.Server) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.members[n.ID]
	server := m.server
	m.server = nil
	return m.api, server
}

// closeServer ends the HTTP server of a node at once.
func (r *run) closeServer(n *clustertest.Node) {
	if api, server := r.takeServer(n); server != nil {
		api.Drain()
		server.Close()
		api.Close()
	}
}

// kill ends nodes at once, as if their processes had been killed: nothing that they still do reaches their disks or
// the network. It returns how many connections broke.
func (r *run) kill(nodes ...*clustertest.Node) (broken int) {
	broken = r.Crash(nodes...)
	for _, n := range nodes {
		r.closeServer(n)
	}
	return broken
}

// stop shuts a node down gracefully.
func (r *run) stop(n *clustertest.Node) {
	if api, server := r.takeServer(n); server != nil {
		api.Drain()
		<-time.After(300 * time.Millisecond)
		api.Close()
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if errors.Is(server.Shutdown(ctx), context.DeadlineExceeded) {
			server.Close()
		}
	}
	r.Stop(n)
}

// transport returns connections from a host to the HTTP servers.
func (r *run) transport(host string) *http.Transport {
	return &http.Transport{MaxIdleConnsPerHost: 4, DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return r.Net.Dial(ctx, host, address)
	}}
}

// Revision returns the revision that a node has, or the highest of all nodes if it is "any".
func (r *run) Revision(node string) (revision uint64) {
	for _, n := range r.Nodes {
		if registry, ok := n.View().Registry(clustertest.Registry); ok && (node == n.ID || node == "any") {
			revision = max(revision, registry.Revision())
		}
	}
	return revision
}

// committed returns a revision that no transaction is beyond now.
func (r *run) committed() uint64 { return max(r.known.Load(), r.Revision("any")) }

// Given returns how many snapshots leaders have sent.
func (r *run) Given() int {
	_, given := r.archive.Snapshots()
	return given
}

// clock is the time of day at a node. It outlives the node's process.
type clock struct {
	ahead atomic.Int64 // nanoseconds; negative if it is slow
	asked atomic.Int64 // how often it was read while it was wrong
}

func (c *clock) now() time.Time {
	ahead := c.ahead.Load()
	if ahead != 0 {
		c.asked.Add(1)
	}
	return time.Now().Add(time.Duration(ahead))
}

// leastDelay is what every message takes.
const leastDelay = 100 * time.Microsecond

// delayLinks has all messages between nodes, and from nodes to some hosts, take their usual time.
func (r *run) delayLinks(rng *rand.Rand, hosts []string) {
	r.jitter = func() time.Duration { return leastDelay + upTo(rng, 2*time.Millisecond) }
	for _, n := range r.Nodes {
		for _, l := range r.linksOf(n) {
			r.Net.Delay(l[0], l[1], r.usual(l[0], l[1]))
		}
		for _, host := range hosts {
			r.Net.Delay(n.ID, host, r.jitter)
		}
	}
}

// usual returns how long messages between two nodes take when no fault delays them.
func (r *run) usual(from, to string) func() time.Duration {
	if from != r.o.Far && to != r.o.Far {
		return r.jitter
	}
	return func() time.Duration { return r.unit/8 + r.jitter() }
}

// linksOf returns the links of a node to and from each other node.
func (r *run) linksOf(n *clustertest.Node) (links [][2]string) {
	for _, m := range r.Nodes {
		if m != n {
			links = append(links, both(n, m)...)
		}
	}
	return links
}

// both returns the links between two nodes.
func both(n, m *clustertest.Node) [][2]string { return [][2]string{{n.ID, m.ID}, {m.ID, n.ID}} }
