package peer

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Raft has one append of a few entries in flight to each follower, which wastes round trips. So the
// transport remembers how far the follower has accepted the log, and answers some appends itself:
//
//   - It sends a lagging follower more entries than raft asked for. Suppose that raft asks for 1 to
//     16, and the follower accepts 1 to 40. The transport then answers the append of 17 to 32, and
//     sends the append of 33 to 48 from entry 41 on. See [Transport.addEntries].
//   - It answers most of the empty appends of an idle leader. See [progress.isRepeat].
//   - It stops waiting for an empty append once there is a new entry. See [Transport.sendEmpty].
//
// One invariant makes this safe: raft is told of a success only for a position that the follower
// has accepted in the same term. A leader never changes its own entries, so to raft such an answer
// is just a response that took long to arrive. It counts as contact for the leader's lease, on
// which reads do not rely (decision 0003).

const (
	// maxSkipped is how many repeats of an empty append are answered in a row. Some must be sent,
	// because a follower forgets the commit index when it restarts.
	maxSkipped = 8

	// maxWindowEntries limits how long a follower that applies entries slowly ignores heartbeats.
	maxWindowEntries = 512

	// entryOverhead is about the size of an entry in a message, apart from its data.
	entryOverhead = 80
)

// A progress describes the last append that a follower has accepted. The zero value describes none.
type progress struct {
	term     uint64
	last     uint64 // the follower's log matches the leader's up to this index
	commit   uint64 // the commit index that the follower was told
	response raft.AppendEntriesResponse
	took     time.Duration // until the response arrived
	skipped  int           // repeats that were answered with the response since then

	// window is the size up to which the next append may grow.
	window struct{ entries, bytes int }
}

// takeProgress removes the progress of a follower from the transport, and returns it. The caller
// puts it back only after a success, so any failure forgets it. And no two goroutines share it,
// although those of an earlier term or membership may still be running.
func (t *Transport) takeProgress(id raft.ServerID, term uint64) *progress {
	if known, ok := t.progress.LoadAndDelete(id); ok && known.(*progress).term == term {
		return known.(*progress)
	}
	return &progress{term: term}
}

// replicate makes sure that a follower has the entries of an append, and updates its progress.
func (t *Transport) replicate(to raft.Server, p *progress, args raft.AppendEntriesRequest) (raft.AppendEntriesResponse, error) {
	switch {
	case p.isRepeat(args) && p.skipped < maxSkipped:
		p.skipped++
		return p.response, t.checkLeads(args.Term)
	case len(args.Entries) == 0:
		return t.sendEmpty(to, p, args)
	case endOf(args) <= p.last:
		return p.response, t.checkLeads(args.Term)
	}
	if args.PrevLogEntry < p.last {
		_, args = splitAppend(args, int(p.last-args.PrevLogEntry))
	}
	t.addEntries(&args, p)
	began := time.Now()
	resp, err := t.sendInParts(to, args)
	if err == nil && resp.Success {
		p.accept(args, resp, time.Since(began))
		p.resizeWindow(args.Entries, t.timeForAppend(to.ID))
	}
	return resp, err
}

// isRepeat reports whether an append is empty, and says only what the follower already knows.
//
// Raft sends an empty append after each CommitTimeout. That is short, so that followers learn of a
// commit soon. The repeats would be most of the work of a cluster without writes.
func (p *progress) isRepeat(args raft.AppendEntriesRequest) bool {
	return len(args.Entries) == 0 && args.PrevLogEntry == p.last && provenCommit(args) == p.commit
}

// accept records that the follower has accepted an append.
func (p *progress) accept(args raft.AppendEntriesRequest, resp raft.AppendEntriesResponse, took time.Duration) {
	p.last = endOf(args)
	p.commit = provenCommit(args)
	p.response = resp
	p.took = took
	p.skipped = 0
}

// resizeWindow lets the next append have twice as many entries as the accepted one, but only as
// many bytes as the follower would take in the allowed time, at the same rate.
func (p *progress) resizeWindow(accepted []*raft.Log, allowed time.Duration) {
	bytesPerSecond := float64(messageSize(accepted...)) / max(p.took, time.Microsecond).Seconds()
	p.window.bytes = int(min(bytesPerSecond*allowed.Seconds(), partSize))
	p.window.entries = min(2*len(accepted), maxWindowEntries)
}

// timeForAppend returns how long an append with added entries should take. Heartbeats queue behind
// it, so its response must arrive within the lease. A follower that is too far away for that gets
// more time, or its window could never grow.
func (t *Transport) timeForAppend(id raft.ServerID) time.Duration {
	return max(t.timing.Lease*3/4, t.heartbeatsTo(id).roundTrip()*3/2)
}

// addEntries adds the next entries of the log to an append while they fit into the window. They
// need not be committed: [Transport.checkLeads] proves later that they are this leader's, as it
// does for the entries that raft has read.
func (t *Transport) addEntries(args *raft.AppendEntriesRequest, p *progress) {
	args.Entries = slices.Clip(args.Entries) // the array belongs to raft
	free := p.window.bytes - messageSize(args.Entries...)
	end := t.raftLog.end.Load().index
	for free > 0 && len(args.Entries) < p.window.entries && endOf(*args) < end {
		entry := new(raft.Log)
		if err := t.raftLog.GetLog(endOf(*args)+1, entry); err != nil {
			break // raft handles the error when it gets to this entry
		}
		free -= messageSize(entry)
		if free >= 0 {
			args.Entries = append(args.Entries, entry)
		}
	}
}

func messageSize(entries ...*raft.Log) (size int) {
	for _, e := range entries {
		size += len(e.Data) + entryOverhead
	}
	return size
}

// sendEmpty sends an append without entries, which tells the follower the commit index.
//
// If the leader stores a new entry meanwhile, that entry would have to wait for up to a round trip.
// So sendEmpty returns the follower's previous response for the same position, and raft sends the
// entry on another connection. A follower whose response is overdue gets no such credit, because
// it would prolong the lease of a leader that is cut off.
func (t *Transport) sendEmpty(to raft.Server, p *progress, args raft.AppendEntriesRequest) (raft.AppendEntriesResponse, error) {
	began := time.Now()
	results := make(chan appendResult, 1)
	go func() {
		resp, err := t.sendAppend(to, args)
		results <- appendResult{resp: resp, err: err}
	}()
	var r appendResult
	select {
	case r = <-results:
	case <-t.raftLog.grownBeyond(args.PrevLogEntry):
		isOverdue := time.Since(began) >= min(p.took, t.timing.Lease/2)
		if args.PrevLogEntry == p.last && !isOverdue {
			return p.response, t.checkLeads(args.Term)
		}
		r = <-results
	}
	if r.err == nil && r.resp.Success {
		p.accept(args, r.resp, time.Since(began))
	}
	return r.resp, r.err
}
