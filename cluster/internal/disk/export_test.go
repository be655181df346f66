package disk

import (
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// MakeDir makes a data directory and its parents. In a test it cannot be OpenDir: bbolt maps the
// file, which a process must not do on a disk that it serves itself.
func MakeDir(dir string) error { return makeDir(dir) }

// TreePages returns where the pages begin that the tree of a log's file refers to.
func TreePages(path string) (all []int64, err error) {
	f, err := checkTree(path, new(sizedLog).noteSize)
	if err != nil {
		return nil, err
	}
	for number, seen := range f.seen {
		if seen {
			all = append(all, int64(number)*f.size)
		}
	}
	return all, nil
}

// OpenSnapshots opens the snapshots of a data directory alone, for the same reason.
func OpenSnapshots(dir string) (raft.SnapshotStore, error) {
	return openSnapshots(dir, hclog.NewNullLogger())
}

// Tick is one tick of the watchdog.
func (d *Disk) Tick() { d.tick() }
