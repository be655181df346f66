package disk_test

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
)

// countedLog counts the reads that reach it, and fails writes with err.
type countedLog struct {
	raft.LogStore
	reads int
	err   error
}

func (l *countedLog) GetLog(index uint64, entry *raft.Log) error {
	l.reads++
	return l.LogStore.GetLog(index, entry)
}

func (l *countedLog) StoreLogs(entries []*raft.Log) error {
	if l.err != nil {
		return l.err
	}
	return l.LogStore.StoreLogs(entries)
}

// TestLogCacheIsBounded checks that the cache keeps at most 128 entries and 8 MiB, but always one entry.
func TestLogCacheIsBounded(t *testing.T) {
	const stored = 200
	for size, want := range map[int]int{100: 128, 1 << 20: 8, 9 << 20: 1} {
		store := &countedLog{LogStore: raft.NewInmemStore()}
		cache := disk.CacheLog(store)
		data := make([]byte, size)
		for index := uint64(1); index <= stored; index++ {
			if err := cache.StoreLog(&raft.Log{Index: index, Data: data}); err != nil {
				t.Fatal(err)
			}
		}

		// Each read that does not reach the store was served by the cache.
		for index := uint64(1); index <= stored; index++ {
			if err := cache.GetLog(index, new(raft.Log)); err != nil {
				t.Fatal(err)
			}
		}
		if got := stored - store.reads; got != want {
			t.Errorf("the cache kept %d entries of %d bytes, want %d", got, size, want)
		}
	}
}

// TestLogCacheAgreesWithItsStore checks that the cache returns what its store has, after random writes, overwrites,
// deletions and failed writes.
func TestLogCacheAgreesWithItsStore(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	store := &countedLog{LogStore: raft.NewInmemStore()}
	cache := disk.CacheLog(store)
	next := uint64(1)
	for step := range uint64(2000) {
		store.err = nil
		switch random.IntN(10) {
		case 0: // leave a gap, or overwrite entries
			next = 1 + random.Uint64N(20)
		case 1:
			if err := cache.DeleteRange(random.Uint64N(next), next); err != nil {
				t.Fatal(err)
			}
		case 2:
			store.err = errors.New("the disk has failed")
		}
		err := cache.StoreLogs([]*raft.Log{{Index: next, Term: step}, {Index: next + 1, Term: step}})
		if !errors.Is(err, store.err) {
			t.Fatalf("step %d: storing returned %v, want %v", step, err, store.err)
		}
		next += 2
		for index := range next + 2 {
			var got, want raft.Log
			gotErr, wantErr := cache.GetLog(index, &got), store.GetLog(index, &want)
			if !errors.Is(gotErr, wantErr) || got.Index != want.Index || got.Term != want.Term {
				t.Fatalf("step %d: entry %d is %+v (%v), want %+v (%v)", step, index, got, gotErr, want, wantErr)
			}
		}
	}
}
