package client

import (
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

// A slow response means either a stalled node or a busy cluster. Sending the request again helps in the first case and
// hurts in the second, so the client tells them apart with /livez, which a node answers without the cluster.
const (
	probeAfter = 150 * time.Millisecond // how long an attempt waits before the first probe
	probeGrace = 100 * time.Millisecond // how long a probe may take before it counts as slow
	probeAgain = 500 * time.Millisecond // how soon another endpoint that is down is asked again
)

// probe asks whether an endpoint is alive, and returns the header of the response. It is nil if the request fails.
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
	io.CopyN(io.Discard, resp.Body, 4<<10) // so that the connection can be used again
	return resp.Header
}

// isAlive reports whether tesd answers at an endpoint.
func (c *Client) isAlive(ctx context.Context, endpoint string) bool {
	return c.probe(ctx, endpoint).Get(requestIDHeader) != ""
}

// stalled reports whether an endpoint ignores a probe that another one answers. A probe that fails is not a stall: a node
// that is shutting down refuses connections, but finishes its requests.
func (c *Client) stalled(ctx context.Context, endpoint string) bool {
	ctx, cancel := context.WithCancel(ctx)
	var probes sync.WaitGroup
	defer probes.Wait()
	defer cancel()
	probes.Go(func() {
		c.isAlive(ctx, endpoint)
		cancel() // any result shows that the endpoint has not stalled
	})
	overtaken := make(chan struct{}, len(c.endpoints))
	for _, other := range c.endpoints {
		probes.Go(func() {
			for wait := probeGrace; other != endpoint && pause(ctx, wait) == nil; wait = probeAgain {
				// The margin grows with the other's latency, in case this machine or its link is what is slow.
				start := time.Now()
				if c.isAlive(ctx, other) && pause(ctx, probeGrace+time.Since(start)) == nil {
					overtaken <- struct{}{}
					return
				}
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
		cancel()
		if !timer.Stop() {
			<-finished
		}
	}
}

// onStalledLookup is like onStall, but probes only while a request with the returned context waits
// for DNS. A lookup has no short timeout, so one that hangs would otherwise use up the time in
// which another endpoint may recover. Nothing has been sent yet, so leaving is always safe.
func (c *Client) onStalledLookup(ctx context.Context, endpoint string, abort func()) context.Context {
	if len(c.endpoints) == 1 {
		return ctx
	}
	lookup, end := context.WithCancel(ctx)
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		DNSStart: func(httptrace.DNSStartInfo) {
			stop := c.onStall(lookup, endpoint, abort)
			context.AfterFunc(lookup, stop)
		},
		DNSDone: func(httptrace.DNSDoneInfo) { end() },
		GotConn: func(httptrace.GotConnInfo) { end() }, // the dial of another request has provided it
	})
}

// openOrSkip is like open, but calls abort, which must cancel ctx, if the endpoint has stalled. A request that is unsafe
// or expensive to repeat is sent only after the probe, and is not aborted.
func (c *Client) openOrSkip(ctx context.Context, endpoint string, call *call, abort func()) (*http.Response, *Error) {
	if !call.clusterWide && len(call.body) < largeBody {
		defer c.onStall(ctx, endpoint, abort)()
		return c.open(ctx, endpoint, call)
	}
	start := time.Now()
	if c.stalled(ctx, endpoint) || ctx.Err() != nil {
		abort()
		return nil, call.broken(ctx, endpoint, start, ctx.Err(), OutcomeNotApplied)
	}
	return c.open(ctx, endpoint, call)
}

// A quiet watch means either that nothing is being written, or that the node hangs. The node's
// heartbeat is too slow to tell them apart in time. A node that runs, but no longer gets new
// transactions, closes its watches itself.
const (
	pingEvery    = 3 * time.Second
	silenceLimit = 10 * time.Second // how long a connection may deliver nothing, not even a pong or a comment
)

// keepPinging pings a WebSocket regularly until ctx ends.
func keepPinging(ctx context.Context, ws *websocket.Conn) {
	for pause(ctx, pingEvery) == nil {
		sendControl(ws, websocket.PingMessage, nil)
	}
}

func sendControl(ws *websocket.Conn, kind int, data []byte) {
	_ = ws.WriteControl(kind, data, time.Now().Add(time.Second)) // the next read notices a broken connection
}
