package cluster_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/powerloss"
	"github.com/tesd/tesd/internal/test/testenv"
	"golang.org/x/sync/errgroup"
)

// These tests run nodes on a simulated disk that fails or loses power. Each life of a node is a
// process of its own, see TestNodeProcess: the process that serves the disk cannot map files on it,
// as bbolt does.

var diskEvery = flag.Int("disk.every", 72, "test every nth sync and write of a node") // immutable: set by the command line

// scenario is the state in which a node begins.
type scenario struct {
	name   string
	data   string // data directory that is copied to the disk; "" for none
	leader string // data directory of a leader that adds the node and sends it a snapshot; "" for none
	backup string // backup that the node is restored from; "" for none
	seen   seen   // what users know of the data
}

// scenarios returns the states that a node can begin in.
func scenarios(t *testing.T) []scenario {
	data, users := usedData(t)
	damaged := filepath.Join(t.TempDir(), "damaged")
	backup := filepath.Join(t.TempDir(), "backup")
	view, err := cluster.Salvage(data, nil)
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.Create(backup)
	if err != nil {
		t.Fatal(err)
	}
	_, err = view.WriteTo(file)
	err = errors.Join(err, file.Close(), os.CopyFS(damaged, os.DirFS(data)))
	if err := errors.Join(err, os.Truncate(filepath.Join(damaged, "snapshots", snapshotsIn(t, data)[0], "state.bin"), 100)); err != nil {
		t.Fatal(err)
	}
	return []scenario{
		{name: "bootstrap"},
		{name: "restart", data: data, seen: users},
		{name: "restart with a damaged snapshot", data: damaged, seen: users},
		{name: "restore", backup: backup, seen: seen{bumps: users.bumps}},
		{name: "snapshot from a leader", leader: data, seen: users},
	}
}

// usedData makes the data directory of a node that has bumped and taken snapshots.
func usedData(t *testing.T) (dir string, users seen) {
	dir = filepath.Join(t.TempDir(), "data")
	cmd := life{Data: dir, Bumps: 4}.command(t)
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	users.read(t, string(output))
	return dir, users
}

// fault is an operation of a disk that fails.
type fault struct {
	kind    powerloss.Kind
	errno   syscall.Errno
	lasting bool // all later operations of the kind fail, too
	nth     int
}

// operations returns how many operations of each kind a node needs on a disk that works.
func operations(t *testing.T, s scenario) map[powerloss.Kind]int {
	d := mount(t, s)
	counts := make(map[powerloss.Kind]int)
	for kind := powerloss.Write; kind <= powerloss.Rename; kind++ {
		counts[kind] = -d.Count(kind)
	}
	d.mustRunBumps(4, noPowerLoss)
	for kind := range counts {
		counts[kind] += d.Count(kind)
	}
	return counts
}

// TestEveryOperationFails makes the nth write, sync or rename of a node fail, for every n. The node
// continues, or it stops with an error that names the file. When the disk works again, the node
// starts with all that was acknowledged, also after a loss of power.
func TestEveryOperationFails(t *testing.T) {
	testenv.SkipUnlessLong(t)
	skipWithoutDisk(t)
	type test struct {
		scenario
		fault
	}
	var tests []test
	turn := 0
	for _, s := range scenarios(t) {
		counts := operations(t, s)
		for _, f := range []fault{
			{kind: powerloss.Write, errno: syscall.EIO}, {kind: powerloss.Write, errno: syscall.ENOSPC, lasting: true},
			{kind: powerloss.Sync, errno: syscall.EIO}, {kind: powerloss.Sync, errno: syscall.EIO, lasting: true},
			{kind: powerloss.Rename, errno: syscall.EIO}, {kind: powerloss.Rename, errno: syscall.EIO, lasting: true},
		} {
			for f.nth = 1; f.nth <= counts[f.kind]; f.nth++ {
				if turn++; turn%*diskEvery == 0 || f.kind == powerloss.Rename && !f.lasting { // there are few renames
					tests = append(tests, test{s, f})
				}
			}
		}
	}
	var group errgroup.Group
	group.SetLimit(6) // the nodes mostly wait
	var failed, stopped atomic.Int64
	for _, c := range tests {
		group.Go(func() error {
			t.Run(fmt.Sprintf("%s/%v %d/%v, lasting=%t", c.name, c.kind, c.nth, c.errno, c.lasting), func(t *testing.T) {
				hit, ended := failOnce(t, c.scenario, c.fault)
				if hit {
					failed.Add(1)
				}
				if ended {
					stopped.Add(1)
				}
			})
			return nil
		})
	}
	_ = group.Wait() // no function returns an error
	t.Logf("%d of %d operations failed, and %d of them stopped the node", failed.Load(), len(tests), stopped.Load())
	if stopped.Load() == 0 || stopped.Load() == failed.Load() {
		t.Error("some failures should stop the node, and others not")
	}
}

