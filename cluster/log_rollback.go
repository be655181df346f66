package cluster

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
)

// A cluster whose disks were put back to an earlier state cannot know that, but its continuous backup
// does: it asks for the entries after a position that the cluster has lost. The cluster then freezes
// itself; see [fsm.Rollback]. It must never do so by mistake, so all of this must hold:
//
//  1. This cluster has issued the position. A restore, and so a drill, has another id. A position
//     that was damaged or mistyped fails the checksum of its mark.
//  2. A linearizable read came first, so the node has every entry that any node has served.
//  3. The log contradicts the position. If that part of the log is gone, the state must contradict
//     the mark.
//
// The mark is part of the position's digest, which a backup of any release stores and sends back as
// it is. Below [fsm.RecoveryLevel], a node of an older release might get it, so there is no mark.

// ForkedNote is part of the refusal of a position if the cluster has lost writes from before it. A
// backup that goes on in the same directory then has two histories.
const ForkedNote = "it lacks writes that the backup has"

// markSeparator stands between the digest of an entry and the mark.
const markSeparator = "."

// positionOf returns the position of an entry that a view contains.
func positionOf(l *raft.Log, view fsm.View) LogPosition {
	p := LogPosition{ClusterID: view.Cluster().ClusterID, Index: l.Index, Digest: digestOf(l)}
	if view.Level() < fsm.RecoveryLevel {
		return p
	}
	mark := view.Mark()
	if l.Index < view.Index() { // the backup does not have what the mark names
		mark = fsm.Mark{FirstRevision: mark.FirstRevision}
	}
	return p.withMark(mark)
}

// withMark returns the position with a mark in its digest.
func (p LogPosition) withMark(mark fsm.Mark) LogPosition {
	encoded, _ := binary.Append(nil, binary.BigEndian, mark) // fails only for a type without a fixed size
	checksum := crc32.ChecksumIEEE(fmt.Appendf(nil, "%s %d %s %s", p.ClusterID, p.Index, p.Digest, encoded))
	p.Digest += markSeparator + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(encoded, checksum))
	return p
}

// mark returns the mark of a position, and whether it is as a node has issued it.
func (p LogPosition) mark() (mark fsm.Mark, isIssued bool) {
	digest, text, _ := strings.Cut(p.Digest, markSeparator)
	encoded, _ := base64.RawURLEncoding.DecodeString(text)
	_, _ = binary.Decode(encoded, binary.BigEndian, &mark) // after an error, the comparison fails
	return mark, p == LogPosition{p.ClusterID, p.Index, digest}.withMark(mark)
}

// refusePosition returns the error for a position that logPage has refused after a linearizable read.
// If the position proves a rollback, it first freezes the cluster. If that fails, the error is not a
// refusal, so that the backup keeps its position and asks again.
func (n *Node) refusePosition(ctx context.Context, from LogPosition, refusal error) error {
	view := n.state.view()
	mark, isIssued := from.mark()
	if !isIssued {
		return refusal
	}
	if view.Lacks(mark) {
		if errors.Is(refusal, ErrLogCompacted) {
			refusal = fmt.Errorf("%w: it was rolled back", ErrOtherHistory)
		}
		refusal = fmt.Errorf("%w, and %s", refusal, ForkedNote)
	}
	rollback := fsm.Rollback{FirstRevision: mark.FirstRevision, Reason: RolledBackReason}
	if !errors.Is(refusal, ErrOtherHistory) || from.ClusterID != view.Cluster().ClusterID || rollback.IsKnown(view) {
		return refusal
	}
	n.log.Error("rolled_back", "index", view.Index(), "backupIndex", from.Index)
	if _, err := n.Propose(ctx, fsm.Command{Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: rollback}); err != nil {
		return notReady("the cluster was rolled back, but cannot freeze its registries yet: %v", err)
	}
	return refusal
}
