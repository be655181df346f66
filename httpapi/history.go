package httpapi

import (
	"cmp"
	"encoding/hex"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/admission"
	"github.com/tesd/tesd/internal/wire"
)

// page selects transactions of a history.
type page struct {
	after      uint64
	afterGiven bool // after was given, so the next transaction must still be kept
	limit      int
	last       int    // only this many of the newest; 0 for all
	entityID   string // "" for any
	receipts   bool
	related    bool

	since, until *point    // or nil
	end          uint64    // the last revision that the page may contain
	from, to     fsm.Point // the whole period
}

func parsePage(in *input) (p page) {
	p.after, p.afterGiven = in.uint("after", "revision", "Only transactions after this revision.")
	p.limit, p.last = in.limit(), in.pageSize("last", "Only this many of the newest transactions. Cannot be combined with limit.")
	if p.last > 0 && p.limit > 0 {
		in.Add("?last", "cannot be combined with limit")
	}
	p.limit = cmp.Or(p.limit, maxPage)
	p.entityID = in.entityID("entityId", "Only transactions that changed this entity or allocated a version of it.")
	p.since = in.point("since", "Only transactions after this point")
	if p.since != nil && p.since.time != nil {
		p.since.time = new(p.since.time.Add(-time.Nanosecond)) // include transactions at exactly this time
	}
	p.until = in.point("until", "Only transactions up to this point")
	p.receipts, _ = in.bool("receipts", "Include the payload and hash of each transaction.")
	p.related, _ = in.bool("related", "Include reverted, revertedIn, kept and previousRequest, which depend on other transactions.")
	return p
}

func (c *call) history(r fsm.Registry, p page) (*response, error) {
	if err := p.resolveRange(r); err != nil {
		return nil, err
	}
	tail := fmt.Sprintf(`],"revision":%d,"oldestRevision":%d`, r.Revision(), r.OldestRevision())
	jumps, err := c.jumpsBetween(r, p.from, p.to)
	if err != nil {
		return nil, err
	}
	if p.afterGiven || p.last > 0 { // the page may begin within the period
		jumps = slices.DeleteFunc(jumps, func(j client.Jump) bool { return j.Last <= p.after })
	}
	if len(jumps) > 0 {
		list, _ := json.Marshal(jumps) // it has only numbers
		tail += `,"jumps":` + string(list)
	}
	if c.clientHas(r.Revision()) {
		return notModified(), nil
	}
	return numbered[fsm.Transaction]{
		after: p.after, limit: p.limit,
		items: func(after uint64) iter.Seq2[fsm.Transaction, error] { return p.transactions(r, after) },
		encode: func(t *fsm.Transaction) (uint64, any, error) {
			event, err := c.s.eventOf(t, p.receipts)
			if err == nil && p.related {
				err = addRelated(r, t, &event)
			}
			return t.Revision, event, err
		},
		head: `{"events":[`, tail: tail,
	}.page(c)
}

// addRelated adds to the event of a transaction what only other transactions can tell.
func addRelated(r fsm.Registry, t *fsm.Transaction, event *client.Event) error {
	event.Reverted = r.IsReverted(t.Revision)
	event.RevertedIn, event.Kept = r.RevertOf(t)
	if t.Kind != fsm.KindPut {
		return nil
	}
	request, err := r.PreviousPut(t)
	event.PreviousRequest = string(request)
	return err
}

// numbered is a list of items in ascending order of their numbers, such as transactions or reservations.
type numbered[T any] struct {
	after      uint64 // the page begins after this number
	limit      int    // the maximum number of items on the page
	items      func(after uint64) iter.Seq2[T, error]
	encode     func(*T) (number uint64, value any, err error)
	head, tail string // the JSON before and after the items, without the final "}"

	count, size int // the items that have been encoded so far, and their bytes
}

