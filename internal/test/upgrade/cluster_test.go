package upgrade_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/e2e"
)

// busy is an entity of the example registry that nothing else moves with.
const busy = "cli:berthsim"

// TestRollingUpgrade upgrades a cluster node by node while clients bump. Some nodes get certificates. No version is lost or given
// twice, the released command line works throughout, and a request that is repeated after the upgrade
// gets the response that it got before.
func TestRollingUpgrade(t *testing.T) { withLastRelease(t, testRollingUpgrade) }

func testRollingUpgrade(t *testing.T, b *builds) {
	c, checkData := newReleasedCluster(t, b)
	var first []string
	for i := range requests {
		first = append(first, send(t, c, 0, i))
	}
	load := startBumps(t, c)
	teams := newTeams(t, c)
	restart := func(n *e2e.Node, binary string) {
		t.Helper()
		teams.bumpWithSameKey()
		restartWith(t, c, n, binary)
		load.awaitMoreBumps(c)
	}
	restart(c.Nodes[0], b.current)
	checkBackup := followDuringUpgrade(t, c, b, b.current)
	checkOldBackup := followDuringUpgrade(t, c, b, b.old)
	checkOldCommandLine(t, c)
	runOld(t, c, "backup "+filepath.Join(t.TempDir(), "backup"))
	checkETagsWorkOnAllNodes(t, c)
	checkProducts := storeContentsDuringUpgrade(t, c, b)
	leader := c.Leader()
	c.Kill(leader)
	teams.bumpWithSameKey()
	c.Start(leader)
	c.Ready()
	restart(c.Nodes[0], b.old)                  // until all nodes are upgraded there is a way back
	giveCertificates(t, b.current, c.Nodes[1:]) // which the other nodes do without
	for _, n := range c.Nodes {
		restart(n, b.current)
	}
	awaitMaxLevel(t, c)
	if b.level < fsm.MaxLevel {
		checkOldBuildRefusesData(t, c, c.Nodes[0], b)
	}
	teams.bumpWithSameKey()
	load.stop()
	load.check(t, c)
	checkOldBackup()
	checkBackup()
	for node := range c.Nodes {
		for i := range requests {
			if diff := cmp.Diff(first[i], send(t, c, node, i)); diff != "" {
				t.Errorf("request %d, repeated at %s after the upgrade (-before +after):\n%s", i, c.Nodes[node].ID, diff)
			}
		}
	}
	checkLedger(t, c, load)
	checkData(b.old)
	checkOldClientReadsLevel6(t, c, b)
	checkProducts()
	c.Status() // fails unless all nodes reach the same state
}

// followDuringUpgrade starts a continuous backup with either build while only the first node is
// upgraded. The returned function checks that this build restores the cluster's state from it, and
// can go back to before the rest of the upgrade.
func followDuringUpgrade(t *testing.T, c *e2e.Cluster, b *builds, follower string) (check func()) {
	t.Helper()
	dir := t.TempDir()
	stop := c.Follow(follower, dir)
	awaitState := func() {
		t.Helper()
		began := time.Now()
		c.Wait("the backup has not caught up", time.Minute, func() bool {
			out, err := output(".", b.current, "restore", dir, "--dry-run", "-o", "json")
			var report struct {
				Log struct{ CompleteUntil time.Time }
			}
			return err == nil && json.Unmarshal([]byte(out), &report) == nil && report.Log.CompleteUntil.After(began)
		})
	}
	awaitState()
	mixed := time.Now().Format(time.RFC3339Nano)
	awaitState()
	return func() {
		t.Helper()
		awaitState()
		stop()
		for _, flag := range []string{"--frozen=false", "--until=" + mixed} {
			out, err := output(".", b.current, "restore", dir, flag, "--data-dir", t.TempDir())
			if err != nil || !strings.Contains(out, "The replay matches the hash") {
				t.Errorf("the restore with %s gives %v, want a proven state; it printed:\n%.2000s", flag, err, out)
			}
		}
	}
}

// restartWith restarts a node with another binary.
func restartWith(t *testing.T, c *e2e.Cluster, n *e2e.Node, binary string) {
	t.Helper()
	if err := c.Stop(n); err != nil {
		t.Errorf("%s stopped with %v", n.ID, err)
	}
	n.Binary = binary
	c.Start(n)
	c.Ready()
}

// awaitMaxLevel waits until the first node has reached the feature level of this build.
func awaitMaxLevel(t *testing.T, c *e2e.Cluster) {
	t.Helper()
	c.Wait("the level does not rise after the upgrade", 30*time.Second, func() bool {
		status, err := c.Client(c.Nodes[0]).Cluster(t.Context())
		return err == nil && status.Level == fsm.MaxLevel
	})
}

