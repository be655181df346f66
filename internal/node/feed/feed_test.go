package feed_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/feed"
)

const registry = "r"

// keepAllHistory is the history-keep that drops no transaction.
const keepAllHistory = 0

// A writer applies commands to a state machine and publishes the results, like a node.
type writer struct {
	t       *testing.T
	machine *fsm.Machine
	feed    *feed.Feed
	index   uint64
}

// newWriterAtRevision1 founds a cluster whose default registry has one entity, at revision 1.
func newWriterAtRevision1(t *testing.T, keep uint64) *writer { return newWriterWith(t, keep, nil) }

func newWriterWith(t *testing.T, keep uint64, store fsm.BlockStore) *writer {
	w := &writer{t: t, machine: fsm.NewWith(store)}
	w.feed = feed.New(w.machine.View())
	w.apply(
		fsm.Command{Op: fsm.Genesis{ClusterID: "c", RegistryID: registry, KeyID: "k", HistoryKeep: keep}},
		fsm.Command{Registry: registry, Op: fsm.Migrate{Source: "test", Entities: []fsm.Entity{{
			ID: "a", Type: fsm.TypeGlobal, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent, DisplayName: "A"}}}},
	)
	return w
}

func (w *writer) apply(commands ...fsm.Command) {
	w.index++
	stamp := 1_700_000_000_000 + 1000*int64(w.index) // the same if an entry is applied again
	results := w.machine.Apply(w.index, fsm.Entry{Stamp: stamp, Commands: commands})
	w.feed.Publish(w.machine.View(), results)
}

// bumpTimes commits n transactions in one entry.
func (w *writer) bumpTimes(n int) {
	commands := make([]fsm.Command, n)
	for i := range commands {
		commands[i] = fsm.Command{Registry: registry, Op: fsm.Bump{Scope: fsm.Patch, EntityID: "a"}}
	}
	w.apply(commands...)
}

// installSnapshot installs a snapshot of the current or an older state.
func (w *writer) installSnapshot(snapshot []byte) {
	m, err := fsm.Restore(bytes.NewReader(snapshot))
	if err != nil {
		w.t.Fatal(err)
	}
	w.machine, w.index = m, m.View().Index()
	w.feed.Reset(m.View())
}

func (w *writer) snapshot() []byte {
	var b bytes.Buffer
	if _, err := w.machine.View().WriteTo(&b); err != nil {
		w.t.Fatal(err)
	}
	return b.Bytes()
}

func (w *writer) openAfter(after uint64) *feed.Cursor {
	w.t.Helper()
	c := w.feed.Open(registry, after)
	w.t.Cleanup(c.Close)
	return c
}

