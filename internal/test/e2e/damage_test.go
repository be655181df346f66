package e2e_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A damage changes a file. other is the corresponding file of another node.
type damage struct {
	name string
	do   func(file, other string) error
}

func damages() []damage {
	return []damage{
		{"removed", func(file, _ string) error { return removeAtomically(file) }},
		{"emptied", func(file, _ string) error { return os.Truncate(file, 0) }},
		{"cut", func(file, _ string) error {
			info, err := os.Stat(file)
			if err != nil {
				return err
			}
			return os.Truncate(file, info.Size()/4)
		}},
		{"replaced", func(file, other string) error { // in place, so that the file keeps its inode
			content, err := os.ReadFile(other)
			if err != nil {
				return err
			}
			f, err := os.OpenFile(file, os.O_WRONLY, 0)
			if err != nil {
				return err
			}
			_, err = f.Write(content)
			return errors.Join(err, f.Truncate(int64(len(content))), f.Close())
		}},
	}
}

// removeAtomically removes a file or a directory. RemoveAll alone would race with a node that replaces its lost snapshot.
func removeAtomically(path string) error {
	removed := path + ".removed"
	if err := os.Rename(path, removed); err != nil {
		return err
	}
	return os.RemoveAll(removed)
}

// A nodeFile is a file in a data directory.
type nodeFile struct {
	pattern string
	damages []damage
	cause   string // matches what a node says if it refuses to start
}

func (f nodeFile) isSnapshot() bool { return strings.HasPrefix(f.pattern, "snapshots") }

// moments returns whether the node runs when it suffers the nth damage of a file. A full run has both cases for each damage.
// A long run has both for a file with only one damage, and for the log, which holds the last write. For the other files, the
// cases alternate.
func moments(file nodeFile, n int) (running []bool) {
	if testenv.Full() || len(file.damages) == 1 || file.pattern == "raft.db" {
		return []bool{false, true}
	}
	isOdd := n%2 == 1
	if strings.HasSuffix(file.pattern, "state.bin") { // complements meta.json, which lies beside it
		return []bool{!isOdd}
	}
	return []bool{isOdd}
}

// TestDamagedFiles damages each file of one node of three, while the node runs and before it starts. The last write is
// only on that node and on one that is down. The node must either serve that write, or refuse to start and say why.
// After following the node's advice, the cluster must continue with the next version.
//
// A file is removed, emptied, cut to a quarter, or replaced with that of another node. The folder of the snapshots is only removed.
// cause is a pattern for what the node must say if it refuses to start. trial.run does the damage, and checks the outcome.
func TestDamagedFiles(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	const badSnapshot = `a snapshot cannot be used.*(meta.json|state.bin)`
	for _, file := range []nodeFile{
		{pattern: "raft.db", damages: damages(), cause: `raft.db is missing or empty|opening .*raft.db|belongs to node "n1", not "n3"`},
		{pattern: "settings.json", damages: damages(), cause: `settings.json|belongs to node "n3", not "n1"`},
		{pattern: "snapshots/*/meta.json", damages: damages(), cause: badSnapshot},
		{pattern: "snapshots/*/state.bin", damages: damages(), cause: badSnapshot},
		{pattern: "snapshots", damages: damages()[:1], cause: `a snapshot is missing`},
	} {
		t.Run(filepath.Base(file.pattern), func(t *testing.T) {
			t.Parallel()
			trial := newDamageTrial(t, file)
			for i, d := range file.damages {
				for _, running := range moments(file, i) {
					when := map[bool]string{true: "while it runs", false: "before it starts"}[running]
					t.Logf("%s %s %s:", file.pattern, d.name, when)
					t.Logf("    the node %s", trial.run(d, running))
				}
			}
		})
	}
}