// giveCertificates gives nodes certificates for their next start.
func giveCertificates(t *testing.T, binary string, nodes []*e2e.Node) {
	t.Helper()
	dir := t.TempDir()
	commands := [][]string{{binary, "cert", "ca", "--dir", dir}}
	for _, n := range nodes {
		commands = append(commands, []string{binary, "cert", "node", n.ID, "--dir", dir, "--host", "127.0.0.1"})
		file := filepath.Join(dir, n.ID)
		n.Args = []string{"--raft-tls-cert", file + ".crt", "--raft-tls-key", file + ".key", "--raft-tls-ca", filepath.Join(dir, "ca.crt"),
			"--raft-tls-required=false"}
	}
	for _, args := range commands {
		if _, err := output(".", args...); err != nil {
			t.Fatal(err)
		}
	}
}

// checkETagsWorkOnAllNodes reads an entity at each node, and uses the ETag in a write at each.
func checkETagsWorkOnAllNodes(t *testing.T, c *e2e.Cluster) {
	t.Helper()
	const path = "/registries/quiet/version"
	put := `{"id":"x","type":"component","currentVersion":"1.0.0","updateStrategy":"independent","files":[],"displayInUi":true,"displayName":"X"}`
	if r, body := do(t, c, 0, "PUT", path+"/entities/x", put, nil); r.StatusCode != 200 {
		t.Fatalf("put: %s %s", r.Status, body)
	}
	for i, from := range c.Nodes {
		read, _ := do(t, c, i, "GET", path+"/entities/x", "", nil)
		for j, to := range c.Nodes {
			match := http.Header{"If-Match": {read.Header.Get("ETag")}}
			if r, body := do(t, c, j, "POST", path+"/bump", `{"scope":"patch","entityId":"x","dryRun":true}`, match); r.StatusCode != 200 {
				t.Errorf("%s refuses the ETag %s of %s: %s %s", to.ID, match.Get("If-Match"), from.ID, r.Status, body)
			}
		}
	}
}

// checkOldBuildRefusesData starts the released version on data that the upgraded cluster has written in its new
// format. The process must say what to do, and leave the data as they are.
func checkOldBuildRefusesData(t *testing.T, c *e2e.Cluster, n *e2e.Node, b *builds) {
	t.Helper()
	if err := c.Stop(n); err != nil {
		t.Error(err)
	}
	n.Binary = b.old
	c.Start(n)
	if err := c.Exited(n); err == nil || !strings.Contains(c.Log(n), "newer tesd") {
		t.Errorf("the released version ended with %v on the data of this one; it logged:\n%.3000s", err, c.Log(n))
	}
	n.Binary = b.current
	c.Start(n)
	c.Ready()
	checkOldCommandLine(t, c)
	_, err := output(".", b.old, "backup", filepath.Join(t.TempDir(), "backup"), "--endpoints", n.URL)
	if err == nil || !strings.Contains(err.Error(), "run a newer tesd") {
		t.Errorf("a backup with the released version ends with %v, want the advice to upgrade", err)
	}
}

// requests are of every kind that has an idempotency key. The last one is refused.
var requests = []struct{ method, path, body string }{
	{"POST", "/version/bump", `{"scope":"minor","entityId":"component:booking-service","reason":"before the upgrade"}`},
	{"POST", "/version/bump", `{"scope":"patch","entityId":"global:public-api"}`},
	{"POST", "/version/batch", `{"requests":[{"scope":"patch","entityId":"docs:booking-guide"},{"scope":"major","entityId":"component:tariff-engine"}]}`},
	{"PUT", "/version/entities/docs:notes", `{"id":"docs:notes","type":"documentation","currentVersion":"0.1","updateStrategy":"independent","files":[],"displayInUi":true,"displayName":"Notes"}`},
	{"PUT", "/version/entities/docs:notes", `{"id":"docs:notes","type":"documentation","description":"edited","labels":{"tier":"1"}}`},
	{"DELETE", "/version/entities/docs:notes", ""},
	{"POST", "/registries/other/version/migrate", `{"source":"test","entities":[]}`},
	{"POST", "/version/bump", `{"scope":"minor","entityId":"component:booking-service","expectedVersion":"0.0.1"}`},
}

// send sends a request with its idempotency key to a node and returns the status and the body of the
// response.
func send(t *testing.T, c *e2e.Cluster, node, i int) string {
	t.Helper()
	r := requests[i]
	resp, body := do(t, c, node, r.method, r.path, r.body, http.Header{
		"Idempotency-Key": {fmt.Sprintf("upgrade-%d", i)}, "X-Request-Id": {"upgrade"},
	})
	return resp.Status + "\n" + body
}

// do sends a request to a node and returns the response with its body.
func do(t *testing.T, c *e2e.Cluster, node int, method, path, body string, header http.Header) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequest(method, c.Nodes[node].URL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if header != nil {
		req.Header = header
	}
	if body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := c.HTTP().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(got)
}

