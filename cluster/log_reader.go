package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
)

// This file lets a continuous backup copy the log. It must never get an entry that was not committed, and a node's log can
// have such entries in two places:
//
//  1. Above the applied index. So a page ends at a view that the node has published.
//  2. Below a snapshot. Suppose that a deposed leader has the uncommitted entries 101 to 200, and receives a snapshot at
//     200. Those entries stay in its log until it appends 201. So a page begins at or after the last snapshot that
//     replaced the state, including the one that the node started from.
//
// This process has applied every command in between, and raft applies only what is committed.
//
// There is one exception to the second rule, so that a restart does not force a backup that is behind to take a new base.
// A snapshot ends with a committed entry. The leader of that entry's term made all earlier entries of the same term, and they
// precede it in that leader's log, so they are committed too. A page may therefore include the entries of that term below the
// snapshot that the node started from.

// [Node.ReadLog] returns these errors.
var (
	ErrLogCompacted = errors.New("this node no longer has that part of the log")
	ErrOtherHistory = errors.New("the cluster does not continue that log")
)

const (
	logWait      = time.Second            // for a new entry
	logProofWait = 250 * time.Millisecond // for a read index, while there are entries to send
	logPageBytes = 3 << 20                // 4 MiB in base64
)

// A LogEntry has the commands that [fsm.DecodeEntry] reads.
type LogEntry struct {
	Index uint64
	Data  []byte
}

// A LogPage has the command entries after a position.
type LogPage struct {
	Entries []LogEntry
	End     LogPosition

	// StateHash is the hash of the state at End. It is empty if the page was cut off at
	// its size limit.
	StateHash string

	// CompleteUntil is a time such that every write acknowledged before it is at or below
	// End. It is zero if the page was cut off at its size limit, and it requires a quorum
	// and a checked clock.
	CompleteUntil time.Time
}

// A logStart marks the beginning of the entries that this process has applied without a gap. No command was committed
// between its two indexes, although this node's log may contain uncommitted ones there.
type logStart struct {
	snapshot uint64 // the last command in the last snapshot that advanced the state; 0 if there was none
	term     uint64 // of that snapshot if the node started from it, or else 0
	first    uint64 // the first command after it; 0 until that is applied
}

// mayBeLeftover reports whether an entry is below the snapshot, and may never have been committed.
func (s *logStart) mayBeLeftover(l *raft.Log) bool { return l.Index <= s.snapshot && l.Term != s.term }

// LogPosition returns the position of a view that this node has published.
// It fails for a view that came from a snapshot, because the log may have an uncommitted entry at that index.
func (n *Node) LogPosition(view fsm.View) (LogPosition, error) {
	var l raft.Log
	if view.Index() <= n.state.start.Load().snapshot || n.disk.GetLog(view.Index(), &l) != nil {
		return LogPosition{}, notReady("this node has applied no entry since its snapshot")
	}
	return n.positionOf(&l, view), nil
}

// ReadLog returns the committed entries after a position, and waits up to a second for one. It needs no quorum to return
// entries, so the last node alive still hands out what it has. An empty page and a refusal of the position do need a quorum,
// so that a stray node cannot make a backup start over. A position that proves a rollback freezes the cluster.
func (n *Node) ReadLog(ctx context.Context, from LogPosition) (LogPage, error) {
	if err := n.condition().checkServing(); err != nil {
		return LogPage{}, err
	}
	waiting, cancel := context.WithTimeout(ctx, logWait)
	defer cancel()
	if _, err := n.state.wait(waiting, func(v fsm.View) bool { return v.Index() > from.Index }); err == nil {
		// There are new entries. The read serves only to advance the page's CompleteUntil.
		proving, cancel := context.WithTimeout(ctx, logProofWait)
		defer cancel()
		_, _ = n.Read(proving, ReadOptions{Mode: Linearizable}) // if it fails, the page has an earlier time or none
		if page, err := n.logPage(from); err == nil {
			return page, nil
		}
	}
	// There is no new entry, or the position was refused. Either may only mean that this node is behind.
	if _, err := n.Read(ctx, ReadOptions{Mode: Linearizable}); err != nil {
		return LogPage{}, err
	}
	page, err := n.logPage(from)
	if isRefusal(err) {
		err = n.refusePosition(ctx, from, err)
	}
	return page, err
}