// failOnce runs a node while an operation fails, and then on a disk that works. It reports whether
// the operation failed, and whether that stopped the node.
func failOnce(t *testing.T, s scenario, f fault) (failed, stopped bool) {
	d := mount(t, s)
	d.Fail(f.kind, f.nth, f.errno, f.lasting)
	d.life.StaysBroken = f.lasting
	code, output := d.runBumps(4, noPowerLoss)
	d.life.StaysBroken = false
	path := d.Failed()
	d.Fail(f.kind, 0, 0, false)
	if code != 0 {
		lines := strings.Split(strings.TrimSpace(output), "\n")
		reason := lines[len(lines)-1]
		expected := code == exitDiskFailed || code == exitNotReady
		if !expected || path == "" || !strings.Contains(reason, d.root) || !strings.Contains(reason, f.errno.Error()) {
			t.Fatalf("%q failed, and the node ended with exit code %d and %q", path, code, output)
		}
	}
	rng := rand.New(rand.NewPCG(uint64(f.nth), uint64(f.kind)))
	powerLoss := noPowerLoss
	if rng.IntN(3) == 0 {
		powerLoss = rng.IntN(10)
	}
	d.mustRunBumps(2, powerLoss)
	d.losePower(rng, rng.IntN(2) == 0)
	d.mustRunBumps(2, noPowerLoss)
	return path != "", code != 0
}

// TestPowerLostAtEverySync loses power at the nth sync of a new node, for every n, and once more in
// its next life. Then the node starts with all that was acknowledged.
func TestPowerLostAtEverySync(t *testing.T) {
	testenv.SkipUnlessLong(t)
	skipWithoutDisk(t)
	const maxSyncs = 1000 // ends the loop if -run leaves out the remaining subtests
	for _, partly := range []bool{false, true} {
		losses := 0
		for n, over := 0, false; !over && n < maxSyncs; n += max(*diskEvery/3, 1) {
			t.Run(fmt.Sprintf("sync %d, partly=%t", n, partly), func(t *testing.T) {
				rng := rand.New(rand.NewPCG(uint64(n), 12))
				d := mount(t, scenario{})
				// Each run tries six bumps, and fails the test if an acknowledged one is missing. The loop ends once the
				// first run finishes before sync n.
				over = d.mustRunBumps(6, n)
				losses += d.losePower(rng, partly)
				d.mustRunBumps(6, rng.IntN(n+5))
				losses += d.losePower(rng, partly)
				d.mustRunBumps(6, noPowerLoss)
			})
			if t.Failed() {
				return
			}
		}
		if losses == 0 {
			t.Errorf("partly=%t: nothing was lost", partly)
		}
	}
}

// TestLeaderLosesPower cuts the power of the leader of three voters while it bumps. Its own disk must have every bump that it
// acknowledged, and the cluster must continue with it.
func TestLeaderLosesPower(t *testing.T) {
	testenv.SkipUnlessFull(t)
	skipWithoutDisk(t)
	d := mount(t, scenario{})
	d.life.Voters = t.TempDir()
	d.mustRunBumps(1, noPowerLoss)
	rng := rand.New(rand.NewPCG(1, 2))
	for sync := 30; sync < 42; sync++ { // the first syncs belong to the start and the election
		d.mustRunBumps(100, sync)     // makes up to 100 bumps, until the power fails at this sync
		d.losePower(rng, sync%3 == 0) // every third time, some unsynced writes survive
		survived := filepath.Join(t.TempDir(), "data")
		if err := os.CopyFS(survived, os.DirFS(d.life.Data)); err != nil {
			t.Fatal(err)
		}
		view, err := cluster.Salvage(survived, nil)
		if err != nil {
			t.Fatal(err)
		}
		if view.Index() < d.seen.index {
			t.Errorf("after a power loss at sync %d, the disk ends at entry %d, but entry %d was acknowledged", sync, view.Index(), d.seen.index)
		}
	}
	if d.seen.bumps == 1 {
		t.Error("the power was always lost before the first bump")
	}
	d.mustRunBumps(1, noPowerLoss)
}

// TestSnapshotNameIsSynced starts a node after a process was killed that had renamed a snapshot,
// but had not synced the name. The log may continue from that snapshot, so the node syncs the name.
func TestSnapshotNameIsSynced(t *testing.T) {
	testenv.SkipUnlessWide(t)
	skipWithoutDisk(t)
	data, users := usedData(t)
	d := mount(t, scenario{data: data, seen: users})
	name := filepath.Join(d.root, "data", "snapshots", snapshotsIn(t, data)[0])
	if err := errors.Join(os.Rename(name, name+".tmp"), syncAll(d.root), os.Rename(name+".tmp", name)); err != nil {
		t.Fatal(err)
	}
	// After a run without any bump, the name must survive the loss of everything that was not synced.
	d.mustRunBumps(0, noPowerLoss)
	d.losePower(nil, false)
	if _, err := os.Stat(name); err != nil {
		t.Error(err)
	}
}

