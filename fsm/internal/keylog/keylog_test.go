package keylog_test

import (
	"testing"

	"github.com/tesd/tesd/fsm/internal/keylog"
)

// TestLog checks that a log keeps its last 5,000 of about 20,000 entries intact, and that an early copy is not changed
// by later writes. Every third entry has a saved result.
func TestLog(t *testing.T) {
	const first, end, kept = 7, 20_000, 5000
	log := keylog.StartAt[uint64](first)
	var early keylog.Log[uint64]
	for n := uint64(first); n < end; n++ {
		entry := keylog.Entry[uint64]{Revision: n}
		if n%3 == 0 {
			entry.Saved = new(n)
		}
		log.Append(entry)
		if log.Len() > kept {
			log.Pop()
		}
		if n == 4999 {
			early = log
		}
	}
	check := func(l *keylog.Log[uint64], oldest, end uint64) {
		if l.Oldest() != oldest || l.End() != end {
			t.Fatalf("the log has the entries from %d to %d, want %d to %d", l.Oldest(), l.End(), oldest, end)
		}
		for n := oldest; n < end; n++ {
			e := l.At(n)
			if e.Revision != n || (e.Saved != nil) != (n%3 == 0) || e.Saved != nil && *e.Saved != n {
				t.Fatalf("entry %d is %+v", n, e)
			}
		}
	}
	check(&log, end-kept, end)
	check(&early, first, 5000)
}
