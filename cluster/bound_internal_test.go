package cluster

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

// TestLimitOfLargerState gives a follower a larger state than the leader has, as if its old history were in memory.
func TestLimitOfLargerState(t *testing.T) {
	const limit = 1 << 20
	for size, isFull := range map[int64]bool{0: false, limit - 1: false, limit: true} {
		state := newStateMachine(t.Context(), func(err error) { t.Error(err) }, newMetrics(), &snapshots{}, nil)
		b := newStateBound(&Config{NodeID: "n1", StateLimit: limit}, state)
		own, other := Status{StateBytes: state.view().Size()}, Status{NodeID: "n2", StateLimit: limit, StateBytes: size}
		b.update(map[raft.ServerID]report{"n2": {limit: limitOf(other, own)}})
		if err := b.check(); errors.Is(err, ErrStateFull) != isFull {
			t.Errorf("with %d bytes at the follower, the check returns %v", size, err)
		}
	}
}
