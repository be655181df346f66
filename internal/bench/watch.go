package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"
)

// runWatch has watchers of the leader receive the events of bumps that come at a fixed rate.
func runWatch(ctx context.Context, f *flag.FlagSet, args []string, out io.Writer) error {
	watchers := f.Int("watchers", 1000, "how `many` WebSockets to open")
	rate := f.Int("rate", 200, "how `many` bumps to make per second")
	bumps := f.Int("bumps", 2000, "how `many` bumps to make")
	if err := f.Parse(args); err != nil {
		return err
	}
	place, c, err := startTesd(ctx)
	if err != nil {
		return err
	}
	defer place.remove()
	defer c.stop()

	before, err := metrics(c.leader)
	if err != nil {
		return err
	}
	begin := time.Now()
	received := make(chan arrivals, *watchers)
	var base int // the revision before the first bump
	for range *watchers {
		ws, revision, err := openWatcher(c.leader)
		if err != nil {
			return fmt.Errorf("opening a watcher: %w", err)
		}
		defer ws.Close()
		base = revision
		go func() { received <- receive(ws, revision, *bumps, begin) }()
	}
	after, err := metrics(c.leader)
	if err != nil {
		return err
	}

	// Each bump has its time, whether the one before it has its response or not.
	sent := make([]time.Duration, *bumps) // by revision
	var next, begun atomic.Int64
	start := time.Now()
	_, failed := c.run(ctx, 64, func(w *worker) error {
		time.Sleep(time.Until(start.Add(time.Duration(next.Add(1)) * time.Second / time.Duration(*rate))))
		now := time.Since(begin)
		text, err := bump(w.leader)
		if err != nil {
			return err
		}
		var response struct{ Revision int }
		err = json.Unmarshal(text, &response)
		sent[response.Revision-base-1] = now
		return err
	}, func() bool { return begun.Add(1) <= int64(*bumps) })
	took := time.Since(start)
	if err := errors.Join(failed.err, ctx.Err()); err != nil {
		return fmt.Errorf("%d bumps failed: %w", failed.count, err)
	}
	var late []time.Duration
	for range *watchers {
		r := <-received
		if r.err != nil {
			return fmt.Errorf("watching: %w", r.err)
		}
		for i, at := range r.at {
			late = append(late, at-sent[i])
		}
	}
	printTable(out, [][]string{
		{fmt.Sprintf("%d watchers of the leader", *watchers), "tesd"},
		{"rate of bumps", fmt.Sprintf("%.0f/s", float64(*bumps)/took.Seconds())},
		{"from sending a bump until a watcher has its event, p50", milliseconds(percentile(late, 50))},
		{"the same, p99", milliseconds(percentile(late, 99))},
		{"memory per watcher", fmt.Sprintf("%.0f kB", (after["process_resident_memory_bytes"]-before["process_resident_memory_bytes"])/float64(*watchers)/1000)},
	})
	fmt.Fprintf(out, "\n%s\n", place.machine)
	return nil
}

// openWatcher returns a WebSocket, and the revision after which its events begin.
func openWatcher(n node) (*websocket.Conn, int, error) {
	dialer := websocket.Dialer{Subprotocols: []string{"tes-subproto-v1"}, HandshakeTimeout: 10 * time.Second}
	ws, _, err := dialer.Dial("ws://"+n.api+"/version/ws", nil)
	if err != nil {
		return nil, 0, err
	}
	var hello struct{ Revision int }
	if err := ws.ReadJSON(&hello); err != nil {
		ws.Close()
		return nil, 0, err
	}
	return ws, hello.Revision, nil
}

// arrivals say when each event came to a watcher, counted from the begin of the benchmark.
type arrivals struct {
	at  []time.Duration
	err error
}

// receive waits for the given number of events after a revision. It fails if one is missing, repeated or out of order.
func receive(ws *websocket.Conn, revision, events int, begin time.Time) (r arrivals) {
	for len(r.at) < events {
		if r.err = ws.SetReadDeadline(time.Now().Add(30 * time.Second)); r.err != nil {
			return r
		}
		_, text, err := ws.ReadMessage()
		if err != nil {
			return arrivals{err: fmt.Errorf("after %d events: %w", len(r.at), err)}
		}
		if bytes.HasPrefix(text, []byte(`{"type":"ping"`)) {
			continue
		}
		// Decoding each event would take CPU time from the servers.
		expected := fmt.Sprintf(`{"type":"event","revision":%d,`, revision+len(r.at)+1)
		if !bytes.HasPrefix(text, []byte(expected)) {
			return arrivals{err: fmt.Errorf("expected %s, got %.100s", expected, text)}
		}
		r.at = append(r.at, time.Since(begin))
	}
	return r
}