// page returns a page of the list. If more items follow, it has the number after which the next page begins.
func (l numbered[T]) page(c *call) (*response, error) {
	return inParts(func() ([]byte, bool, error) {
		if l.count == 0 {
			return l.encodePart(c) // holdResponse claims the memory for the first part
		}
		return l.laterPart(c)
	})
}

// laterPart returns the next part of a page whose status has been sent, and claims its memory. An error aborts the connection.
// Ending the page early instead would mislead the clients that ask for the last few items and ignore "next".
func (l *numbered[T]) laterPart(c *call) (part []byte, last bool, err error) {
	c.releaseMemory() // the previous part has been sent
	before := *l
	part, last, err = l.encodePart(c)
	size := int64(cap(part))
	if size <= admission.OrdinaryBytes || c.holdMemory(admission.Response, size) {
		return part, last, err
	}
	// A request that waited with its part would use the very memory that it waits for. So it drops the part, and encodes it again.
	*l = before
	if err := c.awaitResponseMemory(size); err != nil {
		return nil, false, err
	}
	return l.encodePart(c)
}

// encodePart encodes the items after l.after until the part or the page is full. Each part takes its own place among the slow
// queries, so a slow client holds none.
func (l *numbered[T]) encodePart(c *call) (part []byte, last bool, err error) {
	leave, err := c.enterSlow()
	if err != nil {
		return nil, false, err
	}
	defer leave()
	if l.count == 0 {
		part = append(part, l.head...)
	}
	next := ""
	for item, err := range l.items(l.after) {
		if err = cmp.Or(err, c.r.Context().Err()); err != nil {
			return nil, false, fmt.Errorf("reading a page: %w", err)
		}
		if l.count == l.limit || l.size >= maxPageBytes {
			next = fmt.Sprintf(`,"next":%d`, l.after)
			break
		}
		if len(part) >= partBytes {
			return part, false, nil
		}
		number, value, err := l.encode(&item)
		if err != nil {
			return nil, false, err
		}
		text, err := json.Marshal(value, jsontext.AllowInvalidUTF8(true))
		if err != nil {
			return nil, false, fmt.Errorf("encoding an item: %w", err)
		}
		l.count++
		if l.count > 1 {
			part = append(part, ',')
		}
		part = append(part, text...)
		l.size += len(text)
		l.after = number
	}
	return append(append(append(part, l.tail...), next...), '}'), true, nil
}

// transactions iterates over the selected transactions after a revision.
func (p *page) transactions(r fsm.Registry, after uint64) iter.Seq2[fsm.Transaction, error] {
	all := r.History(after)
	if p.entityID != "" {
		all = r.EntityHistory(p.entityID, after)
	}
	return func(yield func(fsm.Transaction, error) bool) {
		all(func(t fsm.Transaction, err error) bool { return t.Revision <= p.end && yield(t, err) })
	}
}

// resolveRange converts the parameters to a range: the page covers the revisions after p.after, up to and including p.end. It
// fails if the request explicitly asks for revisions that are no longer kept.
func (p *page) resolveRange(r fsm.Registry) (err error) {
	if r.Lost(p.after) {
		return lost(client.CodeRevisionNotFound, "?after", p.after, r)
	}
	p.after, p.end = min(p.after, r.Revision()), r.Revision()
	p.to = fsm.Point{Revision: noRevision}
	if p.since != nil {
		since, err := p.since.resolve(r)
		if err != nil {
			return err
		}
		p.after, p.from = max(p.after, since), p.since.place(since)
		if p.after+1 < r.OldestRevision() {
			return p.since.dropped(r)
		}
	}
	if p.until != nil {
		if p.end, err = p.until.resolve(r); err != nil {
			return err
		}
		p.to = p.until.place(p.end)
		if p.end > 0 && p.end < r.OldestRevision() {
			return p.until.dropped(r)
		}
	}
	switch {
	case p.afterGiven && p.after+1 < r.OldestRevision():
		return compacted("?after", p.after+1, r)
	case p.entityID != "" && !r.Knows(p.entityID):
		return unknownEntity(p.entityID, r.ID())
	case p.last > 0:
		p.skipToLast(r)
	}
	return nil
}

