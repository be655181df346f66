package checkout

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/rogpeppe/go-internal/lockedfile"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/plan"
)

// A Journal records the uncommitted edits of a run, so that this run or the next can undo them and nothing else.
//
// The files that tesd writes are known by their content. Those that prepare and git hooks write are known by their
// modification time, which lies between that of the journal and that of a heartbeat.
type Journal struct {
	checkout    *Checkout
	reservation string // the id of the reservation that the run holds, if any
}

// Journal returns the journal of the work tree.
func (c *Checkout) Journal() Journal { return Journal{checkout: c} }

// For returns the journal of a run that holds the reservation with an id.
func (j Journal) For(reservation string) Journal {
	j.reservation = reservation
	return j
}

// EnclosingVariable lists all releases that a process runs inside, as NUMBER:ID separated by spaces.
const EnclosingVariable = "_TESD_RELEASES"

// The files of a journal.
const (
	journalEdits     = "edits.json"
	journalHeartbeat = "heartbeat"
	journalDiscarded = "discarded" // keeps the files that were undone without knowing their content
	journalAside     = "untracked" // keeps the untracked files while a rerun uploads
	journalBare      = "bare"      // has the last commit that this clone has released without any upload
)

const (
	heartbeatInterval = 5 * time.Millisecond
	orphanLifetime    = time.Minute // for how long after a kill a change to a lock file counts as that of prepare
)

type journalRecord struct {
	Source string            `json:"source"` // the commit that was edited
	Files  map[string]string `json:"files"`  // digests of the new contents, by path

	Release string `json:"release,omitempty"` // the id of the reservation
}

func (j Journal) path(name string) string { return filepath.Join(j.checkout.Repo.GitDir, "tesd", name) }

