package feed

import (
	"iter"
	"strings"
	"time"

	"github.com/tesd/tesd/fsm"
)

// writers holds the last distinct tokens that allocated versions, the latest first.
type writers [8]struct {
	token string
	at    time.Time
}

func (w *writers) note(t *fsm.Transaction, now time.Time) {
	if t.Kind != fsm.KindBump && t.Kind != fsm.KindBatch && t.Kind != fsm.KindReserve {
		return
	}
	token, _, _ := strings.Cut(t.Actor, ":") // the actor of a trust is NAME:SUBJECT
	i := 0
	for i < len(w)-1 && w[i].token != token {
		i++
	}
	copy(w[1:], w[:i])
	w[0].token, w[0].at = token, now
}

// Writers yields the names of the last few tokens and trusts whose bumps or reservations this node applied after a time,
// whichever node served the request.
func (f *Feed) Writers(after time.Time) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, w := range f.writers.Load() {
			if !w.at.After(after) || !yield(w.token) {
				return
			}
		}
	}
}
