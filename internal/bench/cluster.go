package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tesd/tesd/internal/test/loopback"
)

// A system is a service that runs as a cluster.
type system struct {
	name   string
	binary string // only for tesd
	// baseline marks the build that --against names. Only a comparison with that build can fail.
	baseline bool
	alone    bool    // it has one node instead of three
	layout   *layout // nil for no delay between the nodes
	// command returns the command line of a node. All nodes know each other as n1, n2 and n3.
	command func(n node, dir string, peers []string) []string
	// status says whether a node is the leader, and in which term. It fails while the node is not ready.
	status func(n node) (leads bool, term int, err error)
	// prepare writes what the loads need. It may be nil.
	prepare func(leader node) error
	// connect opens a client that all workers share. It may be nil.
	connect  func(nodes []node, leader node) (disconnect func() error, err error)
	loads    []load
	watching watchProtocol // nil if the system has no watches
	tls      *tls.Config   // of its clients; nil without TLS
}

// A load is what clients do again and again. Loads of the same name are compared.
type load struct {
	name  string
	do    operation
	pause time.Duration // of a client before each operation
}

// An operation is one request, or a few that depend on each other.
type operation func(w *worker) error

// A node is one process of a cluster.
type node struct {
	id   string
	api  string // the host:port for clients
	peer string // the host:port for other nodes
	tls  *tls.Config
	data string // the directory with those of all nodes
}

// advertised returns the node's own address among those of n1, n2 and n3.
func (n node) advertised(peers []string) string { return peers[n.id[1]-'1'] }

// A cluster is a system that runs.
type cluster struct {
	system
	dir       string // of the nodes' data and logs
	ports     *loopback.Ports
	nodes     []node
	peers     []string // the addresses at which the nodes reach each other
	relay     relay    // has these addresses if the system has a layout
	processes []*exec.Cmd
	leader    node
	term      int
	conns     [][]*conn // of each worker; they stay open, so that no round measures handshakes

	disconnect func() error // nil without a shared client
}

// leaderTimeout is how long nodes that have no state to load may take to elect a leader.
const leaderTimeout = time.Minute

// start runs the nodes with empty data directories below dir, and prepares them.
func (s system) start(ctx context.Context, dir string) (*cluster, error) {
	dir, err := os.MkdirTemp(dir, "data-")
	if err != nil {
		return nil, err
	}
	c := &cluster{system: s, dir: dir}
	if c.ports, err = loopback.Claim(6); err != nil {
		return nil, err
	}
	for i := range 3 {
		c.nodes = append(c.nodes, node{fmt.Sprintf("n%d", i+1), c.ports.Addresses[i], c.ports.Addresses[i+3], s.tls, dir})
	}
	if s.alone {
		c.nodes = c.nodes[:1]
	}
	c.peers = c.ports.Addresses[3:]
	if s.layout != nil {
		if c.peers, err = c.relay.listen(c.nodes); err != nil {
			c.stop()
			return nil, err
		}
	}
	if err = c.launch(ctx, leaderTimeout); err == nil && s.prepare != nil {
		err = s.prepare(c.leader)
	}
	if err == nil && s.connect != nil {
		c.disconnect, err = s.connect(c.nodes, c.leader)
	}
	if err != nil {
		c.stop()
		return nil, fmt.Errorf("starting %s: %w", s.name, err)
	}
	if s.layout != nil {
		c.relay.spreadOut(*s.layout, slices.Index(c.nodes, c.leader))
	}
	return c, nil
}

// launch starts the processes and waits until they have a leader.
func (c *cluster) launch(ctx context.Context, timeout time.Duration) error {
	for i, n := range c.nodes {
		args := c.command(n, filepath.Join(c.dir, n.id), c.peers)
		log, err := os.Create(filepath.Join(c.dir, n.id+".log"))
		if err != nil {
			return err
		}
		defer log.Close()
		p := exec.CommandContext(ctx, args[0], args[1:]...)
		p.Env = append(os.Environ(), "TESD_OPEN=true") // unlike the flag, older releases ignore the variable
		p.Stdout, p.Stderr = log, log
		if err := p.Start(); err != nil {
			return err
		}
		c.processes = append(c.processes, p)
		c.relay.pids[i].Store(int64(p.Process.Pid))
	}
	return c.findLeader(ctx, timeout)
}

// findLeader waits until all nodes are ready and one of them leads.
func (c *cluster) findLeader(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		err := c.askForLeader()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			log, _ := os.ReadFile(filepath.Join(c.dir, "n1.log"))
			return fmt.Errorf("there is no leader: %w; the log of a node ends with:\n%s", err, log[max(0, len(log)-2000):])
		}
	}
}

func (c *cluster) askForLeader() error {
	var leader node
	for _, n := range c.nodes {
		leads, term, err := c.status(n)
		if err != nil {
			return err
		}
		if leads {
			leader, c.term = n, term
		}
	}
	if c.leader = leader; leader.id == "" {
		return errors.New("no node leads")
	}
	return nil
}

// kill ends all processes. Their data stays.
func (c *cluster) kill() {
	for _, p := range c.processes {
		_ = p.Process.Kill()
		_ = p.Wait()
	}
	for _, conn := range slices.Concat(c.conns...) {
		conn.close()
	}
	c.processes, c.conns = nil, nil
}

// stop ends the cluster and removes its data.
func (c *cluster) stop() {
	if c.disconnect != nil {
		_ = c.disconnect()
	}
	c.kill()
	c.relay.close()
	c.ports.Release()
	_ = os.RemoveAll(c.dir)
}

// A worker is a client that sends one request at a time, over a connection of its own to each node.
type worker struct {
	nodes    []*conn
	leader   *conn
	requests int
}

// next returns the connection to the node whose turn it is, so that all nodes get as many requests.
func (w *worker) next() *conn {
	w.requests++
	return w.nodes[w.requests%len(w.nodes)]
}

// A sample is an operation that succeeded.
type sample struct{ begin, end time.Time }

// failures are the operations that failed.
type failures struct {
	count int
	err   error // of one of them
}

// connectToAll returns a connection to each node.
func (c *cluster) connectToAll() (conns []*conn) {
	for _, n := range c.nodes {
		conns = append(conns, newConn(n))
	}
	return conns
}

// times returns a condition for [cluster.run] that holds n times.
func times(n int) func() bool {
	var begun atomic.Int64
	return func() bool { return begun.Add(1) <= int64(n) }
}

// run has clients repeat an operation while more returns true.
func (c *cluster) run(ctx context.Context, clients int, do operation, more func() bool) ([]sample, failures) {
	samples, failed := make([][]sample, clients), make([]failures, clients)
	var group sync.WaitGroup
	for i := range clients {
		if i == len(c.conns) {
			c.conns = append(c.conns, c.connectToAll())
		}
		one := worker{nodes: c.conns[i], requests: i}
		group.Go(func() {
			one.leader = one.nodes[slices.Index(c.nodes, c.leader)]
			for ctx.Err() == nil && more() {
				begin := time.Now()
				if err := do(&one); err != nil {
					failed[i] = failures{failed[i].count + 1, err}
					time.Sleep(10 * time.Millisecond) // so that a client whose requests are refused leaves the others alone
					continue
				}
				samples[i] = append(samples[i], sample{begin, time.Now()})
			}
		})
	}
	group.Wait()
	var all failures
	for _, f := range failed {
		if f.count > 0 {
			all = failures{all.count + f.count, f.err}
		}
	}
	return slices.Concat(samples...), all
}
