package disk

import (
	"cmp"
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
// its snapshot is gone or damaged, although the log may no longer have the entries before that snapshot.

// noteStored records that a snapshot is on the disk. [Disk.LostSnapshot] checks the newest one recorded.
func (s *fileSnapshots) noteStored(meta *raft.SnapshotMeta) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest == nil || meta.Index >= s.newest.Index {
		s.newest = meta
	}
}

// noteFault remembers that the newest snapshot could not be read. An older one may just have been removed by raft.
func (s *fileSnapshots) noteFault(id string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest != nil && s.newest.ID == id && !lacksDescriptors(err) {
		s.faults[id] = err
	}
}

func (s *fileSnapshots) faultOf(id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.faults[id]
}

// lacksDescriptors reports whether the process or the system ran out of file descriptors, which says nothing about the file.
func lacksDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// newestSnapshot returns the store and the id of the newest snapshot. It returns false if no snapshot is on a real disk.
func (d *Disk) newestSnapshot() (_ *fileSnapshots, id string, ok bool) {
	s, ok := d.storage.Snapshots.(*fileSnapshots)
	if !ok {
		return nil, "", false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest == nil {
		return nil, "", false
	}
	return s, s.newest.ID, true
}

// LostSnapshot returns an error if the newest snapshot was removed, truncated or replaced, or has failed a read. It does not read
// the whole state.
func (d *Disk) LostSnapshot() error {
	s, id, ok := d.newestSnapshot()
	if !ok {
		return nil
	}
	err := cmp.Or(s.checkFiles(id), s.faultOf(id))
	if err == nil || lacksDescriptors(err) {
		return nil
	}
	return fmt.Errorf("snapshot %s: %w", id, err)
}

// ScrubSnapshot reads all of the newest snapshot, as a start would. If that fails, [Disk.LostSnapshot] says so from now on.
func (d *Disk) ScrubSnapshot() {
	s, id, ok := d.newestSnapshot()
	if !ok {
		return
	}
	dropCache(filepath.Join(s.dir, id, "state.bin"))
	if _, r, err := s.Open(id); err == nil { // Open verifies the checksum and records a failure
		r.Close()
	}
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

// RewriteSnapshot recreates the snapshot that the node started from. view must be the state of that snapshot.
// Raft itself takes no snapshot before it has applied an entry.
func (d *Disk) RewriteSnapshot(view fsm.View) error {
	if d.loaded == nil {
		return nil
	}
	return d.writeSnapshot(d.loaded, view.WriteSnapshot)
}
