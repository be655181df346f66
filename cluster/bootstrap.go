package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/internal/node/readiness"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Bootstrapping forms one cluster from empty nodes with the same peer list; see decision 0006. A node
// that lost its disk must not vote again under its old raft server id, and two such nodes must not form a
// new cluster beside a survivor. So each data directory adds a random incarnation to the id:
//
//   - The peer with the lowest id is the coordinator. Once every peer has replied that it is
//     uninitialised, those incarnations become the initial voters.
//   - Every other node adopts the initial voters from a peer, if its own incarnation is among them.
//   - Otherwise it has lost its disk or started too late, and waits for an operator to add it.
//
// A node accepts only the decision of the coordinator incarnation that probed it last, so a delayed reply
// from a coordinator that has since lost its disk cannot create a second set of initial voters.
//
// Any initial voter may become the first leader, whose settings decide whether the cluster requires
// tokens. So a node refuses to bootstrap with a peer that would decide otherwise.

// instance identifies a node together with the incarnation of its data directory.
type instance struct {
	ID          string `json:"id"`
	Address     string `json:"address"`
	Incarnation string `json:"incarnation"`
}

func (f instance) serverID() raft.ServerID { return serverID(f.ID, f.Incarnation) }

const (
	probeEvery   = 200 * time.Millisecond
	probeTimeout = time.Second
)

// bootstrapper makes this node a member of a cluster, and owns its persistent identity.
type bootstrapper struct {
	peers   []Peer // sorted by id; a node that is not among them can only be added
	address string // this node's own
	store   raft.StableStore
	probe   func(ctx context.Context, to peer.Node, call probeCall) (probeReply, error)

	joinOnly       bool          // see Config.Join
	requiresTokens bool          // see Config.Admin
	listenFor      time.Duration // how long it takes an existing cluster to dial this node

	mu              sync.Mutex
	identity        identity // equals the stored one: only adopt and Node.rememberBackup change it
	lastCoordinator instance // the last coordinator that found this node uninitialised
	waiting         string   // why the node is not a member yet
	obstacle        string   // why an invited node has not joined the restored cluster
	added           bool     // a cluster has dialed this incarnation

	// Both maps are keyed by other incarnations of this node, and only grow. See bootstrap_splitbrain.go.
	claims       map[raft.ServerID]time.Time // when a cluster last dialed the incarnation
	restoredFrom map[raft.ServerID][]string  // the clusters from which the incarnation's cluster was restored
}

func newBootstrapper(peers []Peer, address string, store raft.StableStore, id identity) *bootstrapper {
	peers = slices.Clone(peers)
	slices.SortFunc(peers, func(a, b Peer) int { return strings.Compare(a.ID, b.ID) })
	return &bootstrapper{
		peers: peers, address: address, store: store, identity: id,
		claims: make(map[raft.ServerID]time.Time), restoredFrom: make(map[raft.ServerID][]string),
	}
}

func (b *bootstrapper) self() instance {
	return instance{ID: b.identity.NodeID, Address: b.address, Incarnation: b.identity.Incarnation}
}

// isClaimed reports whether a cluster has dialed another incarnation of this node, and so counts it as a member. b.mu must be held.
func (b *bootstrapper) isClaimed() bool { return len(b.claims) > 0 }

// coordinatorID returns the id of the only peer that may create a cluster, which is the lowest one. There must be a peer.
func (b *bootstrapper) coordinatorID() string { return b.peers[0].ID }

// mustJoin reports whether this node refuses to bootstrap a cluster: it was told to join, an existing cluster has dialed it, or it
// is not among the initial voters. b.mu must be held.
func (b *bootstrapper) mustJoin() bool {
	isSelf := func(p Peer) bool { return p.ID == b.identity.NodeID }
	return b.joinOnly || b.isClaimed() || !slices.ContainsFunc(b.peers, isSelf)
}