func digest(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// Lock waits until no other run edits the work tree. unlock can be called more than once.
func (j Journal) Lock() (unlock func(), err error) {
	if err := os.MkdirAll(j.path(""), 0o777); err != nil {
		return nil, err
	}
	if unlock, err = lockedfile.MutexAt(j.path("lock")).Lock(); err != nil {
		return nil, err
	}
	return sync.OnceFunc(unlock), nil
}

// Begin is [Journal.Lock] for the start of a run: it also undoes the edits of a run that was killed.
func (j Journal) Begin(ctx context.Context) (unlock func(), err error) {
	if j.isNested() {
		return nil, plan.Conflictf("this command runs inside the release of this checkout, so nothing was reserved; " +
			"check whether a publish hook calls the release script again")
	}
	if unlock, err = j.Lock(); err != nil {
		return nil, err
	}
	if err := errors.Join(j.recover(ctx), j.PutBack()); err != nil {
		unlock()
		return nil, fmt.Errorf("undoing the edits of an earlier run: %w", err)
	}
	return unlock, nil
}

// isNested reports whether this process runs inside the release that is editing the work tree. That release keeps the lock
// until this process has ended.
func (j Journal) isNested() bool {
	var record journalRecord
	text, _ := os.ReadFile(j.path(journalEdits)) // usually missing
	if json.Unmarshal(text, &record) != nil || record.Release == "" {
		return false
	}
	return strings.Contains(j.checkout.Repo.Getenv(EnclosingVariable), record.Release)
}

// beat touches the heartbeat until stop is called.
func (j Journal) beat() (stop func()) {
	// A write uses the clock of the file system. If it fails, the next run undoes less and reports a dirty tree.
	touch := func() { os.WriteFile(j.path(journalHeartbeat), nil, 0o666) }
	touch()
	done := make(chan struct{})
	go func() {
		for tick := time.Tick(heartbeatInterval); ; {
			select {
			case <-tick:
				touch()
			case <-done:
				return
			}
		}
	}()
	return func() { done <- struct{}{} }
}

// recover undoes the edits of a run that was killed.
func (j Journal) recover(ctx context.Context) error {
	began, err := os.Stat(j.path(journalEdits))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	text, readErr := os.ReadFile(j.path(journalEdits))
	head, headErr := j.checkout.Repo.Resolve(ctx, "HEAD")
	if err := errors.Join(err, readErr, headErr); err != nil {
		return err
	}
	var record journalRecord
	if json.Unmarshal(text, &record) != nil { // killed before its first edit
		return j.clear()
	}
	if repo := j.checkout.Repo; repo.Tree(ctx, record.Source) != repo.Tree(ctx, head) { // killed after the commit
		return j.clear()
	}
	alive, err := os.Stat(j.path(journalHeartbeat))
	neverPrepared := err != nil
	return j.undo(ctx, record, func(name string) bool {
		info, err := os.Lstat(filepath.Join(j.checkout.Repo.Root, name))
		if err != nil || neverPrepared || info.ModTime().Before(began.ModTime()) {
			return false
		}
		late := info.ModTime().Sub(alive.ModTime())
		return late < 0 || late < orphanLifetime && workspace.IsLockFile(name)
	})
}

// undo discards the recorded edits, and the changes for which prepared returns true.
func (j Journal) undo(ctx context.Context, record journalRecord, prepared func(path string) bool) error {
	changes, err := j.checkout.Repo.Status(ctx)
	if err != nil {
		return err
	}
	return j.discard(ctx, record, changes, prepared)
}

// discard is undo for the given changes.
func (j Journal) discard(ctx context.Context, record journalRecord, changes []git.Change, prepared func(path string) bool) error {
	var (
		own         []git.Change
		saved, kept []string
	)
	for _, c := range changes {
		content, _ := os.ReadFile(filepath.Join(j.checkout.Repo.Root, c.Path)) // nil if deleted, as in a FileEdit
		if record.Files[c.Path] != digest(content) && !strings.HasSuffix(c.Path, workspace.TempSuffix) {
			if !prepared(c.Path) {
				kept = append(kept, c.Path)
				continue
			}
			saved = append(saved, c.Path)
			if err := j.keepCopy(c.Path, content); err != nil { // a person may have saved it while prepare ran
				return err
			}
		}
		own = append(own, c)
	}
	if err := j.checkout.Repo.Discard(ctx, own); err != nil {
		return err
	}
	if saved != nil {
		j.checkout.Logf("undid the changes of the unfinished release to %s; copies are in %s", phrase.List(saved), j.path(journalDiscarded))
	}
	if kept != nil {
		j.checkout.Logf("undid an unfinished release, but kept %s, which you may have changed. To keep its versions, retry on the same commit", phrase.List(kept))
	}
	return j.clear()
}

// keepCopy saves the content of a file among the discarded ones. It adds a number to the name rather than overwrite a
// different copy.
func (j Journal) keepCopy(name string, content []byte) error {
	first := j.path(path.Join(journalDiscarded, name))
	if err := os.MkdirAll(filepath.Dir(first), 0o777); err != nil {
		return err
	}
	for backup, n := first, 2; ; backup, n = fmt.Sprintf("%s.%d", first, n), n+1 {
		switch old, err := os.ReadFile(backup); {
		case errors.Is(err, fs.ErrNotExist):
			return os.WriteFile(backup, content, 0o600)
		case err == nil && bytes.Equal(old, content):
			return nil
		case err != nil:
			return err
		}
	}
}

// SetAside moves untracked files out of the work tree until [Journal.PutBack] is called, by this run or the next.
func (j Journal) SetAside(names []string) error {
	for _, name := range names {
		if err := move(filepath.Join(j.checkout.Repo.Root, name), j.path(path.Join(journalAside, name))); err != nil {
			return err
		}
	}
	return nil
}

// PutBack undoes [Journal.SetAside]. If a file was created again meanwhile, the old one joins the discarded files.
func (j Journal) PutBack() error {
	aside := j.path(journalAside)
	if _, err := os.Stat(aside); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var replaced []string
	err := fs.WalkDir(os.DirFS(aside), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		from, to := filepath.Join(aside, name), filepath.Join(j.checkout.Repo.Root, name)
		if _, err := os.Lstat(to); errors.Is(err, fs.ErrNotExist) {
			return move(from, to)
		}
		content, _ := os.ReadFile(from) // nil for a link whose target is elsewhere
		replaced = append(replaced, name)
		return j.keepCopy(name, content)
	})
	if err != nil {
		return err
	}
	if replaced != nil {
		j.checkout.Logf("the command has written %s again; the old files are in %s", phrase.List(replaced), j.path(journalDiscarded))
	}
	return os.RemoveAll(aside)
}

func move(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o777); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// NoteBareRelease remembers that this clone has released a commit with neither an upload nor a command.
func (j Journal) NoteBareRelease(commit string) error {
	return os.WriteFile(j.path(journalBare), []byte(commit), 0o666)
}

// IsBareRelease reports whether a commit is the last one that was passed to [Journal.NoteBareRelease].
func (j Journal) IsBareRelease(commit string) bool {
	noted, err := os.ReadFile(j.path(journalBare))
	return err == nil && string(noted) == commit
}

func (j Journal) clear() error {
	return errors.Join(os.RemoveAll(j.path(journalHeartbeat)), os.RemoveAll(j.path(journalEdits)))
}
