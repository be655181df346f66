package e2e_test

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

var binary string // immutable: set once by TestMain

// TestMain builds the command that the tests run.
func TestMain(m *testing.M) {
	testenv.OverlapWaits()
	testenv.KeepFilesInMemory()
	testenv.CollectLessGarbage()
	var cleanup func()
	binary, cleanup = testenv.Command()
	defer cleanup()
	testenv.Run(m)
}

// The exit codes of tesd that the tests expect.
const (
	exitNotFound    = 3
	exitConflict    = 4
	exitUnavailable = 5
)

// hot is the entity that the tests bump.
const hot = "global:hot"

// patch is a bump of it.
func patch() client.BumpRequest { return client.BumpRequest{Scope: client.Patch, EntityID: hot} }

// newCluster starts a cluster whose registry has one entity, at 1.0.0.
func newCluster(t *testing.T) *e2e.Cluster {
	t.Helper()
	c := e2e.New(t, binary)
	createHotEntity(t, c)
	return c
}

func createHotEntity(t *testing.T, c *e2e.Cluster) {
	t.Helper()
	_, err := c.Client().Migrate(t.Context(), client.MigrateRequest{Source: "test", Entities: []client.Entity{{
		ID: hot, Type: "global", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: "Hot",
	}}})
	if err != nil {
		t.Fatal(err)
	}
}

// noClients starts a load that has only the bumps that the test adds itself.
const noClients = 0

// load is clients that bump and read through all nodes until they are stopped.
type load struct {
	t     *testing.T
	c     *e2e.Cluster
	ended chan struct{}
	once  sync.Once
	group sync.WaitGroup

	mu       sync.Mutex
	versions map[string]uint64 // the revision of each version that a client got
	unknown  int               // bumps with an unknown outcome
	slowest  time.Duration
}

func startLoad(t *testing.T, c *e2e.Cluster, clients int) *load {
	l := &load{t: t, c: c, ended: make(chan struct{}), versions: make(map[string]uint64)}
	t.Cleanup(l.stop)
	for i := range clients {
		// Each client begins at another node, and goes to the next one by itself.
		cl := c.Client(c.Nodes[i%3], c.Nodes[(i+1)%3], c.Nodes[(i+2)%3])
		other := c.Client(c.Nodes[(i+1)%3], c.Nodes[(i+2)%3], c.Nodes[i%3])
		l.add(cl, other)
	}
	return l
}

// add bumps through one client and reads through another until the load is stopped.
func (l *load) add(cl, other *client.Client) {
	l.group.Go(func() {
		for {
			select {
			case <-l.ended:
				return
			case <-time.After(20 * time.Millisecond):
			}
			l.bump(cl, other)
		}
	})
}

// bump bumps through one client, and reads through another what came of it.
func (l *load) bump(cl, other *client.Client) {
	began := time.Now()
	r, err := cl.Bump(l.t.Context(), patch())
	l.mu.Lock()
	l.slowest = max(l.slowest, time.Since(began))
	switch {
	case errors.Is(err, client.ErrUnknownOutcome):
		l.unknown++
	case err != nil:
		l.t.Errorf("a bump failed: %v", err)
	default:
		version := *r.Changes[0].NewVersion
		if twice, ok := l.versions[version]; ok {
			l.t.Errorf("version %s was given twice, at revisions %d and %d", version, twice, r.Revision)
		}
		l.versions[version] = r.Revision
	}
	l.mu.Unlock()
	if err != nil {
		return
	}
	if e, err := other.Entity(l.t.Context(), hot); err != nil || e.Revision < r.Revision {
		l.t.Errorf("a read after revision %d: %+v, %v", r.Revision, e, err)
	}
}

// wantBumpThrough checks that each of some nodes soon carries out a bump. Clients that wait for another node do not count.
func (l *load) wantBumpThrough(nodes ...*e2e.Node) {
	l.t.Helper()
	began := time.Now()
	for _, n := range nodes {
		l.bump(l.c.Client(n), l.c.Client(n))
	}
	if took := time.Since(began); took > takeover {
		l.t.Errorf("writes take %v, want %v at most", took, takeover)
	}
}

// takeover is how soon nodes must serve writes after the leader is gone.
const takeover = 10 * time.Second

// stop stops the clients once their requests have returned.
func (l *load) stop() {
	l.once.Do(func() { close(l.ended) })
	l.group.Wait()
}

// stopAndCheckHistory stops the load and compares what clients got with the history, which must be the same at each node. No
// version is missing, skipped or there twice, and only bumps with an unknown outcome may be there besides.
func (l *load) stopAndCheckHistory() {
	l.t.Helper()
	l.stop()
	l.c.Status()
	var events []client.Event
	for _, n := range l.c.Nodes {
		own := history(l.t, l.c.Client(n))
		if events != nil && !reflect.DeepEqual(events, own) { // cmp.Diff alone takes seconds
			l.t.Fatalf("the history of %s differs:\n%.2000s", n.ID, cmp.Diff(events, own))
		}
		events = own
	}
	for i, e := range events[1:] { // after the seed
		want := fmt.Sprintf("1.0.%d", i+1)
		if got := *e.Changes[0].NewVersion; got != want {
			l.t.Fatalf("revision %d gave version %s, want %s", e.Revision, got, want)
		}
		if told, ok := l.versions[want]; ok && told != e.Revision {
			l.t.Errorf("version %s was acknowledged at revision %d, and is at %d", want, told, e.Revision)
		}
	}
	if missing := len(l.versions) - len(events) + 1; missing > 0 || -missing > l.unknown {
		l.t.Errorf("%d bumps were acknowledged and %d are unknown, and the history has %d", len(l.versions), l.unknown, len(events)-1)
	}
	if _, err := (client.Verifier{}).VerifyHistory(events); err != nil {
		l.t.Errorf("the history does not verify: %v", err)
	}
	l.t.Logf("%d bumps acknowledged, %d unknown; the slowest took %v", len(l.versions), l.unknown, l.slowest.Round(time.Millisecond))
}

// history returns all transactions of the registry.
func history(t *testing.T, cl *client.Client) (all []client.Event) {
	t.Helper()
	for {
		page, err := cl.History(t.Context(), client.HistoryOptions{After: uint64(len(all)), Receipts: true})
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, page.Events...)
		if len(page.Events) == 0 || all[len(all)-1].Revision == page.Revision {
			return all
		}
	}
}
