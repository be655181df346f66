package cluster

import (
	"context"
	"time"

	"github.com/tesd/tesd/fsm"
)

// A process can write to a deleted file without any error. So a node regularly checks that its log is still in the data
// directory. Doing that with every write would cost time, and would still miss a deletion right after the write. Only the
// check that the file still has the last entry of the log also runs before each append, which would otherwise hide the gap.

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
