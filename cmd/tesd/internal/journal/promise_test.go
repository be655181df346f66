package journal_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/journal"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

var seeds = flag.Int("seeds", testenv.Scale(3, 20, 200), "number of disasters in TestPromise")

// TestPromise destroys a cluster in virtual time, and restores it from a random backup and the journal. The restore reports the
// time until which the journal is complete. No version that was acknowledged before then may be handed out again, and none that
// was reverted, abandoned or only reserved may become current.
//
// Each seed mixes random requests to three nodes with backups, and with crashes of nodes and of the journal.
func TestPromise(t *testing.T) {
	var total outcome
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			o := playDisaster(t, seed, noBug)
			for _, finding := range o.findings {
				t.Error(finding)
			}
			total.restores += o.restores
			total.probed += o.probed
			total.entered += o.entered
		})
	}
	t.Logf("%d restores without gaps have entered %d versions, and %d versions were asked for again",
		total.restores, total.entered, total.probed)

	// The test proves little unless the journal adds about ten versions or more to the average restore.
	if total.entered < 10*total.restores || total.restores == 0 {
		t.Error("too little has happened")
	}
}

// The outcome of a disaster is what went wrong, and how much was tested.
type outcome struct {
	findings []string
	restores int // those without gaps; only they are checked
	entered  int // versions that came from the journal
	probed   int // versions that were requested again after the restore
}

// A disaster is one run. One goroutine does everything, and the clients also act between the requests of the journal.
type disaster struct {
	t      *testing.T
	random *rand.Rand
	bug    bug
	outcome

	cluster *clustertest.Cluster
	routes  map[string]transport // of the running nodes
	teams   *teams
	backups []fsm.View // that the journal continues

	path     string
	after    *fsm.View
	follower *journal.Follower // nil while it does not run
}

