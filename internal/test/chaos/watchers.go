package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/historycheck"
)

// watchers are all who watch.
type watchers struct {
	*run
	all     []*watcher
	settled chan struct{} // closed when they are to stay connected and to hurry
	end     context.CancelFunc
	group   sync.WaitGroup
}

// watcher watches through one connection after the other, each for a while and at a random node.
type watcher struct {
	*watchers
	name      string // also its host
	rng       *rand.Rand
	watch     func(w *watcher, ctx context.Context, at start) // through one connection, until it ends
	receipts  bool
	slow      time.Duration // longest pause after an event
	transport *http.Transport

	mu       sync.Mutex
	stream   historycheck.Stream
	placed   bool   // position is known
	position uint64 // up to which the watcher was told everything
	oldest   uint64 // revision of the last gap, if nothing came since
}

// start is where a watch begins: after a revision, or now.
type start struct {
	since uint64
	now   bool
}

// ways are how one can watch, by the names of the watchers.
func ways() map[string]func(*watcher, context.Context, start) {
	return map[string]func(*watcher, context.Context, start){
		"library": (*watcher).library, "websocket": (*watcher).webSocket, "stream": (*watcher).eventStream,
	}
}

// filters are what watchers ask for. All of them admit a bump of everything linked to the global entity.
func filters() []historycheck.Filter {
	return []historycheck.Filter{
		{Entity: "component:*"}, {Type: "api-scope"}, {Entity: "*:?", Type: "component"}, {Type: "global"}, {Entity: "api:a"},
	}
}

// watch starts the watchers. For each way to watch, two in five have a filter and one in three is slow.
func (r *run) watch() *watchers {
	ctx, end := context.WithCancel(context.Background())
	ws := &watchers{run: r, settled: make(chan struct{}), end: end}
	for way, watch := range ways() { // in any order: each watcher has its own random numbers
		for i := range r.o.Watchers {
			w := &watcher{
				watchers: ws, name: fmt.Sprintf("%s-%d", way, i), rng: rand.New(rand.NewPCG(r.o.Seed, uint64(len(way)*1000+i))),
				watch: watch, receipts: i%2 == 0, placed: i%3 > 0, // after revision 0
			}
			w.transport, w.stream.Watcher = r.transport(w.name), w.name
			if i%5 >= 3 || r.o.Watchers < 4 && i == r.o.Watchers-1 {
				w.stream.Filter = filters()[w.rng.IntN(len(filters()))]
			}
			if i%3 == 1 {
				w.slow = 60 * time.Millisecond
			}
			ws.all = append(ws.all, w)
			ws.group.Go(func() { w.work(ctx) })
		}
	}
	return ws
}

func (ws *watchers) names() (names []string) {
	for _, w := range ws.all {
		names = append(names, w.name)
	}
	return names
}

// finish has all watchers of the healthy cluster catch up. Then each bump must reach all of them promptly. It stops
// them and returns what they were told. The users must have stopped.
func (ws *watchers) finish(users *crowd) (streams []*historycheck.Stream) {
	if len(ws.all) > 0 {
		close(ws.settled)
		if ws.caughtUp(users) {
			ws.checkPrompt(users)
		}
	}
	ws.end()
	ws.group.Wait()
	for _, w := range ws.all {
		w.transport.CloseIdleConnections()
		streams = append(streams, &w.stream)
	}
	return streams
}

// caughtUp bumps until all watchers have heard of a bump. A watcher that starts from now on shows where it is only by
// the next bump.
func (ws *watchers) caughtUp(users *crowd) bool {
	for end := time.Now().Add(catchUp); ; {
		name, ok := ws.reach(users.users[0].bumpAll(), catchUp/20)
		if ok {
			return true
		} else if time.Now().After(end) {
			ws.fail("%s does not catch up", name)
			return false
		}
	}
}

func (ws *watchers) checkPrompt(users *crowd) {
	for range 5 {
		revision, began := users.users[0].bumpAll(), time.Now()
		if name, ok := ws.reach(revision, catchUp); !ok || time.Since(began) > prompt {
			ws.fail("revision %d is not told at once: it takes %v until all watchers have it %s", revision, time.Since(began), name)
		}
	}
}

// reach waits until all watchers have heard everything up to a revision, but no longer than limit. If one has not, ok
// is false and name says which.
func (ws *watchers) reach(revision uint64, limit time.Duration) (name string, ok bool) {
	for end := time.Now().Add(limit); ; <-time.After(5 * time.Millisecond) {
		name := ws.behind(revision)
		if name == "" || time.Now().After(end) {
			return name, name == ""
		}
	}
}

// behind returns a watcher that has not heard everything up to a revision, or "".
func (ws *watchers) behind(revision uint64) string {
	for _, w := range ws.all {
		if at, placed := w.place(); !placed || at < revision {
			return fmt.Sprintf("%s (at %d of %d)", w.name, at, revision)
		}
	}
	return ""
}

// longestWatch is how long a watcher stays connected before it goes to another node.
const longestWatch = 5 * time.Second