// checkOldCommandLine uses the released command line as a pipeline and its engineers do.
func checkOldCommandLine(t *testing.T, c *e2e.Cluster) {
	t.Helper()
	for _, args := range []string{
		"status", "registries", "get " + busy, "list", "history --limit 3", "export", "verify --history",
		"bump patch component:booking-service", "bump major component:booking-service --dry-run",
	} {
		if _, code := c.Run(strings.Fields(args)...); code != 0 {
			t.Errorf("tesd %s exited with %d", args, code)
		}
	}
}

// bumps runs clients that bump one entity through all nodes until it is stopped.
type bumps struct {
	cancel context.CancelFunc
	group  sync.WaitGroup

	mu       sync.Mutex
	versions map[string]uint64 // the revision of each version that clients got
}

func startBumps(t *testing.T, c *e2e.Cluster) *bumps {
	ctx, cancel := context.WithCancel(t.Context())
	b := &bumps{cancel: cancel, versions: make(map[string]uint64)}
	t.Cleanup(b.stop)
	for range 3 {
		cl := c.Client()
		b.group.Go(func() {
			for ctx.Err() == nil {
				<-time.After(5 * time.Millisecond)
				r, err := cl.Bump(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: busy})
				if err != nil {
					t.Errorf("a bump during the upgrade: %v", err)
					return
				}
				b.mu.Lock()
				version := r.Bumped[0].CurrentVersion
				if other, twice := b.versions[version]; twice {
					t.Errorf("version %s was given at revision %d and at %d", version, other, r.Revision)
				}
				b.versions[version] = r.Revision
				b.mu.Unlock()
			}
		})
	}
	return b
}

func (b *bumps) stop() {
	b.cancel()
	b.group.Wait()
}

func (b *bumps) count() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.versions)
}

// awaitMoreBumps waits until clients got more versions.
func (b *bumps) awaitMoreBumps(c *e2e.Cluster) {
	before := b.count()
	c.Wait("no bump succeeds", 30*time.Second, func() bool { return b.count() > before+20 })
}

// check compares the versions that clients got with those in the history.
func (b *bumps) check(t *testing.T, c *e2e.Cluster) {
	t.Helper()
	recorded := make(map[string]uint64)
	for event, err := range c.Client().Events(t.Context(), client.HistoryOptions{EntityID: busy}) {
		if err != nil {
			t.Fatal(err)
		}
		for _, change := range event.Changes {
			if change.EntityID == busy && event.Kind == "bump" {
				recorded[*change.NewVersion] = event.Revision
			}
		}
	}
	if diff := cmp.Diff(b.versions, recorded); diff != "" {
		t.Errorf("versions that clients got, and those of the history (-clients +history):\n%.2000s", diff)
	}
	t.Logf("%d bumps", len(recorded))
}

// TestReleasedBackup restores a backup of the last release on an upgraded node. The other nodes of the
// new cluster still run that release.
func TestReleasedBackup(t *testing.T) { withLastRelease(t, testReleasedBackup) }

func testReleasedBackup(t *testing.T, b *builds) {
	c, checkData := newReleasedCluster(t, b)
	file := filepath.Join(t.TempDir(), "backup")
	for _, args := range [][]string{{"bump", "patch", busy}, {"backup", file}} {
		if _, code := c.Run(args...); code != 0 {
			t.Fatalf("tesd %s exited with %d", args, code)
		}
	}
	before, _ := c.Run("export")
	startRestored(t, c, b.current, file)
	c.Ready()
	after, _ := c.Run("export")
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("the restored registry differs (-before +after):\n%s", diff)
	}
	checkData(b.old)
	c.Status() // fails unless all nodes reach the same state
}

// restoreCluster destroys the cluster, and restores a backup on its first node. That node then runs the binary that has restored it.
func restoreCluster(t *testing.T, c *e2e.Cluster, binary, backup string, flags ...string) {
	t.Helper()
	startRestored(t, c, binary, backup, flags...)
	c.Ready()
}

// startRestored is restoreCluster without the wait.
func startRestored(t *testing.T, c *e2e.Cluster, binary, backup string, flags ...string) {
	t.Helper()
	c.Kill(c.Nodes...)
	for _, n := range c.Nodes {
		if err := os.RemoveAll(n.DataDir); err != nil {
			t.Fatal(err)
		}
	}
	first := c.Nodes[0]
	command := []string{binary, "restore", backup, "--frozen=false", "--node-id", first.ID, "--data-dir", first.DataDir, "--peers", c.Peers()}
	if _, err := output(".", append(command, flags...)...); err != nil {
		t.Fatal(err)
	}
	first.Binary = binary
	for _, n := range c.Nodes {
		c.Start(n)
	}
}
