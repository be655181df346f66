package cluster

import (
	"math"
	"sync"
	"testing"
	"testing/synctest"
)

// TestEntryLimits checks that queued commands are divided into entries by their number, size and reach, which is how
// many entities they may move. A command above a limit gets an entry of its own.
func TestEntryLimits(t *testing.T) {
	type kind struct{ number, bytes, reach int }
	for _, tc := range []struct {
		name   string
		queued []kind
		want   []int // how many commands each entry takes
	}{
		{name: "little", queued: []kind{{number: 10, bytes: 100, reach: 1}}, want: []int{10}},
		{name: "many", queued: []kind{{2*entryCommands + 1, 1, 0}}, want: []int{entryCommands, entryCommands, 1}},
		{name: "just as large as may be", queued: []kind{{4, entryBytes / 2, 1}}, want: []int{2, 2}},
		{name: "a byte larger", queued: []kind{{4, entryBytes/2 + 1, 1}}, want: []int{1, 1, 1, 1}},
		{name: "one larger than an entry", queued: []kind{{1, 10, 1}, {1, 4 * entryBytes, 1}, {2, 10, 1}}, want: []int{1, 1, 2}},
		{name: "far reaching", queued: []kind{{3, 10, entryReach / 2}}, want: []int{2, 1}},
		{
			name:   "one that reaches further than an entry",
			queued: []kind{{1, 10, 1}, {1, 10, math.MaxInt32}, {1, 10, 1}},
			want:   []int{1, 1, 1},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			q := newProposer(nil, &health{}, nil, nil, nil)
			for _, k := range tc.queued {
				for range k.number {
					q.add(&proposal{command: make([]byte, k.bytes), reach: k.reach})
				}
			}
			for i, want := range tc.want {
				select {
				case <-q.wake:
				default:
					t.Fatalf("nobody looks for entry %d before the next command comes", i+1)
				}
				if got := len(q.take(entryCommands)); got != want {
					t.Errorf("entry %d takes %d commands, want %d", i+1, got, want)
				}
			}
			if left := len(q.take(entryCommands)); left > 0 || q.bytes != 0 {
				t.Errorf("%d commands and %d bytes are left", left, q.bytes)
			}
		})
	}
}

// TestLeaderChangesWhileBatchesAreInFlight: a follower that may not send another batch looks at its queue again when the leader
// changes, because it may lead itself.
func TestLeaderChangesWhileBatchesAreInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, c := newProposer(nil, &health{}, nil, nil, nil), &consensus{}
		for range forwardBatches { // take every slot for a batch in flight
			q.sending <- struct{}{}
		}
		leader := newLeadership("a", "n1")
		c.leader.Store(leader)
		go q.sendToLeader(t.Context(), c, new(sync.WaitGroup))
		synctest.Wait()
		if len(q.wake) > 0 {
			t.Fatal("it does not wait until a batch has come back")
		}
		leader.end()
		synctest.Wait()
		if len(q.wake) == 0 {
			t.Error("it does not look again when the leader changes")
		}
	})
}
