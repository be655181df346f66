package clustertest

import (
	"slices"

	"github.com/hashicorp/raft"
)

// SnapshotDisk copies the log and the snapshots of a node that does not run. The function that it
// returns puts them back, also more than once. The node keeps its term and its vote.
func (n *Node) SnapshotDisk() (rollBack func()) {
	kept := slices.Clone(n.memory.kept)
	first, _ := n.Store.FirstIndex() // a store in memory never fails
	last, _ := n.Store.LastIndex()
	var entries []*raft.Log
	for i := first; i <= last; i++ {
		if l := new(raft.Log); n.Store.GetLog(i, l) == nil {
			entries = append(entries, l)
		}
	}
	return func() {
		n.memory.kept = slices.Clone(kept)
		last, _ := n.Store.LastIndex()
		_ = n.Store.DeleteRange(1, last)
		_ = n.Store.StoreLogs(entries)
	}
}