// reply returns the part of a probe reply that comes from the identity. An empty node refuses a
// caller that wants to bootstrap if it must join, or if the two disagree about tokens. Any other
// empty node remembers the last coordinator that probed it; see the top of this file.
func (b *bootstrapper) reply(call probeCall) probeReply {
	b.mu.Lock()
	defer b.mu.Unlock()
	wantsToBootstrap := call.Decider.ID != ""
	if !b.identity.initialised() && wantsToBootstrap {
		if b.mustJoin() || call.RequiresTokens != b.requiresTokens {
			return probeReply{Joining: b.identity.NodeID, RequiresTokens: b.requiresTokens}
		} else if call.Decider.ID == b.coordinatorID() {
			b.lastCoordinator = call.Decider
		}
	}
	return probeReply{
		Self: b.self(), Initialised: b.identity.initialised(), Founders: b.identity.Founders, ClusterID: b.identity.ClusterID,
		RequiresTokens: b.requiresTokens,
	}
}

// probed responds to the probe of another node.
func (n *Node) probed(call probeCall) probeReply {
	reply := n.bootstrap.reply(call)
	if c := n.started(); c != nil {
		reply.Members, reply.KnowsLeader = c.servers(), c.knowsLeader()
	}
	return reply
}

// currentIdentity returns the identity that was stored last.
func (b *bootstrapper) currentIdentity() identity {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.identity
}

// standing is what the bootstrapper knows about the node's [condition]. Each string describes a problem, or is empty.
type standing struct {
	joining      string // why the node is not a member yet
	incomplete   string // which peers a restored cluster is waiting for
	splitBrain   string // another cluster claims this node
	knowsCluster bool   // the data directory has the id of its cluster
	restored     bool   // the data directory was created from a backup
}

func (b *bootstrapper) standing() standing {
	b.mu.Lock()
	defer b.mu.Unlock()
	return standing{
		joining:      b.waiting,
		incomplete:   b.awaited(),
		splitBrain:   b.splitBrain(),
		knowsCluster: b.identity.ClusterID != "",
		restored:     b.identity.Restored,
	}
}

// join blocks until this node is a member. It returns the initial voters if this node is one of them.
func (b *bootstrapper) join(ctx context.Context) ([]instance, error) {
	stored := b.currentIdentity()
	isOnlyPeer := len(b.peers) == 1 && b.peers[0].ID == stored.NodeID
	if isOnlyPeer && !stored.initialised() {
		pause(ctx, b.listenFor+probeEvery) // nobody can be asked whether a cluster exists, so give one time to dial this node
	}
	for ; ctx.Err() == nil; pause(ctx, probeEvery) {
		id, waiting := b.round(ctx)
		b.mu.Lock()
		b.waiting = waiting
		b.mu.Unlock()
		if waiting == "" {
			return id.Founders, b.adopt(id)
		}
	}
	return nil, ctx.Err()
}

