package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tesd/tesd/fsm"
)

// A cluster whose disks were put back to an earlier state cannot know that, but its continuous backup
// does: it asks for the entries after a position that the cluster has lost. The cluster then freezes
// itself; see [fsm.Rollback]. It must never do so by mistake, so all of this must hold:
//
//  1. This cluster has issued the position. A restore, and so a drill, has another id. A position
//     that was damaged or mistyped fails the checksum of its mark.
//  2. A linearizable read came first, so the node has every entry that any node has served.
//  3. The log contradicts the position, or the state contradicts the mark.
//
// A snapshot from before a restore may have all of its own log, and still lack the versions of the
// restored cluster. So a position of that cluster counts too, if it comes from a backup that followed
// this one earlier, and no backup has followed this one since its nodes started.
//
// log_witness.go keeps jobs waiting until the backup has been heard.

// ForkedNote is part of the refusal of a position if the cluster has lost writes from before it. A
// backup that goes on in the same directory then has two histories.
const ForkedNote = "it lacks writes that the backup has"

// CheckPosition freezes the cluster if the position of a continuous backup proves a rollback. followed,
// if set, is the id of a cluster that the backup followed before the one of the position. The result
// is nil if nothing is left to do, also for a position that no node has issued.
func (n *Node) CheckPosition(ctx context.Context, from LogPosition, followed string) error {
	view, err := n.Read(ctx, ReadOptions{Mode: Linearizable})
	mark, isIssued := from.mark()
	if err != nil || !isIssued {
		return err
	}
	isLost := false
	switch view.Cluster().ClusterID {
	case from.ClusterID:
		err := n.checkContinues(from, view, n.state.start.Load())
		if err != nil && !isRefusal(err) {
			return err
		}
		isLost = errors.Is(err, ErrOtherHistory) || view.Lacks(mark)
	case followed:
		isRestored := mark.FirstRevision > 0
		isLost = isRestored && view.LacksTransaction(mark) && n.hasMissedBackup(ctx)
	}
	rollback := fsm.Rollback{FirstRevision: mark.FirstRevision, Reason: RolledBackReason}
	if !isLost || rollback.IsKnown(view) {
		return nil
	}
	n.log.Error("rolled_back", "index", view.Index(), "backupIndex", from.Index)
	if _, err := n.Propose(ctx, fsm.Command{Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: rollback}); err != nil {
		return notReady("the cluster was rolled back, but cannot freeze its registries yet: %v", err)
	}
	return nil
}

// hasMissedBackup reports whether the cluster has a backup of which no member has heard since it started.
func (n *Node) hasMissedBackup(ctx context.Context) bool {
	hasHeard := func(m Member) bool { return m.Status != nil && m.Status.BackupComplete > 0 }
	return n.bootstrap.currentIdentity().HasBackup && !slices.ContainsFunc(n.Members(ctx), hasHeard)
}

// isRefusal reports whether an error says that a node cannot continue the log from a position.
func isRefusal(err error) bool {
	return errors.Is(err, ErrOtherHistory) || errors.Is(err, ErrLogCompacted)
}

// refusePosition returns the error for a position that logPage has refused after a linearizable read.
// If the position proves a rollback, it first freezes the cluster. If that fails, the error is not a
// refusal, so that the backup keeps its position and asks again.
func (n *Node) refusePosition(ctx context.Context, from LogPosition, refusal error) error {
	if mark, isIssued := from.mark(); isIssued && n.state.view().Lacks(mark) {
		if errors.Is(refusal, ErrLogCompacted) {
			refusal = fmt.Errorf("%w: it was rolled back", ErrOtherHistory)
		}
		refusal = fmt.Errorf("%w, and %s", refusal, ForkedNote)
	}
	if err := n.CheckPosition(ctx, from, ""); err != nil {
		return err
	}
	return refusal
}
