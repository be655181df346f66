package httpapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/feed"
	"github.com/tesd/tesd/internal/node/readiness"
)

// A client watches a registry over a WebSocket (watch_websocket.go) or as an event stream
// (watch_eventstream.go). This file is what both have in common.

const (
	eventsAtOnce   = 256         // written to a client together
	closingTime    = time.Second // for the client to take the last data and to close its side
	confirmTimeout = time.Second // for a leader to say whether a revision exists

	// checkEvery is how often a session checks its node. Two checks are further apart than an election takes.
	checkEvery = 3 * time.Second
)

// session is a client that watches a registry.
type session struct {
	call         *call
	server       *Server
	id           string
	connected    time.Time
	begun        atomic.Bool   // this node has seen the registry
	lastActive   atomic.Int64  // when the client last sent anything, in Unix milliseconds
	sentRevision atomic.Uint64 // all events up to this revision were sent
	watch        watch
	cursor       *feed.Cursor // nil if the watch cannot begin
	gap          error        // why it cannot begin, see isGap
	revoked      chan error   // gets the reason when the caller may no longer watch

	events      []*encodedEvent // the last that encode has returned
	unconfirmed bool            // no leader has confirmed yet that the revision watch.since exists
	stalled     bool            // the node had no leader or was behind at the last check, and has had no transaction since
}

// openSession admits a client that wants to watch. Unless there is an error, the caller must call close.
// A gap is stored in n.gap instead of being returned, because a WebSocket reports it only after the upgrade.
func (c *call) openSession(w watch) (n *session, view fsm.View, err error) {
	n = &session{call: c, server: c.s, id: c.s.newRequestID(), connected: c.s.now(), watch: w, revoked: make(chan error, 1)}
	n.lastActive.Store(n.connected.UnixMilli())
	if err := c.s.connections.add(n); err != nil {
		return nil, view, err
	}
	view, err = n.begin()
	if isGap(err) {
		n.gap, err = err, nil
	}
	if err != nil {
		n.close()
		return nil, view, err
	}
	n.sentRevision.Store(n.watch.since)
	n.begun.Store(true)
	return n, view, nil
}

func (n *session) close() {
	if n.cursor != nil {
		n.cursor.Close()
	}
	n.server.connections.remove(n)
}

// begin validates the starting revision and opens the cursor there. It returns the view that it used. Resuming from a
// revision that this node already has needs no leader.
func (n *session) begin() (view fsm.View, err error) {
	c, w := n.call, &n.watch
	view = n.server.node.View()
	// A restored cluster often lacks the revision or the whole registry, so this check comes first.
	if err := n.checkCluster(view); err != nil {
		return view, err
	}
	r, known := view.Registry(c.registry)
	if !w.sinceGiven || !known || w.since > r.Revision() { // this node may not have the newest state
		fresh, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
		switch {
		case err == nil:
			view = fresh
		case !w.sinceGiven || !known || errors.Is(err, cluster.ErrShuttingDown):
			return view, err
		default:
			n.unconfirmed = true // the revision may exist, so the client waits for it
		}
		if err := n.checkCluster(view); err != nil { // a new node may have learned its cluster only now
			return view, err
		}
		r, known = view.Registry(c.registry)
		if !known {
			return view, unknownRegistry(c.registry)
		}
		if err := n.checkSinceExists(r); err != nil && !n.unconfirmed && !r.Lost(w.since) {
			return view, err
		}
	}
	if r.Lost(w.since) { // any node of a restored cluster can tell, even without a leader
		return view, lost(client.CodeClusterChanged, "?since", w.since, r)
	}
	if !w.sinceGiven {
		w.since = r.Revision()
	}
	if w.since < r.OldestRevision()-1 {
		return view, compacted("?since", w.since+1, r)
	}
	n.cursor = n.server.node.Feed().Open(c.registry, w.since)
	return view, nil
}

// checkCluster returns an error if the watch and the view belong to different clusters.
func (n *session) checkCluster(view fsm.View) error {
	id, wanted := view.Cluster().ClusterID, n.watch.cluster
	if !view.Founded() || wanted == "" || wanted == id {
		return nil
	}
	return &failure{
		code:    client.CodeClusterChanged,
		message: fmt.Sprintf("this is cluster %s, not %s: it was restored from a backup, or is a different cluster", id, wanted),
	}
}

// checkSinceExists returns an error if the watch begins after a revision that does not exist. r must be from a
// linearizable read.
func (n *session) checkSinceExists(r fsm.Registry) error {
	if n.watch.since <= r.Revision() {
		return nil
	}
	return &failure{
		code:    client.CodeRevisionAhead,
		message: fmt.Sprintf("revision %d of registry %q does not exist yet; it is at %d", n.watch.since, n.call.registry, r.Revision()),
	}
}

