package disk

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Lost returns an error if the stores were removed, replaced or overwritten. Writes may still succeed, but a restart would not find them.
// It leaves all other errors to the next write. It also works after the disk has failed, because a file that was overwritten
// can make a write fail first. Only one goroutine may call it.
func (d *Disk) Lost() error {
	if d.storage.Lost == nil {
		return nil
	}
	if lost := d.storage.Lost(); lost != nil {
		return lost
	}
	if lost := d.checkContent(); lost != nil {
		return lost
	}
	return d.checkOverwritten(d.checkIdentity)
}

// Abandon fails the disk because of an error from [Disk.Lost].
func (d *Disk) Abandon(lost error) {
	d.fail(operation{what: "checking that the file is in place"}, lost)
}

// checkContent returns an error if the file was overwritten, with an older copy or with other data. Each append calls it
// first, because new entries would hide the gap.
func (d *Disk) checkContent() error {
	if d.storage.Lost == nil { // the stores are not in a file
		return nil
	}
	return d.checkOverwritten(d.checkLastEntry)
}

// checkOverwritten runs a check of the file's content, or returns the error of an earlier one.
func (d *Disk) checkOverwritten(check func() error) error {
	d.checking.Lock()
	defer d.checking.Unlock()
	if d.overwritten == nil { // bbolt keeps its lock when it panics, so a second try would hang
		d.overwritten = guarded(check)
	}
	return d.overwritten
}

// checkIdentity returns an error if the file was overwritten with that of another node, whose log can be just as long.
func (d *Disk) checkIdentity() error {
	identity, err := d.storage.Stable.Get([]byte(IdentityKey))
	if err == nil && !bytes.Contains(identity, []byte(d.Incarnation)) {
		return errReplaced
	}
	return nil
}

// checkLastEntry returns an error if the store lacks the last entry of the log.
func (d *Disk) checkLastEntry() error {
	d.mu.Lock()
	last, removals := d.entries.last, d.removals
	d.mu.Unlock()

	stored, err := d.storage.Log.LastIndex()

	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil && stored < last && d.removals == removals { // else the node itself may have removed it meanwhile
		return errReplaced
	}
	return nil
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
	f.info = info // the next call compares with this size
	return nil
}

var errReplaced = errors.New("it was replaced")
