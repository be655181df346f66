package cluster_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/memnet"
)

// nodeProcess is the environment variable with the life of the node that TestNodeProcess runs.
const nodeProcess = "TESD_TEST_NODE"

// Exit codes of a node process. Others than these and 0 are faults.
const (
	exitDiskFailed = 9  // the node stopped with cluster.ErrDiskFailed
	exitNotReady   = 20 // the node runs, but cannot write what it must, and says so
)

// life is what a node does from its start to its end.
type life struct {
	Data   string // data directory
	Leader string // data directory of a leader that adds the node and sends it a snapshot; "" for none
	Voters string // directory with the data of n2 and n3, which the node leads; "" for none
	Backup string // file that the node is restored from, unless Data exists; "" for none
	Bumps  int    // after every second one the node takes a snapshot
	Index  uint64 // at which the process prints the state hash, if the node knows it

	OnlyRestores bool // the process restores Backup, and starts no node
	StaysBroken  bool // the disk does not recover, so the process ends if the node keeps reporting a fault of its storage
}

// TestNodeProcess is no test by itself, but the node of the tests with a simulated disk. It prints
// what the node has at its start, and what it acknowledges.
func TestNodeProcess(t *testing.T) {
	raw := os.Getenv(nodeProcess)
	if raw == "" {
		t.Skip("other tests run it in a process")
	}
	var l life
	err := json.Unmarshal([]byte(raw), &l)
	if err == nil {
		err = l.run(t)
	}
	if err == nil {
		return
	}
	fmt.Println(strings.ReplaceAll(err.Error(), "\n", " "))
	switch {
	case errors.Is(err, cluster.ErrDiskFailed):
		os.Exit(exitDiskFailed)
	case errors.Is(err, errNotReady):
		os.Exit(exitNotReady)
	}
	os.Exit(1)
}

func (l life) run(t *testing.T) error {
	if l.OnlyRestores {
		return l.restore()
	}
	network, id := memnet.New(), "n1"
	if l.Leader != "" {
		leader, err := l.startNode(t, network, id, l.Leader)
		if err != nil {
			return err
		}
		defer leader.stop()
		id = "n2"
		go func() {
			for t.Context().Err() == nil && leader.AddNode(t.Context(), id, id+":9000", noReplace) != nil {
				<-time.After(5 * time.Millisecond)
			}
		}()
	}
	for _, peer := range l.peers()[1:] {
		if _, err := l.startNode(t, network, peer.ID, filepath.Join(l.Voters, peer.ID)); err != nil {
			return err
		}
	}
	if _, err := os.Stat(l.Data); l.Backup != "" && err != nil {
		if err := l.restore(); err != nil {
			return err
		}
	}
	n, err := l.startNode(t, network, id, l.Data)
	if err != nil {
		return err
	}
	if err := n.await(func() bool { return ready(n.Node) }); err != nil {
		return err
	}
	if l.Voters != "" {
		if err := n.await(func() bool { return n.TransferLeadership(t.Context(), id) == nil }); err != nil {
			return err
		}
	}
	var bumps int
	if _, err := fmt.Sscanf(versionIn(t, n.View(), "api:a"), "1.0.%d", &bumps); err != nil {
		return err
	}
	hash, known := n.StateHashAt(l.Index)
	fmt.Printf("has %d %x %x %t\n", bumps, n.View().StateHash(), hash, known)
	for end := bumps + l.Bumps; bumps < end; {
		bumps++
		if err := n.bump(t, bumps); err != nil {
			return err
		}
		v := n.View()
		fmt.Printf("acknowledged %d %d %x\n", bumps, v.Index(), v.StateHash())
		if bumps%2 == 0 {
			if err := n.Snapshot(); err != nil {
				fmt.Println("no snapshot:", err)
			}
		}
	}
	n.stop()
	return <-n.ended
}

func (l life) restore() error {
	backup, err := os.Open(l.Backup)
	if err != nil {
		return err
	}
	defer backup.Close()
	m, err := fsm.Restore(backup)
	if err != nil {
		return err
	}
	v, err := cluster.RestoreDir(l.Data, "n1", []cluster.Peer{{ID: "n1", Address: "n1:9000"}}, m, nil)
	if err == nil {
		fmt.Printf("restored %d %x\n", v.Index(), v.StateHash())
	}
	return err
}

// runningNode is a node in this process.
type runningNode struct {
	*cluster.Node
	stop        func()
	ended       chan error
	staysBroken bool // see life.StaysBroken
}

// timing lets a single node elect itself at once. It has no lease to lose, however slow the machine is. Several nodes keep the
// defaults: their heartbeats wait behind the writes to the simulated disk, which take longer than such short timeouts.
func (l life) timing() cluster.Timing {
	if l.Leader != "" || l.Voters != "" {
		return cluster.Timing{}
	}
	return cluster.Timing{Heartbeat: 30 * time.Millisecond}
}

// peers returns the initial voters.
func (l life) peers() []cluster.Peer {
	peers := []cluster.Peer{{ID: "n1", Address: "n1:9000"}, {ID: "n2", Address: "n2:9000"}, {ID: "n3", Address: "n3:9000"}}
	if l.Voters == "" {
		return peers[:1]
	}
	return peers
}

// startNode starts a node on a data directory.
func (l life) startNode(t *testing.T, network *memnet.Network, id, dir string) (*runningNode, error) {
	storage, err := cluster.OpenDir(dir, nil)
	if err != nil {
		return nil, err
	}
	node, err := cluster.Open(cluster.Config{
		NodeID: id, RaftAddress: id + ":9000", RegistryID: clustertest.Registry, Storage: storage, Seed: clustertest.Seed,
		Peers: l.peers(), Network: hostNetwork{network, id}, TrailingLogs: 1,
		Timing: l.timing(),
	})
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(t.Context())
	n := &runningNode{node, stop, make(chan error, 1), l.StaysBroken}
	go func() { n.ended <- node.Run(ctx) }()
	return n, nil
}

// hostNetwork is the network as one host sees it.
type hostNetwork struct {
	*memnet.Network
	host string
}

// Dial connects to an address.
func (h hostNetwork) Dial(ctx context.Context, address string) (net.Conn, error) {
	return h.Network.Dial(ctx, h.host, address)
}

// errNotReady says that a node runs, but not with the disk as it is.
var errNotReady = errors.New("not ready")

// await waits until done returns true. It fails if the node ends, if the node has reported a fault
// of a disk that stays broken for 5 s, or after 45 s.
func (n *runningNode) await(done func() bool) error {
	healthy, limit := time.Now(), time.After(45*time.Second)
	for !done() {
		reason := ""
		for _, check := range n.Ready() {
			if check.Name == "storage" {
				reason = check.Detail
			}
		}
		if reason == "" {
			healthy = time.Now()
		} else if n.staysBroken && time.Since(healthy) > 5*time.Second {
			return fmt.Errorf("%w: %s", errNotReady, reason)
		}
		select {
		case err := <-n.ended:
			return err
		case <-limit:
			return fmt.Errorf("the node neither continues nor ends: %v", n.Ready())
		case <-time.After(2 * time.Millisecond):
		}
	}
	return nil
}

// bump bumps api:a until that is acknowledged and the node has it: it may follow another.
func (n *runningNode) bump(t *testing.T, nth int) error {
	err := n.await(func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		result, err := n.Propose(ctx, keyed("api:a", fmt.Sprint("bump ", nth)))
		return err == nil && result.Refusal == nil
	})
	if err != nil {
		return err
	}
	return n.await(func() bool { return versionIn(t, n.View(), "api:a") == fmt.Sprintf("1.0.%d", nth) })
}
