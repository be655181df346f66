package e2e_test

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tesd/tesd/internal/test/powerloss"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestFollowerLeavesNoEmptyFile checks that a backup process that cannot write adds no file to the
// backup. A limit on the size of files stands in for a full disk.
func TestFollowerLeavesNoEmptyFile(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := newCluster(t)
	dir := t.TempDir()
	stop := c.Follow(binary, dir)
	c.AwaitBackup()
	stop()
	before, _ := filepath.Glob(filepath.Join(dir, "*", "*.log"))

	limited := exec.Command("sh", "-c", `ulimit -f 0; exec "$0" "$@"`, binary, "backup", "--follow", dir, "--endpoints", c.Nodes[0].URL)
	if out, _ := limited.CombinedOutput(); !strings.Contains(string(out), "too large") {
		t.Fatalf("the follower did not fail to write:\n%s", out)
	}

	if after, _ := filepath.Glob(filepath.Join(dir, "*", "*.log")); len(after) != len(before) {
		t.Errorf("the log files are %q, want %q", after, before)
	}
	run(t, c, "backup", "--check", dir)
}

// TestFollowerLosesPower checks that a continuous backup stays intact after a power loss or a full disk, and has everything that
// "tesd backup --follow" has reported as stored. That process takes and prunes full copies all the time. It loses its power at
// another sync in each round, and then runs out of space at another write.
func TestFollowerLosesPower(t *testing.T) {
	testenv.SkipUnlessFull(t)
	root := t.TempDir()
	disk, err := powerloss.New(root)
	if errors.Is(err, powerloss.ErrUnavailable) {
		testenv.MissingPrivilege(t, err)
	} else if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	c := newCluster(t)
	defer startLoad(t, c, 1).stop()
	dir := filepath.Join(root, "backup")
	follower := func() *exec.Cmd {
		return exec.Command(binary, "backup", "--follow", dir, "--base-every", "100ms", "--keep", "0s", "--endpoints", c.Nodes[0].URL)
	}
	check := func() {
		t.Helper()
		var got struct{ CompleteUntil time.Time }
		err := json.Unmarshal([]byte(run(t, c, "backup", "--check", dir, "-o", "json")), &got)
		if reported := c.Status().BackupCompleteUntil; err != nil || reported == 0 || got.CompleteUntil.UnixMilli() < reported {
			t.Fatalf("the backup is complete until %d (%v), but the follower reported %d", got.CompleteUntil.UnixMilli(), err, reported)
		}
	}
	for syncs := 40; syncs > 0; syncs-- {
		disk.Live(follower(), syncs, func(string) {}) // it fails, because it loses its power
		if _, err := disk.Lose(rand.New(rand.NewPCG(uint64(syncs), 0))); err != nil {
			t.Fatal(err)
		}
		check()
	}
	for writes := 1; writes < 12; writes++ {
		const fromThenOn = true
		disk.Fail(powerloss.Write, writes, syscall.ENOSPC, fromThenOn)
		cmd := follower()
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != 1 || !strings.Contains(string(out), "no space left") {
			t.Fatalf("on a full disk, the follower ended with %v, want exit code 1:\n%s", cmd.ProcessState, out)
		}
		check()
	}
}
