package cluster

import (
	"testing"

	"github.com/hashicorp/raft"
)

// TestLimitOfLargerState checks that the cluster is full when a follower's own size reaches its limit. The test gives a
// follower a larger state than the leader has, as if its old history were in memory.
func TestLimitOfLargerState(t *testing.T) {
	const limit = 1 << 20
	for size, isFull := range map[int64]bool{limit - 1: false, limit: true} {
		state := newStateMachine(t.Context(), func(err error) { t.Error(err) }, newMetrics(), &snapshots{}, nil)
		b := newStateBound(&Config{NodeID: "n1", StateLimit: limit}, state)
		other := Status{NodeID: "n2", StateLimit: limit, StateBytes: size, SharedBytes: state.view().Size()}
		b.update(map[raft.ServerID]report{"n2": {limit: limitOf(other)}}, true)
		if room := b.room(state.view()); room.Full() != isFull {
			t.Errorf("with %d bytes at the follower, the room is %+v", size, room)
		}
	}
}
