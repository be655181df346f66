package peer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestStalledFor checks what counts as progress of a follower that needs entry 9 of term 2. In each
// case, the follower accepts something, and something else 20 seconds later. Another second passes.
func TestStalledFor(t *testing.T) {
	type position struct{ term, index uint64 }
	for _, test := range []struct {
		name          string
		first, second position
		want          time.Duration
	}{
		{name: "a further entry", first: position{2, 5}, second: position{2, 6}, want: time.Second},
		{name: "the same entry again", first: position{2, 5}, second: position{2, 5}, want: 21 * time.Second},
		{name: "the whole log", first: position{2, 9}, second: position{2, 9}, want: 0},
		{name: "a late response of an earlier term", first: position{2, 5}, second: position{1, 9}, want: 21 * time.Second},
		{name: "a longer log in an earlier term", first: position{1, 12}, second: position{2, 5}, want: time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				transport := &Transport{deliveries: deliveries{byID: make(map[raft.ServerID]delivery)}}
				transport.deliveries.note("n2", test.first.term, test.first.index)
				<-time.After(20 * time.Second)
				transport.deliveries.note("n2", test.second.term, test.second.index)
				<-time.After(time.Second)

				if got := transport.StalledFor("n2", 2, 9); got != test.want {
					t.Errorf("the follower has stalled for %v, want %v", got, test.want)
				}
			})
		})
	}
}
