package peer

import (
	"sync"
	"testing"

	"github.com/hashicorp/raft"
)

// TestElectionSkipsDeadConnections checks that each request of an election reaches a peer that has
// restarted, although raft's pool is full of connections to the peer's earlier process.
func TestElectionSkipsDeadConnections(t *testing.T) {
	for name, send := range map[string]func(*replication) error{
		"a pre-vote": func(r *replication) error {
			return r.RequestPreVote("follower", "follower:1", &raft.RequestPreVoteRequest{}, &raft.RequestPreVoteResponse{})
		},
		"a vote": func(r *replication) error {
			return r.RequestVote("follower", "follower:1", &raft.RequestVoteRequest{}, &raft.RequestVoteResponse{})
		},
		"a handover": func(r *replication) error {
			return r.TimeoutNow("follower", "follower:1", &raft.TimeoutNowRequest{}, &raft.TimeoutNowResponse{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withReplication(t, func(t *testing.T, r *replication) {
				var calls sync.WaitGroup
				for range maxPooled {
					calls.Go(func() { send(r) })
				}
				calls.Wait()
				if broken := r.network.Reset("sender", "follower"); broken != maxPooled {
					t.Fatalf("the schedule was not reached: %d connections broke, want %d", broken, maxPooled)
				}

				if err := send(r); err != nil {
					t.Errorf("the request failed: %v", err)
				}
			})
		})
	}
}
