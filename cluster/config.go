package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
)

// Peer is a founding member of the cluster.
type Peer struct {
	ID      string // node id
	Address string // host:port of its raft port
}

// Network is how a node listens and dials. Tests use networks that lose and delay messages.
type Network interface {
	Listen(address string) (net.Listener, error)
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// Config says what a node is. [Open] copies it.
type Config struct {
	NodeID      string
	RaftAddress string // host:port that the other nodes dial
	RaftListen  string // host:port that the node listens on; default RaftAddress
	HTTPAddress string // how others reach the HTTP API, host:port or a URL; shown in the status of the node

	// Peers are the founding members, the same on every node. A node that is not among them finds
	// the cluster through them, and waits to be added.
	// They may be omitted with Join, and once the node is a member.
	Peers []Peer

	// Join makes a node with empty storage wait to be added to an existing cluster. It never
	// bootstraps one, whatever Peers says.
	Join bool

	RegistryID  string // the default registry; fixed when the cluster is founded
	HistoryKeep uint64 // transactions kept per registry, 0 for all; fixed when the cluster is founded

	// SigningKey is the key that signs receipts, the same on every node. Without one the first
	// leader makes one and replicates it.
	SigningKey []byte

	// NextSigningKey is the key that the cluster will sign with, see [Node.KeyRotation]. Afterwards it is as good as
	// SigningKey.
	NextSigningKey []byte

	// Seed gives the registry that an empty cluster starts with. The leader calls it while the
	// default registry is at revision 0, before it is ready. May be nil.
	Seed func() (fsm.Migrate, error)

	// Admin returns the token of the first administrator. The founding leader calls it before the cluster serves, and
	// callers without a token get no rights. If it is nil, they may do everything.
	Admin func() (fsm.Grant, error)

	// Warning returns what is not safe about the node, for its status. May be nil.
	Warning func() string

	// Credentials returns the certificate that this node shows the others, and the authorities that theirs must
	// be from. The common name of a certificate is the id of its node. The function is called for each connection,
	// so that certificates can change. Nil means that this node has none.
	Credentials func() (*tls.Certificate, *x509.CertPool)

	// RequireTLS refuses nodes without a certificate.
	RequireTLS bool

	Storage *Storage     // opened by OpenDir or, for tests, in memory; closed by Node.Run
	Network Network      // nil for TCP
	Logger  hclog.Logger // nil for none
	Timing  Timing       // zero fields take the defaults

	// Clock returns the time of day, with which the leader stamps entries; nil for time.Now. It may
	// jump: stamps never go back, and one entry lets the keys of requests age by ten minutes at
	// most. Timeouts do not depend on it.
	Clock func() time.Time

	// A snapshot is taken when the log since the last one weighs more than SnapshotBytes, or than
	// the last snapshot if that is larger. The log then keeps the entries since the snapshot
	// before, and up to TrailingLogs more. Each entry weighs 2 KiB more than its bytes, and each
	// change 512 bytes more. Zero takes the defaults. Tests take less, for frequent snapshots.
	SnapshotBytes int64
	TrailingLogs  uint64

	// MaxLevel is the highest feature level that the node claims to support; 0 means [fsm.MaxLevel].
	// Tests lower it to simulate an older release.
	MaxLevel uint64

	// Tests only. Each is zero otherwise.
	altered       func(index uint64, entry fsm.Entry) fsm.Entry // changes entries before this node applies them
	rpcsInFlight  int                                           // messages of raft in flight to one follower, instead of 1
	followerRetry time.Duration                                 // instead of the constant
	aboveDisk     func(raft.LogStore) raft.LogStore             // a log between raft and the disk, whose errors do not stop the node
}

// Timing holds the durations that decide latency and availability. The defaults suit a local
// network and a disk whose writes take less than 400 ms.
type Timing struct {
	// Heartbeat is how long a follower waits for a leader before it campaigns, and how long a
	// campaign lasts. Half a second keeps the 99th percentile of a failover at 1.5 s; a full second
	// brings it to 3 s.
	Heartbeat time.Duration // default 500 ms

	// LeaderLease is how long a leader continues to lead without hearing from a majority.
	// Heartbeats wait behind disk writes, so it must exceed the slowest write at a majority. No
	// read relies on it.
	LeaderLease time.Duration // default four fifths of Heartbeat: 400 ms

	// Commit is how long an idle leader waits before it sends a new commit index to the followers.
	// They apply the entry that much later.
	Commit time.Duration // default 5 ms

	// LeaderWait is how long a request waits for a leader before it fails.
	LeaderWait time.Duration // default 2 s

	// Stop bounds each step of a graceful stop: transferring leadership, draining, shutting down.
	Stop time.Duration // default 2 s
}

func (c *Config) setDefaults() {
	c.RaftListen = cmp.Or(c.RaftListen, c.RaftAddress)
	t := &c.Timing
	t.Heartbeat = cmp.Or(t.Heartbeat, 500*time.Millisecond)
	t.LeaderLease = cmp.Or(t.LeaderLease, t.Heartbeat*4/5)
	t.Commit = cmp.Or(t.Commit, 5*time.Millisecond)
	t.LeaderWait = cmp.Or(t.LeaderWait, 2*time.Second)
	t.Stop = cmp.Or(t.Stop, 2*time.Second)
	c.SnapshotBytes = cmp.Or(c.SnapshotBytes, snapshotBytes)
	c.TrailingLogs = cmp.Or(c.TrailingLogs, trailingEntries)
	c.MaxLevel = min(cmp.Or(c.MaxLevel, fsm.MaxLevel), fsm.MaxLevel)
	if c.Network == nil {
		c.Network = peer.TCP{}
	}
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}
}

