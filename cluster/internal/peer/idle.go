package peer

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// An idleAppend is an append without entries that a follower has accepted.
//
// Raft sends one after each CommitTimeout. That is short, so that followers learn of a commit soon, but only the first
// append tells them anything. The others would be most of the work of a cluster without writes. Some must still be
// sent, because a follower forgets the commit index when it restarts.
//
// A response to an append without entries commits nothing. It counts as contact, so the leader's lease can last
// maxSkipped timeouts longer, and as a vote in VerifyLeader. Reads rely on neither (decision 0003).
type idleAppend struct {
	position
	response raft.AppendEntriesResponse
	skipped  atomic.Int32
}

// A position is all that an append without entries says.
type position struct{ term, last, commit uint64 }

const maxSkipped = 8

// appendUnlessIdle sends an append. If the append is empty and identical to the last one that the follower accepted, it
// returns the cached response instead, up to maxSkipped times in a row.
func (t *Transport) appendUnlessIdle(id raft.ServerID, at raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	now := position{term: args.Term, last: args.PrevLogEntry, commit: args.LeaderCommitIndex}
	empty := len(args.Entries) == 0
	if known, ok := t.idle.Load(id); ok {
		last := known.(*idleAppend)
		isRepeat := empty && last.position == now
		if isRepeat && last.skipped.Add(1) <= maxSkipped {
			*resp = last.response
			return nil
		}
		t.idle.Delete(id)
	}
	err := t.NetworkTransport.AppendEntries(id, at, args, resp)
	if err == nil && empty && resp.Success {
		t.idle.Store(id, &idleAppend{position: now, response: *resp})
	}
	return err
}