// next waits for at least one transaction, as a watcher does.
func next(ctx context.Context, c *feed.Cursor, limit int) ([]*feed.Item, error) {
	for {
		changed := c.Changed()
		if items, err := c.Take(ctx, limit); len(items) > 0 || err != nil {
			return items, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// watched checks what a watcher receives.
type watched struct {
	after uint64
	last  fsm.Hash
}

// checkOrder checks that items are complete and in order: each contains the hash of the one before.
func (s *watched) checkOrder(items []*feed.Item) error {
	for _, i := range items {
		tx := i.Transaction
		if tx.Revision != s.after+1 || s.after > 0 && s.last != (fsm.Hash{}) && tx.PreviousHash != s.last {
			return fmt.Errorf("revision %d came after revision %d", tx.Revision, s.after)
		}
		s.after, s.last = tx.Revision, tx.Hash
	}
	return nil
}

// TestCursorsFromAnywhere checks that a cursor returns all later transactions in order, up to the last revision, 3001. That holds
// whether it starts among those that the feed has in memory, or among older ones.
func TestCursorsFromAnywhere(t *testing.T) {
	w := newWriterAtRevision1(t, keepAllHistory)
	for range 30 {
		w.bumpTimes(100)
	}
	for after := uint64(0); after < 3001; after += 97 {
		c, seen := w.openAfter(after), watched{after: after}
		for {
			items, err := c.Take(t.Context(), 64)
			if err == nil {
				err = seen.checkOrder(items)
			}
			if err != nil {
				t.Fatal(err)
			}
			if len(items) == 0 {
				break
			}
			if len(items) > 64 || c.After() != seen.after {
				t.Fatalf("%d items; the cursor is after %d, the last item was %d", len(items), c.After(), seen.after)
			}
		}
		if seen.after != 3001 {
			t.Errorf("from %d the cursor reached %d", after, seen.after)
		}
	}
}

// TestShared checks that a transaction is encoded once for all watchers.
func TestShared(t *testing.T) {
	w := newWriterAtRevision1(t, keepAllHistory)
	made := 0
	for range 3 {
		c := w.openAfter(0)
		items, err := c.Take(t.Context(), 10)
		if err != nil || len(items) != 1 {
			t.Fatalf("%d items, %v", len(items), err)
		}
		items[0].Share(func(*fsm.Transaction) any { made++; return made })
	}
	if made != 1 {
		t.Errorf("it was encoded %d times", made)
	}
}

// TestResets checks that no watcher misses a revision or sees one twice after a snapshot, even an older one.
func TestResets(t *testing.T) {
	w := newWriterAtRevision1(t, keepAllHistory)
	early, c := w.snapshot(), w.openAfter(0)
	var seen watched
	wantSeenUpTo := func(want uint64) {
		t.Helper()
		for more := true; more; {
			items, err := c.Take(t.Context(), 1000)
			if err = errors.Join(err, seen.checkOrder(items)); err != nil {
				t.Fatal(err)
			}
			more = len(items) > 0
		}
		if seen.after != want {
			t.Fatalf("seen up to %d, want %d", seen.after, want)
		}
	}
	commitRevisions := func(from, to uint64) { // one entry for each revision
		for r := from; r <= to; r++ {
			w.bumpTimes(1)
		}
	}
	commitRevisions(2, 11)
	wantSeenUpTo(11)
	w.installSnapshot(early) // this node is at revision 1 again
	wantSeenUpTo(11)
	commitRevisions(2, 6) // nothing new for the cursor
	wantSeenUpTo(11)
	commitRevisions(7, 16)
	wantSeenUpTo(16)
	w.bumpTimes(3)
	w.installSnapshot(w.snapshot())
	w.bumpTimes(2)
	wantSeenUpTo(21)
}

// TestCompacted checks that a cursor gets ErrCompacted if the history no longer has its next revision.
func TestCompacted(t *testing.T) {
	// The history keeps 10 transactions, and the cursor falls 2000 behind.
	w := newWriterAtRevision1(t, 10)
	c := w.openAfter(1)
	w.bumpTimes(2000)
	w.installSnapshot(w.snapshot()) // otherwise some would still be in memory
	if _, err := c.Take(t.Context(), 1); !errors.Is(err, feed.ErrCompacted) {
		t.Errorf("a cursor before the history returned %v", err)
	}

	// A cursor just before the oldest revision still works.
	r, _ := w.machine.View().Registry(registry)
	late := w.openAfter(r.OldestRevision() - 1)
	if items, err := late.Take(t.Context(), 1); err != nil || len(items) != 1 || items[0].Transaction.Revision != r.OldestRevision() {
		t.Errorf("the oldest revision returned %v, %v", items, err)
	}
}

// TestFutureRegistry checks that a cursor on a registry that the node does not have yet gets no error, and later gets the
// transaction that creates the registry.
func TestFutureRegistry(t *testing.T) {
	w := newWriterAtRevision1(t, keepAllHistory)
	c := w.feed.Open("late", 0)
	defer c.Close()
	if items, err := c.Take(t.Context(), 1); len(items) != 0 || err != nil {
		t.Errorf("before it exists: %v, %v", items, err)
	}
	w.apply(fsm.Command{Registry: "late", Op: fsm.Put{Entity: fsm.Entity{
		ID: "b", Type: fsm.TypeGlobal, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent, DisplayName: "B"}}})
	if items, err := c.Take(t.Context(), 1); len(items) != 1 || err != nil {
		t.Errorf("once it exists: %v, %v", items, err)
	}
}

// TestOldTransactionsAreShared checks that old transactions are encoded once if many watchers return together.
func TestOldTransactionsAreShared(t *testing.T) {
	w := newWriterAtRevision1(t, keepAllHistory)
	for range 30 {
		w.bumpTimes(100)
	}
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // what the fastest cursor has passed could be collected
	var made atomic.Int64
	var group sync.WaitGroup
	for i := range 20 {
		c := w.openAfter(uint64(i))
		group.Go(func() {
			for {
				items, err := c.Take(t.Context(), 50)
				if err != nil {
					t.Error(err)
				}
				if len(items) == 0 {
					return
				}
				for _, item := range items {
					item.Share(func(*fsm.Transaction) any { return made.Add(1) })
				}
			}
		})
	}
	group.Wait()
	if n := made.Load(); n != 3001 {
		t.Errorf("%d events were encoded for 3001 transactions and 20 cursors", n)
	}
}

// TestFirstWatcher checks that the first watcher gets the transactions from before it came, and that later
// watchers share one copy of a new transaction.
func TestFirstWatcher(t *testing.T) {
	w := newWriterAtRevision1(t, keepAllHistory)
	w.bumpTimes(10)
	c := w.openAfter(1)
	if items, err := c.Take(t.Context(), 20); len(items) != 10 || err != nil {
		t.Errorf("got %d older transactions, %v", len(items), err)
	}
	w.bumpTimes(1)
	first, err := w.openAfter(11).Take(t.Context(), 1)
	second, err2 := w.openAfter(11).Take(t.Context(), 1)
	if err != nil || err2 != nil || first[0] != second[0] {
		t.Errorf("two watchers do not share a transaction; %v, %v", err, err2)
	}
}

// TestWaiting checks that a transaction wakes the watchers of its registry and no others, and that the context ends
// the wait.
func TestWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWriterAtRevision1(t, keepAllHistory)
		w.apply(fsm.Command{Registry: "other", Op: fsm.Put{Entity: fsm.Entity{
			ID: "b", Type: fsm.TypeGlobal, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent, DisplayName: "B"}}})
		ctx, cancel := context.WithCancel(t.Context())
		go w.feed.Run(ctx)
		other := w.feed.Open("other", 1)
		defer other.Close()
		synctest.Wait()
		quiet := other.Changed()
		got := make(chan int)
		for range 10 {
			c := w.openAfter(1)
			go func() {
				items, _ := next(ctx, c, 100)
				got <- len(items)
			}()
		}
		future := w.openAfter(100)
		go func() {
			items, err := next(ctx, future, 1)
			if len(items) != 0 || !errors.Is(err, context.Canceled) {
				t.Errorf("a cursor after a future revision returned %v, %v", items, err)
			}
			got <- 0
		}()
		synctest.Wait()
		w.bumpTimes(3)
		for range 10 {
			if n := <-got; n != 3 {
				t.Errorf("a waiting cursor returned %d transactions", n)
			}
		}
		select {
		case <-quiet:
			t.Error("a transaction of another registry woke the watchers")
		default:
		}
		cancel()
		<-got
	})
}