func playDisaster(t *testing.T, seed int, b bug) (o outcome) {
	synctest.Test(t, func(t *testing.T) {
		d := &disaster{t: t, random: rand.New(rand.NewPCG(uint64(seed), 0)), bug: b, path: filepath.Join(t.TempDir(), "journal")}
		d.begin(clustertest.Prepare(t, 3, nil))
		d.teams = newTeams(t.Context(), d.random, transport(d.route).client("https://n1", "https://n2", "https://n3"))
		d.backup()
		for range 120 {
			d.step()
		}
		isCaughtUp := d.random.IntN(3) == 0
		if isCaughtUp {
			d.kill()
			d.follower = must(journal.Open(d.path, d.teams.client, d.after))
			if err := d.follower.CatchUp(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		lost := d.cluster.Agree()
		if d.follower != nil {
			d.follower.Close()
		}
		d.cluster.Crash(d.cluster.Nodes...)
		d.recover(lost, isCaughtUp)
		o = d.outcome
	})
	return o
}

func (d *disaster) begin(c *clustertest.Cluster) {
	d.cluster, d.routes = c, make(map[string]transport)
	for _, n := range c.Nodes {
		d.start(n)
	}
	c.Ready()
	c.Wait("the newest feature level", time.Minute, func() bool { return c.Leader().View().Level() == fsm.MaxLevel })
}

func (d *disaster) start(n *clustertest.Node) {
	d.cluster.Start(n)
	d.routes[n.ID] = serve(d.t, n.Current())
}

func (d *disaster) route(r *http.Request) (*http.Response, error) {
	if node := d.routes[r.URL.Host]; node != nil {
		return node(r)
	}
	return nil, syscall.ECONNREFUSED
}

func (d *disaster) backup() { d.backups = append(d.backups, d.cluster.Leader().View()) }

func (d *disaster) step() {
	switch n := d.random.IntN(100); {
	case n < 70:
		d.teams.act()
	case n < 90:
		d.round()
	case n < 93:
		d.kill()
	case n < 96:
		d.crashOrRestart()
	case n < 99:
		d.backup()
	default: // the operator starts a new journal
		d.kill()
		os.Remove(d.path)
		d.backups = d.backups[len(d.backups)-1:]
		d.after = &d.backups[0]
	}
}

func (d *disaster) crashOrRestart() {
	for _, n := range d.cluster.Nodes {
		if !n.Running() {
			d.start(n)
			return
		}
	}
	n := d.cluster.Nodes[d.random.IntN(3)]
	delete(d.routes, n.ID)
	d.cluster.Crash(n)
}

// errKilled is the panic with which the journal dies in the middle of a round.
var errKilled = errors.New("killed")

func (d *disaster) round() {
	defer func() {
		if cause := recover(); cause == errKilled {
			d.kill()
		} else if cause != nil {
			panic(cause)
		}
	}()
	if d.follower == nil {
		busy := transport(func(r *http.Request) (*http.Response, error) {
			if !strings.HasPrefix(r.URL.Path, "/registries") { // a client probes slow nodes on other goroutines
				return nil, syscall.ECONNREFUSED
			}
			resp, err := d.route(r)
			switch n := d.random.IntN(60); {
			case n == 0:
				panic(errKilled)
			case n == 1:
				d.crashOrRestart()
			case n < 20:
				d.teams.act()
			}
			return resp, err
		})
		d.follower = must(journal.Open(d.path, d.bug.inNode(busy).client("https://n1", "https://n2", "https://n3"), d.after))
	}
	if err := d.follower.CatchUp(d.t.Context()); err != nil && !errors.Is(err, client.ErrUnavailable) {
		d.find("the journal has stopped: %v", err)
		d.kill()
	}
}

// kill ends the journal, as if it had been at any byte of its last lines.
func (d *disaster) kill() {
	if d.follower == nil {
		return
	}
	d.follower.Close()
	d.follower = nil
	size := must(os.Stat(d.path)).Size()
	if err := os.Truncate(d.path, max(0, size-d.random.Int64N(2000))); err != nil {
		d.t.Fatal(err)
	}
}

func (d *disaster) find(format string, args ...any) {
	d.findings = append(d.findings, fmt.Sprintf(format, args...))
}

// recover restores the cluster, and checks it. If the journal was caught up, the versions must be those that were lost.
func (d *disaster) recover(lost fsm.View, isCaughtUp bool) {
	backup := d.backups[d.random.IntN(len(d.backups))]
	lines, _ := os.ReadFile(d.path)
	if !bytes.Contains(lines, []byte("\n")) {
		return
	}
	restored, replayed, err := restore(backupOf(backup), d.bug.inFile(lines, backup))
	if err != nil {
		d.find("restoring: %v", err)
		return
	}
	for _, gap := range replayed.Gaps {
		if isEarlyDeath := strings.Contains(gap, "not yet caught up") || strings.Contains(gap, "definitions"); isCaughtUp || !isEarlyDeath {
			d.find("there is a gap: %s", gap)
		}
	}
	if len(replayed.Gaps) > 0 {
		return
	}
	d.restores, d.entered = 1, replayed.Versions
	for r := range restored.Registries() {
		for e := range r.Entities("") {
			if failed := d.teams.failed[version{r.ID(), e.ID, e.CurrentVersion}]; isBefore(failed, replayed.CompleteUntil) {
				d.find("%s: %s %s has failed, and is current", r.ID(), e.ID, e.CurrentVersion)
			}
		}
	}
	if isCaughtUp {
		d.compare(lost, restored)
	}
	c := clustertest.Prepare(d.t, 1, nil)
	n := c.Nodes[0]
	storage := &cluster.Storage{Log: n.Log, Stable: n.Stable, Snapshots: n.Snapshots}
	must(cluster.Restore(storage, n.ID, []cluster.Peer{{ID: n.ID, Address: "n1:9000"}}, bytes.NewReader(d.bug.inState(backupOf(restored)))))
	d.begin(c)
	d.resume(d.t.Context(), transport(d.route).client(), backup, replayed.CompleteUntil)
}

func isBefore(t, limit time.Time) bool { return !t.IsZero() && t.Before(limit) }

func (d *disaster) compare(lost, restored fsm.View) {
	for old := range lost.Registries() {
		r, exists := restored.Registry(old.ID())
		if !exists {
			d.find("registry %s is missing", old.ID())
			continue
		}
		for want := range old.Entities("") {
			if got, _ := r.Entity(want.ID); !bytes.Equal(got.AppendJSON(nil), want.AppendJSON(nil)) {
				d.find("%s has %s, want %s", r.ID(), got.AppendJSON(nil), want.AppendJSON(nil))
			}
		}
	}
}

// resume lets the old jobs and pipelines run against the restored cluster, and asks for each version again.
func (d *disaster) resume(ctx context.Context, c *client.Client, backup fsm.View, until time.Time) {
	unseen := c.InRegistry("unseen")
	must(unseen.Apply(ctx, client.ApplyRequest{Entities: entities()}))
	if _, err := unseen.Bump(ctx, client.BumpRequest{EntityID: "app", Scope: client.Patch}); !errors.Is(err, client.ErrConflict) {
		d.find("a new registry is not frozen: %v", err)
	}
	for _, r := range must(c.Registries(ctx)).Registries {
		must(c.InRegistry(r.RegistryID).Unfreeze(ctx))
	}
	for _, id := range d.teams.everUsed {
		r := c.InRegistry(id)
		for _, e := range entities() { // one that was deleted may return only at a higher version
			if _, err := r.Apply(ctx, client.ApplyRequest{Entities: []client.Entity{e}}); err != nil {
				r.Apply(ctx, client.ApplyRequest{Entities: []client.Entity{returning(e, 9000)}})
			}
		}
		r.Reserve(ctx, client.BumpRequest{EntityID: "app", Version: "9999.0.0"})
	}
	for _, job := range d.teams.jobs {
		old, inBackup := backup.Registry(job.registry)
		if isLost := !inBackup || job.revision > old.Revision(); isLost && isBefore(job.at, until) {
			if _, err := c.InRegistry(job.registry).Abandon(ctx, job.revision, client.AbandonRequest{Reuse: true}); err == nil {
				d.find("%s: an old job has freed reservation %d", job.registry, job.revision)
			}
		}
	}
	for v, at := range d.teams.given {
		if !isBefore(at, until) {
			continue
		}
		d.probed++
		again := client.BumpRequest{EntityID: v.entity, Version: v.text, From: firstVersion(v.entity), DryRun: true}
		_, err := c.InRegistry(v.registry).Bump(ctx, again)
		refused, _ := errors.AsType[*client.Error](err)
		if refused == nil || refused.Code != client.CodeVersionTaken && refused.Code != client.CodeRegistryNotFound {
			d.find("%v is not taken: %v", v, err)
		}
	}
}
