package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/raft"
)

// Lost returns an error if the stores were removed or replaced. Writes may still succeed, but a restart would not find them.
// It leaves all other errors to the next write. It also works after the disk has failed, because a file that was overwritten
// can make a write fail first. Only one goroutine may call it.
func (d *Disk) Lost() (lost error) {
	if d.storage.Lost == nil {
		return nil
	}
	_ = guarded(func() error {
		lost = d.storage.Lost()
		if lost == nil && d.wasRolledBack() {
			lost = errReplaced
		}
		return nil
	})
	return lost
}

// Abandon fails the disk because of an error from [Disk.Lost].
func (d *Disk) Abandon(lost error) {
	d.fail(operation{what: "checking that the file is in place"}, lost)
}

// wasRolledBack reports whether the store lacks recent entries, as when an older copy has overwritten its file. Later entries
// may have been appended to that copy, so it also looks for the entry that was the last one at the previous check.
func (d *Disk) wasRolledBack() bool {
	d.mu.Lock()
	log, removals := d.entries, d.removals
	d.mu.Unlock()

	stored, err := d.storage.Log.LastIndex()
	missing := err == nil && stored < log.last
	if d.witness != log.last && log.holds(d.witness) {
		err := d.storage.Log.GetLog(d.witness, new(raft.Log))
		missing = missing || errors.Is(err, raft.ErrLogNotFound)
	}
	d.witness = log.last

	d.mu.Lock()
	defer d.mu.Unlock()
	return missing && d.removals == removals // else the node itself may have removed them meanwhile
}

// An openedFile identifies the log file that a node writes to.
type openedFile struct {
	path string // absolute
	info fs.FileInfo
}

func noteOpened(file string) (*openedFile, error) {
	path, err := filepath.Abs(file)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(path)
	return &openedFile{path, info}, err
}

// lost returns an error if the path no longer leads to the file. It leaves I/O errors to the next write.
func (f *openedFile) lost() error {
	info, err := os.Stat(f.path)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return errors.New("it was removed")
	case err != nil:
		return nil
	case !os.SameFile(info, f.info):
		return errReplaced
	case info.Size() < f.info.Size(): // bbolt never shrinks its file
		return errReplaced
	}
	f.info = info
	return nil
}

var errReplaced = errors.New("it was replaced")
