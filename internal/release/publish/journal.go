package publish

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
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rogpeppe/go-internal/lockedfile"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/plan"
)

// A journal records the uncommitted edits of a run, so that this run or the next can undo them and nothing else.
//
// The files that tesd writes are known by their content. Those that prepare and git hooks write are known by their
// modification time, which lies between that of the journal and that of a heartbeat.
type journal struct {
	repo *git.Repo
	logf func(format string, args ...any)

	release string // the id of the reservation that the run holds, if any
}

// EnclosingVariable lists all releases that a process runs inside, as NUMBER:ID separated by spaces.
const EnclosingVariable = "_TESD_RELEASES"

// The files of a journal.
const (
	journalEdits     = "edits.json"
	journalHeartbeat = "heartbeat"
	journalDiscarded = "discarded" // keeps the files that were undone without knowing their content
	journalAside     = "untracked" // keeps the untracked files while a rerun uploads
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

func (j journal) path(name string) string { return filepath.Join(j.repo.GitDir, "tesd", name) }

func digest(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// lock waits until no other run edits the work tree. unlock can be called more than once.
func (j journal) lock() (unlock func(), err error) {
	if err := os.MkdirAll(j.path(""), 0o777); err != nil {
		return nil, err
	}
	if unlock, err = lockedfile.MutexAt(j.path("lock")).Lock(); err != nil {
		return nil, err
	}
	return sync.OnceFunc(unlock), nil
}

// begin is lock for the start of a run: it also undoes the edits of a run that was killed.
func (j journal) begin(ctx context.Context) (unlock func(), err error) {
	if j.isNested() {
		return nil, plan.Conflictf("this command runs inside the release of this checkout, so nothing was reserved; " +
			"check whether a publish hook calls the release script again")
	}
	if unlock, err = j.lock(); err != nil {
		return nil, err
	}
	if err := errors.Join(j.recover(ctx), j.putBack()); err != nil {
		unlock()
		return nil, fmt.Errorf("undoing the edits of an earlier run: %w", err)
	}
	return unlock, nil
}

// isNested reports whether this process runs inside the release that is editing the work tree. That release keeps the lock
// until this process has ended.
func (j journal) isNested() bool {
	var record journalRecord
	text, _ := os.ReadFile(j.path(journalEdits)) // usually missing
	if json.Unmarshal(text, &record) != nil || record.Release == "" {
		return false
	}
	return strings.Contains(j.repo.Getenv(EnclosingVariable), record.Release)
}

// transact writes files and calls commit. If either fails, it restores the work tree of source, which must have been clean.
func (j journal) transact(ctx context.Context, source string, files []workspace.FileEdit, commit func() error) error {
	return j.edit(ctx, source, files, commit, true)
}

// borrow is like transact, but restores the work tree also if use succeeds.
func (j journal) borrow(ctx context.Context, source string, files []workspace.FileEdit, use func() error) error {
	return j.edit(ctx, source, files, use, false)
}

// overlay writes files, calls use, and restores those files. Unlike borrow, it keeps whatever else use has written.
func (j journal) overlay(ctx context.Context, source string, files []workspace.FileEdit, use func() error) error {
	record, err := j.announce(source, files)
	if err != nil {
		return err
	}
	if err = workspace.Write(j.repo.Root, files); err == nil {
		err = use()
	}
	ctx = context.WithoutCancel(ctx)
	changes, statusErr := j.repo.Status(ctx)
	if statusErr != nil {
		return errors.Join(err, statusErr)
	}
	changes = slices.DeleteFunc(changes, func(c git.Change) bool { return record.Files[c.Path] == "" })
	return errors.Join(err, j.discard(ctx, record, changes, func(string) bool { return true }))
}

// announce records edits before they are made.
func (j journal) announce(source string, files []workspace.FileEdit) (journalRecord, error) {
	record := journalRecord{source, make(map[string]string), j.release}
	for _, f := range files {
		record.Files[f.Path] = digest(f.New)
	}
	text, err := json.Marshal(record)
	if err != nil {
		return record, err
	}
	return record, os.WriteFile(j.path(journalEdits), text, 0o666)
}

func (j journal) edit(ctx context.Context, source string, files []workspace.FileEdit, use func() error, commits bool) error {
	record, err := j.announce(source, files)
	if err != nil {
		return err
	}
	err = workspace.Write(j.repo.Root, files)
	prepared := err == nil // otherwise, any other change is a person's
	if prepared {
		stop := j.beat()
		err = use()
		stop()
	}
	if err != nil || !commits {
		return errors.Join(err, j.undo(context.WithoutCancel(ctx), record, func(string) bool { return prepared }))
	}
	return j.clear()
}

// beat touches the heartbeat until stop is called.
func (j journal) beat() (stop func()) {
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
func (j journal) recover(ctx context.Context) error {
	began, err := os.Stat(j.path(journalEdits))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	text, readErr := os.ReadFile(j.path(journalEdits))
	head, headErr := j.repo.Resolve(ctx, "HEAD")
	if err := errors.Join(err, readErr, headErr); err != nil {
		return err
	}
	var record journalRecord
	if json.Unmarshal(text, &record) != nil || record.Source != head { // killed before its first edit, or after the commit
		return j.clear()
	}
	alive, err := os.Stat(j.path(journalHeartbeat))
	neverPrepared := err != nil
	return j.undo(ctx, record, func(name string) bool {
		info, err := os.Lstat(filepath.Join(j.repo.Root, name))
		if err != nil || neverPrepared || info.ModTime().Before(began.ModTime()) {
			return false
		}
		late := info.ModTime().Sub(alive.ModTime())
		return late < 0 || late < orphanLifetime && workspace.IsLockFile(name)
	})
}

// undo discards the recorded edits, and the changes for which prepared returns true.
func (j journal) undo(ctx context.Context, record journalRecord, prepared func(path string) bool) error {
	changes, err := j.repo.Status(ctx)
	if err != nil {
		return err
	}
	return j.discard(ctx, record, changes, prepared)
}

// discard is undo for the given changes.
func (j journal) discard(ctx context.Context, record journalRecord, changes []git.Change, prepared func(path string) bool) error {
	var (
		own         []git.Change
		saved, kept []string
	)
	for _, c := range changes {
		content, _ := os.ReadFile(filepath.Join(j.repo.Root, c.Path)) // nil if deleted, as in a FileEdit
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
	if err := j.repo.Discard(ctx, own); err != nil {
		return err
	}
	if saved != nil {
		j.logf("undid the changes of the unfinished release to %s; copies are in %s", phrase.List(saved), j.path(journalDiscarded))
	}
	if kept != nil {
		j.logf("undid an unfinished release, but kept %s, which you may have changed. To keep its versions, retry on the same commit", phrase.List(kept))
	}
	return j.clear()
}

// keepCopy saves the content of a file among the discarded ones. It adds a number to the name rather than overwrite a
// different copy.
func (j journal) keepCopy(name string, content []byte) error {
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

// setAside moves untracked files out of the work tree until putBack is called, by this run or the next.
func (j journal) setAside(names []string) error {
	for _, name := range names {
		if err := move(filepath.Join(j.repo.Root, name), j.path(path.Join(journalAside, name))); err != nil {
			return err
		}
	}
	return nil
}

// putBack undoes setAside. If a file was created again meanwhile, the old one joins the discarded files.
func (j journal) putBack() error {
	aside := j.path(journalAside)
	if _, err := os.Stat(aside); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var replaced []string
	err := fs.WalkDir(os.DirFS(aside), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		from, to := filepath.Join(aside, name), filepath.Join(j.repo.Root, name)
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
		j.logf("the command has written %s again; the old files are in %s", phrase.List(replaced), j.path(journalDiscarded))
	}
	return os.RemoveAll(aside)
}

func move(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o777); err != nil {
		return err
	}
	return os.Rename(from, to)
}

func (j journal) clear() error {
	return errors.Join(os.RemoveAll(j.path(journalHeartbeat)), os.RemoveAll(j.path(journalEdits)))
}
