package feed

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"time"

	"github.com/tesd/tesd/fsm"
)

// ErrCompacted reports that the history no longer has the next transaction of a [Cursor].
var ErrCompacted = errors.New("the revision is older than the history that is kept")

// A Cursor is a position in the transactions of a registry. It belongs to one goroutine, which must close it.
type Cursor struct {
	feed     *Feed
	topic    *topic
	registry string
	after    uint64
	asked    *news   // the last that Changed has returned
	taken    []*Item // the last that Take has returned, so that other cursors find them while they are being sent
	class    class
	claim    claim
	blocked  <-chan struct{} // see Blocked
}

// Open returns a cursor after a revision of a registry. If this node does not have the revision or the registry yet, the
// cursor waits for them.
func (f *Feed) Open(registry string, after uint64) *Cursor {
	c := &Cursor{feed: f, topic: f.topic(registry), registry: registry, after: after}
	if r, ok := f.view.Load().Registry(registry); !ok || r.Revision() <= after {
		c.class = live
	}
	if c.topic.cursors.Add(1) == 1 {
		f.watched.Add(1)
	}
	return c
}

// Limit makes the cursor stay within a budget. Call it before [Cursor.Take], and use one budget for all cursors of a feed.
// The budget calls evict to end the watch. That function must neither block nor use the cursor.
func (c *Cursor) Limit(b *Budget, evict func()) { c.claim = claim{budget: b, evict: evict} }

// Stall reports that the watcher has stopped reading, so that it can be evicted if others wait for its memory.
func (c *Cursor) Stall() { c.claim.stall() }

// Close releases the cursor.
func (c *Cursor) Close() {
	c.claim.release()
	c.claim.returnTicket()
	c.taken = nil
	if c.topic.cursors.Add(-1) == 0 {
		c.feed.watched.Add(-1)
		c.topic.window.Store(&window{}) // nobody needs it
	}
}

// After returns the last revision that the cursor has returned.
func (c *Cursor) After() uint64 { return c.after }

// Changed returns a channel that is closed when there are new transactions. Call it before [Cursor.Take], so that you
// do not miss those that arrive in between.
func (c *Cursor) Changed() <-chan struct{} {
	news := c.topic.news.Load()
	if c.asked != news {
		c.asked = news
		news.waiting.Add(1)
	}
	return news.come
}

// Blocked returns nil unless the last call of [Cursor.Take] has returned nothing because the cursor must wait for others.
// The channel is closed when it is time to call Take again. Meanwhile, the caller can keep its connection alive.
func (c *Cursor) Blocked() <-chan struct{} { return c.blocked }

// Take returns the next transactions and moves the cursor: at most the given number, possibly fewer, and none only
// if there are none yet or the cursor is [Cursor.Blocked]. They stay in memory until the next call, so call Take until it returns
// none before you wait. The next call also overwrites the slice.
//
// The error is [ErrCompacted], that of reading the history, or that of ctx if it ends while the cursor waits for another's read.
func (c *Cursor) Take(ctx context.Context, limit int) ([]*Item, error) {
	if c.claim.isQueued() {
		return nil, nil
	}
	c.claim.release()
	clear(c.taken)
	p := portion{items: c.taken[:0], limit: limit}
	c.taken, c.blocked = nil, nil
	if recent, ok := c.topic.after(c.after); ok {
		c.class = live
		for i := 0; i < len(recent) && !p.full(); i++ {
			p.add(recent[i])
		}
	} else if err := c.takeOlder(ctx, &p); err != nil || c.blocked != nil {
		return nil, err
	}
	c.admit(&p)
	for _, i := range p.items {
		if i.Transaction.Revision != c.after+1 && !c.skipsTo(i.Transaction.Revision) {
			return nil, fmt.Errorf("revision %d of registry %s follows revision %d", i.Transaction.Revision, c.registry, c.after)
		}
		c.after = i.Transaction.Revision
	}
	c.taken = p.items
	return p.items, nil
}

// skipsTo reports whether a restore has skipped the revisions between the cursor and a later one.
func (c *Cursor) skipsTo(revision uint64) bool {
	r, ok := c.feed.view.Load().Registry(c.registry)
	return ok && revision > c.after && r.CountAfter(c.after) == r.CountAfter(revision-1)
}

// admit claims the memory for a portion. If there is none, it shortens the portion to what needs no claim. If that leaves nothing,
// the cursor joins the queue.
func (c *Cursor) admit(p *portion) {
	held, weight := c.claim.hold(p, c.class), p.weight
	c.claim.returnTicket()
	if held {
		return
	}
	p.shorten(freeWeight)
	if len(p.items) == 0 {
		c.claim.joinQueue(position{c.topic, c.after}, weight)
		c.blocked = c.claim.ticket.admitted
	}
}

