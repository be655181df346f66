package historycheck

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// Stream is the sequence of actions and messages of one watcher.
type Stream struct {
	Watcher string
	Filter  Filter
	Steps   []Step
}

// Filter selects the events of a watch.
type Filter struct {
	Entity string // a glob of ids; "" for any
	Type   string // of the entities; "" for any
}

// Kind is the type of a [Step].
type Kind int

// The kinds of steps, with the fields of [Step] that belong to each besides Kind.
const (
	Connect    Kind = iota // Node, Since or Now, Floor
	Hello                  // Revision, ClusterID
	Told                   // Event
	Bookmark               // Revision
	Gap                    // Code, Oldest, Ceiling
	Disconnect             // Reason
)

// Step is an action of a watcher or a message to it.
type Step struct {
	Kind      Kind
	Node      string
	Since     uint64
	Now       bool
	Floor     uint64 // highest revision that anyone knew before the connection began
	Revision  uint64
	ClusterID string // "" if it is not told
	Event     *Event
	Code      client.Code
	Oldest    uint64 // as it was delivered; 0 if it was not
	Ceiling   uint64 // no higher revision was committed when the gap was reported
	Reason    string
}

// Event is a transaction as a watcher received it.
type Event struct {
	Revision      uint64
	Kind          string
	TransactionID string
	Timestamp     int64
	Changes       []fsm.Change
	Payload, Hash string // "" if the watcher did not ask for receipts
}

// CheckWatch compares a stream with the history. Its last connection must have caught up.
func (h *History) CheckWatch(s *Stream) []error {
	c := &watchChecker{h: h, s: s, admitted: h.admitted(s.Filter)}
	for i := range s.Steps {
		c.at = i
		c.step(&s.Steps[i])
	}
	c.complete()
	c.settle()
	return c.found[:min(len(c.found), mostFindings)]
}

// watchChecker goes through one stream.
type watchChecker struct {
	h        *History
	s        *Stream
	admitted []bool
	at       int
	found    []error

	// The connection:
	open     bool
	over     bool // a gap was reported, and nothing may follow
	node     string
	now      bool
	floor    uint64
	greeted  bool
	placed   bool   // where the connection begins is known
	since    uint64 // after which it began
	position uint64 // up to which everything was told or is in missing
	latest   uint64 // the highest revision that was told
	marked   uint64 // by the last bookmark
	told     map[uint64]bool
	missing  map[uint64]error // findings, unless the events come late
}

func (c *watchChecker) finding(p Property, revision uint64, format string, args ...any) error {
	return fmt.Errorf("%s: watcher %s at %s, step %d: revision %d: %s", p, c.s.Watcher, c.node, c.at, revision, fmt.Sprintf(format, args...))
}

func (c *watchChecker) report(p Property, revision uint64, format string, args ...any) {
	c.found = append(c.found, c.finding(p, revision, format, args...))
}

func (c *watchChecker) step(s *Step) {
	if s.Kind == Connect {
		c.settle()
		c.open, c.over, c.greeted, c.placed = true, false, false, !s.Now
		c.node, c.now, c.floor, c.since = s.Node, s.Now, s.Floor, s.Since
		c.position, c.latest, c.marked = s.Since, 0, 0
		c.told, c.missing = make(map[uint64]bool), make(map[uint64]error)
		return
	}
	if !c.open || c.over && s.Kind != Disconnect {
		c.report(Protocol, s.Revision, "it comes without a connection")
		return
	}
	switch s.Kind {
	case Hello:
		c.hello(s)
	case Told:
		c.event(s.Event)
	case Bookmark:
		c.bookmark(s.Revision)
	case Gap:
		c.gap(s)
		c.over = true
	case Disconnect:
		c.open = false
	}
}

func (c *watchChecker) hello(s *Step) {
	switch {
	case c.greeted || len(c.told) > 0 || c.marked > 0:
		c.report(Protocol, s.Revision, "hello is not the first message")
	case s.ClusterID != "" && s.ClusterID != c.h.ClusterID:
		c.report(Protocol, s.Revision, "hello is of cluster %s, not %s", s.ClusterID, c.h.ClusterID)
	case c.now && s.Revision > c.h.last(): // else it waits for what may come, while there is no leader
		c.report(Fresh, s.Revision, "hello is beyond the last revision, %d", c.h.last())
	case !c.now && s.Revision != c.since:
		c.report(Resumable, s.Revision, "the watch asked to go on after revision %d", c.since)
	case c.now && s.Revision < c.floor:
		c.report(Fresh, s.Revision, "the watch begins too early: revision %d was acknowledged before", c.floor)
	}
	c.greeted = true
	if c.now {
		c.place(s.Revision)
	}
}

// place notes where a watch "from now on" begins.
func (c *watchChecker) place(revision uint64) {
	c.placed, c.since, c.position = true, revision, revision
}

