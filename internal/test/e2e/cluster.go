// Package e2e runs clusters of real tesd processes for tests. Nodes run on free ports of the loopback interface, with
// data in temporary directories, and end with the test. If the test fails, it shows what they logged last.
package e2e

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/loopback"
	"github.com/tesd/tesd/internal/test/testenv"
)

// Cluster is three initial voters, and those that were added later.
type Cluster struct {
	Nodes   []*Node
	Trusted *x509.CertPool // the CAs that clients trust

	t       testing.TB
	dir     string
	binary  string
	args    []string // of each node's serve command
	initial []string // as --peers takes them
	http    *http.Client
}

// Node is a member or a future member. Its process can be ended and started again.
type Node struct {
	ID      string
	URL     string // of its HTTP API
	HTTP    string // host:port of the HTTP API
	Raft    string // host:port for the other nodes
	DataDir string
	Binary  string   // the command that it runs; empty for that of the cluster
	Args    []string // of its own, for its serve command
	Env     []string // added to its environment
	Stderr  *os.File // gets its log instead of the file that [Cluster.Log] reads; may be nil

	host   *Host
	ports  *loopback.Ports // nil if it has a host
	log    *os.File
	cmd    *exec.Cmd     // nil while it does not run
	exited chan struct{} // closed when the process has ended
	err    error         // how it ended; set before exited is closed
}

// Host is where a node runs instead of on loopback.
type Host struct {
	Address string                // its IP address
	Start   func(*exec.Cmd) error // starts a command there
}

// New starts a cluster of three nodes. args are added to each node's serve command.
func New(t testing.TB, binary string, args ...string) *Cluster {
	t.Helper()
	return NewOn(t, make([]*Host, 3), binary, args...)
}

// NewOn starts a cluster with one node on each host.
func NewOn(t testing.TB, hosts []*Host, binary string, args ...string) *Cluster {
	t.Helper()
	testenv.DependOnSources(t)
	c := &Cluster{Trusted: x509.NewCertPool(), t: t, dir: t.TempDir(), binary: binary, args: args}
	transport := &http.Transport{MaxIdleConnsPerHost: 64, TLSClientConfig: &tls.Config{RootCAs: c.Trusted}}
	c.http = &http.Client{Transport: transport}
	t.Cleanup(transport.CloseIdleConnections)
	t.Cleanup(c.end)
	for i, host := range hosts {
		n := c.add(fmt.Sprintf("n%d", i+1), host)
		c.initial = append(c.initial, n.ID+"="+n.Raft)
	}
	for _, n := range c.Nodes {
		c.Start(n)
	}
	c.Ready()
	return c
}

// Add returns a new node that can be started. It is not a member yet.
func (c *Cluster) Add(id string) *Node {
	c.t.Helper()
	return c.add(id, nil)
}

func (c *Cluster) add(id string, host *Host) *Node {
	c.t.Helper()
	log, err := os.Create(filepath.Join(c.dir, id+".log"))
	if err != nil {
		c.t.Fatal(err)
	}
	n := &Node{ID: id, DataDir: filepath.Join(c.dir, id), host: host, log: log}
	if host != nil {
		n.HTTP, n.Raft = host.Address+":8001", host.Address+":9001"
	} else if n.ports, err = loopback.Claim(2); err != nil {
		c.t.Fatal(err)
	} else {
		n.HTTP, n.Raft = n.ports.Addresses[0], n.ports.Addresses[1]
	}
	n.URL = "http://" + n.HTTP
	c.Nodes = append(c.Nodes, n)
	return n
}

// end kills the nodes that still run.
func (c *Cluster) end() {
	for _, n := range c.Nodes {
		if n.cmd != nil {
			c.Kill(n)
		}
		if n.ports != nil {
			n.ports.Release()
		}
		n.log.Close()
		if c.t.Failed() {
			log := c.Log(n)
			c.t.Logf("%s logged, at the end:\n%s", n.ID, log[max(0, len(log)-4<<10):])
		}
	}
}

// Start starts a node's process with the data that the node has. Without TLS, a new cluster is open.
func (c *Cluster) Start(n *Node) {
	c.t.Helper()
	args := append([]string{"serve", "--node-id", n.ID, "--data-dir", n.DataDir, "--http", n.HTTP, "--raft", n.Raft,
		"--peers", c.Peers()}, slices.Concat(c.args, n.Args)...)
	c.start(n, args, "TESD_OPEN=true") // unlike the flag, older releases ignore the variable
}

// Dir returns a directory that is removed after the nodes have exited.
func (c *Cluster) Dir() string { return c.dir }

// StartWith starts a node's process with exactly the given arguments.
func (c *Cluster) StartWith(n *Node, args ...string) {
	c.t.Helper()
	c.start(n, args)
}

func (c *Cluster) start(n *Node, args []string, env ...string) {
	c.t.Helper()
	cmd := exec.Command(cmp.Or(n.Binary, c.binary), args...)
	cmd.Env = slices.Concat(os.Environ(), env, n.Env)
	cmd.Stdout, cmd.Stderr = n.log, cmp.Or(n.Stderr, n.log)
	start := (*exec.Cmd).Start
	if n.host != nil {
		start = n.host.Start
	}
	if err := start(cmd); err != nil {
		c.t.Fatalf("starting %s: %v", n.ID, err)
	}
	exited := make(chan struct{})
	n.cmd, n.exited = cmd, exited
	go func() {
		n.err = cmd.Wait()
		close(exited)
	}()
}