// isGap reports whether an error says that a watch cannot resume from its revision. The client must read the
// registry and watch from there.
func isGap(err error) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && slices.Contains([]client.Code{client.CodeRevisionCompacted, client.CodeRevisionAhead, client.CodeClusterChanged}, f.code)
}

// An outlet writes the messages of a watch in the format of one protocol.
type outlet interface {
	writeEvents([]*encodedEvent) error
	beat() error      // writes the heartbeat
	keepAlive() error // is called after each check that the node has passed
	evict()           // makes all writes fail soon; is called from other goroutines
}

// deliver writes events and heartbeats until ctx ends or something fails. A signal on pending makes it call writeEvents
// even if there are no events, which flushes the responses in a WebSocket's outbox.
func (n *session) deliver(ctx context.Context, pending <-chan struct{}, out outlet) error {
	heartbeats := time.NewTicker(n.server.heartbeat)
	defer heartbeats.Stop()
	checks := time.NewTicker(min(checkEvery, n.server.heartbeat))
	defer checks.Stop()
	ready := make(chan struct{}) // always closed; used when more events are ready
	close(ready)
	n.cursor.Limit(n.server.watchBudget, out.evict)
	for {
		changed, after := n.cursor.Changed(), n.cursor.After()
		items, err := n.cursor.Take(ctx, eventsAtOnce)
		if errors.Is(err, feed.ErrCompacted) {
			r, ok := n.server.node.View().Registry(n.call.registry)
			if !ok {
				return errDeleted
			}
			err = compacted("?since", n.cursor.After()+1, r)
		}
		if err != nil {
			return err
		}
		events, err := n.encode(after, items)
		if err != nil {
			return err
		}
		if err := out.writeEvents(events); err != nil {
			return err
		}
		clear(events) // the next Take gives their memory back to the budget
		n.sentRevision.Store(n.cursor.After())
		if len(items) > 0 {
			changed = ready
			n.stalled = false
		} else if blocked := n.cursor.Blocked(); blocked != nil {
			changed = blocked
		}
		select {
		case <-changed:
		case <-pending:
		case <-checks.C:
			if err := n.checkNode(ctx); err != nil {
				return err
			}
			if err := out.keepAlive(); err != nil {
				return err
			}
		case <-heartbeats.C:
			if err := out.beat(); err != nil {
				return err
			}
		case err := <-n.revoked:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

var errDeleted = errors.New("the registry was deleted")

// checkAccess returns an error if the registry is gone, or the caller may no longer read it.
func (n *session) checkAccess() error {
	if n.begun.Load() { // before that, this node may simply not have the registry yet
		if _, ok := n.server.node.View().Registry(n.call.registry); !ok {
			return errDeleted
		}
	}
	return n.call.may(fsm.VerbRead, n.call.registry)
}

// isRefused reports whether an error says that the caller may no longer watch.
func isRefused(err error) bool {
	_, ok := errors.AsType[*fsm.Refusal](err)
	return ok
}

// checkNode returns an error if the client should watch at another node. Either this node is no longer a member, or it
// has been without a leader or behind at two checks in a row, with no transaction between them. The node has to end such a
// watch itself, because a client behind a load balancer cannot ask this particular node whether it is ready.
func (n *session) checkNode(ctx context.Context) error {
	stalled := false
	for _, check := range n.server.node.Ready() {
		if check.OK {
			continue
		}
		stalls := check.Name == readiness.Leader || check.Name == readiness.Applied
		if check.Name == readiness.Member || stalls && n.stalled {
			return fmt.Errorf("%w: %s", cluster.ErrNotReady, check.Detail)
		}
		stalled = stalled || stalls
	}
	n.stalled = stalled
	if stalled || !n.unconfirmed {
		return nil
	}
	// The watch began at a revision that no leader could confirm. Now that there is a leader, check that the revision exists.
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	view, err := n.server.node.Read(ctx, cluster.ReadOptions{Mode: cluster.Linearizable, Registry: n.call.registry})
	if err != nil {
		return nil // the next check asks again
	}
	n.unconfirmed = false
	r, ok := view.Registry(n.call.registry)
	if !ok {
		return errDeleted
	}
	return n.checkSinceExists(r)
}

// pace manages the read or the write deadline of a connection. The deadline can be extended until end is called.
type pace struct {
	set    func(time.Time) error // fails only if the connection is closed already
	mu     sync.Mutex
	ending bool
}

// extend gives the client more time, unless the connection is ending.
func (p *pace) extend(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ending {
		p.set(time.Now().Add(d))
	}
}

// end sets a last deadline, closingTime from now, and returns it.
func (p *pace) end() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ending = true
	until := time.Now().Add(closingTime)
	p.set(until)
	return until
}
