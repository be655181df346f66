package historycheck

import (
	"fmt"
	"slices"
	"sort"
	"strconv"

	"github.com/tesd/tesd/fsm"
)

// Outcome is what a client knows of a write in the end.
type Outcome uint8

// The outcomes of a write.
const (
	Unknown      Outcome = iota // it may have been applied, or may be yet
	Acknowledged                // it was applied, or there was nothing to do
	Refused                     // the registry refused it; Refusal says why
	NotApplied                  // it was not applied, and will not be
)

// Request is a write as a client submits it.
type Request struct {
	Name    string  // unique; the history has it, too
	IfMatch *uint64 // the revision that the registry must be at; nil for any
	Op      fsm.Op  // a bump, a batch, a put or a deletion
}

// Response acknowledges a write.
type Response struct {
	Node          string
	Revision      uint64
	TransactionID string // "" if nothing had to be changed
	Changes       []fsm.Change
	Signature     string // "" if it was not asked for
}

// Write is one request, with all its repeats. A clock counts each call and each return of any client: Call is when
// the request was first sent, and Return when its outcome was known.
type Write struct {
	Client       int
	Request      Request
	Call, Return int64
	Outcome      Outcome
	Responses    []Response   // the first one, and those to later repeats
	Refusal      *fsm.Refusal // nil unless it was refused
}

// Seen is an entity as a read showed it; Version is "" if it was not there.
type Seen struct{ Entity, Version, Name string }

// Read is one read that was served.
type Read struct {
	Client       int
	Node         string
	Stale        bool   // it may be from the past
	AtLeast      uint64 // the revision that it asked for
	Call, Return int64
	Revision     uint64
	Saw          []Seen
}

// Record holds the operations of all clients, in any order.
type Record struct {
	Writes []Write
	Reads  []Read
	Clock  int64 // after the last call and return
}

// mostFindings bounds the report: after one mistake, many things do not hold.
const mostFindings = 50

// writeChecker compares one record with one history.
type writeChecker struct {
	h        *History
	r        *Record
	revision map[string]uint64 // of each request in the history, by name
	versions map[string][]at   // of each entity, oldest first
	known    []uint64          // by time, the highest revision that any client knew
	found    []error
}

// at is what an entity became at a revision.
type at struct {
	revision uint64
	Seen
}

// CheckWrites compares the recorded reads and writes with the history.
func (h *History) CheckWrites(r *Record) []error {
	c := &writeChecker{h: h, r: r, revision: make(map[string]uint64), versions: make(map[string][]at)}
	c.sequence()
	for i := range r.Writes {
		c.write(&r.Writes[i])
	}
	c.learn()
	c.order()
	for i := range r.Reads {
		c.read(&r.Reads[i])
	}
	return c.found
}

func (c *writeChecker) report(p Property, who, node string, revision uint64, format string, args ...any) {
	if len(c.found) < mostFindings {
		c.found = append(c.found, fmt.Errorf("%s: %s at %q, revision %d: %s", p, who, node, revision, fmt.Sprintf(format, args...)))
	}
}

// sequence applies each request of the history to the model, and compares the changes.
func (c *writeChecker) sequence() {
	requests := make(map[string]*Request, len(c.r.Writes))
	for i := range c.r.Writes {
		requests[c.r.Writes[i].Request.Name] = &c.r.Writes[i].Request
	}
	m := newModel(c.h.Seed)
	for i, t := range c.h.Transactions {
		for _, change := range t.Changes {
			c.versions[change.EntityID] = append(c.versions[change.EntityID],
				at{t.Revision, Seen{change.EntityID, change.NewVersion, change.DisplayName}})
		}
		if i == 0 { // the seed
			continue
		}
		name := c.h.Names[i]
		if twice, ok := c.revision[name]; ok {
			c.report(Once, name, "", t.Revision, "it was applied at revision %d before", twice)
		}
		c.revision[name] = t.Revision
		request := requests[name]
		if request == nil {
			c.report(Sequential, name, "", t.Revision, "nobody asked for it")
			return // the model has lost track
		}
		if request.IfMatch != nil && *request.IfMatch+1 != t.Revision {
			c.report(Conditional, name, "", t.Revision, "it was applied, and asked for revision %d before it", *request.IfMatch)
		}
		want, err := m.apply(request.Op)
		if err != nil {
			c.report(Conditional, name, "", t.Revision, "it was applied, but %v", err)
			return
		}
		if !slices.Equal(want, t.Changes) {
			c.report(Sequential, name, "", t.Revision, "it comes to the changes %v, and the history has %v", want, t.Changes)
			return
		}
	}
}

// write compares a write with the history.
func (c *writeChecker) write(w *Write) {
	revision, applied := c.revision[w.Request.Name]
	switch w.Outcome {
	case Acknowledged:
		for i := range w.Responses {
			c.response(w, &w.Responses[i])
		}
	case Refused, NotApplied:
		if applied {
			c.report(Unapplied, w.Request.Name, "", revision, "it was applied, and its client was told that it was not")
		}
		c.refusal(w)
	}
}

