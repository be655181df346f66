package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/readiness"
)

// A backup is a snapshot written by [fsm.View.WriteTo]. Restoring it creates a single-node cluster with a
// new id. That node adds the other peers, which start empty, and serves nothing until they are voters,
// because its writes would be on only one disk. See decision 0012.

// RestoreDir creates the data directory of the first node of a new cluster from a backup that has
// been loaded and has skipped its lost revisions; see [fsm.Machine.SkipRevisions]. It returns the
// restored state. The machine must not be used afterwards. dir must be empty or missing; no node
// starts from a partial result. peers must include nodeID. An I/O error is [ErrDiskFailed].
func RestoreDir(dir, nodeID string, peers []Peer, machine *fsm.Machine, logger hclog.Logger) (fsm.View, error) {
	var view fsm.View
	err := disk.CreateDir(dir, logger, func(storage *disk.Storage) (err error) {
		view, err = Restore((*Storage)(storage), nodeID, peers, machine)
		return err
	})
	if err != nil {
		return fsm.View{}, err
	}
	return view, nil
}

// CheckRestoreDir returns an error if [RestoreDir] would refuse dir because it is not empty.
func CheckRestoreDir(dir string) error { return disk.CheckEmpty(dir) }

// Restore is like [RestoreDir] for open, empty storage. After an error, the storage is unusable.
func Restore(storage *Storage, nodeID string, peers []Peer, machine *fsm.Machine) (fsm.View, error) {
	if err := machine.Refound(newClusterID()); err != nil {
		return fsm.View{}, fmt.Errorf("reading the backup: %w", err)
	}
	view := machine.View()
	at := slices.IndexFunc(peers, func(p Peer) bool { return p.ID == nodeID })
	if at < 0 {
		return fsm.View{}, fmt.Errorf("node %q is not among the peers", nodeID)
	}
	cfg := Config{NodeID: nodeID, RaftAddress: peers[at].Address, Peers: peers, RegistryID: view.Cluster().RegistryID, Storage: storage}
	if err := cfg.Validate(); err != nil {
		return fsm.View{}, err
	}
	d, err := disk.New((*disk.Storage)(storage))
	if err != nil {
		return fsm.View{}, err
	}
	id, err := loadIdentity(d, nodeID)
	if err != nil {
		return fsm.View{}, err
	}
	if id.initialised() {
		return fsm.View{}, fmt.Errorf("the data directory already belongs to node %s", id.NodeID)
	}
	// This node founds the cluster alone. Node.invite adds the other peers once it runs.
	id.Founders = []instance{{ID: nodeID, Address: cfg.RaftAddress, Incarnation: id.Incarnation}}
	id.ClusterID, id.Restored = view.Cluster().ClusterID, true
	id.Invited = slices.Delete(slices.Clone(peers), at, at+1)
	if err := d.BeginWith(view, initialConfiguration(id.Founders)); err != nil {
		return fsm.View{}, err
	}
	return view, id.save(d) // the identity is saved last, so that no node starts from a partial restore
}

func newClusterID() string { return fmt.Sprintf("%x", randomBytes(16)) }

// awaited describes the nodes that a restored cluster is still waiting for, or returns "". b.mu must be held.
func (b *bootstrapper) awaited() string {
	if len(b.identity.Invited) == 0 {
		return ""
	}
	ids := make([]string, len(b.identity.Invited))
	for i, p := range b.identity.Invited {
		ids[i] = p.ID
	}
	reason := fmt.Sprintf("waiting for %s %s", strings.Join(ids, ", "), readiness.AwaitsPeers)
	if b.obstacle != "" {
		reason += ": " + b.obstacle
	}
	return reason
}

// invite adds the missing peers of a restored cluster. Housekeeping calls it repeatedly. Once all peers are voters, it
// clears the list of invited peers, which lets the node serve.
func (n *Node) invite(ctx context.Context, c *consensus) error {
	id := n.bootstrap.currentIdentity()
	if len(id.Invited) == 0 {
		return nil
	}
	servers := c.servers()
	obstacle, voters := "", 0
	for _, p := range id.Invited {
		at := slices.IndexFunc(servers, func(s raft.Server) bool { return nodeIDOf(s.ID) == p.ID })
		if at >= 0 {
			if servers[at].Suffrage == raft.Voter {
				voters++
			}
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, changeTimeout)
		err := n.membership.request(ctx, c, changeCall{Kind: addNode, NodeID: p.ID, Address: p.Address})
		cancel()
		if err != nil && obstacle == "" && !isTurnedAway(err) {
			obstacle = err.Error()
		}
	}
	if voters < len(id.Invited) {
		n.bootstrap.setObstacle(obstacle)
		return nil
	}
	n.log.Info("the restored cluster is complete", "voters", voters+1)
	id.Invited = nil
	return n.bootstrap.adopt(id)
}

func (b *bootstrapper) setObstacle(obstacle string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.obstacle = obstacle
}
