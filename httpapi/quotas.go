package httpapi

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/feed"
	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"
)

// quotas limits the load of each token on this node, so that a runaway script cannot starve other callers.
type quotas struct {
	perSecond   int
	maxInFlight int

	mu     sync.Mutex
	quotas map[uint64]*quota // by the number of the grant
	byName map[string]*quota
}

func newQuotas(perSecond, maxInFlight int) *quotas {
	return &quotas{perSecond: perSecond, maxInFlight: maxInFlight, quotas: make(map[uint64]*quota), byName: make(map[string]*quota)}
}

type quota struct {
	name     string // of the token or trust
	rate     *rate.Limiter
	share    *rate.Limiter       // paces requests while the token crowds out another
	inFlight int                 // requests that are being served
	large    chan struct{}       // holds one value for each large request, until its response is written
	slow     *semaphore.Weighted // the token's share of the places for slow queries

	peak   int // the recent maximum of inFlight; it is reset once it is older than contentionWindow
	peakAt time.Time
}

// largeAtOnce is how many large requests of one token a node serves at once: an apply, a migrate, or the dry run of a batch.
// Each can take 400 MiB of memory and minutes of processor time, and for dry runs the caller need only be allowed to read.
const largeAtOnce = 2

// A token alone may saturate the cluster. Latency grows with the requests in flight, so a token that has more than twice as
// many as another one that is writing would triple that one's latency. It then gets a hundredth of its rate. Excess
// requests are delayed, not refused, because a client that retries at once would use just as much CPU.
const (
	contentionWindow = 2 * time.Second // how long a token counts as writing
	minShare         = 200             // requests per second
	shareBurst       = 10
)

// isUnlimited reports whether the caller is anonymous and has full access. Anonymous callers with limited access share one quota.
func (c *call) isUnlimited() bool {
	return c.caller.Grant == 0 && c.may(fsm.VerbAdmin, wholeCluster) == nil
}

// enterQuota admits a request under the caller's quota, and delays it if the token is crowding out another. Unless there is
// an error, the request must call leave when it is done.
func (c *call) enterQuota() (leave func(), err error) {
	if c.isUnlimited() {
		return func() {}, nil
	}
	own, now := c.s.quotas.of(c.caller), time.Now()
	leave, err = c.s.quotas.enter(own, now)
	if !c.s.quotas.crowds(own, c.s.node.Feed(), now.Add(-contentionWindow)) {
		return leave, err
	}
	if err != nil {
		time.Sleep(100 * time.Millisecond) // slows down a client that ignores Retry-After
	} else if err = own.share.Wait(c.r.Context()); err != nil {
		leave()
	}
	return leave, err
}

// enterLarge takes one of the token's slots for large requests, and holds it until the response is written.
func (c *call) enterLarge() error {
	if c.isUnlimited() {
		return nil
	}
	large := c.s.quotas.of(c.caller).large
	select {
	case large <- struct{}{}:
		c.afterWrite = func() { <-large }
		return nil
	default:
		return tooMany("%d large requests from this token are in flight", largeAtOnce)
	}
}

// of returns the quota of the caller's token or trust, and creates it on first use.
func (q *quotas) of(who fsm.Caller) *quota {
	q.mu.Lock()
	defer q.mu.Unlock()
	own := q.quotas[who.Grant]
	if own == nil {
		own = &quota{rate: rate.NewLimiter(rate.Limit(q.perSecond), q.perSecond), large: make(chan struct{}, largeAtOnce)}
		own.slow = semaphore.NewWeighted(slowQueriesPerToken)
		own.share = rate.NewLimiter(rate.Limit(max(minShare, q.perSecond/100)), shareBurst)
		own.name, _, _ = strings.Cut(who.Actor, ":") // the actor of a trust is NAME:SUBJECT
		q.quotas[who.Grant], q.byName[own.name] = own, own
	}
	return own
}

// crowds reports whether a token has more than twice as many requests in flight on this node as one that wrote recently.
func (q *quotas) crowds(own *quota, f *feed.Feed, since time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for name := range f.Writers(since) {
		theirs := 1 // assumed for a token that writes through another node
		if other := q.byName[name]; other != nil && other.peakAt.After(since.Add(-contentionWindow)) {
			theirs = other.peak
		}
		if name != own.name && own.inFlight > 1 && own.peak > 2*theirs {
			return true
		}
	}
	return false
}

// enter counts a request as in flight until leave is called, or refuses it if own is at a limit. It also updates the peak that
// crowds compares.
func (q *quotas) enter(own *quota, now time.Time) (leave func(), err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case own.inFlight >= q.maxInFlight:
		return nil, tooMany("%d requests from this token are in flight", q.maxInFlight)
	case !own.rate.AllowN(now, 1):
		return nil, tooMany("this token made %d requests in a second", q.perSecond)
	}
	own.inFlight++
	if own.inFlight >= own.peak || now.Sub(own.peakAt) > contentionWindow {
		own.peak, own.peakAt = own.inFlight, now
	}
	return func() {
		q.mu.Lock()
		own.inFlight--
		q.mu.Unlock()
	}, nil
}

func tooMany(format string, args ...any) error {
	return &failure{code: client.CodeTooManyRequests, message: fmt.Sprintf(format, args...) + ", which is this node's limit"}
}
