package feed

import (
	"strings"
	"time"

	"github.com/tesd/tesd/fsm"
)

// writers holds the last two distinct tokens that allocated versions, the latest first.
type writers [2]struct {
	token string
	at    time.Time
}

func (w *writers) note(t *fsm.Transaction, now time.Time) {
	if t.Kind != fsm.KindBump && t.Kind != fsm.KindBatch && t.Kind != fsm.KindReserve {
		return
	}
	if token := tokenOf(t.Actor); token != w[0].token {
		w[1], w[0].token = w[0], token
	}
	w[0].at = now
}

// tokenOf returns the name of an actor's token or trust.
func tokenOf(actor string) string {
	name, _, _ := strings.Cut(actor, ":")
	return name
}

// LastOtherWriter returns when this node last applied a bump or a reservation of a token other than the actor's,
// whichever node served the request. The time is zero if there was none.
func (f *Feed) LastOtherWriter(actor string) time.Time {
	w := f.writers.Load()
	if w[0].token == tokenOf(actor) {
		return w[1].at
	}
	return w[0].at
}
