package client

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"
)

// A slow response means either a stalled node or a busy cluster. Sending the request again helps in the first case and
// hurts in the second, so the client tells them apart with /livez, which a node answers without the cluster.
const (
	probeAfter = 150 * time.Millisecond // how long an attempt waits before the first probe
	probeGrace = 100 * time.Millisecond // how long a probe may take before it counts as slow
)

// probe returns the headers of an endpoint's /livez, or nil if the request fails.
func (c *Client) probe(ctx context.Context, endpoint string) http.Header {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint+"/livez", nil)
	if err != nil {
		return nil
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, 4<<10) // so that the connection can be reused
	return resp.Header
}

// stalled reports whether an endpoint ignores a probe that another one answers. A probe that fails is no stall: a node
// that is shutting down refuses connections, but finishes its requests.
func (c *Client) stalled(ctx context.Context, endpoint string) bool {
	ctx, cancel := context.WithCancel(ctx)
	var probes sync.WaitGroup
	defer probes.Wait()
	defer cancel()
	probes.Go(func() {
		c.probe(ctx, endpoint)
		cancel()
	})
	overtaken := make(chan struct{}, len(c.endpoints))
	for _, other := range c.endpoints {
		probes.Go(func() {
			if other == endpoint || pause(ctx, probeGrace) != nil {
				return
			}
			// The margin grows with the other's latency, in case this machine or its link is what is slow.
			start := time.Now()
			if c.probe(ctx, other).Get(mark) != "" && pause(ctx, probeGrace+time.Since(start)) == nil {
				overtaken <- struct{}{}
			}
		})
	}
	select {
	case <-overtaken:
		return true
	case <-ctx.Done():
		return false
	}
}

// onStall probes an endpoint at growing intervals until stop is called, and calls abort if it has stalled.
func (c *Client) onStall(ctx context.Context, endpoint string, abort func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	finished := make(chan struct{})
	timer := time.AfterFunc(probeAfter, func() {
		defer close(finished)
		for wait := 4 * probeAfter; !c.stalled(ctx, endpoint); wait *= 2 {
			if pause(ctx, wait) != nil {
				return
			}
		}
		abort()
	})
	return func() {
		if cancel(); !timer.Stop() {
			<-finished
		}
	}
}

// openOrSkip is like open, but calls abort, which must cancel ctx, if the endpoint has stalled. A request that is unsafe
// or expensive to repeat is sent only after the probe, and is not aborted.
func (c *Client) openOrSkip(ctx context.Context, endpoint string, call *call, abort func()) (*http.Response, *Error) {
	if !call.membership && len(call.body) < largeBody {
		defer c.onStall(ctx, endpoint, abort)()
	} else if start := time.Now(); c.stalled(ctx, endpoint) || ctx.Err() != nil {
		abort()
		return nil, call.broken(ctx, endpoint, start, ctx.Err(), OutcomeNotApplied)
	}
	return c.open(ctx, endpoint, call)
}
