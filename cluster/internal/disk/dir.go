package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"github.com/tesd/tesd/internal/durable"
	"github.com/tesd/tesd/internal/node/blockfile"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// logFile holds the log and the stable store of a data directory.
const logFile = "raft.db"

// OpenDir opens and locks a data directory, creating it if needed. It verifies the log file before bbolt may write to it.
func OpenDir(dir string, logger hclog.Logger) (*Storage, error) {
	if logger == nil {
		logger = hclog.NewNullLogger()
	}
	if err := makeDir(dir); err != nil {
		return nil, fmt.Errorf("creating the data directory: %w", err)
	}
	if err := checkDir(dir); err != nil {
		return nil, err
	}
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("finding the data directory: %w", err)
	}
	file := filepath.Join(dir, logFile)
	var log *raftboltdb.BoltStore
	sized := &sizedLog{}
	err = checkFile(file, sized.noteSize)
	if err == nil {
		err = guarded(func() (err error) {
			const readOnly = false
			log, err = openLog(file, readOnly)
			return err
		})
	}
	if errors.Is(err, bolterrors.ErrTimeout) {
		return nil, fmt.Errorf("data directory %s is in use by another process", dir)
	} else if err != nil {
		return nil, fmt.Errorf("%w: opening %s: %w", ErrFailed, file, err)
	}
	snapshots, err := openSnapshots(dir, logger.Named("snapshots"))
	if err != nil {
		err = fmt.Errorf("opening the snapshots in %s: %w", dir, err)
	} else {
		err = durable.SyncDirStrictly(dir) // or a power loss could drop the new directory entries
	}
	var opened *openedFile
	if err == nil {
		opened, err = noteOpened(file)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%w: %w", ErrFailed, err), log.Close())
	}
	history := blockfile.New(filepath.Join(dir, historyFile)) // the lock on the log covers this file too
	closeAll := func() error {
		history.Remove()
		return log.Close()
	}
	sized.LogStore = log
	return &Storage{
		Log: sized, Stable: log, Snapshots: snapshots, Close: closeAll, Checked: true, Name: file, Retained: retainedSnapshots,
		Free: func() (uint64, error) { return freeSpace(dir) },
		Lost: opened.lost,

		dir:     absolute,
		history: history,
	}, nil
}

// Dir returns the absolute path of the data directory, or "" if the storage does not come from [OpenDir].
func (d *Disk) Dir() string { return d.storage.dir }

// openLog opens the log file. Syncing the freelist would dominate commits after a burst, so bbolt
// rebuilds it at startup instead. The timeout applies to the file lock.
func openLog(file string, readOnly bool) (*raftboltdb.BoltStore, error) {
	return raftboltdb.New(raftboltdb.Options{
		Path: file,
		BoltOptions: &bbolt.Options{
			Timeout: 2 * time.Second, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType, ReadOnly: readOnly,
		},
	})
}

// makeDir durably creates a directory and its parents. Until there is a log, it also syncs existing
// parents, because a killed process may have created them without syncing.
func makeDir(dir string) error {
	err := os.MkdirAll(dir, 0o700)
	if err != nil {
		return err
	}
	if IsDataDir(dir) {
		err = durable.SyncParent(dir)
	} else {
		err = durable.SyncParents(dir)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrFailed, err)
	}
	return nil
}

// checkDir rejects snapshots without a log: the node has lost its votes and must not participate.
func checkDir(dir string) error {
	info, err := os.Stat(filepath.Join(dir, logFile))
	if err == nil && info.Size() > 0 {
		return nil
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	snapshots, err := os.ReadDir(filepath.Join(dir, snapshotDir))
	if err == nil && len(snapshots) > 0 {
		return fmt.Errorf("%w: data directory %s has snapshots but no log (%s)", ErrFailed, dir, logFile)
	}
	return nil
}

// IsDataDir reports whether dir has a log. It leaves errors, such as missing permissions, to OpenDir.
func IsDataDir(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, logFile))
	return !errors.Is(err, fs.ErrNotExist)
}

// CheckEmpty returns an error unless a data directory is empty or missing.
func CheckEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("reading the data directory: %w", err)
	}
	for _, e := range entries {
		if name := e.Name(); name != "lost+found" && !strings.HasPrefix(name, ".") { // volumes come with such entries
			return fmt.Errorf("the data directory %s is not empty: it contains %s", dir, name)
		}
	}
	return nil
}

// CreateDir creates a data directory with the content that fill writes. The directory must be empty
// or missing. If CreateDir is interrupted, no node can start from partial content.
func CreateDir(dir string, logger hclog.Logger, fill func(*Storage) error) error {
	dir = filepath.Clean(dir)
	// An existing directory may be a mount point, so it is filled rather than replaced. The log
	// moves last, because checkDir rejects snapshots without a log.
	parent, names := dir, []string{snapshotDir, logFile}
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		parent, names = filepath.Dir(dir), []string{"."} // the whole staging directory becomes dir
	}
	if err := CheckEmpty(dir); err != nil {
		return err
	}
	if err := makeDir(parent); err != nil {
		return fmt.Errorf("creating the data directory: %w", err)
	}
	staging, err := os.MkdirTemp(parent, ".restoring-")
	if err != nil {
		return fmt.Errorf("creating the data directory: %w", err)
	}
	defer os.RemoveAll(staging)
	storage, err := OpenDir(staging, logger)
	if err != nil {
		return err
	}
	if err := errors.Join(fill(storage), storage.Close()); err != nil {
		return err
	}
	for _, name := range names {
		err := os.Rename(filepath.Join(staging, name), filepath.Join(dir, name))
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("data directory %s is in use by another process", dir)
		}
		if err := errors.Join(err, durable.SyncDirStrictly(parent)); err != nil {
			return fmt.Errorf("%w: installing the data directory: %w", ErrFailed, err)
		}
	}
	return nil
}
