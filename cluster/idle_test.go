package cluster_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestIdleLeaderSendsLittle checks that an idle leader sends few messages, and that a follower still learns of a commit
// promptly.
func TestIdleLeaderSendsLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := clusterWith10msRoundTrip(t)
		follower := nodesExcept(c, leader)[0]
		var messages atomic.Int32
		c.Net.Delay(follower.ID, leader.ID, func() time.Duration { return 0 })
		c.Net.Delay(leader.ID, follower.ID, func() time.Duration { messages.Add(1); return 0 }) // counts the messages
		<-time.After(time.Second)
		if n := messages.Load(); n > 60 { // an append after each CommitTimeout would be more than 100
			t.Errorf("the leader sent %d messages in an idle second", n)
		}
		want := mustBump(t, leader, "api:a", "").Revision
		<-time.After(11 * time.Millisecond) // raft waits for up to twice its CommitTimeout of 5 ms
		if got := revision(follower); got != want {
			t.Errorf("after a CommitTimeout, the follower has revision %d, want %d", got, want)
		}
	})
}
