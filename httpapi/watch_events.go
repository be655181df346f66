package httpapi

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"
	"sync"

	"github.com/gorilla/websocket"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/feed"
	"github.com/tesd/tesd/internal/text/glob"
)

// watch says which transactions of a registry a client wants to see.
type watch struct {
	since      uint64 // the events begin after this revision
	sinceGiven bool   // false to begin after the current revision
	cluster    string // the id of the cluster that since refers to; "" for any
	entity     string // glob of ids; "" for any
	entityType string // "" for any
	receipts   bool
}

func parseWatch(in *input) (w watch) {
	w.since, w.sinceGiven = in.uint("since", "revision", "Start after this revision. Default: the current one.")
	w.cluster, _ = in.param("cluster", "string", "The id of the cluster that since refers to.")
	w.entity = in.checked("entity", "string", "Only transactions with an entity that matches this glob of up to 256 bytes.", checkGlob)
	w.entityType = in.entityType()
	w.receipts, _ = in.bool("receipts", "Include the payload and hash of each transaction.")
	return w
}

func parseEvents(in *input) watch {
	w := parseWatch(in)
	if id, given := in.header("Last-Event-ID", "revision", "Overrides since."); given {
		w.since, w.sinceGiven = parseRevision(id)
		if !w.sinceGiven {
			in.Add("Last-Event-Id", "must be a revision")
		}
	}
	return w
}

// checkGlob limits the length of a pattern, because each change is compared with it.
func checkGlob(pattern string) error {
	const limit = 256 // bytes
	if len(pattern) > limit {
		return fmt.Errorf("has %d bytes; the limit is %d", len(pattern), limit)
	}
	return nil
}

// selects reports whether a client sees a transaction.
func (w *watch) selects(t *fsm.Transaction) bool {
	matches := func(c fsm.Change) bool {
		return (w.entityType == "" || string(c.Type) == w.entityType) && (w.entity == "" || glob.Match(w.entity, c.EntityID))
	}
	return !w.filtered() || slices.ContainsFunc(t.Changes, matches) || slices.ContainsFunc(t.Versions(), matches)
}

// filtered reports whether a client sees only some transactions.
func (w *watch) filtered() bool { return w.entity != "" || w.entityType != "" }

// sharedEvent is an event that all clients of a node share. The first one that needs it encodes it.
type sharedEvent struct {
	mu   sync.Mutex
	made [2]*encodedEvent // without the receipt, and with it
}

// An encodedEvent never changes, so all watchers send it from the same bytes. Not even a rotation of the signing key affects it,
// because a transaction names its key.
type encodedEvent struct {
	name     string // the type of the message
	revision uint64
	frame    []byte // for a WebSocket
	text     []byte // the JSON message, which is the end of frame
}

// eventMessage is the JSON message for an event.
type eventMessage struct {
	Type string `json:"type"`
	client.Event
}

// event returns the event for a transaction. Each form, with or without the receipt, is encoded once for all watchers.
func (s *Server) event(item *feed.Item, receipts bool) (*encodedEvent, error) {
	shared := item.Share(func(*fsm.Transaction) any { return new(sharedEvent) }).(*sharedEvent)
	i := 0
	if receipts {
		i = 1
	}
	shared.mu.Lock()
	defer shared.mu.Unlock()
	var err error
	if shared.made[i] == nil {
		shared.made[i], err = s.encodeEvent(item.Transaction, receipts)
	}
	return shared.made[i], err
}

func (s *Server) encodeEvent(t *fsm.Transaction, receipts bool) (*encodedEvent, error) {
	event, err := s.eventOf(t, receipts)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(eventMessage{"event", event}, jsontext.AllowInvalidUTF8(true))
	if err != nil {
		return nil, fmt.Errorf("encoding an event: %w", err)
	}
	return newEncodedEvent("event", t.Revision, text), nil
}

func newEncodedEvent(name string, revision uint64, text []byte) *encodedEvent {
	frame := newFrame(finalFrame|websocket.TextMessage, text)
	return &encodedEvent{name: name, revision: revision, frame: frame, text: frame[len(frame)-len(text):]}
}

// encode returns the events for the selected transactions, which follow the revision after. A
// bookmark leads over the revisions that a restore has skipped, so that clients can still tell a
// missing event. The next call overwrites the slice.
func (n *session) encode(after uint64, items []*feed.Item) ([]*encodedEvent, error) {
	n.events = slices.Grow(n.events[:0], len(items))
	for _, item := range items {
		if before := item.Transaction.Revision - 1; before != after {
			bookmark := fmt.Appendf(nil, `{"type":"bookmark","revision":%d}`, before)
			n.events = append(n.events, newEncodedEvent("bookmark", before, bookmark))
		}
		after = item.Transaction.Revision
		if !n.watch.selects(item.Transaction) {
			continue
		}
		e, err := n.server.event(item, n.watch.receipts)
		if err != nil {
			return nil, err
		}
		n.events = append(n.events, e)
	}
	return n.events, nil
}