// round probes every peer once. It returns this node's identity as a member, or why it has to wait. Joining an existing
// cluster takes precedence. Only the coordinator creates a new one, and only if every peer has replied that it is empty.
func (b *bootstrapper) round(ctx context.Context) (id identity, waiting string) {
	id = b.currentIdentity()
	if id.initialised() {
		return id, ""
	}
	self := b.self()
	replies, silent := b.probePeers(ctx, self)
	// A node that was removed may not know of this one, so members with a leader come first.
	slices.SortStableFunc(replies, func(a, b probeReply) int { return cmp.Compare(probeRank(a), probeRank(b)) })
	for _, r := range replies {
		if !r.Initialised {
			break
		}
		next, why := b.identityInClusterOf(id, self, r)
		if why == "" {
			return next, ""
		}
		waiting = cmp.Or(waiting, why)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	joining := slices.IndexFunc(replies, func(r probeReply) bool { return r.Joining != "" })
	differing := slices.IndexFunc(replies, func(r probeReply) bool { return r.RequiresTokens != b.requiresTokens })
	switch {
	case b.mustJoin() && b.added: // the cluster dials this incarnation only after it has been added
		id.Joined = true
		return id, ""
	case waiting != "":
		return id, waiting
	case b.mustJoin():
		return id, "this node is waiting to join an existing cluster; " + addCommand(self.ID, self.Address, b.isClaimed())
	case differing >= 0:
		other := cmp.Or(replies[differing].Joining, replies[differing].Self.ID)
		return id, fmt.Sprintf("%s and %s disagree on whether a new cluster requires tokens; "+
			"start all peers with the same release, and the same settings for TLS, --open and --insecure", self.ID, other)
	case joining >= 0:
		return id, fmt.Sprintf("%s expects an existing cluster; to bootstrap a new one, stop the old one and restart %[1]s without --join",
			replies[joining].Joining)
	case len(silent) > 0:
		return id, fmt.Sprintf("waiting for %s to answer; all peers must be running to bootstrap the cluster", strings.Join(silent, ", "))
	case self.ID != b.coordinatorID():
		return id, fmt.Sprintf("waiting for %s to bootstrap the cluster", b.coordinatorID())
	}
	// This node is the coordinator, and all peers are empty.
	id.Founders = []instance{self}
	for _, r := range replies {
		id.Founders = append(id.Founders, r.Self)
	}
	slices.SortFunc(id.Founders, func(a, b instance) int { return strings.Compare(a.ID, b.ID) })
	return id, ""
}

// probeRank puts the best informed peers first: members that know a leader, then other members, then empty nodes.
func probeRank(r probeReply) int {
	switch {
	case r.Initialised && r.KnowsLeader:
		return 0
	case r.Initialised:
		return 1
	}
	return 2
}

// probePeers probes the other peers concurrently. silent lists those that did not respond.
func (b *bootstrapper) probePeers(ctx context.Context, self instance) (replies []probeReply, silent []string) {
	others := slices.DeleteFunc(slices.Clone(b.peers), func(p Peer) bool { return p.ID == self.ID })
	all := askEach(others, func(p Peer) probeReply {
		call := probeCall{Decider: self, RequiresTokens: b.requiresTokens}
		reply, _ := b.probe(ctx, peer.Node(p), call) // zero if the peer does not respond
		return reply
	})
	for i, p := range others {
		if all[i].Self.ID == p.ID || all[i].Joining == p.ID {
			replies = append(replies, all[i])
		} else { // the peer is down, or another node now has its address
			silent = append(silent, p.ID)
		}
	}
	return replies, silent
}

// identityInClusterOf returns this node's identity as a member of a peer's cluster, or why it has to wait.
func (b *bootstrapper) identityInClusterOf(id identity, self instance, r probeReply) (_ identity, waiting string) {
	b.mu.Lock()
	lastCoordinator := b.lastCoordinator
	b.mu.Unlock()
	if slices.ContainsFunc(r.Founders, func(o instance) bool { return o.serverID() == self.serverID() }) {
		// Founders are sorted by id, so the first is their coordinator. If another incarnation has probed this node since,
		// that one may be choosing a second set of founders.
		if coordinator := r.Founders[0]; lastCoordinator.ID != "" && lastCoordinator != coordinator {
			return id, fmt.Sprintf("waiting for %s to bootstrap the cluster", coordinator.ID)
		}
		id.Founders = r.Founders
		return id, ""
	}
	// If the cluster has another incarnation of this node, the operator must replace that one. The founders stand
	// in for the members until the peer has started raft.
	mustReplace := slices.ContainsFunc(r.Founders, func(o instance) bool { return o.ID == self.ID }) && len(r.Members) == 0
	for _, m := range r.Members {
		if m.ID == self.serverID() {
			id.Joined, id.ClusterID = true, r.ClusterID
			return id, ""
		}
		mustReplace = mustReplace || nodeIDOf(m.ID) == self.ID
	}
	return id, "the cluster already exists and does not know this node's data directory; " + addCommand(self.ID, self.Address, mustReplace)
}

// addCommand tells the operator how to make a node a member.
func addCommand(id, address string, replace bool) string {
	command := readiness.AddAdvice + "tesd node add " + phrase.ShellQuote(id+"="+address)
	if replace {
		command += " --replace"
	}
	return command
}

// adopt persists and installs a new identity.
func (b *bootstrapper) adopt(next identity) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := next.save(b.store); err != nil {
		return err
	}
	b.identity = next
	return nil
}

// bindToCluster binds the data directory to a cluster, and fails if it belongs to a different one.
func (b *bootstrapper) bindToCluster(clusterID string) error {
	next := b.currentIdentity()
	if next.ClusterID == clusterID {
		return nil
	} else if next.ClusterID != "" {
		return fmt.Errorf("the data directory belongs to cluster %s, but the log belongs to cluster %s", next.ClusterID, clusterID)
	}
	next.ClusterID = clusterID
	return b.adopt(next)
}

