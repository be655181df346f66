package cluster

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A cluster may have grown beyond its initial peers. If all of those lose their disks, probing them
// finds no cluster, and they would bootstrap a second one that allocates the same versions. But the
// surviving members keep dialing them, and every raft connection names the server that it expects.
// So a node that is dialed under an earlier incarnation knows that another cluster exists.
//
// Such a claim lasts until the node restarts, because silence does not show that the other cluster is gone. The exception is a claim
// between a cluster and its restored successor. The operator knows of both, and chooses one by stopping the other. Suppose that the
// operator abandons an undo, and puts the old data directory of n3 back first:
//
//  1. The restored cluster dials n3 under the incarnation that it knows.
//  2. n3 surveys its voters. Restored nodes answer in their place, with their members and the clusters that they were restored from.
//  3. n3 finds the dialed incarnation and its own cluster in that answer, so this claim expires. Any other claim stays.

// maxClaims bounds the memory for claims. Further ones share an entry that no successor can explain.
const maxClaims = 16

// A lineage says who the members of a restored cluster are, and where it came from.
type lineage struct {
	Members      []raft.ServerID
	RestoredFrom []string // cluster ids
}

// lineage is like [Node.supersededClusters], but does not wait until the cluster has taken over, because it dials before that.
func (n *Node) lineage() (l lineage) {
	if c := n.started(); c != nil {
		for _, s := range c.servers() {
			l.Members = append(l.Members, s.ID)
		}
		l.RestoredFrom = n.state.view().EarlierClusters()
	}
	return l
}

// noteLineage records the incarnation under which a restored cluster knows this node.
func (b *bootstrapper) noteLineage(l lineage) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, member := range l.Members {
		if nodeIDOf(member) == b.identity.NodeID && len(l.RestoredFrom) > 0 {
			b.restoredFrom[member] = l.RestoredFrom
		}
	}
}

// A surviving member dials within three election timeouts, for a heartbeat or to ask for a vote. A follower checks its
// leader at random intervals of up to two timeouts, and a check passes if the leader was heard within the last one.
const dialedWithinTimeouts = 3

// dialed records that another node opened a raft connection to this one, expecting the given server.
// Expecting this incarnation means that a cluster has added it. Expecting another one means that a cluster still has a member
// that ran here on a different data directory.
func (b *bootstrapper) dialed(expected raft.ServerID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if expected == b.self().serverID() {
		b.added = true
	} else if nodeIDOf(expected) == b.identity.NodeID {
		if len(b.claims) >= maxClaims {
			expected = ""
		}
		b.claims[expected] = time.Now()
	}
}

// splitBrain explains why this node must not serve the cluster that it bootstrapped, or returns "". b.mu must be held.
//
// Nodes that were added are exempt, because a member with a stale configuration may dial the server
// that they replaced.
func (b *bootstrapper) splitBrain() (problem string) {
	if !b.isClaimed() || len(b.identity.Founders) == 0 { // only a founder can have created a second cluster
		return ""
	}
	for incarnation, dialedAt := range b.claims {
		switch {
		case slices.Contains(b.restoredFrom[incarnation], b.identity.ClusterID):
			if time.Since(dialedAt) < sightingLife {
				problem = "a cluster that was restored from this one has a member with this node's id and address; " +
					"stop this node, or to go back, stop the restored cluster and wait 30 seconds"
			}
		case b.identity.Restored:
			if time.Since(dialedAt) < 2*b.listenFor { // a surviving node would dial again within listenFor
				return "nodes of the cluster from before the restore are still running; " +
					"stop them and record any versions that they have allocated since, or stop this node if the restore was a mistake"
			}
		default:
			return "another cluster has a member with this node's id and address, and both could allocate the same versions; " +
				"if this node lost its disk, start it with an empty data directory and --join; otherwise stop the other cluster and restart this node"
		}
	}
	return problem
}