// response compares an acknowledgement with the history, and with the first one.
func (c *writeChecker) response(w *Write, a *Response) {
	name, first := w.Request.Name, &w.Responses[0]
	if a.Revision != first.Revision || a.TransactionID != first.TransactionID || !slices.Equal(a.Changes, first.Changes) {
		c.report(Once, name, a.Node, a.Revision, "the response to a repeat is not the first one, of revision %d: %v, %v", first.Revision, a.Changes, first.Changes)
	}
	if a.TransactionID == "" { // nothing had to be changed
		return
	}
	if a.Revision == 0 || a.Revision > uint64(len(c.h.Transactions)) {
		c.report(Kept, name, a.Node, a.Revision, "it was acknowledged, and there is no such revision")
		return
	}
	t := c.h.Transactions[a.Revision-1]
	switch {
	case c.h.Names[a.Revision-1] != name:
		c.report(Kept, name, a.Node, a.Revision, "it was acknowledged, and there is %s", c.h.Names[a.Revision-1])
	case t.ID != a.TransactionID || !slices.Equal(t.Changes, a.Changes):
		c.report(Kept, name, a.Node, a.Revision, "it was acknowledged as %s with %v, and is %s with %v", a.TransactionID, a.Changes, t.ID, t.Changes)
	case a.Signature != "" && a.Signature != c.h.Sign(t.Payload()):
		c.report(Signed, name, a.Node, a.Revision, "the signature is not that of the receipt")
	}
}

// refusal checks a refusal against what was asked for.
func (c *writeChecker) refusal(w *Write) {
	bump, _ := w.Request.Op.(fsm.Bump)
	switch r := w.Refusal; {
	case r == nil:
	case r.Code == fsm.CodeRevisionMismatch && (w.Request.IfMatch == nil || strconv.FormatUint(*w.Request.IfMatch, 10) == r.Actual),
		r.Code == fsm.CodeVersionConflict && bump.ExpectedVersion == r.Actual:
		c.report(Conditional, w.Request.Name, "", 0, "it was refused because %s is what there is, and it asked for that", r.Actual)
	}
}

// told returns the first and the last revision that the registry can have had when a client was told of a write;
// zeros if the client learned of none.
func (c *writeChecker) told(w *Write) (first, last uint64) {
	_, alone := w.Request.Op.(fsm.Bump)
	switch {
	case w.Outcome == Acknowledged:
		return w.Responses[0].Revision, w.Responses[0].Revision
	case w.Outcome == Refused && w.Refusal.Code == fsm.CodeRevisionMismatch:
		actual, _ := strconv.ParseUint(w.Refusal.Actual, 10, 64)
		return actual, actual
	case w.Outcome == Refused && w.Refusal.Code == fsm.CodeVersionConflict && alone:
		return c.span(w.Refusal.EntityID, w.Refusal.Actual)
	}
	return 0, 0
}

// span returns the first and the last revision at which an entity had a version; zeros if it never had it.
func (c *writeChecker) span(entity, version string) (first, last uint64) {
	for _, v := range c.versions[entity] {
		switch {
		case v.Version == version && first == 0:
			first, last = v.revision, uint64(len(c.h.Transactions))
		case v.Version != version && first > 0:
			return first, v.revision - 1
		}
	}
	return first, last
}

// learn finds the highest revision that clients knew at each time.
func (c *writeChecker) learn() {
	c.known = make([]uint64, c.r.Clock+1)
	for i := range c.r.Writes {
		if w := &c.r.Writes[i]; w.Outcome != Unknown {
			first, _ := c.told(w)
			c.known[w.Return] = max(c.known[w.Return], first)
		}
	}
	for i := range c.r.Reads {
		r := &c.r.Reads[i]
		c.known[r.Return] = max(c.known[r.Return], r.Revision) // also of stale reads: it is committed
	}
	for i := range c.known[1:] {
		c.known[i+1] = max(c.known[i], c.known[i+1])
	}
}

// order compares the revisions of writes and reads with the order in time.
func (c *writeChecker) order() {
	for i := range c.r.Writes {
		w := &c.r.Writes[i]
		floor := c.known[w.Call]
		if revision := c.revision[w.Request.Name]; revision > 0 && revision <= floor {
			c.report(Ordered, w.Request.Name, "", revision, "it was applied there, and revision %d was known before it was called", floor)
		}
		if _, last := c.told(w); last > 0 && last < floor {
			c.report(Ordered, w.Request.Name, "", last, "its client was told of that revision, and %d was known before the call", floor)
		}
	}
	for i := range c.r.Reads {
		r := &c.r.Reads[i]
		if floor := c.known[r.Call]; !r.Stale && r.Revision < floor {
			c.report(Ordered, reader(r), r.Node, r.Revision, "it read that revision, and %d was known before", floor)
		}
	}
}

func reader(r *Read) string { return "reader " + strconv.Itoa(r.Client) }

// read compares what a read showed with the history at its revision.
func (c *writeChecker) read(r *Read) {
	if r.Revision < r.AtLeast {
		c.report(Served, reader(r), r.Node, r.Revision, "it asked for revision %d at least", r.AtLeast)
	}
	if r.Revision > uint64(len(c.h.Transactions)) {
		c.report(Served, reader(r), r.Node, r.Revision, "there is no such revision")
		return
	}
	for _, saw := range r.Saw {
		if was := c.at(saw.Entity, r.Revision); was != saw {
			c.report(Served, reader(r), r.Node, r.Revision, "it showed %v, which was %v", saw, was)
		}
	}
}

// at returns an entity as it was at a revision.
func (c *writeChecker) at(entity string, revision uint64) Seen {
	all := c.versions[entity]
	i := sort.Search(len(all), func(i int) bool { return all[i].revision > revision })
	if i == 0 || all[i-1].Version == "" {
		return Seen{Entity: entity}
	}
	return all[i-1].Seen
}