// TestAllLogsLost removes the log of every node. The nodes still have their peers, but must not start a new cluster, not even
// after a restart. They then join a node that was restored from a backup, and restart as its members.
func TestAllLogsLost(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := e2e.New(t, binary, "--election-timeout", "200ms")
	d := &damageTrial{Cluster: c, t: t}
	createHotEntity(t, c)
	d.wantNextVersion()
	backup := filepath.Join(c.Dir(), "backup")
	d.mustRun("backup", backup)
	c.Kill(c.Nodes...)
	for _, n := range c.Nodes {
		d.must(os.Remove(filepath.Join(n.DataDir, "raft.db")))
	}
	for range 2 {
		before := make(map[string]int)
		for _, n := range c.Nodes {
			before[n.ID] = len(c.Log(n))
			c.Start(n)
		}
		for _, n := range c.Nodes {
			c.Wait(n.ID+" does not wait to be added", 30*time.Second, func() bool {
				return strings.Contains(c.Log(n)[before[n.ID]:], "waiting to join an existing cluster")
			})
		}
		c.Kill(c.Nodes...)
	}

	restored := c.Nodes[0]
	d.must(os.RemoveAll(restored.DataDir))
	d.mustRun("restore", backup, "--frozen=false", "--data-dir", restored.DataDir, "--node-id", restored.ID, "--peers", c.Peers())
	for range 2 {
		for _, n := range c.Nodes {
			c.Start(n)
		}
		c.Ready()
		d.wantNextVersion()
		c.Kill(c.Nodes...)
	}
}

// A damageTrial is a cluster in which one file of the victim is damaged again and again.
type damageTrial struct {
	*e2e.Cluster
	t                       *testing.T
	file                    nodeFile
	partner, absent, victim *e2e.Node
	patch                   int // of the last version that was acknowledged
}

// newDamageTrial starts a cluster from a backup, because then each log depends on a snapshot.
func newDamageTrial(t *testing.T, file nodeFile) *damageTrial {
	c := e2e.New(t, binary, "--election-timeout", "200ms")
	d := &damageTrial{Cluster: c, t: t, file: file, partner: c.Nodes[0], absent: c.Nodes[1], victim: c.Nodes[2]}
	createHotEntity(t, c)
	backup := filepath.Join(c.Dir(), "backup")
	d.mustRun("backup", backup)
	c.Kill(c.Nodes...)
	for _, n := range c.Nodes {
		d.must(os.RemoveAll(n.DataDir))
	}
	d.mustRun("restore", backup, "--frozen=false", "--data-dir", d.partner.DataDir, "--node-id", d.partner.ID, "--peers", c.Peers())
	for _, n := range c.Nodes {
		c.Start(n)
	}
	c.Ready()
	return d
}

// run inflicts one damage, and brings the cluster back to health. It describes what the victim did.
func (d *damageTrial) run(damage damage, running bool) (result string) {
	if d.file.isSnapshot() { // else the partner could have the very same snapshot as the victim
		d.wantNextVersion()
		d.awaitSnapshot(d.partner, func() { d.must(removeAtomically(filepath.Join(d.partner.DataDir, "snapshots"))) })
	}
	d.Kill(d.absent)
	d.wantNextVersion()
	d.Kill(d.partner)

	inflict := func() { d.must(damage.do(d.path(d.victim), d.path(d.partner))) }
	switch {
	case !running:
		d.Kill(d.victim)
		inflict()
	case d.file.isSnapshot():
		d.awaitSnapshot(d.victim, inflict)
		d.Kill(d.victim)
		result = "writes a new snapshot, and then "
	case d.file.pattern == "raft.db":
		inflict()
		if err := d.Exited(d.victim); err == nil || err.Error() != "exit status 9" {
			d.t.Fatalf("the node ended with %v, want exit status 9", err)
		}
		result = "exits with 9, and then "
	default:
		inflict()
		d.Kill(d.victim)
	}

	d.Start(d.absent)
	refusal := d.restartVictim()
	switch {
	case refusal == "":
		d.wantNextVersion()
		d.Start(d.partner)
		result += "keeps every write"
	case running && d.file.isSnapshot():
		d.t.Fatalf("the node was ready, but cannot start: %s", refusal)
	default:
		d.followAdvice(refusal)
		result += "refuses: " + strings.ReplaceAll(refusal, d.Dir(), "")
	}
	d.Ready()
	d.wantNextVersion()
	return result
}

