package peer

import (
	"testing"
	"time"
)

// TestTransferCountsAsContact checks that a heartbeat succeeds without a response only while the
// follower is busy with a snapshot, a large entry or one of the next four entries.
func TestTransferCountsAsContact(t *testing.T) {
	for name, test := range map[string]struct {
		entry       uint64 // in flight; 0 for a snapshot
		wantContact bool
	}{
		"a snapshot":                {wantContact: true},
		"the large entry":           {entry: 5, wantContact: true},
		"the fourth entry after it": {entry: 9, wantContact: true},
		"the fifth entry after it":  {entry: 10, wantContact: false},
	} {
		t.Run(name, func(t *testing.T) {
			withReplication(t, func(t *testing.T, r *replication) {
				request := r.request(4, 5)
				request.Entries[0].Data = make([]byte, partSize+1)
				for index := uint64(5); index < test.entry; index++ {
					r.mustSend(request)
					request = r.request(index, index+1)
				}
				r.silent.Store(true)
				if test.entry == 0 {
					r.begin(r.sendSnapshot)
				} else {
					r.begin(func() bool { return r.send(request) })
				}

				if got := r.sendHeartbeat(); got != test.wantContact {
					t.Errorf("a heartbeat without a response succeeded: %t, want %t", got, test.wantContact)
				}
			})
		})
	}
}

// TestHeartbeatsOverlap checks that a heartbeat without a response does not hold up the next one.
// Its late failure must not be taken for the result of a later heartbeat either.
func TestHeartbeatsOverlap(t *testing.T) {
	withReplication(t, func(t *testing.T, r *replication) {
		r.silent.Store(true)
		succeeded := r.begin(r.sendHeartbeat)
		<-time.After(heartbeatPause / 2)
		r.wantReceived(1)
		r.silent.Store(false)
		if !<-succeeded {
			t.Error("the call failed, although the follower would have answered a second heartbeat")
		}

		<-time.After(2 * partTimeout) // the first heartbeat times out
		if !r.sendHeartbeat() {
			t.Error("a later heartbeat failed, although the follower answered it")
		}
	})
}
