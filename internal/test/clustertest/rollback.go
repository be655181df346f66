package clustertest

import (
	"slices"

	"github.com/hashicorp/raft"
)

// SnapshotDisk copies the stores of a node, as they are at this moment of virtual time. The function that it
// returns puts them back while the node does not run, also more than once.
func (n *Node) SnapshotDisk() (rollBack func()) {
	n.memory.mu.Lock()
	kept := slices.Clone(n.memory.kept)
	n.memory.mu.Unlock()
	first, _ := n.Store.FirstIndex() // a store in memory never fails
	last, _ := n.Store.LastIndex()
	var entries []*raft.Log
	for i := first; i <= last; i++ {
		if l := new(raft.Log); n.Store.GetLog(i, l) == nil {
			entries = append(entries, l)
		}
	}
	stable := make(map[string][]byte)
	for _, key := range []string{"tesd identity", "tesd diverged", "CurrentTerm", "LastVoteTerm", "LastVoteCand"} {
		stable[key], _ = n.Store.Get([]byte(key)) // a missing value is nil, here and in Set
	}
	return func() {
		for key, value := range stable {
			_ = n.Store.Set([]byte(key), value)
		}
		n.memory.kept = slices.Clone(kept)
		last, _ := n.Store.LastIndex()
		_ = n.Store.DeleteRange(1, last)
		_ = n.Store.StoreLogs(entries)
	}
}