// Peers returns the initial voters as --peers takes them.
func (c *Cluster) Peers() string { return strings.Join(c.initial, ",") }

// Signal sends a running node a signal.
func (c *Cluster) Signal(n *Node, s os.Signal) {
	c.t.Helper()
	if err := n.cmd.Process.Signal(s); err != nil {
		c.t.Fatalf("sending %v to %s: %v", s, n.ID, err)
	}
}

// Kill ends nodes with SIGKILL. The test fails if one of them had ended before.
func (c *Cluster) Kill(nodes ...*Node) {
	c.t.Helper()
	for _, n := range nodes {
		_ = n.cmd.Process.Kill() // an error means that it has ended
	}
	for _, n := range nodes {
		if err := c.Exited(n); err == nil || err.Error() != "signal: killed" {
			c.t.Errorf("%s ended by itself: %v", n.ID, err)
		}
	}
}

// Stop ends a node with SIGTERM and returns how it ended.
func (c *Cluster) Stop(n *Node) error {
	c.t.Helper()
	c.Signal(n, syscall.SIGTERM)
	return c.Exited(n)
}

// Exited waits for the end of a node's process, and returns how it ended: nil for exit code 0.
func (c *Cluster) Exited(n *Node) error {
	n.cmd = nil
	select {
	case <-n.exited:
		return n.err
	case <-time.After(20 * time.Second):
		return errors.New("the node did not end in 20 s")
	}
}

// PID returns the ID of a running node's process.
func (n *Node) PID() int { return n.cmd.Process.Pid }

// Log returns what a node has logged so far.
func (c *Cluster) Log(n *Node) string {
	c.t.Helper()
	log, err := os.ReadFile(n.log.Name())
	if err != nil {
		c.t.Error(err)
	}
	return string(log)
}

// Wait waits until a condition holds, for limit at most.
func (c *Cluster) Wait(what string, limit time.Duration, holds func() bool) {
	c.t.Helper()
	for end := time.Now().Add(limit); !holds(); <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			c.t.Fatalf("after %v: %s", limit, what)
		}
	}
}

// Ready waits until all running nodes are ready.
func (c *Cluster) Ready() {
	c.t.Helper()
	for _, n := range c.Nodes {
		if n.cmd == nil {
			continue
		}
		one := c.Client(n)
		c.Wait(n.ID+" is not ready", 30*time.Second, func() bool {
			_, err := one.Ready(c.t.Context())
			return err == nil
		})
	}
}

// HTTP returns a client for requests that the client library does not send.
func (c *Cluster) HTTP() *http.Client { return c.http }

// Client returns a client of the given nodes, or of all nodes.
func (c *Cluster) Client(nodes ...*Node) *client.Client {
	c.t.Helper()
	if len(nodes) == 0 {
		nodes = c.Nodes
	}
	var endpoints []string
	for _, n := range nodes {
		endpoints = append(endpoints, n.URL)
	}
	cl, err := client.New(endpoints, client.WithTimeout(30*time.Second), client.WithHTTPClient(c.http))
	if err != nil {
		c.t.Fatal(err)
	}
	return cl
}

// Leader waits for a leader and returns it.
func (c *Cluster) Leader() (leader *Node) {
	c.t.Helper()
	c.Wait("there is no leader", 30*time.Second, func() bool {
		for _, n := range c.Nodes {
			if n.cmd == nil {
				continue
			}
			if health, err := c.Client(n).Health(context.Background()); err == nil && health.Role == "leader" {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

// Status returns the state of the cluster once all its nodes are members and have applied the same index. The test
// fails if their states differ there.
func (c *Cluster) Status() *client.ClusterStatus {
	c.t.Helper()
	var status *client.ClusterStatus
	c.Wait("the nodes do not reach the same applied index", 30*time.Second, func() bool {
		var err error
		if status, err = c.Client().Cluster(c.t.Context()); err != nil || len(status.Nodes) != len(c.Nodes) {
			return false
		}
		for _, n := range status.Nodes {
			if n.AppliedIndex == nil || *n.AppliedIndex != *status.Nodes[0].AppliedIndex {
				return false
			}
		}
		return true
	})
	for _, n := range status.Nodes {
		if *n.StateHash != *status.Nodes[0].StateHash {
			c.t.Fatalf("%s and %s have different states at index %d", n.ID, status.Nodes[0].ID, *n.AppliedIndex)
		}
	}
	return status
}

// Run runs the command as a user would, with the cluster's endpoints. It returns the standard output and the exit
// code. Standard error goes to the log of the test.
func (c *Cluster) Run(args ...string) (stdout string, code int) {
	c.t.Helper()
	var endpoints []string
	for _, n := range c.Nodes {
		endpoints = append(endpoints, n.URL)
	}
	cmd := exec.Command(c.binary, args...)
	cmd.Env = append(os.Environ(), "TESD_ENDPOINTS="+strings.Join(endpoints, ","))
	var out, diagnostics bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &diagnostics
	err := cmd.Run()
	if diagnostics.Len() > 0 {
		c.t.Logf("tesd %s: %s", strings.Join(args, " "), bytes.TrimSpace(diagnostics.Bytes()))
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return out.String(), exit.ExitCode()
	} else if err != nil {
		c.t.Fatalf("running tesd %s: %v", strings.Join(args, " "), err)
	}
	return out.String(), 0
}