// logPage returns the entries from a position to the published state.
func (n *Node) logPage(from LogPosition) (LogPage, error) {
	lastRead := n.started().reads.latest.Load()
	view := n.state.view()
	start := n.state.start.Load() // after the view, so that it knows of every snapshot in the view
	if err := n.checkContinues(from, view, start); err != nil {
		return LogPage{}, err
	}
	if mark, isIssued := from.mark(); isIssued && (fsm.Rollback{FirstRevision: mark.FirstRevision}).IsKnown(view) && view.Lacks(mark) {
		return LogPage{}, fmt.Errorf("%w: it was rolled back", ErrOtherHistory) // an intact node has since overwritten the log
	}
	page := LogPage{End: from}
	var last *raft.Log
	for i, size := from.Index+1, 0; i <= view.Index() && size < logPageBytes; i++ {
		if start.snapshot < i && i < start.first { // any commands there were never committed
			continue
		}
		l, err := n.logEntry(i)
		if err != nil {
			return LogPage{}, err
		}
		if start.mayBeLeftover(l) {
			return LogPage{}, ErrLogCompacted
		}
		if l.Type == raft.LogCommand {
			page.Entries = append(page.Entries, LogEntry{Index: i, Data: l.Data})
			last = l
			size += len(l.Data)
		}
	}
	if last != nil {
		page.End = n.positionOf(last, view)
	}
	if page.End.Index < view.Index() { // the page is full
		return page, nil
	}
	page.StateHash = fmt.Sprintf("%x", view.StateHash())
	if lastRead != nil && lastRead.index <= view.Index() { // the view has every write acknowledged before that read began
		page.CompleteUntil = n.survey.medianTime(n.Now(), lastRead.began)
	}
	return page, nil
}

// checkContinues returns an error unless this node can vouch for the entries from a position to a view.
func (n *Node) checkContinues(from LogPosition, view fsm.View, start *logStart) error {
	id := view.Cluster().ClusterID
	switch {
	case id != from.ClusterID:
		return fmt.Errorf("%w: its id is now %s", ErrOtherHistory, id)
	case view.Index() < from.Index:
		return fmt.Errorf("%w: it was rolled back to index %d", ErrOtherHistory, view.Index())
	}
	l, err := n.logEntry(from.Index)
	switch {
	case err != nil || digestOf(l) == from.bare().Digest:
		return err
	case from.Index <= start.snapshot: // this node's entry may be an uncommitted leftover, so a mismatch proves no rollback
		return ErrLogCompacted
	}
	return fmt.Errorf("%w: it was rolled back, and has a different entry %d", ErrOtherHistory, from.Index)
}

// logEntry reads an entry directly from the disk. It bypasses raft's store, which exits the calling goroutine after a disk failure.
func (n *Node) logEntry(index uint64) (*raft.Log, error) {
	l := new(raft.Log)
	err := n.disk.GetLog(index, l)
	if errors.Is(err, raft.ErrLogNotFound) {
		return nil, ErrLogCompacted
	}
	return l, err
}

// medianTime converts a recent moment to wall-clock time. It computes what each voter's clock showed at that moment and returns the
// lower median, so that one fast clock cannot make a backup seem more complete than it is. now is this node's current time.
//
// A node that is cut off cannot check its own clock, so medianTime then returns the zero time.
func (s *survey) medianTime(now, moment time.Time) time.Time {
	times := []time.Time{now.Round(0).Add(-time.Since(moment))}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isCutOff() {
		return time.Time{}
	}
	for _, r := range s.reports {
		if r.Time != 0 {
			times = append(times, time.UnixMilli(r.Time).Add(moment.Sub(r.received)))
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[(len(times)-1)/2]
}