func (w *watcher) work(ctx context.Context) {
	pause(ctx, upTo(w.rng, 200*time.Millisecond))
	for ctx.Err() == nil {
		at := w.next()
		connection, hop := context.WithCancel(ctx)
		life := time.NewTimer(upTo(w.rng, longestWatch))
		var hopper sync.WaitGroup
		hopper.Go(func() {
			defer life.Stop()
			select {
			case <-life.C:
				hop()
			case <-w.settled:
			case <-connection.Done():
			}
		})
		w.watch(w, connection, at)
		hop()
		hopper.Wait()
		pause(ctx, upTo(w.rng, 50*time.Millisecond))
	}
}

// next returns where the next watch begins: mostly after what the watcher heard last.
func (w *watcher) next() start {
	w.mu.Lock()
	at, placed, oldest := w.position, w.placed, w.oldest
	w.mu.Unlock()
	if oldest > 0 && w.rng.IntN(3) > 0 {
		return start{since: oldest - 1}
	}
	chance := w.rng.IntN(20)
	switch {
	case closed(w.settled) && placed:
		return start{since: at}
	case closed(w.settled):
		return start{since: w.known.Load()}
	case !placed || chance == 0:
		return start{now: true}
	case chance == 1: // a revision that does not exist yet, or not at that node
		return start{since: w.known.Load() + 1 + w.rng.Uint64N(20)}
	case chance < 4:
		return start{since: w.rng.Uint64N(at + 1)}
	}
	return start{since: at}
}

// place returns up to where the watcher was told everything; ok is false if nothing came since a gap.
func (w *watcher) place() (revision uint64, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.position, w.placed
}

// add records a step, and where the watcher is after it.
func (w *watcher) add(s historycheck.Step) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.stream.Steps); n > 0 && s.Kind != historycheck.Connect {
		s.Node = w.stream.Steps[n-1].Node
	}
	steps := []historycheck.Step{s}
	if told := w.o.Seams.Told; told != nil && s.Kind != historycheck.Connect {
		steps = told(w.run, w.name, s)
	}
	for _, s := range steps {
		w.keep(s)
	}
}

func (w *watcher) keep(s historycheck.Step) {
	if n := len(w.stream.Steps); n > 0 && s.Node == "" {
		s.Node = w.stream.Steps[n-1].Node
	}
	w.stream.Steps = append(w.stream.Steps, s)
	switch s.Kind {
	case historycheck.Connect:
		// The position of the last connection must not survive, because that connection may have begun in the future.
		w.placed, w.position = !s.Now, s.Since
		w.count("watches", 1)
	case historycheck.Hello:
		if !w.placed {
			w.placed, w.position = true, s.Revision
		}
		w.oldest = 0
	case historycheck.Told:
		w.placed, w.position, w.oldest = true, max(w.position, s.Revision), 0
		w.learn(s.Revision)
		w.count("events", 1)
	case historycheck.Bookmark:
		w.placed, w.position = true, max(w.position, s.Revision)
		w.count("bookmarks", 1)
	case historycheck.Gap:
		w.placed, w.oldest = false, s.Oldest
		w.count("gap "+string(s.Code), 1)
	}
}

func (w *watcher) connect(node string, at start) {
	w.add(historycheck.Step{Kind: historycheck.Connect, Node: node, Since: at.since, Now: at.now, Floor: w.known.Load()})
}

func (w *watcher) disconnect(why string) {
	w.add(historycheck.Step{Kind: historycheck.Disconnect, Reason: why})
}

// event records an event. A slow watcher then takes its time.
func (w *watcher) event(ctx context.Context, e historycheck.Event) {
	w.add(historycheck.Step{Kind: historycheck.Told, Revision: e.Revision, Event: &e})
	if w.slow > 0 && !closed(w.settled) {
		pause(ctx, upTo(w.rng, w.slow))
	}
}

func (w *watcher) gap(code client.Code, oldest uint64) {
	w.add(historycheck.Step{Kind: historycheck.Gap, Code: code, Oldest: oldest, Ceiling: w.committed()})
}

// library watches with the client library, which goes from node to node by itself.
func (w *watcher) library(ctx context.Context, at start) {
	var urls []string
	for _, i := range w.rng.Perm(len(w.Nodes)) {
		urls = append(urls, "http://"+w.Nodes[i].ID+httpPort)
	}
	c, err := client.New(urls, client.WithHTTPClient(&http.Client{Transport: w.transport}))
	if err != nil {
		w.fail("%s: %w", w.name, err)
		return
	}
	f := w.stream.Filter
	o := client.WatchOptions{
		Since: at.since, Now: at.now, Entity: f.Entity, Type: f.Type,
		Progress: func(revision uint64) { w.add(historycheck.Step{Kind: historycheck.Bookmark, Revision: revision}) },
	}
	if w.receipts {
		o.Verifier = &client.Verifier{}
	}
	w.connect("any", at)
	for e, err := range c.Watch(ctx, o) {
		if gap, ok := errors.AsType[*client.GapError](err); ok {
			w.gap(gap.Code, gap.OldestRevision)
		} else if err == nil {
			w.event(ctx, eventOf(&e))
		} else if ctx.Err() == nil {
			w.fail("%s ended with: %w", w.name, err)
		}
	}
	w.disconnect("the watch ended")
}

// eventOf returns an event of the library as the checker takes it, whose fields have the same names.
func eventOf(e *client.Event) (told historycheck.Event) {
	text, err := json.Marshal(e)
	if err = errors.Join(err, json.Unmarshal(text, &told)); err != nil {
		told.Kind = err.Error() // which the checker reports
	}
	return told
}
