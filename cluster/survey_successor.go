package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
)

// Nodes that were given up can return after a restore, and would hand out the same versions as the restored cluster. They notice
// that if it answers at the address of one of their voters. Suppose that n1 and n2 boot after n3 was restored:
//
//  1. The survey of each old node asks n3 for its status. n3 is not the server that they expect, so it also lists the clusters
//     that it supersedes.
//  2. n1 wins an election. It is not ready until it has looked for itself; see [survey.beforeLeading].
//  3. Both find their cluster in the list, and serve nothing. n1 also refuses what its followers send, and does not hand
//     leadership to one of them, because a follower may not have reached n3.
//
// A finding is neither stored nor passed on, and it expires. So if the restore was a mistake, stopping n3 is enough. This is only a
// safety net, because nodes that do not reach their successor cannot tell it from a drill. See decision 0012.

// sightingLife is how long a node refuses to serve after its successor last answered. It covers a restart of the successor.
const sightingLife = 30 * time.Second

// supersededClusters returns the ids of the clusters that this one was restored from, provided that it has taken over: it has formed
// with several voters, or has committed a transaction. A node that was restored beside running members does neither. They do not join
// it, and it refuses writes while they dial it; see [bootstrapper.splitBrain].
func (n *Node) supersededClusters() []string {
	c, view, own := n.started(), n.state.view(), n.condition()
	if c == nil {
		return nil
	}
	// Only the restored node knows whether all peers have joined. But the others cannot catch up with it before they all have.
	isComplete := own.restored && own.incomplete == "" || own.caughtUp
	hasFormed := isComplete && len(c.voters()) > 1
	if !hasFormed && !view.Begun() {
		return nil
	}
	return view.EarlierClusters()
}

// sightings remembers the restored clusters that have answered in the place of voters. It is safe for concurrent use.
type sightings struct {
	view func() fsm.View // the published state

	mu   sync.Mutex
	last []sighting // at most one for each address
}

type sighting struct {
	address    raft.ServerAddress
	clusterID  string
	supersedes []string
	at         time.Time
}

// note records a reply from the address of a voter.
func (s *sightings) note(address raft.ServerAddress, reply statusReply) {
	if len(reply.Supersedes) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = slices.DeleteFunc(s.last, func(old sighting) bool { return old.address == address })
	s.last = append(s.last, sighting{address: address, clusterID: reply.Status.ClusterID, supersedes: reply.Supersedes, at: time.Now()})
	slices.SortFunc(s.last, func(a, b sighting) int { return cmp.Compare(a.address, b.address) }) // or the logged problem would alternate
}

// problem explains that the cluster of this node is superseded, or returns "". It compares the ids only now, because a node that has
// just started may not learn the id of its own cluster until a leader has committed an entry.
func (s *sightings) problem() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, seen := range s.last {
		if time.Since(seen.at) < sightingLife && slices.Contains(seen.supersedes, s.view().Cluster().ClusterID) {
			return fmt.Sprintf("this cluster was replaced by the restored cluster %s at %s, and both could allocate the same versions; "+
				"stop this node, or if the restore was a mistake, stop that cluster, wait 30 seconds and record its versions here",
				seen.clusterID, seen.address)
		}
	}
	return ""
}
