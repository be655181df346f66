package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tesd/tesd/internal/durable"
	"golang.org/x/sync/errgroup"
)

// TempSuffix ends the name of a new file until it replaces the old one.
const TempSuffix = ".tesd-stamp"

// Syncs that run at the same time share a flush of the disk.
const concurrentSyncs = 16

// An Edit replaces the content of a file. If Old is nil it creates the file, and if New is nil it deletes it.
type Edit struct {
	Path     string
	Old, New []byte
}

// Write makes all edits or none. It stages every file before it replaces the first, so that what can fail does so while
// nothing has changed. If the process is killed, the edits up to some point have been made, each of them completely.
// Once Write has returned nil, the edits also survive a loss of power.
func (d *Dir) Write(edits []Edit) error {
	root, err := os.OpenRoot(d.Path)
	if err != nil {
		return err
	}
	defer root.Close()
	targets, err := d.resolveAndCheck(root, edits)
	if err == nil {
		var g errgroup.Group
		g.SetLimit(concurrentSyncs)
		for _, t := range targets {
			defer root.Remove(t.Path + TempSuffix)
			g.Go(func() error { return t.stage(t.New) })
		}
		err = g.Wait()
	}
	if err != nil {
		return fmt.Errorf("no file was changed\n%w", err)
	}
	for i, t := range targets {
		if err := t.commit(t.New); err != nil {
			return rollBack(targets[:i], err)
		}
	}
	if err := d.syncFolders(targets); err != nil {
		return rollBack(targets, err)
	}
	return nil
}

// syncFolders makes the new names of the targets durable.
func (d *Dir) syncFolders(targets []target) error {
	folders := make(map[string]bool)
	for _, t := range targets {
		folders[filepath.Join(d.Path, filepath.Dir(t.Path))] = true
	}
	var g errgroup.Group
	g.SetLimit(concurrentSyncs)
	for folder := range folders {
		g.Go(func() error { return durable.SyncDir(folder) })
	}
	return g.Wait()
}

// A target is an edit with a resolved path.
type target struct {
	Edit
	root *os.Root
	info fs.FileInfo // nil if the file is new
}

// resolveAndCheck resolves the paths of the edits. Its error lists each file that is edited twice,
// has changed, is not writable, or is missing although the edit does not create it.
func (d *Dir) resolveAndCheck(root *os.Root, edits []Edit) ([]target, error) {
	var targets []target
	var errs []error
	seen := make(map[string]bool)
	for _, e := range edits {
		name, info, err := d.Resolve(e.Path)
		t := target{Edit{name, e.Old, e.New}, root, info}
		// Resolve still returns a name if the folder exists and only the file is missing.
		createsFile := e.Old == nil && name != "" && errors.Is(err, fs.ErrNotExist)
		switch {
		case seen[name] && name != "":
			errs = append(errs, fmt.Errorf("%s: conflicting edits of %s", e.Path, name))
		case err == nil:
			errs = append(errs, t.check())
		case !createsFile:
			errs = append(errs, fmt.Errorf("%s: %w", e.Path, err))
		}
		targets, seen[name] = append(targets, t), true
	}
	return targets, errors.Join(errs...)
}

// check verifies that an existing file is unchanged and writable. A rename would replace it either way.
func (t target) check() error {
	if !t.info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", t.Path)
	}
	if t.info.Mode()&0o222 == 0 { // the superuser could open it
		return fmt.Errorf("%s is read-only", t.Path)
	}
	f, err := t.root.OpenFile(t.Path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	var content bytes.Buffer
	if _, err = content.ReadFrom(f); err == nil && !bytes.Equal(content.Bytes(), t.Old) {
		return fmt.Errorf("%s has changed since it was read", t.Path)
	}
	return err
}

// stage writes the temporary file, with the mode and owner of the old one.
func (t target) stage(content []byte) error {
	if content == nil {
		return nil
	}
	t.root.Remove(t.Path + TempSuffix) // left by a killed run
	mode := fs.FileMode(0o666)
	if t.info != nil {
		mode = 0o600
	}
	f, err := t.root.OpenFile(t.Path+TempSuffix, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if _, err = f.Write(content); err == nil && t.info != nil {
		keepOwner(f, t.info)
		err = f.Chmod(t.info.Mode())
	}
	return errors.Join(err, f.Sync(), f.Close())
}

func (t target) commit(content []byte) error {
	if content == nil {
		return t.root.Remove(t.Path)
	}
	return t.root.Rename(t.Path+TempSuffix, t.Path)
}

// rollBack undoes the edits after a failure, and returns an error that says whether it could.
func rollBack(targets []target, cause error) error {
	var errs []error
	for _, t := range targets {
		err := t.stage(t.Old)
		if err == nil {
			err = t.commit(t.Old)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s was changed and cannot be restored: %w", t.Path, err))
		}
	}
	if len(errs) > 0 {
		return errors.Join(cause, errors.Join(errs...))
	}
	return fmt.Errorf("all files were restored\n%w", cause)
}
