package httpapi

import (
	"fmt"
	"sync"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"golang.org/x/time/rate"
)

// quotas limits the load of each token on this node, so that a runaway script cannot starve other callers.
type quotas struct {
	perSecond int
	atOnce    int

	mu     sync.Mutex
	quotas map[uint64]*quota // by the number of the grant
}

type quota struct {
	rate   *rate.Limiter
	atOnce int           // requests that are being served
	large  chan struct{} // holds one value for each large request, until its response is written
}

// largeAtOnce is how many large requests of one token a node serves at once: an apply, a migrate, or the dry run of a batch.
// Each can take 400 MiB of memory and minutes of processor time, and for dry runs the caller need only be allowed to read.
const largeAtOnce = 2

// isUnlimited reports whether the caller has no token and needs none. All others without a token share one quota.
func (c *call) isUnlimited() bool { return c.caller.Grant == 0 && c.may(fsm.VerbAdmin, "") == nil }

// enter admits a request, which must call leave when it is done.
func (c *call) enter() (leave func(), err error) {
	if c.isUnlimited() {
		return func() {}, nil
	}
	return c.s.quotas.enter(c.caller)
}

// enterLarge admits a large request.
func (c *call) enterLarge() error {
	if c.isUnlimited() {
		return nil
	}
	large := c.s.quotas.of(c.caller).large
	select {
	case large <- struct{}{}:
		c.written = func() { <-large }
		return nil
	default:
		return tooMany("%d large requests of this token are in flight", largeAtOnce)
	}
}

func (q *quotas) of(who fsm.Caller) *quota {
	q.mu.Lock()
	defer q.mu.Unlock()
	own := q.quotas[who.Grant]
	if own == nil {
		own = &quota{rate: rate.NewLimiter(rate.Limit(q.perSecond), q.perSecond), large: make(chan struct{}, largeAtOnce)}
		q.quotas[who.Grant] = own
	}
	return own
}

func (q *quotas) enter(who fsm.Caller) (leave func(), err error) {
	own := q.of(who)
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case own.atOnce >= q.atOnce:
		return nil, tooMany("%d requests of this token are in flight", q.atOnce)
	case !own.rate.Allow():
		return nil, tooMany("this token made %d requests in a second", q.perSecond)
	}
	own.atOnce++
	return func() {
		q.mu.Lock()
		own.atOnce--
		q.mu.Unlock()
	}, nil
}

func tooMany(format string, args ...any) error {
	return &failure{code: client.CodeTooManyRequests, message: fmt.Sprintf(format, args...) + ", which is this node's limit"}
}