func (c *watchChecker) event(e *Event) {
	if reason := c.h.differs(e); reason != "" {
		c.report(Atomic, e.Revision, "%s", reason)
		if e.Revision == 0 || e.Revision > c.h.last() {
			return
		}
	}
	if !c.admitted[e.Revision-1] {
		c.report(Filtered, e.Revision, "the filter %+v excludes it", c.s.Filter)
	}
	if !c.placed { // by a watcher that does not see the hello
		if e.Revision <= c.floor {
			c.report(Fresh, e.Revision, "the watch begins too early: revision %d was acknowledged before", c.floor)
		}
		c.place(e.Revision - 1)
	}
	late := c.missing[e.Revision]
	switch {
	case c.told[e.Revision]:
		c.report(Unique, e.Revision, "it was delivered before, and comes again")
	case late != nil:
		delete(c.missing, e.Revision)
		c.report(Ordered, e.Revision, "it comes after revision %d", c.latest)
	case e.Revision <= c.since:
		c.report(Resumable, e.Revision, "the connection began after revision %d", c.since)
	case e.Revision <= c.marked:
		c.report(Bookmarkable, e.Revision, "it comes after a bookmark of revision %d", c.marked)
	case e.Revision < c.latest:
		c.report(Ordered, e.Revision, "it comes after revision %d", c.latest)
	}
	c.reach(e.Revision-1, Reliable)
	c.position, c.latest = max(c.position, e.Revision), max(c.latest, e.Revision)
	c.told[e.Revision] = true
}

// reach notes what is missing up to a revision.
func (c *watchChecker) reach(revision uint64, p Property) {
	if p == Reliable && len(c.told) == 0 && c.marked == 0 {
		p = Resumable
	}
	for r := c.position + 1; r <= min(revision, c.h.last()); r++ {
		if c.admitted[r-1] && !c.told[r] {
			c.missing[r] = c.finding(p, r, "it is missing before revision %d", revision+1)
		}
	}
	c.position = max(c.position, revision)
}

func (c *watchChecker) bookmark(revision uint64) {
	if !c.placed {
		c.place(revision)
	}
	switch {
	case revision < c.position:
		c.report(Bookmarkable, revision, "the bookmark goes back: everything was delivered up to %d", c.position)
	case revision > c.h.last():
		c.report(Bookmarkable, revision, "the bookmark is beyond the last revision, %d", c.h.last())
	}
	for r := c.position + 1; r <= min(revision, c.h.last()); r++ {
		if c.admitted[r-1] {
			c.report(Bookmarkable, r, "it was not delivered before the bookmark of revision %d", revision)
		}
	}
	c.position, c.marked = max(c.position, revision), max(c.marked, revision)
}

func (c *watchChecker) gap(s *Step) {
	oldest := c.h.oldestAt(s.Ceiling)
	switch s.Code {
	case client.CodeRevisionCompacted:
		told := cmp.Or(s.Oldest, oldest)
		if told > oldest {
			c.report(TrueGap, s.Oldest, "it is reported as the oldest that is kept when %d was", oldest)
		} else if c.placed && c.position+1 >= told {
			c.report(TrueGap, c.position+1, "it is reported as compacted, and the oldest that was kept is %d", told)
		}
	case client.CodeRevisionAhead:
		if c.position <= c.floor {
			c.report(TrueGap, c.position, "it is reported as ahead, and revision %d was acknowledged before", c.floor)
		}
	default:
		c.report(TrueGap, c.position, "%s is told, and the cluster is the same", s.Code)
	}
}

// settle reports what is still missing at the end of a connection.
func (c *watchChecker) settle() {
	for _, r := range slices.Sorted(maps.Keys(c.missing)) {
		c.found = append(c.found, c.missing[r])
	}
	c.missing = nil
}

// complete reports what the last connection did not tell.
func (c *watchChecker) complete() {
	if !c.placed || c.over {
		c.report(Reliable, c.h.last(), "the watcher ends without a connection")
		return
	}
	for r := c.position + 1; r <= c.h.last(); r++ {
		if c.admitted[r-1] {
			c.report(Reliable, r, "it was never delivered; the last that was is %d", c.latest)
			return
		}
	}
}

// oldestAt returns the oldest revision that is kept once a revision is there.
func (h *History) oldestAt(revision uint64) uint64 {
	return h.Oldest[min(revision, uint64(len(h.Oldest)-1))]
}

// differs says how an event differs from the transaction of its revision; "" if it does not.
func (h *History) differs(e *Event) string {
	if e.Revision == 0 || e.Revision > h.last() {
		return fmt.Sprintf("there is no such transaction; the last one is %d", h.last())
	}
	t := h.Transactions[e.Revision-1]
	switch {
	case e.TransactionID != t.ID:
		return "it has another transaction's id"
	case e.Kind != t.Kind.String(), e.Timestamp != t.Timestamp:
		return "kind or timestamp differ from the history's"
	case !slices.Equal(e.Changes, t.Changes):
		return fmt.Sprintf("its %d changes are not the %d of the history", len(e.Changes), len(t.Changes))
	case e.Payload != "" && e.Payload != string(t.Payload()), e.Hash != "" && e.Hash != fmt.Sprintf("%x", t.Hash):
		return "its receipt is not the history's"
	}
	return ""
}

// admitted returns which transactions a filter admits.
func (h *History) admitted(f Filter) []bool {
	all := make([]bool, len(h.Transactions))
	for i := range all {
		all[i] = f == Filter{} || slices.ContainsFunc(h.Transactions[i].Changes, func(c fsm.Change) bool {
			matches, _ := path.Match(f.Entity, c.EntityID) // a bad pattern matches nothing
			return (f.Entity == "" || matches) && (f.Type == "" || h.TypeOf(c.EntityID) == f.Type)
		})
	}
	return all
}