// TestRestoreSurvivesAPowerLoss cuts the power as soon as a restore has returned, before any node has
// opened the data directory. The node must then start with the bumps of the backup.
func TestRestoreSurvivesAPowerLoss(t *testing.T) {
	testenv.SkipUnlessWide(t)
	skipWithoutDisk(t)
	all := scenarios(t)
	restore := all[slices.IndexFunc(all, func(s scenario) bool { return s.backup != "" })]
	for name, data := range map[string]string{"a new directory": "", "an empty directory": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			restore.data = data
			d := mount(t, restore)
			d.life.OnlyRestores = true
			d.mustRunBumps(0, noPowerLoss)
			d.losePower(nil, false)

			d.life = life{Data: d.life.Data}
			d.mustRunBumps(0, noPowerLoss) // fails the test if a bump is missing
		})
	}
}

func skipWithoutDisk(t *testing.T) {
	t.Helper()
	if d, err := powerloss.New(t.TempDir()); errors.Is(err, powerloss.ErrUnavailable) {
		testenv.MissingPrivilege(t, err)
	} else if err := errors.Join(err, d.Close()); err != nil {
		t.Fatal(err)
	}
}

// nodeDisk is a simulated disk with the data directory of a node.
type nodeDisk struct {
	*powerloss.Disk
	t    *testing.T
	root string
	life life // what all lives of the node have in common
	seen seen
}

// mount makes a disk with the state in which a node begins.
func mount(t *testing.T, s scenario) *nodeDisk {
	t.Helper()
	d := &nodeDisk{t: t, root: t.TempDir(), seen: s.seen}
	d.life = life{Data: filepath.Join(d.root, "data"), Backup: s.backup}
	var err error
	if d.Disk, err = powerloss.New(d.root); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	if s.data != "" {
		err = errors.Join(os.CopyFS(d.life.Data, os.DirFS(s.data)), syncAll(d.root))
	}
	if s.leader != "" {
		d.life.Leader = filepath.Join(t.TempDir(), "leader")
		err = os.CopyFS(d.life.Leader, os.DirFS(s.leader))
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// syncAll syncs all files and directories below dir.
func syncAll(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}

const noPowerLoss = 1 << 30 // a life has fewer syncs

// runBumps runs the node until it has bumped so many times, or until the power is lost at the sync that
// comes after so many. The exit code is -1 if the power was lost.
func (d *nodeDisk) runBumps(bumps, powerLoss int) (code int, output string) {
	d.t.Helper()
	l := d.life
	l.Bumps, l.Index = bumps, d.seen.index
	cmd := l.command(d.t)
	err := d.Live(cmd, powerLoss, func(line string) { output += line + "\n" })
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		d.t.Fatal(err)
	}
	d.seen.read(d.t, output)
	return cmd.ProcessState.ExitCode(), output
}

// mustRunBumps runs the node on a disk that works. It reports whether the node came to its end before
// the power was lost.
func (d *nodeDisk) mustRunBumps(bumps, powerLoss int) bool {
	d.t.Helper()
	code, output := d.runBumps(bumps, powerLoss)
	if code > 0 || code < 0 && powerLoss == noPowerLoss {
		d.t.Fatalf("the node ended with exit code %d and %q", code, output)
	}
	return code == 0
}

// losePower loses the power. If partly, a random part of what was not synced survives. It returns how
// much is lost.
func (d *nodeDisk) losePower(rng *rand.Rand, partly bool) int {
	d.t.Helper()
	if !partly {
		rng = nil
	}
	loss, err := d.Lose(rng)
	if err != nil {
		d.t.Fatal(err)
	}
	return loss.Lost
}

// seen is what users of a node have seen: how many bumps were acknowledged, and the state hash at
// an index.
type seen struct {
	bumps int
	index uint64
	hash  string
}

// read compares the output of a node process with what users have seen, and adds to it.
func (s *seen) read(t *testing.T, output string) {
	t.Helper()
	for line := range strings.Lines(output) {
		var bumps int
		var now, then string
		var known bool
		if _, err := fmt.Sscanf(line, "has %d %s %s %t", &bumps, &now, &then, &known); err == nil {
			if bumps < s.bumps {
				t.Errorf("%d bumps were acknowledged, and %d are there", s.bumps, bumps)
			}
			if s.hash != "" && (known && then != s.hash || !known && bumps == s.bumps && now != s.hash) {
				t.Errorf("the state hash at index %d was %s: %s", s.index, s.hash, line)
			}
			s.bumps = bumps
		}
		_, _ = fmt.Sscanf(line, "restored %d %s", &s.index, &s.hash) // other lines do not match
		_, _ = fmt.Sscanf(line, "acknowledged %d %d %s", &s.bumps, &s.index, &s.hash)
	}
}

// command returns the command of a node process.
func (l life) command(t *testing.T) *exec.Cmd {
	t.Helper()
	raw, err := json.Marshal(l)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestNodeProcess$")
	cmd.Env = append(os.Environ(), nodeProcess+"="+string(raw))
	cmd.Stderr = t.Output()
	return cmd
}