// initialConfiguration returns the initial raft configuration, which is the same on every initial voter.
func initialConfiguration(voters []instance) raft.Configuration {
	var c raft.Configuration
	for _, f := range voters {
		c.Servers = append(c.Servers, raft.Server{
			Suffrage: raft.Voter, ID: f.serverID(), Address: raft.ServerAddress(f.Address),
		})
	}
	return c
}

// identity is the node metadata stored in a data directory.
type identity struct {
	NodeID string `json:"nodeId"`

	// Incarnation is a random part of the raft server id, chosen when the directory is first used.
	Incarnation string `json:"incarnation"`

	// Founders lists the initial voters, if this node is one of them.
	Founders []instance `json:"founders,omitempty"`

	// Joined reports whether this node was added after bootstrap.
	Joined bool `json:"joined,omitempty"`

	// Restored reports whether the directory was created from a backup.
	Restored bool `json:"restored,omitempty"`

	// Member reports whether an added node has seen itself in a configuration.
	Member bool `json:"belonged,omitempty"`

	// Invited lists the peers that a restored node is still waiting for.
	Invited []Peer `json:"invited,omitempty"`

	// ClusterID is the cluster that the log belongs to. It is empty until this node knows it.
	ClusterID string `json:"clusterId,omitempty"`

	// HasBackup reports whether the cluster has a continuous backup; see log_witness.go.
	HasBackup bool `json:"hasBackup,omitempty"`
}

// initialised reports whether the node has become a member. Until then, its data is disposable.
func (id *identity) initialised() bool { return id.Joined || len(id.Founders) > 0 }

// wasMember reports whether the node has been in a configuration that it has read.
func (id *identity) wasMember() bool { return id.Member || len(id.Founders) > 0 }

// checkSnapshot returns an error if a node with this identity cannot start from the snapshot that it found on disk.
func (id *identity) checkSnapshot(s *disk.State) error {
	if id.Restored && s.Snapshot == 0 { // the node would start an empty cluster
		return errors.New("the data directory was restored from a backup, but the snapshot with the restored state is missing")
	}
	found := s.Machine.View().Cluster().ClusterID
	if found != "" && id.ClusterID != "" && found != id.ClusterID {
		return fmt.Errorf("the data directory belongs to cluster %s, but its snapshot belongs to cluster %s", id.ClusterID, found)
	}
	return nil
}

// loadIdentity returns the identity of the data directory, creating one if the directory is empty.
func loadIdentity(d *disk.Disk, nodeID string) (identity, error) {
	raw, err := d.Get([]byte(disk.IdentityKey))
	if err != nil {
		return identity{}, fmt.Errorf("reading the identity of the data directory: %w", err)
	}
	if raw == nil {
		if err := d.CheckUnused(); err != nil {
			return identity{}, err
		}
		id := identity{NodeID: nodeID, Incarnation: fmt.Sprintf("%x", randomBytes(4))}
		return id, id.save(d)
	}
	var id identity
	if err := json.Unmarshal(raw, &id); err != nil {
		return identity{}, fmt.Errorf("reading the identity of the data directory: %w", err)
	}
	if id.NodeID != nodeID {
		return identity{}, fmt.Errorf("the data directory belongs to node %q, not %q; correct --node-id or --data-dir, "+
			`but never run a node on a copy of another node's log: see "Replace a lost disk" in docs/cluster/operations.md`, id.NodeID, nodeID)
	}
	return id, nil
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.Read(b) // never fails, says crypto/rand
	return b
}

func (id *identity) save(store raft.StableStore) error {
	raw, err := json.Marshal(id)
	if err == nil {
		err = store.Set([]byte(disk.IdentityKey), raw)
	}
	if err != nil {
		return fmt.Errorf("writing the identity of the data directory: %w", err)
	}
	return nil
}

func serverID(nodeID, incarnation string) raft.ServerID {
	return raft.ServerID(nodeID + "@" + incarnation)
}

func nodeIDOf(id raft.ServerID) string {
	node, _, _ := strings.Cut(string(id), "@")
	return node
}