// restartVictim starts the victim as an operator would, with only its data directory. It returns what the node says if it
// refuses to start.
func (d *damageTrial) restartVictim() (refusal string) {
	before := len(d.Log(d.victim))
	d.StartWith(d.victim, "serve", "--data-dir", d.victim.DataDir, "--election-timeout", "200ms")
	victim := d.Client(d.victim)
	d.Wait("the node neither serves nor exits", 30*time.Second, func() bool {
		if strings.Contains(d.Log(d.victim)[before:], `"ready"`) {
			_, err := victim.Ready(d.t.Context())
			return err == nil
		}
		return strings.Contains(d.Log(d.victim)[before:], "tesd: ")
	})
	if !strings.Contains(d.Log(d.victim)[before:], "tesd: ") {
		return ""
	}
	if err := d.Exited(d.victim); err == nil {
		d.t.Error("the node has refused to start, but its exit code is 0")
	}
	_, refusal, _ = strings.Cut(d.Log(d.victim)[before:], "tesd: ")
	return strings.Join(strings.Fields(refusal), " ")
}

func (d *damageTrial) followAdvice(refusal string) {
	if !regexp.MustCompile(d.file.cause).MatchString(refusal) || strings.Contains(refusal, "--init") {
		d.t.Fatalf("the node names the wrong cause, or a way to a new cluster: %s", refusal)
	}
	switch {
	case d.file.pattern == "settings.json" && regexp.MustCompile(`all its flags|correct --node-id`).MatchString(refusal):
		d.Start(d.victim)
		d.wantNextVersion()
		d.Start(d.partner)
	case strings.Contains(refusal, `"Replace a lost disk"`):
		d.Start(d.partner)
		d.wantNextVersion()
		d.must(os.RemoveAll(d.victim.DataDir))
		d.victim.Args = []string{"--join"}
		d.Start(d.victim)
		d.mustRun("node", "add", d.victim.ID+"="+d.victim.Raft, "--replace")
		d.Wait("the node does not become a voter", 30*time.Second, func() bool {
			status, err := d.Client().Cluster(d.t.Context())
			return err == nil && !slices.ContainsFunc(status.Nodes, func(n client.NodeStatus) bool { return !n.Voter })
		})
	default:
		d.t.Fatalf("the node gives no advice: %s", refusal)
	}
}

// awaitSnapshot destroys a snapshot of a running node, and waits for the new one.
func (d *damageTrial) awaitSnapshot(n *e2e.Node, destroy func()) {
	before := len(d.Log(n))
	destroy()
	d.Wait(n.ID+" writes no new snapshot", 30*time.Second, func() bool { return strings.Contains(d.Log(n)[before:], "snapshot taken") })
}

// wantNextVersion bumps, and checks that the cluster hands out the version after the last one.
func (d *damageTrial) wantNextVersion() {
	d.t.Helper()
	d.patch++
	resp, err := d.Client().Bump(d.t.Context(), patch())
	d.must(err)
	if got, want := *resp.Changes[0].NewVersion, fmt.Sprint("1.0.", d.patch); got != want {
		d.t.Fatalf("the cluster hands out %s, want %s", got, want)
	}
}

// path returns the file of a node that was modified last among those that match.
func (d *damageTrial) path(n *e2e.Node) (newest string) {
	matches, err := filepath.Glob(filepath.Join(n.DataDir, d.file.pattern))
	d.must(err)
	var modified time.Time
	for _, match := range matches {
		if info, err := os.Stat(match); err == nil && info.ModTime().After(modified) {
			newest, modified = match, info.ModTime()
		}
	}
	if newest == "" {
		d.t.Fatalf("%s has no %s", n.ID, d.file.pattern)
	}
	return newest
}

func (d *damageTrial) mustRun(args ...string) {
	d.t.Helper()
	if _, code := d.Run(args...); code != 0 {
		d.t.Fatalf("tesd %s exited with %d", strings.Join(args, " "), code)
	}
}

func (d *damageTrial) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}
