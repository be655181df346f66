package peer

import (
	"testing"
	"time"
)

// TestAnswersOnlyWhatWasAccepted checks that the transport answers an append itself only if the
// follower has accepted all of it. The follower has the entries up to 6, and rejects whatever else
// it receives, so any success comes from the transport.
func TestAnswersOnlyWhatWasAccepted(t *testing.T) {
	for name, test := range map[string]struct {
		previous, end, commit uint64
		wantAnswered          bool
	}{
		"accepted entries":               {previous: 4, end: 6, commit: 4, wantAnswered: true},
		"the first entries of the log":   {previous: 0, end: 2, commit: 4, wantAnswered: true},
		"a repeated empty append":        {previous: 6, end: 6, commit: 4, wantAnswered: true},
		"entries that it has in part":    {previous: 4, end: 7, commit: 4},
		"the next entry":                 {previous: 6, end: 7, commit: 4},
		"an empty append beyond its log": {previous: 7, end: 7, commit: 4},
		"a new commit index":             {previous: 6, end: 6, commit: 6},
	} {
		t.Run(name, func(t *testing.T) {
			withReplication(t, func(t *testing.T, r *replication) {
				r.mustSend(r.request(4, 6))
				r.refuses.Store(true)
				request := r.request(test.previous, test.end)
				request.LeaderCommitIndex = test.commit

				if got := r.send(request); got != test.wantAnswered {
					t.Errorf("the transport answered for the follower: %t, want %t", got, test.wantAnswered)
				}
			})
		})
	}
}

// TestProgressIsForgotten checks that the transport asks the follower again whenever the follower
// may have lost what it had accepted.
func TestProgressIsForgotten(t *testing.T) {
	for name, event := range map[string]func(*replication){
		"in a later term": func(r *replication) { // another leader may have overwritten the entries
			r.reelect()
			r.term = r.leader.CurrentTerm()
		},
		"after a rejection": func(r *replication) { r.send(r.request(4, 5)) },
		"after a timeout": func(r *replication) {
			r.silent.Store(true)
			r.send(r.request(4, 5))
		},
		"after many repeats": func(r *replication) { // the follower may have restarted
			for range maxSkipped {
				r.mustSend(r.request(4, 4))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withReplication(t, func(t *testing.T, r *replication) {
				r.refuses.Store(true)
				event(r)
				if r.send(r.request(4, 4)) {
					t.Error("the transport still answers for entry 4, although the follower would reject it")
				}
			})
		})
	}
}

// TestNewEntryEndsAnEmptyAppend checks when a new entry lets the transport answer an empty append
// that is in flight. The follower never responds to that append.
func TestNewEntryEndsAnEmptyAppend(t *testing.T) {
	for name, test := range map[string]struct {
		previous     uint64
		after        time.Duration // until the entry is stored
		termEnds     bool
		wantAnswered bool
	}{
		"at the accepted position":     {previous: 6, wantAnswered: true},
		"beyond the accepted position": {previous: 7},
		"when the response is overdue": {previous: 6, after: 3 * oneWay},
		"after the end of the term":    {previous: 6, termEnds: true},
	} {
		t.Run(name, func(t *testing.T) {
			withReplication(t, func(t *testing.T, r *replication) {
				r.mustSend(r.request(4, 6))
				r.silent.Store(true)
				request := r.request(test.previous, test.previous)
				request.LeaderCommitIndex = 6
				answered := r.begin(func() bool { return r.send(request) })
				<-time.After(test.after)
				if test.termEnds {
					r.reelect()
				}

				r.growLog(8)

				if got := <-answered; got != test.wantAnswered {
					t.Errorf("the transport answered for the follower: %t, want %t", got, test.wantAnswered)
				}
			})
		})
	}
}

// TestAddedEntriesLeaveTheRequestAlone checks that the transport changes neither raft's request nor
// the array of its entries when it sends more entries than raft asked for.
func TestAddedEntriesLeaveTheRequestAlone(t *testing.T) {
	withReplication(t, func(t *testing.T, r *replication) {
		r.growLog(6)
		request := r.request(4, 6)
		array := request.Entries
		array[1] = nil
		request.Entries = array[:1]

		r.mustSend(request)
		r.mustSend(r.request(5, 6))

		r.wantReceived(1) // entry 6 was sent along with entry 5
		if len(request.Entries) != 1 || array[1] != nil {
			t.Error("the transport added entry 6 to raft's own request")
		}
	})
}
