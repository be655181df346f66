package disk_test

import (
	"syscall"
	"testing"
)

// TestSnapshotIsNotLostWithoutDescriptors checks a snapshot while the process cannot open any file. The limit holds for
// the whole process, so the test must not run in parallel.
func TestSnapshotIsNotLostWithoutDescriptors(t *testing.T) {
	dir, _ := used(t)
	storage, d := mustOpen(t, dir)
	defer storage.Close()
	if _, err := d.Recover(true, nil); err != nil {
		t.Fatal(err)
	}
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}); err != nil {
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
