package disk

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
)

// Raft reads a snapshot only at startup and for a follower that is far behind. So nothing else tells a running node that
// its snapshot is gone, although the log may no longer have the entries before that snapshot.

// expect notes that a snapshot is on the disk.
func (s *fileSnapshots) expect(meta *raft.SnapshotMeta) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest == nil || meta.Index >= s.newest.Index {
		s.newest = meta
	}
}

// LostSnapshot returns an error if the newest snapshot was removed, cut or replaced. It does not read the whole state.
func (d *Disk) LostSnapshot() error {
	s, ok := d.storage.Snapshots.(*fileSnapshots)
	if !ok {
		return nil
	}
	s.mu.Lock()
	newest := s.newest
	s.mu.Unlock()
	if newest == nil {
		return nil
	}
	err := s.checkFiles(newest.ID)
	lacksDescriptors := errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) // which says nothing about the files
	if err == nil || lacksDescriptors {
		return nil
	}
	return fmt.Errorf("snapshot %s: %w", newest.ID, err)
}

// checkFiles checks that both files of a snapshot are complete and belong to it.
func (s *fileSnapshots) checkFiles(id string) error {
	text, err := os.ReadFile(filepath.Join(s.dir, id, "meta.json"))
	if err != nil {
		return err
	}
	var meta raft.SnapshotMeta
	if err := json.Unmarshal(text, &meta); err != nil || meta.ID != id {
		return errForeignMeta
	}
	return s.checkMeta(&meta)
}

var errForeignMeta = errors.New("meta.json cannot be read or belongs to another snapshot")

// RewriteSnapshot writes the snapshot again from which the node has started. view must be the state of that snapshot.
// Raft itself takes no snapshot before it has applied an entry.
func (d *Disk) RewriteSnapshot(view fsm.View) error {
	if d.loaded == nil {
		return nil
	}
	return d.writeSnapshot(d.loaded, view)
}
