package cluster

import (
	"testing"
	"time"
	"unsafe"

	"github.com/tesd/tesd/fsm"
)

// withWallClockOff is what time.Now would have returned at t had the time of day been off by so much then: the
// monotonic clock, which is right, is not changed. Of package time it knows where a time that has a
// monotonic part keeps its seconds, in the same bits since Go 1.9.
func withWallClockOff(t time.Time, off time.Duration) time.Time {
	const secondsAt = 30
	wall := (*uint64)(unsafe.Pointer(&t))
	*wall += uint64(off/time.Second) << secondsAt
	return t
}

// TestSnapshotRetryByTheMonotonicClock checks that a failed snapshot is retried after exactly snapshotRetry, even if the
// wall clock was a year off when it failed.
func TestSnapshotRetryByTheMonotonicClock(t *testing.T) {
	const year = 365 * 24 * time.Hour
	began := time.Now()
	for _, off := range []time.Duration{0, year, -year} {
		failed := withWallClockOff(began, off)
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

// TestTrailing checks that a snapshot leaves all new entries in the log, and enough old ones for slow followers. New entries
// are those since the previous snapshot. The margin of old ones is limited by trailingEntries and by trailingBytes (32 MiB).
// A snapshot that comes before the new entries weigh snapshotBytes (64 MiB) keeps more.
func TestTrailing(t *testing.T) {
	// A shape has the number of old entries, the number of new ones, and the weight of the new ones.
	for _, c := range []struct {
		name string
		log  logShape
		want uint64
	}{
		{"small entries have a margin by number", logShape{1_000_000, 1_000_000, 64 << 20}, 1_000_000 + trailingEntries},
		// The margin has room for 128 entries of 256 KiB.
		{"large entries have a margin by size", logShape{256, 256, 64 << 20}, 256 + 128},
		{"one huge entry", logShape{1000, 1, 200 << 20}, 1},
		// The old entries may weigh 2 * (64 - 16) MiB, which is 24,576 entries of 4 KiB.
		{"an early snapshot keeps old entries of 96 MiB", logShape{20_000, 4096, 16 << 20}, 4096 + trailingEntries + 24_576},
		// The old entries are assumed to weigh 126 MiB and may weigh 124 MiB, so 124/126 of them stay.
		{"a few heavy entries do not displace many light ones", logShape{127_000, 2, 2 << 20}, 2 + 124_984},
	} {
		if got := c.log.trailing(snapshotBytes, trailingEntries); got != c.want {
			t.Errorf("%s: %+v keeps %d entries, want %d", c.name, c.log, got, c.want)
		}
	}
}

// TestWeighWork checks that pins, the steps of a release and the entities of an apply count toward the next snapshot, even
// if they change no version. A plain bump has no such extra weight.
func TestWeighWork(t *testing.T) {
	one := make([]fsm.Change, 1)
	for _, c := range []struct {
		name string
		op   fsm.Op
		made *fsm.Transaction
		want int64
	}{
		{"a plain bump", fsm.Bump{}, &fsm.Transaction{Kind: fsm.KindBump, Changes: one}, 0},
		{"a bump with pins", fsm.Bump{Contents: new(make(fsm.Contents, 100))}, &fsm.Transaction{Kind: fsm.KindBump, Changes: one}, 100 * changeWeight},
		{"a reservation", fsm.Reserve{}, &fsm.Transaction{Kind: fsm.KindReserve, Reserved: one}, stepWeight + changeWeight},
		{"a commit", fsm.Commit{}, &fsm.Transaction{Kind: fsm.KindCommit, Changes: one}, stepWeight},
		{"an apply that changes nothing", fsm.Apply{Entities: make([]fsm.Entity, 100)}, nil, 100 * changeWeight},
	} {
		if got := weighWork([]fsm.Command{{Op: c.op}}, []fsm.Result{{Transaction: c.made}}); got != c.want {
			t.Errorf("%s weighs %d, want %d", c.name, got, c.want)
		}
	}
}

// TestQuietNodeTakesAnEarlySnapshot checks that a large state does not mean a long replay, unless snapshots would cost too
// much. An early snapshot needs a log that weighs more than snapshotBytes (64 MiB). At earlySnapshotRate (2 MiB/s), a node
// may write one of 2 GiB about every 17 minutes.
func TestQuietNodeTakesAnEarlySnapshot(t *testing.T) {
	for _, c := range []struct {
		name   string
		age    time.Duration // of a snapshot of 2 GiB
		weight int64
		want   bool
	}{
		{name: "a young snapshot", age: 16 * time.Minute, weight: 65 << 20, want: false},
		{name: "an old snapshot", age: 18 * time.Minute, weight: 65 << 20, want: true},
		{name: "little to replay", age: time.Hour, weight: 64 << 20, want: false},
		{name: "a log that outweighs a young snapshot", weight: 3 << 30, want: true},
	} {
		s := snapshots{minWeight: snapshotBytes}
		s.noteInstalled(2 << 30)
		s.storedAt.Store(new(time.Now().Add(-c.age)))
		s.workWeight.Store(c.weight)
		if got := s.isDue(); got != c.want {
			t.Errorf("%s: isDue() = %t, want %t", c.name, got, c.want)
		}
	}
}

// TestEarlySnapshotsKeepTheLog checks that frequent snapshots leave absent followers at least as many entries as rare ones.
func TestEarlySnapshotsKeepTheLog(t *testing.T) {
	const stateSize, weightOfEntry = 1 << 30, 4 << 10
	keptWithSnapshotsEvery := func(weight int64) (kept uint64) {
		for range 100 {
			log := logShape{oldEntries: kept, newEntries: uint64(weight / weightOfEntry), newWeight: weight}
			kept = min(log.oldEntries+log.newEntries, log.trailing(stateSize, trailingEntries))
		}
		return kept
	}
	if early, late := keptWithSnapshotsEvery(snapshotBytes), keptWithSnapshotsEvery(stateSize); early < late {
		t.Errorf("early snapshots keep %d entries, want at least the %d of late ones", early, late)
	}
}
