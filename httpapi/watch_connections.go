package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// connections holds the clients that watch.
type connections struct {
	limit  int
	life   context.Context // ends with cluster.ErrShuttingDown when the server stops
	cancel context.CancelCauseFunc

	guarding sync.Once

	mu    sync.Mutex
	open  map[string]*session
	group sync.WaitGroup
}

func newConnections(limit int) *connections {
	c := &connections{limit: limit, open: make(map[string]*session)}
	c.life, c.cancel = context.WithCancelCause(context.Background())
	return c
}

// end ends all connections, admits no more, and waits until they have ended.
func (c *connections) end() {
	c.mu.Lock()
	c.cancel(cluster.ErrShuttingDown)
	c.mu.Unlock()
	c.group.Wait()
}

// guardEvery is how often guard checks the connections. A token that is revoked must stop working within a second.
const guardEvery = 400 * time.Millisecond

// guard ends the connections of callers who may no longer watch, until the server stops.
func (c *connections) guard() {
	for {
		select {
		case <-time.After(guardEvery):
		case <-c.life.Done():
			return
		}
		c.mu.Lock()
		sessions := slices.Collect(maps.Values(c.open))
		c.mu.Unlock()
		for _, n := range sessions {
			if err := n.checkAccess(); err != nil {
				select {
				case n.revoked <- err:
				default: // the session has already been notified
				}
			}
		}
	}
}

// add admits a connection if there is room for it. Once access control is configured, one token may use only half of the limit.
func (c *connections) add(n *session) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.life.Err() != nil {
		return cluster.ErrShuttingDown
	}
	if len(c.open) >= c.limit {
		return &failure{code: client.CodeTooManyConnections, message: fmt.Sprintf("the node holds %d connections, which is its limit", len(c.open))}
	}
	if own := c.countOf(n.call.caller); own >= (c.limit+1)/2 && n.server.node.View().AccessChanges() > 0 {
		return &failure{code: client.CodeTooManyConnections, message: fmt.Sprintf("this token holds %d connections, half of the node's limit", own)}
	}
	c.guarding.Do(func() { go c.guard() })
	c.open[n.id] = n
	c.group.Add(1)
	return nil
}

// countOf returns the number of connections that use the same grant as who. c.mu must be held.
func (c *connections) countOf(who fsm.Caller) (own int) {
	for _, n := range c.open {
		if n.call.caller.Grant == who.Grant {
			own++
		}
	}
	return own
}

func (c *connections) remove(n *session) {
	c.mu.Lock()
	delete(c.open, n.id)
	c.mu.Unlock()
	c.group.Done()
}

func (c *connections) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}

// list returns the connections, the oldest first.
func (c *connections) list() []client.Connection {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := make([]client.Connection, 0, len(c.open))
	for _, n := range c.open { // in any order: they are sorted below
		list = append(list, client.Connection{
			ID: n.id, RegistryID: n.call.registry, RemoteAddress: n.call.r.RemoteAddr,
			ConnectedAt: n.connected.UnixMilli(), LastActivity: n.lastActive.Load(), Revision: n.sentRevision.Load(),
		})
	}
	slices.SortFunc(list, func(a, b client.Connection) int {
		return cmp.Or(cmp.Compare(a.ConnectedAt, b.ConnectedAt), cmp.Compare(a.ID, b.ID))
	})
	return list
}