// after returns the transactions of the window after a revision. It returns false if some of them are no longer there.
func (t *topic) after(revision uint64) ([]*Item, bool) {
	w := t.window.Load()
	if len(w.items) == 0 || revision+1 < w.items[0].Transaction.Revision {
		return nil, false
	}
	return w.items[min(revision+1-w.items[0].Transaction.Revision, uint64(len(w.items))):], true
}

// portionBytes is the weight at which a portion is full. Its last transaction can be as large as a registry.
const portionBytes = 256 << 10

// A portion is what a cursor returns at once. It has its own array, so that a stalled watcher does not keep a whole window alive.
type portion struct {
	items  []*Item
	weight int
	limit  int // of the number of items
}

func (p *portion) add(item *Item) {
	p.items = append(p.items, item)
	p.weight += item.weight
}

// shorten drops items from the end until the portion has at most the given weight.
func (p *portion) shorten(weight int) {
	for p.weight > weight {
		last := len(p.items) - 1
		p.weight -= p.items[last].weight
		p.items[last] = nil
		p.items = p.items[:last]
	}
}

func (p *portion) full() bool { return len(p.items) >= p.limit || p.weight >= portionBytes }

// takeOlder fills a portion with transactions that the window lacks.
func (c *Cursor) takeOlder(ctx context.Context, p *portion) error {
	r, ok := c.feed.view.Load().Registry(c.registry)
	if !ok || r.Revision() <= c.after { // a watcher can come from a node that is further ahead
		c.class = live
		return nil
	}
	if c.after+1 < r.OldestRevision() {
		return ErrCompacted
	}
	behind := r.CountAfter(c.after)
	if behind > maxLiveDistance {
		c.class = catchingUp
	}
	if c.takeIndexed(p) {
		return nil
	}
	lane := c.topic.liveLane
	if c.class == catchingUp {
		lane = c.topic.lanes.at(behind)
	}
	if !c.enter(ctx, lane) {
		return ctx.Err()
	}
	defer func() { <-lane }()
	if c.takeIndexed(p) { // a cursor ahead in the lane has read them
		return nil
	}
	if b := c.claim.budget; b != nil && c.class == catchingUp {
		if !c.enter(ctx, b.reads) {
			return ctx.Err()
		}
		defer func() { <-b.reads }()
	}
	return c.read(r, p)
}

const (
	maxLiveDistance = 2 * recentItems        // a live cursor that falls further behind is catching up again
	lanePatience    = 500 * time.Millisecond // how long a watcher's handshake or pong may wait for other reads
)

// enter waits for a place in a lane, and reports whether it got one. If that takes long, it blocks the cursor just until
// the caller is ready to try again.
func (c *Cursor) enter(ctx context.Context, lane chan struct{}) bool {
	select {
	case lane <- struct{}{}:
		return true
	case <-time.After(lanePatience):
		now := make(chan struct{})
		close(now)
		c.blocked = now
	case <-ctx.Done():
	}
	return false
}

// takeIndexed fills a portion with the next transactions as far as they are in memory, and reports whether there are any.
func (c *Cursor) takeIndexed(p *portion) bool {
	for revision := c.after + 1; !p.full(); revision++ {
		item := c.topic.index.find(revision)
		if item == nil {
			break
		}
		p.add(item)
	}
	return len(p.items) > 0
}

// read fills a portion from the history. It stops before a transaction that is already in memory.
func (c *Cursor) read(r fsm.Registry, p *portion) error {
	for tx, err := range r.History(c.after) {
		if errors.Is(err, fsm.ErrCompacted) {
			return ErrCompacted
		} else if err != nil {
			return fmt.Errorf("reading the history of registry %s: %w", r.ID(), err)
		}
		p.add(c.topic.index.add(&tx))
		if p.full() || c.topic.index.find(tx.Revision+1) != nil {
			break
		}
	}
	return nil
}

// lanes are the queues in which the cursors of a registry take turns to read one portion from the history. Watchers that reconnect
// together need the same transactions, so the first one reads them for all. A lane holds a value during a read, and never while a
// watcher encodes or sends. A read that fails leaves nothing behind, and the next cursor tries for itself.
//
// Cursors share a lane if they are about equally far behind. So a watcher that has missed a few transactions does not wait for
// thousands that replay the whole history.
type lanes [4]chan struct{}

func newLanes() (l lanes) {
	for i := range l {
		l[i] = make(chan struct{}, 1)
	}
	return l
}

// at returns the lane for a cursor that is behind by fewer than 8, 128 or 2,048 revisions, or by more.
func (l *lanes) at(behind uint64) chan struct{} { return l[min(bits.Len64(behind)/4, len(l)-1)] }
