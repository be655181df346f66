// Package feed delivers the transactions that a node applies to its watchers.
//
// A [Cursor] is a watcher's position in the history of one registry. It returns the transactions after its revision:
//
//   - each once, in order, and as a whole;
//   - without a gap: if the history no longer has the next one, the cursor returns [ErrCompacted];
//   - from any node: all nodes have the same history, so a cursor can continue on another node after the last
//     revision that was seen. [Cursor.After] returns that revision.
//
// This follows from one rule: a cursor returns only the revision after its own, and takes it from the state that the node
// has applied. A node that is behind has less to return, and an installed snapshot changes nothing that was returned.
//
// Cursors are not queues. They share each transaction and its encodings as an [Item], which stays in memory only while one of these has it:
//
//   - the window, which holds the newest transactions of a watched registry;
//   - a cursor, which holds the portion that it returned last, because its watcher is sending that.
//
// An index finds all those items without keeping them alive, and a cursor reads from the history only what the index lacks. So
// memory grows with the number of different transactions that are being sent, and not with the number of watchers that get them.
// A [Budget] bounds that memory. The garbage collector decides whether a transaction is read again, but never whether a watcher
// gets it.
//
// Applying the log only notes that there is something new, whatever the number of watchers. [Feed.Run] wakes them.
package feed

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tesd/tesd/fsm"
)

const (
	// A feed keeps the newest transactions of each watched registry in memory, within these limits.
	recentItems = 1024
	recentBytes = 4 << 20
	totalBytes  = 64 << 20 // of all registries

	// perWaiter is about what it costs to wake and serve one watcher. The feed pauses that long for each of them before
	// it wakes them again. So fast transactions are sent together, and watching does not saturate the CPU.
	perWaiter    = 40 * time.Microsecond
	longestPause = 100 * time.Millisecond
)

// A Feed distributes the transactions of one node. Only the goroutine that applies the log may call [Feed.Publish] and
// [Feed.Reset]. Everything else is safe for concurrent use.
type Feed struct {
	view    atomic.Pointer[fsm.View]
	topics  sync.Map      // *topic by registry id
	news    chan struct{} // has a token if there are watchers to wake
	watched atomic.Int64  // the number of registries with watchers
	writers atomic.Pointer[writers]
}

// New returns a feed that starts with a state.
func New(view fsm.View) *Feed {
	f := &Feed{news: make(chan struct{}, 1)}
	f.view.Store(&view)
	f.writers.Store(new(writers))
	return f
}

// A topic has the newest transactions of one registry. Publish replaces the window and never changes it, so neither
// readers nor the writer need a lock.
type topic struct {
	window  atomic.Pointer[window]
	news    atomic.Pointer[news] // replaced when the watchers are woken
	dirty   atomic.Bool          // there are transactions that the watchers were not woken for
	cursors atomic.Int64
	index   *index

	lanes    lanes         // for the cursors that are catching up
	liveLane chan struct{} // for the live ones, which read what is too large for the window
}

// A window has consecutive transactions. It shares an array with older windows: the writer only appends beyond what they
// can see.
type window struct {
	items   []*Item
	weight  int
	evicted int // the weight of the items before these, which the array may still keep alive
}

// news is what cursors wait for.
type news struct {
	come    chan struct{} // closed when there are new transactions
	waiting atomic.Int64  // the number of cursors that asked for it
}

func newNews() *news { return &news{come: make(chan struct{})} }

func (f *Feed) topic(registry string) *topic {
	if t, ok := f.topics.Load(registry); ok {
		return t.(*topic)
	}
	fresh := &topic{index: new(index), lanes: newLanes(), liveLane: make(chan struct{}, 1)}
	fresh.window.Store(&window{})
	fresh.news.Store(newNews())
	t, _ := f.topics.LoadOrStore(strings.Clone(registry), fresh) // the id may be part of a larger text
	return t.(*topic)
}

// Publish sets the newest state and adds the results that led to it, entry by entry. It never blocks.
func (f *Feed) Publish(view fsm.View, entries ...[]fsm.Result) {
	f.view.Store(&view)
	added, writers, now := false, *f.writers.Load(), time.Now()
	budget := min(recentBytes, totalBytes/max(1, int(f.watched.Load())))
	for _, results := range entries {
		for i := range results {
			if r := &results[i]; r.Transaction != nil && !r.Replayed {
				f.topic(r.Registry).append(r.Transaction, budget)
				writers.note(r.Transaction, now)
				added = true
			}
		}
	}
	if added {
		f.writers.Store(&writers)
		f.nudge()
	}
}

// append adds the next transaction and removes the oldest ones that exceed the budget. Without watchers it keeps nothing,
// because a new watcher can read the history.
func (t *topic) append(tx *fsm.Transaction, budget int) {
	defer t.dirty.Store(true) // only after readers can see it
	if t.cursors.Load() == 0 {
		t.window.Store(&window{})
		return
	}
	w := *t.window.Load()
	if n := len(w.items); n > 0 && w.items[n-1].Transaction.Revision+1 != tx.Revision {
		w = window{} // after a reset
	}
	item := t.index.add(tx)
	w.items, w.weight = append(w.items, item), w.weight+item.weight
	for len(w.items) > recentItems || w.weight > budget {
		w.weight -= w.items[0].weight
		w.evicted += w.items[0].weight
		w.items = w.items[1:]
	}
	if w.evicted > budget/4 { // readers may be using the array, so it cannot be cleared
		w.items, w.evicted = slices.Clone(w.items), 0
	}
	t.window.Store(&w)
}

// Reset sets a state that does not follow from the last one by applying the log. Cursors keep their positions and items stay valid,
// because the history is the same.
func (f *Feed) Reset(view fsm.View) {
	f.view.Store(&view)
	f.topics.Range(func(_, t any) bool {
		t.(*topic).window.Store(&window{})
		t.(*topic).dirty.Store(true)
		return true
	})
	f.nudge()
}

func (f *Feed) nudge() {
	select {
	case f.news <- struct{}{}:
	default:
	}
}

// Run wakes watchers until ctx ends.
func (f *Feed) Run(ctx context.Context) {
	for {
		select {
		case <-f.news:
		case <-ctx.Done():
			return
		}
		select {
		case <-time.After(min(time.Duration(f.Tell())*perWaiter, longestPause)):
		case <-ctx.Done():
			return
		}
	}
}

// Tell wakes the watchers of all registries with new transactions, once, and returns how many were waiting. A node without
// goroutines calls it instead of [Feed.Run].
func (f *Feed) Tell() (woken int64) {
	f.topics.Range(func(_, value any) bool {
		if t := value.(*topic); t.dirty.Swap(false) {
			old := t.news.Swap(newNews())
			close(old.come)
			woken += old.waiting.Load()
		}
		return true
	})
	return woken
}
