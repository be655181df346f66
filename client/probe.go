package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"time"

	"github.com/tesd/tesd/internal/node/readiness"
)

// A slow response means either a stalled node or a busy cluster. Sending the request again helps in the first case and
// hurts in the second, so the client tells them apart with /livez, which a node answers without the cluster.
const (
	probeAfter = 150 * time.Millisecond // how long an attempt waits before the first probe
	probeGrace = 100 * time.Millisecond // how long a probe may take before it counts as slow
)

// probe sends a GET request, and returns the response's header and up to 4 KiB of its body. The header is nil if the request fails.
func (c *Client) probe(ctx context.Context, endpoint, route string) (http.Header, string) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint+route, nil)
	if err != nil {
		return nil, ""
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, ""
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 4<<10))
	return resp.Header, string(body)
}

// isAlive reports whether tesd answers at an endpoint.
func (c *Client) isAlive(ctx context.Context, endpoint string) bool {
	header, _ := c.probe(ctx, endpoint, "/livez")
	return header.Get(requestIDHeader) != ""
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
			if other == endpoint || pause(ctx, probeGrace) != nil {
				return
			}
			// The margin grows with the other's latency, in case this machine or its link is what is slow.
			start := time.Now()
			if c.isAlive(ctx, other) && pause(ctx, probeGrace+time.Since(start)) == nil {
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

// A quiet watch means either that nothing is being written, or that the node does not learn of it. The node's heartbeat is too
// slow to tell them apart in time.
const (
	pingEvery    = 3 * time.Second
	silenceLimit = 10 * time.Second // how long a connection may deliver nothing, not even a pong or a comment
)

// monitor calls ping regularly while the watch is connected to a node, and checks the node's readiness if no message has come.
// It returns why the watch should leave the node, or the error of ctx.
func (w *watcher) monitor(ctx context.Context, node string, ping func()) error {
	ticker := time.NewTicker(pingEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		ping()
		if w.heard.Swap(false) {
			continue
		}
		if err := w.c.checkReady(ctx, w.endpoint(), node); err != nil {
			return err
		}
	}
}

// checkReady returns an error if a node says that it does not get new transactions. Nodes up to 0.4.0 keep their watchers for a
// minute or longer in that state. A node that is not ready for another reason, such as a full disk, still serves its watchers.
// Only a response from that same node counts, because a load balancer may send the probe elsewhere.
func (c *Client) checkReady(ctx context.Context, endpoint, node string) error {
	ctx, cancel := context.WithTimeout(ctx, pingEvery)
	defer cancel()
	header, checks := c.probe(ctx, endpoint, "/readyz?verbose")
	if header.Get("Tes-Node") != node {
		return nil
	}
	for line := range strings.Lines(checks) { // a check that fails has the line "[-]NAME: REASON"
		name, reason, _ := strings.Cut(strings.TrimSpace(line), ": ")
		name, fails := strings.CutPrefix(name, "[-]")
		if fails && (name == readiness.Leader || name == readiness.Applied || name == readiness.Member) {
			return errors.New(reason)
		}
	}
	return nil
}