// skipToLast advances the start of the page so that at most p.last transactions follow.
func (p *page) skipToLast(r fsm.Registry) {
	if p.entityID == "" {
		p.after = max(p.after, r.Before(p.end, uint64(p.last)))
		return
	}
	var newest []uint64 // a sliding window of the entity's last p.last revisions
	for revision := range r.EntityRevisions(p.entityID, p.after) {
		if revision > p.end {
			break
		}
		newest = append(newest, revision)
		if len(newest) > p.last {
			p.after, newest = newest[0], newest[1:]
		}
	}
}

// compacted returns the error for a revision that is no longer kept. path names the parameter that asked for it, if any.
func compacted(path string, revision uint64, r fsm.Registry) error {
	message := fmt.Sprintf("revision %d of registry %q is no longer kept; the oldest that is kept is %d", revision, r.ID(), r.OldestRevision())
	f := &failure{code: client.CodeRevisionCompacted, message: message}
	if path != "" {
		f.details = []client.Detail{{Path: path, Message: message}}
	}
	return f
}

// lost returns the error for a revision that a restore or a rollback has skipped.
func lost(code client.Code, path string, revision uint64, r fsm.Registry) error {
	return failureAt(code, path, fmt.Sprintf("registry %q has no revision %d: it was lost when the cluster was restored or rolled back", r.ID(), revision))
}

func parseReceipt(in *input) string {
	return in.path("revision", "revisionOrLast", "The revision of the transaction, or last for the newest.")
}

func (c *call) receipt(r fsm.Registry, text string) (*response, error) {
	revision, ok := parseRevision(text)
	if text == "last" {
		revision, ok = r.Revision(), true
	}
	if ok && revision > 0 && r.Skipped(revision) {
		return nil, lost(client.CodeRevisionNotFound, "revision", revision, r)
	}
	if !ok || revision == 0 || revision > r.Revision() {
		return nil, &failure{
			code:    client.CodeRevisionNotFound,
			message: "registry " + strconv.Quote(r.ID()) + " has no revision " + strconv.Quote(text),
		}
	}
	if revision < r.OldestRevision() {
		return nil, compacted("", revision, r)
	}
	if c.clientHas(r.Revision()) {
		return notModified(), nil
	}
	leave, err := c.enterSlow()
	if err != nil {
		return nil, err
	}
	defer leave()
	t, err := r.Transaction(revision)
	if err != nil {
		return nil, fmt.Errorf("reading the receipt: %w", err)
	}
	const withReceipt = true
	e, err := c.s.eventOf(&t, withReceipt)
	if err != nil {
		return nil, err
	}
	return jsonResponse(e.Receipt(t.RegistryID))
}

// eventOf returns a transaction as clients see it, with its receipt if they asked for it.
func (s *Server) eventOf(t *fsm.Transaction, receipt bool) (client.Event, error) {
	payload := t.Payload()
	key, err := s.node.SigningKey(t.KeyID)
	if err != nil {
		return client.Event{}, fmt.Errorf("signing a transaction: %w", err)
	}
	e := client.Event{
		Revision: t.Revision, Kind: t.Kind.String(), TransactionID: t.ID, Timestamp: t.Timestamp, Actor: t.Actor,
		Changes: wire.Changes(t.Changes), Signature: key.Sign(payload), KeyID: t.KeyID, HSL: wire.SuccessColour,
		Reason: client.ReasonOf(t.Request), Ref: client.RefOf(t.Request),
	}
	if len(t.Reserved) > 0 {
		e.Reserved = wire.Changes(t.Reserved)
	}
	if len(t.Allocated) > 0 {
		e.Allocated = wire.Changes(t.Allocated)
	}
	if receipt {
		e.Payload, e.Hash, e.PublicSignature = string(payload), hex.EncodeToString(t.Hash[:]), key.SignPublic(payload)
	}
	return e, nil
}