// TestPace checks that many watchers are woken less often than there are transactions, and get all of them.
func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const watchers, bumps = 1000, 200
		w := newWriterAtRevision1(t, keepAllHistory)
		ctx, cancel := context.WithCancel(t.Context())
		var group, watching sync.WaitGroup
		group.Go(func() { w.feed.Run(ctx) })
		rounds := make([]int, watchers)
		for i := range watchers {
			c := w.openAfter(1)
			watching.Go(func() {
				for c.After() < 1+bumps {
					if _, err := next(ctx, c, 1000); err != nil {
						t.Error(err)
						return
					}
					rounds[i]++
				}
			})
		}
		for range bumps {
			w.bumpTimes(1)
			<-time.After(time.Millisecond)
		}
		watching.Wait()
		cancel()
		group.Wait()
		for _, n := range rounds {
			if n > bumps/5 {
				t.Fatalf("a watcher was woken %d times for %d transactions", n, bumps)
			}
		}
	})
}

// TestBusyWatchersDoNotCount checks that watchers that do not wait, because their clients are stuck, do not slow the
// others down.
//
// The feed paces itself by the number of waiting watchers, which Tell returns. A cursor waits once it has called Changed, and only
// one of these six does.
func TestBusyWatchersDoNotCount(t *testing.T) {
	w := newWriterAtRevision1(t, keepAllHistory)
	for range 5 {
		w.openAfter(1)
	}
	waiting := w.openAfter(1)
	for round := range 3 {
		waiting.Changed()
		waiting.Changed() // counts once
		w.bumpTimes(1)
		if n := w.feed.Tell(); n != 1 {
			t.Errorf("round %d: %d were woken, want 1", round, n)
		}
	}
	w.bumpTimes(1)
	if n := w.feed.Tell(); n != 0 {
		t.Errorf("%d were woken, want 0", n)
	}
}

// TestHammer checks that watchers get every transaction once and in order while they reconnect at random, and snapshots are
// installed. It is most useful with the race detector.
func TestHammer(t *testing.T) {
	w := newWriterAtRevision1(t, keepAllHistory)
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	group.Go(func() { w.feed.Run(ctx) })
	const last = 3001
	var watchers sync.WaitGroup
	for id := range 16 {
		watchers.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(id)))
			seen := watched{after: random.Uint64N(500)}
			for seen.after < last {
				c := w.feed.Open(registry, seen.after)
				for range random.IntN(20) {
					if seen.after >= last {
						break
					}
					items, err := next(ctx, c, 1+random.IntN(50))
					if err == nil {
						err = seen.checkOrder(items)
					}
					if err != nil {
						t.Error(err)
						break
					}
				}
				c.Close()
			}
		})
	}
	random := rand.New(rand.NewPCG(1, 99))
	for left := last - 1; left > 0; {
		n := min(1+random.IntN(40), left)
		w.bumpTimes(n)
		left -= n
		if random.IntN(20) == 0 {
			w.installSnapshot(w.snapshot())
		}
	}
	watchers.Wait()
	cancel()
	group.Wait()
}
