package cluster

import (
	"testing"
	"time"
	"unsafe"
)

// misread is what time.Now would have returned at t had the time of day been off by so much then: the
// monotonic clock, which is right, is not changed. Of package time it knows where a time that has a
// monotonic part keeps its seconds, in the same bits since Go 1.9.
func misread(t time.Time, off time.Duration) time.Time {
	const secondsAt = 30
	wall := (*uint64)(unsafe.Pointer(&t))
	*wall += uint64(off/time.Second) << secondsAt
	return t
}

// TestSnapshotRetryByTheMonotonicClock has a snapshot fail while the time of day is wrong.
func TestSnapshotRetryByTheMonotonicClock(t *testing.T) {
	const year = 365 * 24 * time.Hour
	began := time.Now()
	for _, off := range []time.Duration{0, year, -year} {
		failed := misread(began, off)
		if told := failed.Round(0).Sub(began.Round(0)); told != off || failed.Sub(began) != 0 {
			t.Fatalf("a time that should be off by %v is by %v", off, told)
		}
		var taker snapshots
		if taker.failedRecently(began) {
			t.Error("it waits, although nothing has failed")
		}
		taker.failed.Store(&failed)
		if !taker.failedRecently(began.Add(snapshotRetry - 1)) {
			t.Errorf("off by %v, it tries again too early", off)
		}
		if taker.failedRecently(began.Add(snapshotRetry)) {
			t.Errorf("off by %v, it does not try again", off)
		}
	}
}

func TestTrailing(t *testing.T) {
	for _, c := range []struct {
		entries uint64
		bytes   int64
		want    uint64
	}{
		{0, 0, trailingEntries},
		{1_000_000, 64 << 20, 1_000_000 + trailingEntries}, // small entries: by number
		{256, 64 << 20, 256 + 128},                         // large ones: by size
		{1, 200 << 20, 1},
	} {
		if got := trailing(c.entries, c.bytes, trailingEntries); got != c.want {
			t.Errorf("after %d entries of %d bytes the log keeps %d, want %d", c.entries, c.bytes, got, c.want)
		}
	}
}
