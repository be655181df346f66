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
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/admission"
	"github.com/tesd/tesd/internal/text/hostname"
)

// Peer is one of the initial voters of a cluster.
type Peer struct {
	ID      string // ID is the voter's [Config.NodeID].
	Address string // Address is the host:port of the voter's raft port.
}

// Network abstracts listening and dialing, so that tests can drop and delay messages.
type Network interface {
	Listen(address string) (net.Listener, error)
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// Config configures a node. [Open] copies it.
type Config struct {
	NodeID      string
	RaftAddress string // RaftAddress is the host:port that the other nodes dial.
	RaftListen  string // RaftListen is the host:port to listen on. The default is RaftAddress.
	HTTPAddress string // HTTPAddress is the advertised host:port or URL of the HTTP API.
	Version     string // Version is the release of tesd that the node's status reports.

	// Peers lists the initial voters and must be the same on every node. A node that is not listed waits
	// to be added. Peers is optional with Join, and once the node is a member.
	Peers []Peer

	// Join makes a node with empty storage wait to be added to an existing cluster. It never
	// bootstraps one, whatever Peers says.
	Join bool

	// MustBeNew makes [Open] refuse storage that already belongs to a cluster.
	MustBeNew bool

	// Rescue, if not nil, gets the last copy of the state when the only member of a cluster has
	// lost its storage.
	Rescue func(fsm.View)

	// RegistryID names the default registry. It is fixed at bootstrap.
	RegistryID string

	// HistoryKeep is how many transactions each registry keeps, or 0 to keep all. It is
	// fixed at bootstrap.
	HistoryKeep uint64

	// StateLimit bounds [fsm.View.Size], in bytes; 0 for no bound. The smallest limit among the voters counts.
	StateLimit int64

	// Memory is the budget that commands from followers share with the node's own requests; nil for no limit.
	Memory *admission.Budget

	// SigningKey signs receipts and must be the same on every node. If it is empty, the first leader
	// generates and replicates a key.
	SigningKey []byte

	// NextSigningKey is the key that [Node.KeyRotation] switches to. After that, either field may hold
	// it.
	NextSigningKey []byte

	// Seed, if not nil, returns the initial registry. A leader calls it before becoming ready if the
	// default registry is at revision 0.
	Seed func() (fsm.Migrate, error)

	// Admin returns the first admin token of a new cluster, which then has no anonymous access. If
	// Admin is nil, a new cluster is open. Nodes that differ in this do not form a cluster. A cluster
	// that exists keeps its access.
	Admin func() (fsm.Grant, error)

	// Warning, if not nil, returns security warnings for the node's status.
	Warning func() string

	// Credentials returns the node's certificate, whose common name must be the node id, and the CAs that
	// it trusts. It is called for each connection to allow rotation. Nil disables TLS.
	Credentials func() (*tls.Certificate, *x509.CertPool)

	// RequireTLS refuses nodes without a certificate.
	RequireTLS bool

	// Storage comes from [OpenDir], or is in memory for tests. [Node.Run] closes it.
	Storage *Storage

	// Network connects the node to its peers. If it is nil, the node uses TCP.
	Network Network

	// Logger, if not nil, receives the node's log messages.
	Logger hclog.Logger

	// Timing holds the node's timeouts. Zero fields take their defaults.
	Timing Timing

	// Clock supplies the timestamps of log entries; nil means time.Now. It may jump: timestamps never
	// decrease, one entry ages idempotency keys by at most ten minutes, and timeouts do not use it.
	// A leader whose clock is more than a minute ahead of all other voters uses their time instead.
	Clock func() time.Time

	// A snapshot is taken when the log since the last one outweighs both SnapshotBytes and that snapshot.
	// SnapshotBytes alone suffices once that snapshot is old enough: after 100 seconds if it has 200 MiB, for example.
	// An entry weighs its size plus 2 KiB, plus 512 bytes per change and 6 KiB per step of a release.
	// Compaction retains the entries since the previous snapshot and up to TrailingLogs more, and also older
	// ones if the snapshot was due early. Zero selects the defaults.
	SnapshotBytes int64
	TrailingLogs  uint64

	// MaxLevel is the highest feature level that the node claims to support; 0 means [fsm.MaxLevel].
	// Tests lower it to simulate an older release.
	MaxLevel uint64

	// Test hooks.
	altered       func(index uint64, entry fsm.Entry) fsm.Entry // changes entries before this node applies them
	followerRetry time.Duration                                 // overrides the constant of the same name
	aboveDisk     func(raft.LogStore) raft.LogStore             // a log between raft and the disk, whose errors do not stop the node
}

// Timing holds a node's timeouts. The defaults suit a LAN and disk writes faster than 400 ms.
type Timing struct {
	// Heartbeat is raft's heartbeat and election timeout. Failover takes three times as long at
	// p99. The default is 500 ms.
	Heartbeat time.Duration

	// LeaderLease is how long a leader stays in office without hearing from a quorum. Heartbeats
	// queue behind disk writes, so it must exceed a quorum's slowest write. Reads do not rely on
	// it. The default is four fifths of Heartbeat, which is 400 ms for the default Heartbeat.
	LeaderLease time.Duration

	// Commit is how long an idle leader delays sending a new commit index to the followers. The
	// default is 5 ms.
	Commit time.Duration

	// LeaderWait is how long a request waits for a leader before it fails. The default is 2 s.
	LeaderWait time.Duration

	// Stop bounds each step of a graceful stop: transferring leadership, draining, shutting down.
	// The default is 2 s.
	Stop time.Duration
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
	c.Memory = cmp.Or(c.Memory, new(admission.Budget))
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

// Validate returns all errors in the configuration.
func (c *Config) Validate() error {
	var errs []error
	report := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if err := CheckNodeID(c.NodeID); err != nil {
		report("%w", err)
	}
	if err := fsm.CheckRegistryID(c.RegistryID); err != nil {
		report("registry id: %w", err)
	}
	if c.Storage == nil {
		report("storage is required")
	}
	seen := make(map[string]bool)
	var addresses []string
	for _, p := range c.Peers {
		addresses = append(addresses, p.Address)
		if err := CheckNodeID(p.ID); err != nil {
			report("peer %q: %w", p.ID, err)
		}
		if err := CheckAddress(p.Address); err != nil {
			report("peer %q: address: %w", p.ID, err)
		}
		if seen[p.ID] || seen[p.Address] {
			report("peer %q: its id or address is duplicated", p.ID)
		}
		seen[p.ID], seen[p.Address] = true, true
	}
	self := slices.IndexFunc(c.Peers, func(p Peer) bool { return p.ID == c.NodeID })
	if err := CheckAddress(c.RaftAddress); err != nil {
		report("raft address: %w", err)
	} else if self >= 0 && c.Peers[self].Address != c.RaftAddress {
		report("the raft address of node %q is %s but its peers know it at %s", c.NodeID, c.RaftAddress, c.Peers[self].Address)
	} else if err := CheckReachable(c.RaftAddress, addresses...); err != nil {
		report("raft address: %w", err)
	}
	return errors.Join(errs...)
}

// CheckNodeID validates a node id. The rules are the same as for registry ids.
func CheckNodeID(id string) error {
	if fsm.CheckRegistryID(id) != nil {
		return fmt.Errorf("node id %q must be 1 to 64 letters, digits, dots, underscores or hyphens, starting with a letter or digit", id)
	}
	return nil
}

// CheckAddress validates a raft address of the form host:port.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	number, portErr := strconv.ParseUint(port, 10, 16)
	if err != nil || host == "" || portErr != nil || number == 0 {
		return fmt.Errorf("address %q is not host:port, with a port from 1 to 65535", address)
	}
	return nil
}

// CheckReachable rejects a loopback or wildcard address if any of others is remote. It does not use DNS.
func CheckReachable(address string, others ...string) error {
	if !isLocal(address) {
		return nil
	}
	for _, other := range others {
		if !isLocal(other) {
			return fmt.Errorf("%s is a loopback or wildcard address, so the node at %s cannot reach it; advertise another address", address, other)
		}
	}
	return nil
}

// isLocal reports whether the host of an address is localhost, a loopback address or 0.0.0.0.
func isLocal(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip, _ := netip.ParseAddr(host)
	return hostname.IsLoopback(host) || ip.IsUnspecified()
}
