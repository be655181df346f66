package disk

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/blockfile"
)

// historyFile holds the sealed blocks of the histories while a node runs. Each start fills it again.
const historyFile = "history.cache"

// minFree is the free space that writes require, on top of two snapshots. The log file grows in 16 MiB
// steps, and a follower cannot reject what the leader sends.
const minFree = 32 << 20

// RequiredSpace returns the free space below which a node rejects writes, given the size of its newest snapshot. A node must
// write a new snapshot before it can delete an old one. Room for a second one is a safety margin.
func RequiredSpace(snapshot int64) uint64 { return minFree + 2*uint64(snapshot) }

// checkRoomEvery is the number of bytes that may be written between two checks of the free space.
const checkRoomEvery = 1 << 20

// blockStore implements [fsm.BlockStore] with the history file. Only the goroutine that loads the state or applies the log
// uses its fields.
type blockStore struct {
	disk *Disk
	log  hclog.Logger

	allowance int  // bytes that may be written before the next check of the free space
	refusing  bool // the last block has stayed in memory
}

// BlockStore returns the store for the sealed history, or nil if the storage has no history file. A node needs only one.
func (d *Disk) BlockStore(log hclog.Logger) fsm.BlockStore {
	if d.storage.history == nil {
		return nil
	}
	return &blockStore{disk: d, log: log}
}

// Put leaves a block in memory if it cannot be written. That costs no data, so it does not fail the disk.
func (s *blockStore) Put(data []byte) (fsm.StoredBlock, bool) {
	var block *blockfile.Block
	err := s.disk.call(operation{what: "writing to " + historyFile, ofHistory: true}, func() (err error) {
		if err := s.reserve(len(data)); err != nil {
			return err
		}
		block, err = s.disk.storage.history.Put(data)
		return err
	})
	if err != nil && !s.refusing {
		s.log.Warn("history_in_memory", "error", err,
			"advice", "old history stays in memory instead of on the disk: free some space, and then restart the node")
	}
	s.refusing = err != nil
	if err != nil {
		return nil, false
	}
	return storedBlock{block: block, disk: s.disk}, true
}

// reserve returns an error unless the disk can spare size bytes. Storing a block must not bring the node close to rejecting writes,
// so the history file leaves [RequiredSpace] free, plus room for one more snapshot and for the log to grow.
// To save system calls, one check of the free space grants an allowance that later blocks use up.
func (s *blockStore) reserve(size int) error {
	if size > s.allowance && s.disk.storage.Free != nil {
		free, err := s.disk.storage.Free()
		if err != nil {
			return err
		}
		snapshot := s.disk.largestSnapshot()
		allowance := max(size, checkRoomEvery)
		needed := RequiredSpace(snapshot) + uint64(snapshot) + minFree + uint64(allowance)
		if free < needed {
			return fmt.Errorf("the disk has %d bytes free, and %s grows only above %d", free, historyFile, needed)
		}
		s.allowance = allowance
	}
	s.allowance -= size
	return nil
}

// largestSnapshot returns the size of the largest snapshot on the disk, or 0. Unlike the node's own figure, it is known
// while that snapshot is being loaded. It does not ask raft's store, which would warn about a snapshot in progress.
func (d *Disk) largestSnapshot() (size int64) {
	files, ok := d.storage.Snapshots.(*fileSnapshots)
	if !ok {
		return 0
	}
	entries, _ := os.ReadDir(files.dir) // other checks report a missing snapshot
	for _, e := range entries {
		if info, err := os.Stat(filepath.Join(files.dir, e.Name(), "state.bin")); err == nil {
			size = max(size, info.Size())
		}
	}
	return size
}

// A storedBlock is a block whose reads are watched, and fail the disk if they fail.
type storedBlock struct {
	block *blockfile.Block
	disk  *Disk
}

// Read works even after the disk has failed, because a node that has lost its data directory may have to make a backup.
func (b storedBlock) Read() (data []byte, err error) {
	err = b.disk.watched(operation{what: "reading " + historyFile, ofHistory: true}, func() (err error) {
		data, err = b.block.Read()
		return err
	})
	if err != nil {
		err = fmt.Errorf("%w: %w; a restart rebuilds this file", ErrFailed, err)
		b.disk.failed(err)
	}
	return data, err
}
