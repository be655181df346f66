package cluster

import (
	"context"
	"time"

	"github.com/tesd/tesd/fsm"
)

// A process can write to a deleted file without any error, so a node periodically checks that its log is still in the data directory.
// Checking on every write would be slow, and would still miss a deletion right after the write. One check does run before each append:
// the file must still contain the last entry, because the append would hide its absence.

const dataDirCheckEvery = time.Second

// watchDataDir fails the disk if the log is removed or replaced. It returns then, or when ctx is done. It also notices a
// lost snapshot.
func (n *Node) watchDataDir(ctx context.Context) {
	for ; ctx.Err() == nil; pause(ctx, dataDirCheckEvery) {
		if !n.checkDataDir() {
			return
		}
		n.snapshots.checkNewest()
	}
	if n.disk.Err() != nil && n.isOnlyMember() { // a write may have failed because the file was overwritten
		n.checkDataDir()
	}
}

// checkDataDir reports whether the data directory is in place, and fails the disk if it is not.
func (n *Node) checkDataDir() bool {
	lost := n.disk.Lost()
	if lost == nil {
		return true
	}
	if n.isOnlyMember() && n.state.view().Founded() {
		n.health.noteLastCopy()
	}
	n.disk.Abandon(lost)
	return false
}

func (n *Node) isOnlyMember() bool {
	c := n.started()
	return c != nil && len(c.servers()) == 1
}

// readLastCopy serves a read after the only member has lost its data directory. The state no longer changes.
func (n *Node) readLastCopy(o ReadOptions) (fsm.View, error) {
	view := n.state.view()
	if o.Mode != Stale || !hasRevision(view, o.Registry, o.MinRevision) {
		return fsm.View{}, notReady("%s", lastCopyProblem)
	}
	return view, nil
}
