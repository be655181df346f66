package feed_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"weak"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/feed"
)

// applyLarge commits a transaction of more than a megabyte, which weighs too much for the window.
func (w *writer) applyLarge() {
	entities := make([]fsm.Entity, 300)
	for i := range entities {
		entities[i] = fsm.Entity{
			ID: fmt.Sprint("e", i), Type: fsm.TypeGlobal, CurrentVersion: "1.0.0", UpdateStrategy: fsm.Independent,
			DisplayName: strings.Repeat("x", 4000),
		}
	}
	w.apply(fsm.Command{Op: fsm.Upgrade{Level: fsm.MaxLevel}})
	w.apply(fsm.Command{Registry: registry, Op: fsm.Apply{Entities: entities}})
}

func (w *writer) takeOne(c *feed.Cursor) *feed.Item {
	w.t.Helper()
	items, err := c.Take(w.t.Context(), 1)
	if len(items) != 1 {
		w.t.Fatalf("after revision %d came %d transactions and the error %v, want one", c.After(), len(items), err)
	}
	return items[0]
}

// TestLifeOfALargeItem checks that a transaction is shared for as long as a cursor has it, even across a snapshot, and no longer.
func TestLifeOfALargeItem(t *testing.T) {
	const historyKeep = 1
	w := newWriterAtRevision1(t, historyKeep)
	first, second := w.openAfter(1), w.openAfter(1)
	w.applyLarge()
	runtime.GC()
	item := weak.Make(w.takeOne(first))

	w.installSnapshot(w.snapshot())
	runtime.GC()
	if w.takeOne(second) != item.Value() {
		t.Error("the second cursor got a copy of its own")
	}

	first.Take(t.Context(), 1)
	second.Take(t.Context(), 1)
	runtime.GC()
	if item.Value() != nil {
		t.Error("the transaction is still in memory after both cursors have moved on")
	}
}

// TestItemsDoNotKeepTheirBlock checks that small transactions cost little even if they are stored beside a large one.
func TestItemsDoNotKeepTheirBlock(t *testing.T) {
	w := newWriterAtRevision1(t, keepAllHistory)
	w.bumpTimes(20)
	w.applyLarge()
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	before := heap()

	for after := range uint64(20) {
		w.takeOne(w.openAfter(after))
	}

	// The large transaction has more than 1 MiB, so even one retained block would exceed this bound.
	if grown := heap() - before; grown > 500<<10 {
		t.Errorf("20 small transactions take %d KiB, want less than 500", grown>>10)
	}
	runtime.KeepAlive(w)
}

// TestItemsKnowAllFields fails when a transaction gains a field, which could keep a block alive unless newItem copies it.
func TestItemsKnowAllFields(t *testing.T) {
	if reflect.TypeFor[fsm.Transaction]().NumField() != 16 || reflect.TypeFor[fsm.Change]().NumField() != 6 {
		t.Error("the fields of fsm.Transaction or fsm.Change have changed; update newItem, and then this test")
	}
}

// A gatedStore lets each read of a block wait for its result.
type gatedStore chan error

type gatedBlock struct {
	data []byte
	gate gatedStore
}

func (s gatedStore) Put(data []byte) (fsm.StoredBlock, bool) {
	return gatedBlock{bytes.Clone(data), s}, true
}

func (b gatedBlock) Read() ([]byte, error) { return b.data, <-b.gate }

// TestWaitingForAnotherRead checks that cursors which need the same old transactions wait for one read from the disk. A waiting
// cursor can give up, and a failed read is an error only for the cursor that made it. Each read blocks until the test sends its
// result.
func TestWaitingForAnotherRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := make(gatedStore)
		w := newWriterWith(t, keepAllHistory, disk)
		w.bumpTimes(300)
		take := func(ctx context.Context) <-chan error {
			c, done := w.openAfter(0), make(chan error, 1)
			go func() {
				_, err := c.Take(ctx, 1)
				done <- err
			}()
			synctest.Wait()
			return done
		}
		impatient, giveUp := context.WithCancel(t.Context())
		reader, leaver, second, third := take(t.Context()), take(impatient), take(t.Context()), take(t.Context())

		// A cursor that is nearly up to date does not wait. Otherwise, the test would deadlock here.
		w.takeOne(w.openAfter(300))

		giveUp()
		if err := <-leaver; !errors.Is(err, context.Canceled) {
			t.Errorf("the cursor that gave up got %v, want its context's error", err)
		}

		disk <- errors.New("a bad sector")
		if err := <-reader; err == nil {
			t.Error("the cursor whose read failed got no error")
		}

		// One more read serves both remaining cursors.
		disk <- nil
		if err := errors.Join(<-second, <-third); err != nil {
			t.Errorf("the cursors behind the failed read got %v", err)
		}
	})
}

// TestTakeFromTheWindowAllocatesNothing checks that an event causes no garbage for each cursor. With thousands of watchers, that
// garbage would set a node's peak memory.
func TestTakeFromTheWindowAllocatesNothing(t *testing.T) {
	const runs = 10
	w := newWriterAtRevision1(t, keepAllHistory)
	c := w.openAfter(1)
	w.bumpTimes(runs + 1) // AllocsPerRun warms up with one more call

	allocations := testing.AllocsPerRun(runs, func() { w.takeOne(c) })

	if allocations != 0 {
		t.Errorf("taking a transaction allocates %v times, want 0", allocations)
	}
}

// TestLongWaitForAnotherRead checks that Take returns to its caller, which has pongs to send, while another cursor's read hangs.
func TestLongWaitForAnotherRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := make(gatedStore)
		w := newWriterWith(t, keepAllHistory, disk)
		w.bumpTimes(300)
		reader, waiter := w.openAfter(0), w.openAfter(0)
		go reader.Take(t.Context(), 1)
		synctest.Wait()

		items, err := waiter.Take(t.Context(), 1)

		if len(items) != 0 || err != nil || waiter.Blocked() == nil {
			t.Errorf("got %d transactions and the error %v, want a blocked cursor", len(items), err)
		}
		disk <- nil
		synctest.Wait() // until the reader has finished
		<-waiter.Blocked()
		w.takeOne(waiter)
	})
}
