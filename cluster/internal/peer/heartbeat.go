package peer

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// Heartbeats are pipelined after heartbeatPause, so that they arrive often enough even if the link
	// buffers a second of data.
	heartbeatPause = 100 * time.Millisecond
	maxHeartbeats  = 5 // without a response, to one follower; each needs a connection
)

// heartbeats tracks the outstanding heartbeats to one follower.
type heartbeats struct {
	unanswered chan struct{}     // holds a token for each
	responses  chan appendResult // has room for one

	mu      sync.Mutex
	fastest time.Duration // the shortest time for a response since the last failure; 0 for none
}

func (t *Transport) heartbeatsTo(id raft.ServerID) *heartbeats {
	known, ok := t.heartbeats.Load(id)
	if !ok {
		known, _ = t.heartbeats.LoadOrStore(id, &heartbeats{
			unanswered: make(chan struct{}, maxHeartbeats),
			responses:  make(chan appendResult, 1),
		})
	}
	return known.(*heartbeats)
}

// record notes how a heartbeat has ended.
func (h *heartbeats) record(took time.Duration, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case err != nil: // the follower may return in another place
		h.fastest = 0
	case h.fastest == 0 || took < h.fastest:
		h.fastest = took
	}
}

// roundTrip estimates the round trip to the follower on an idle link. It returns 0 if it cannot.
func (h *heartbeats) roundTrip() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.fastest
}

type appendResult struct {
	resp raft.AppendEntriesResponse
	err  error
}

// heartbeat sends heartbeats to a follower until one of them, or an earlier one, gets a response.
//
// A large message saturates the link and occupies the follower, which would cost the leader its lease. So
// the transfer itself counts as contact: its connection breaks if it stops making progress. Reads do not
// rely on the lease (decision 0003).
func (t *Transport) heartbeat(id raft.ServerID, at raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	h := t.heartbeatsTo(id)
	select {
	case <-h.responses: // discard a response that arrived before this call
	default:
	}
	for {
		if err := t.checkLeads(args.Term); err != nil {
			return err
		}
		select {
		case h.unanswered <- struct{}{}:
			go func() {
				var r appendResult
				began := time.Now()
				r.err = t.NetworkTransport.AppendEntries(id, at, args, &r.resp)
				h.record(time.Since(began), r.err)
				<-h.unanswered
				select {
				case h.responses <- r:
				default:
				}
			}()
		default: // maxHeartbeats are already in flight
		}
		select {
		case r := <-h.responses:
			*resp = r.resp
			return r.err
		case <-time.After(heartbeatPause):
		}
		if _, busy := t.busy.Load(id); busy {
			resp.Term, resp.Success = args.Term, true
			return nil
		}
	}
}
