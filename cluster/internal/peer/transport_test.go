package peer

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/internal/test/memnet"
)

// TestOnlyTheLeaderSends checks that the transport neither sends nor answers a request once the node
// has ceased to lead the request's term. Raft's goroutines can outlive that term by seconds.
func TestOnlyTheLeaderSends(t *testing.T) {
	endings := map[string]func(*replication){
		"another role":  (*replication).stopLeading,
		"a later term":  (*replication).reelect,
		"a failed disk": func(r *replication) { r.disk.Abandon(errors.New("it was removed")) },
	}
	requests := map[string]func(*replication) bool{
		"a heartbeat":             (*replication).sendHeartbeat,
		"a snapshot":              (*replication).sendSnapshot,
		"new entries":             func(r *replication) bool { return r.send(r.request(4, 6)) },
		"accepted entries":        func(r *replication) bool { return r.send(r.request(2, 4)) },
		"a repeated empty append": func(r *replication) bool { return r.send(r.request(4, 4)) },
	}
	for ending, end := range endings {
		for request, send := range requests {
			t.Run(request+" with "+ending, func(t *testing.T) {
				withReplication(t, func(t *testing.T, r *replication) {
					end(r)
					if send(r) {
						t.Error("the request succeeded, want an error")
					}
					r.wantReceived(0)
				})
			})
		}
	}
}

// TestTermEndsWhileConnecting checks that a snapshot is not sent if its term ends while the
// transport connects to the follower.
func TestTermEndsWhileConnecting(t *testing.T) {
	withReplication(t, func(t *testing.T, r *replication) {
		succeeded := r.begin(r.sendSnapshot)
		r.reelect()
		if <-succeeded {
			t.Error("the snapshot succeeded, want an error")
		}
		r.wantReceived(0)
	})
}

// TestWaitingForAFollower checks that a request waits for a follower that is down, and ends soon
// after the follower returns or the term ends.
func TestWaitingForAFollower(t *testing.T) {
	sendEntries := func(r *replication) bool { return r.send(r.request(4, 6)) }
	for name, test := range map[string]struct {
		send        func(*replication) bool
		then        func(*replication)
		wantSuccess bool
	}{
		"entries are sent on its return":      {send: sendEntries, then: (*replication).startFollower, wantSuccess: true},
		"raft must choose the snapshot again": {send: (*replication).sendSnapshot, then: (*replication).startFollower},
		"the term ends":                       {send: sendEntries, then: (*replication).reelect},
	} {
		t.Run(name, func(t *testing.T) {
			withReplication(t, func(t *testing.T, r *replication) {
				r.follower.Close()
				r.CloseStreams() // or a dead connection would fail the request
				succeeded := r.begin(func() bool { return test.send(r) })
				<-time.After(5 * time.Second)
				if len(succeeded) > 0 {
					t.Fatal("the request did not wait for the follower")
				}

				test.then(r)
				began := time.Now()

				if got := <-succeeded; got != test.wantSuccess {
					t.Errorf("the request succeeded: %t, want %t", got, test.wantSuccess)
				}
				if took := time.Since(began); took > time.Second {
					t.Errorf("the request ended after %v, want at most 1s", took)
				}
			})
		})
	}
}

// TestAddressOfAnotherMember checks that the member which now has a removed member's address does
// not receive the snapshot that was meant for the removed one.
func TestAddressOfAnotherMember(t *testing.T) {
	withReplication(t, func(t *testing.T, r *replication) {
		request := &raft.InstallSnapshotRequest{Term: r.term}
		err := r.InstallSnapshot("removed", "follower:1", request, &raft.InstallSnapshotResponse{}, strings.NewReader(""))
		if err == nil {
			t.Error("the snapshot succeeded, want an error")
		}
		r.wantReceived(0)
	})
}

// TestRejectedPartEndsAnAppend checks that the rest of a large append is not sent after the follower
// has rejected its first part.
func TestRejectedPartEndsAnAppend(t *testing.T) {
	withReplication(t, func(t *testing.T, r *replication) {
		request := r.request(4, 6)
		request.Entries[1].Data = make([]byte, maxAppendBytes+1)
		r.refuses.Store(true)
		if r.send(request) {
			t.Error("the append succeeded, although the follower rejected it")
		}
		r.wantReceived(1)
	})
}

// TestLargeMessageHasNoDeadline checks that an append may take several times partTimeout, as long as
// the link keeps moving.
func TestLargeMessageHasNoDeadline(t *testing.T) {
	for name, slowDown := range map[string]func(*memnet.Network){
		"the request is slow": func(n *memnet.Network) { n.Limit("sender", partSize/2) },
		"the response is late": func(n *memnet.Network) {
			n.Delay("follower", "sender", func() time.Duration { return 3 * partTimeout })
		},
	} {
		t.Run(name, func(t *testing.T) {
			withReplication(t, func(t *testing.T, r *replication) {
				slowDown(r.network)
				request := r.request(4, 5)
				request.Entries[0].Data = make([]byte, 8*partSize)
				began := time.Now()
				r.mustSend(request)
				if took := time.Since(began); took < 3*partTimeout {
					t.Errorf("the schedule was not reached: the append took only %v", took)
				}
			})
		})
	}
}