// signingKeys returns the keys that are given.
func (c *Config) signingKeys() [][]byte {
	return slices.DeleteFunc([][]byte{c.SigningKey, c.NextSigningKey}, func(key []byte) bool { return len(key) == 0 })
}

// Validate reports everything that is wrong with the configuration at once.
func (c *Config) Validate() error {
	var errs []error
	fault := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if err := CheckNodeID(c.NodeID); err != nil {
		fault("%w", err)
	}
	if err := fsm.CheckRegistryID(c.RegistryID); err != nil {
		fault("registry id: %w", err)
	}
	if c.Storage == nil {
		fault("there is no storage")
	}
	seen := make(map[string]bool)
	var addresses []string
	for _, p := range c.Peers {
		addresses = append(addresses, p.Address)
		if err := CheckNodeID(p.ID); err != nil {
			fault("peer %q: %w", p.ID, err)
		}
		if err := CheckAddress(p.Address); err != nil {
			fault("peer %q: address: %w", p.ID, err)
		}
		if seen[p.ID] || seen[p.Address] {
			fault("peer %q: its id or address stands twice", p.ID)
		}
		seen[p.ID], seen[p.Address] = true, true
	}
	self := slices.IndexFunc(c.Peers, func(p Peer) bool { return p.ID == c.NodeID })
	if err := CheckAddress(c.RaftAddress); err != nil {
		fault("raft address: %w", err)
	} else if self >= 0 && c.Peers[self].Address != c.RaftAddress {
		fault("the raft address of node %q is %s but its peers know it at %s", c.NodeID, c.RaftAddress, c.Peers[self].Address)
	} else if err := CheckReachable(c.RaftAddress, addresses...); err != nil {
		fault("raft address: %w", err)
	}
	return errors.Join(errs...)
}

// CheckNodeID returns an error if a node cannot have this id. The rules are those of registry ids.
func CheckNodeID(id string) error {
	if fsm.CheckRegistryID(id) != nil {
		return fmt.Errorf("node id %q is not 1 to 64 letters, digits, and after the first character . _ -", id)
	}
	return nil
}

// CheckAddress returns an error if the address of a raft port is not host:port.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if n, bad := strconv.ParseUint(port, 10, 16); err != nil || host == "" || bad != nil || n == 0 {
		return fmt.Errorf("address %q is not host:port, with a port from 1 to 65535", address)
	}
	return nil
}

// CheckReachable returns an error if an address means only the machine that uses it, and the address of another node
// does not. It does not look up names.
func CheckReachable(address string, others ...string) error {
	if !isLocal(address) {
		return nil
	}
	for _, other := range others {
		if !isLocal(other) {
			return fmt.Errorf("%s means each machine itself, so the node at %s cannot reach it; advertise another address", address, other)
		}
	}
	return nil
}

// isLocal reports whether the host of an address is localhost, a loopback address or 0.0.0.0.
func isLocal(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip, _ := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || ip.Unmap().IsLoopback() || ip.IsUnspecified()
}
