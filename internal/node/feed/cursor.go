package feed

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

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
	asked    *news // the last that Changed has returned
}

// Open returns a cursor after a revision of a registry. If this node does not have the revision or the registry yet, the
// cursor waits for them.
func (f *Feed) Open(registry string, after uint64) *Cursor {
	c := &Cursor{feed: f, topic: f.topic(registry), registry: registry, after: after}
	if c.topic.cursors.Add(1) == 1 {
		f.watched.Add(1)
	}
	return c
}

// Close releases the cursor.
func (c *Cursor) Close() {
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

// Take returns the next transactions and moves the cursor: at most the given number, fewer if they are large, and none
// if there are none yet. The error is [ErrCompacted] or that of reading the history.
func (c *Cursor) Take(limit int) ([]*Item, error) {
	items, ok := c.topic.after(c.after)
	if !ok {
		var err error
		if items, err = c.history(limit); err != nil {
			return nil, err
		}
	}
	items = portion(items[:min(limit, len(items))])
	for _, i := range items {
		if i.Transaction.Revision != c.after+1 {
			return nil, fmt.Errorf("revision %d of registry %s follows revision %d", i.Transaction.Revision, c.registry, c.after)
		}
		c.after++
	}
	return items, nil
}

// after returns the transactions in memory after a revision. It returns false if some of them are no longer there.
func (t *topic) after(revision uint64) ([]*Item, bool) {
	w := t.window.Load()
	if len(w.items) == 0 || revision+1 < w.items[0].Transaction.Revision {
		return nil, false
	}
	return w.items[min(revision+1-w.items[0].Transaction.Revision, uint64(len(w.items))):], true
}

// portionBytes limits how much memory the items take that a cursor returns at once. A single transaction can be as large
// as a registry.
const portionBytes = 256 << 10

// portion returns the first items within portionBytes, at least one.
func portion(items []*Item) []*Item {
	weight := 0
	for i, item := range items {
		weight += item.weight()
		if weight > portionBytes && i > 0 {
			return items[:i]
		}
	}
	return items
}

// history returns transactions from the state.
func (c *Cursor) history(limit int) ([]*Item, error) {
	r, ok := c.feed.view.Load().Registry(c.registry)
	if !ok || r.Revision() <= c.after { // a watcher can come from a node that is further ahead
		return nil, nil
	}
	if c.after+1 < r.OldestRevision() {
		return nil, ErrCompacted
	}
	if items := c.feed.blocks.after(r, c.after); len(items) > 0 {
		return items, nil
	}
	items, _, err := readHistory(r, c.after, limit, portionBytes)
	return items, err
}

// After a node restarts, many watchers reconnect at once and ask for the same older transactions. The feed keeps blocks
// of them in memory, so that they are read and encoded only once.
const (
	blockItems  = 64
	blockBytes  = 1 << 20 // larger blocks are not shared
	blocksBytes = 16 << 20
	leastBytes  = 64 << 10 // what a block counts at least, which limits the number of blocks
)

// blocks are the blocks in memory. The last one is the most recently used.
type blocks struct {
	mu   sync.Mutex
	used []*block
}

// A block has consecutive transactions: blockItems of them, or fewer if there were no more when it was created. Neither
// the history nor a block ever changes.
type block struct {
	registry    string
	after, last uint64  // it has the revisions above the first and up to the last
	read        func()  // sets items on the first call
	items       []*Item // nil if they are not shared
	weight      atomic.Int64
}

// after returns the transactions of a block after a revision, which it reads from r if necessary. It returns none if the
// block is too large or cannot be read, or if the history lacks a part of it.
func (b *blocks) after(r fsm.Registry, revision uint64) []*Item {
	start := revision - revision%blockItems
	if start+1 < r.OldestRevision() {
		return nil
	}
	found := b.find(r, start, revision)
	if found.read(); found.items == nil {
		return nil
	}
	return found.items[revision-start:]
}

// find returns the block after start, which has the transaction after a revision.
func (b *blocks) find(r fsm.Registry, start, revision uint64) *block {
	b.mu.Lock()
	defer b.mu.Unlock()
	var found *block
	if i := slices.IndexFunc(b.used, func(o *block) bool { return o.after == start && o.registry == r.ID() }); i >= 0 {
		found = b.used[i]
		b.used = slices.Delete(b.used, i, i+1)
	}
	if found == nil || found.last <= revision {
		found = &block{registry: r.ID(), after: start, last: min(r.Revision(), start+blockItems)}
		found.weight.Store(leastBytes)
		found.read = sync.OnceFunc(func() { found.fill(r) })
	}
	b.used = append(b.used, found)
	weight := int64(0)
	for i, o := range slices.Backward(b.used) {
		weight += o.weight.Load()
		if weight > blocksBytes {
			b.used = slices.Delete(b.used, 0, i+1)
			break
		}
	}
	return found
}

// fill reads the transactions of a block.
func (b *block) fill(r fsm.Registry) {
	count := int(b.last - b.after)
	items, weight, err := readHistory(r, b.after, count, blockBytes)
	if err == nil && weight <= blockBytes && len(items) == count {
		b.items = items
		b.weight.Store(int64(max(weight, leastBytes)))
	}
}

// readHistory reads the transactions after a revision: at most the given number, and no more once their weight exceeds
// maxWeight.
func readHistory(r fsm.Registry, after uint64, limit, maxWeight int) (items []*Item, weight int, err error) {
	for tx, err := range r.History(after) {
		if errors.Is(err, fsm.ErrCompacted) {
			return nil, 0, ErrCompacted
		} else if err != nil {
			return nil, 0, fmt.Errorf("reading the history of registry %s: %w", r.ID(), err)
		}
		item := &Item{Transaction: &tx}
		items, weight = append(items, item), weight+item.weight()
		if len(items) >= limit || weight > maxWeight {
			break
		}
	}
	return items, weight, nil
}
