package cluster

import (
	"time"

	"github.com/hashicorp/raft"
)

// A cluster may have grown beyond its initial peers. If all of those lose their disks, probing them
// finds no cluster, and they would bootstrap a second one that allocates the same versions. But the
// surviving members keep dialing them, and every raft connection names the server that it expects.
// So a node that is dialed under an earlier incarnation knows that another cluster exists.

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
		b.claimedAt = time.Now()
	}
}

// splitBrain explains why this node must not serve the cluster that it bootstrapped, or returns "". b.mu must be held.
//
// Nodes that were added are exempt, because a member with a stale configuration may dial the server
// that they replaced. A restore supersedes the old cluster on purpose, so a restored node serves
// again once the old nodes are silent.
func (b *bootstrapper) splitBrain() string {
	switch {
	case !b.isClaimed() || len(b.identity.Founders) == 0: // only a founder can have created a second cluster
	case !b.identity.Restored:
		return "another cluster has a member with this node's id and address, and both could allocate the same versions; " +
			"if this node lost its disk, start it with an empty data directory and --join; otherwise stop the other cluster and restart this node"
	case time.Since(b.claimedAt) < 2*b.listenFor: // a surviving node would dial again within listenFor
		return "nodes of the cluster from before the restore are still running; stop them and record any versions that they have allocated since, " +
			"or stop this node if the restore was a mistake"
	}
	return ""
}
