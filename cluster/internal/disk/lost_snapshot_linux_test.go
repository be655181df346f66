package disk_test

import (
	"syscall"
	"testing"
)

// TestSnapshotIsNotLostWithoutDescriptors checks that a snapshot does not count as lost just because the process cannot open
// any more files. The limit holds for the whole process, so the test must not run in parallel.
func TestSnapshotIsNotLostWithoutDescriptors(t *testing.T) {
	dir, _ := usedDataDir(t)
	storage, d := mustOpen(t, dir)
	defer storage.Close()
	if _, err := d.Recover(true, nil); err != nil {
		t.Fatal(err)
	}
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}); err != nil { // a soft limit of 0
		t.Fatal(err)
	}
	lost := d.LostSnapshot()
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if lost != nil {
		t.Errorf("the snapshot counts as lost: %v", lost)
	}
}
