package peer

import (
	"time"

	"github.com/hashicorp/raft"
)

// maxPooled is the number of idle connections that raft keeps to each peer: one for entries, one
// for an empty append, and the others for heartbeats.
const maxPooled = maxHeartbeats + 2

// RequestPreVote asks a peer whether it would grant its vote.
func (t *Transport) RequestPreVote(id raft.ServerID, at raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return skipDeadConnections(func() error { return t.NetworkTransport.RequestPreVote(id, at, args, resp) })
}

// RequestVote asks a peer for its vote. A peer that receives the request twice still votes only once.
func (t *Transport) RequestVote(id raft.ServerID, at raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return skipDeadConnections(func() error { return t.NetworkTransport.RequestVote(id, at, args, resp) })
}

// TimeoutNow tells a peer to start an election. At worst, a peer that receives the request twice starts a second one.
func (t *Transport) TimeoutNow(id raft.ServerID, at raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return skipDeadConnections(func() error { return t.NetworkTransport.TimeoutNow(id, at, args, resp) })
}

// skipDeadConnections makes a call, and retries it if it fails quickly.
//
// Raft takes connections from its pool without checking them. A follower sends no requests, so a former leader still has
// its old connections long after the peer has restarted. Raft counts a failed request as a refused vote, and so each of
// these connections would cost a whole election timeout. A failed call discards its connection, which means that the last
// retry is certain to dial a new one.
func skipDeadConnections(call func() error) error {
	began := time.Now()
	for range maxPooled {
		err := call()
		if err == nil || time.Since(began) > reconnectTimeout {
			return err
		}
	}
	return call()
}
