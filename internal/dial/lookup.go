package dial

import (
	"context"
	"net"
	"sync"
	"time"
)

// askAgainAfter is when a [Resolver] repeats a query. Package net would wait for five seconds.
const askAgainAfter = time.Second

// A Resolver looks up hosts for one client. The zero value is ready for concurrent use.
type Resolver struct {
	mu       sync.Mutex
	repeater *net.Resolver // see currentRepeater
	created  time.Time     // of repeater
}

// Lookup returns the IP addresses that [net.DefaultResolver] has for a host.
//
// A lost query looks like a slow name server. So Lookup keeps waiting for its first query, and also
// asks again every second. Only the first query can make it fail.
func (r *Resolver) Lookup(ctx context.Context, host string) ([]string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type answer struct {
		ips []string
		err error
	}
	answers := make(chan answer, 1)
	offer := func(ips []string, err error) {
		select {
		case answers <- answer{ips: ips, err: err}:
		default: // another query was faster
		}
	}
	askAgain := func() {
		if ips, err := resolve(ctx, r.currentRepeater(), host); err == nil {
			offer(ips, nil)
		}
	}

	go func() { offer(resolve(ctx, net.DefaultResolver, host)) }()
	for {
		select {
		case a := <-answers:
			return a.ips, a.err
		case <-time.After(askAgainAfter):
			go askAgain()
		}
	}
}

// currentRepeater returns a resolver that has no query older than askAgainAfter. All repeats share
// it, so a slow name server gets one of them a second, however many dials are waiting.
func (r *Resolver) currentRepeater() *net.Resolver {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.created) >= askAgainAfter {
		r.repeater = copyOfDefault()
		r.created = time.Now()
	}
	return r.repeater
}

// LookupAlone looks up a host once, without waiting for any earlier query.
func LookupAlone(ctx context.Context, host string) ([]string, error) {
	return resolve(ctx, copyOfDefault(), host)
}

// copyOfDefault returns a resolver with the settings of [net.DefaultResolver], but not its queries.
// A resolver lets concurrent lookups of one name share a query, even if that query hangs.
func copyOfDefault() *net.Resolver {
	var own net.Resolver
	if standard := net.DefaultResolver; standard != nil { // nil is a valid resolver
		own.PreferGo = standard.PreferGo
		own.StrictErrors = standard.StrictErrors
		own.Dial = standard.Dial
	}
	return &own
}

func resolve(ctx context.Context, resolver *net.Resolver, host string) ([]string, error) {
	found, err := resolver.LookupIPAddr(ctx, host)
	var ips []string
	for _, ip := range found {
		ips = append(ips, ip.String())
	}
	return ips, err
}
