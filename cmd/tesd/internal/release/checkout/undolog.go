package checkout

import (
	"bytes"
	"context"
	"crypto/rand"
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
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/durable"
	"github.com/tesd/tesd/internal/text/phrase"
)

// An UndoLog records the uncommitted edits of a run, so that this run or the next can undo them and nothing else.
//
// The files that tesd writes are known by their content. Those that prepare and git hooks write are known by their
// modification time, which lies between that of the undo log and that of a heartbeat.
type UndoLog struct{ checkout *Checkout }

// UndoLog returns the undo log of the work tree.
func (c *Checkout) UndoLog() UndoLog { return UndoLog{checkout: c} }

// runsVariable lists the ids of the runs that a process belongs to, innermost first, separated by spaces.
const runsVariable = "_TESD_RUNS"

// AsNewRun returns an environment that gives this process an id of its own. Every script and hook must inherit it, so that
// [UndoLog.Begin] can recognize a run that one of them starts.
func AsNewRun(environ []string) []string {
	outer := ""
	for _, pair := range environ {
		if value, ok := strings.CutPrefix(pair, runsVariable+"="); ok {
			outer = value
		}
	}
	return append(slices.Clip(environ), runsVariable+"="+rand.Text()+" "+outer)
}

// ErrNested means that a script or a hook of the run that has locked the work tree has started another run.
var ErrNested = errors.New("this command runs inside the release of this checkout")

// The files of an undo log.
const (
	holderFile    = "holder" // has the id of the run that holds the lock
	editsFile     = "edits.json"
	heartbeatFile = "heartbeat"
	discardedDir  = "discarded" // keeps the files that were undone without knowing their content
	asideDir      = "untracked" // keeps the untracked files while a rerun uploads
	noUploadFile  = "no-upload" // has the last commit that this clone has released without any upload
)

const (
	heartbeatInterval = 5 * time.Millisecond
	orphanLifetime    = time.Minute // for how long after a kill a change to a lock file counts as that of prepare
)

type undoRecord struct {
	Source string            `json:"source"` // the commit that was edited
	Files  map[string]string `json:"files"`  // digests of the new contents, by path

	edits []workspace.FileEdit // only the run that has made them knows them
}

func (u UndoLog) path(name string) string { return filepath.Join(u.checkout.Repo.GitDir, "tesd", name) }

func digest(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// Lock waits until no other run edits the work tree. unlock can be called more than once.
func (u UndoLog) Lock() (unlock func(), err error) {
	if err := os.MkdirAll(u.path(""), 0o777); err != nil {
		return nil, err
	}
	notice := time.AfterFunc(time.Second, func() { u.checkout.Logf("waiting for another run of tesd in this work tree") })
	release, err := lockedfile.MutexAt(u.path("lock")).Lock()
	notice.Stop()
	if err != nil {
		return nil, err
	}
	own, _ := u.runs()
	if err := os.WriteFile(u.path(holderFile), []byte(own), 0o666); err != nil {
		release()
		return nil, err
	}
	return sync.OnceFunc(func() {
		os.Remove(u.path(holderFile)) // the next holder overwrites what remains
		release()
	}), nil
}

// runs returns the id of this run, and those of the runs that it runs inside.
func (u UndoLog) runs() (own string, outer []string) {
	own, rest, _ := strings.Cut(u.checkout.Repo.Getenv(runsVariable), " ")
	return own, strings.Fields(rest)
}

// Begin is [UndoLog.Lock] for the start of a run: it also undoes the edits of a run that was killed. The error
// can match [ErrNested].
func (u UndoLog) Begin(ctx context.Context) (unlock func(), err error) {
	if u.isNested() {
		return nil, fmt.Errorf("%w, %w", ErrNested, plan.Conflictf("so nothing was reserved; check whether a publish hook calls the release script again"))
	}
	if unlock, err = u.Lock(); err != nil {
		return nil, err
	}
	if err := errors.Join(u.recover(ctx), u.PutBack()); err != nil {
		unlock()
		return nil, fmt.Errorf("undoing the edits of an earlier run: %w", err)
	}
	return unlock, nil
}

// isNested reports whether this process runs inside the run that holds the lock. That run keeps the lock until this process
// has ended.
func (u UndoLog) isNested() bool {
	holder, _ := os.ReadFile(u.path(holderFile)) // usually missing
	_, outer := u.runs()
	return slices.Contains(outer, string(holder))
}

// beat touches the heartbeat until stop is called.
func (u UndoLog) beat() (stop func()) {
	// A write uses the clock of the file system. If it fails, the next run undoes less and reports a dirty tree.
	touch := func() { os.WriteFile(u.path(heartbeatFile), nil, 0o666) }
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
func (u UndoLog) recover(ctx context.Context) error {
	began, err := os.Stat(u.path(editsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	text, readErr := os.ReadFile(u.path(editsFile))
	head, headErr := u.checkout.Repo.Resolve(ctx, "HEAD")
	if err := errors.Join(err, readErr, headErr); err != nil {
		return err
	}
	var record undoRecord
	if json.Unmarshal(text, &record) != nil { // killed before its first edit
		return u.clear()
	}
	isAtSource, err := u.checkout.Repo.SameTree(ctx, record.Source, head)
	if err != nil {
		return err
	}
	if !isAtSource { // killed after the commit
		return u.clear()
	}
	alive, err := os.Stat(u.path(heartbeatFile))
	neverPrepared := err != nil
	return u.undo(ctx, record, func(name string) bool {
		info, err := os.Lstat(filepath.Join(u.checkout.Repo.Root, name))
		if err != nil || neverPrepared || info.ModTime().Before(began.ModTime()) {
			return false
		}
		late := info.ModTime().Sub(alive.ModTime())
		return late < 0 || late < orphanLifetime && workspace.IsLockFile(name)
	})
}

// undo discards the recorded edits, and the changes for which prepared returns true.
func (u UndoLog) undo(ctx context.Context, record undoRecord, prepared func(path string) bool) error {
	changes, err := u.checkout.Repo.Status(ctx)
	if err != nil {
		return err
	}
	return u.discard(ctx, record, changes, prepared)
}

// discard is undo for the given changes.
func (u UndoLog) discard(ctx context.Context, record undoRecord, changes []git.Change, prepared func(path string) bool) error {
	var (
		own         []git.Change
		saved, kept []string
	)
	for _, c := range changes {
		content, _ := os.ReadFile(filepath.Join(u.checkout.Repo.Root, c.Path)) // nil if deleted, as in a FileEdit
		if record.Files[c.Path] != digest(content) && !strings.HasSuffix(c.Path, workspace.TempSuffix) {
			if isRepository := strings.HasSuffix(c.Path, "/"); isRepository || !prepared(c.Path) {
				kept = append(kept, c.Path)
				continue
			}
			saved = append(saved, c.Path)
			if err := u.keepCopy(c.Path, content); err != nil { // a person may have saved it while prepare ran
				return err
			}
		}
		own = append(own, c)
	}
	if err := u.checkout.Repo.Discard(ctx, own); err != nil {
		return err
	}
	if err := u.restoreIgnored(ctx, record.edits); err != nil {
		return err
	}
	if saved != nil {
		u.checkout.Logf("undid the changes of the unfinished release to %s; copies are in %s", phrase.List(saved), u.path(discardedDir))
	}
	if kept != nil {
		u.checkout.Warnf("undid an unfinished release, but kept %s, which you may have changed. To keep its versions, retry on the same commit", phrase.List(kept))
	}
	return u.clear()
}

// restoreIgnored undoes the edits to files that git does not track.
func (u UndoLog) restoreIgnored(ctx context.Context, edits []workspace.FileEdit) error {
	repo := u.checkout.Repo
	var left []workspace.FileEdit
	for _, e := range edits {
		if content, _ := os.ReadFile(filepath.Join(repo.Root, e.Path)); bytes.Equal(content, e.New) {
			left = append(left, workspace.FileEdit{Path: e.Path, Old: e.New, New: e.Old})
		}
	}
	if left == nil {
		return nil
	}
	tracked, err := repo.Tracked(ctx) // a commit may have taken the edits
	if err != nil {
		return err
	}
	return workspace.Write(repo.Root, slices.DeleteFunc(left, func(e workspace.FileEdit) bool { return slices.Contains(tracked, e.Path) }))
}

// keepCopy saves the content of a file among the discarded ones. It adds a number to the name rather than overwrite a
// different copy.
func (u UndoLog) keepCopy(name string, content []byte) error {
	first := u.path(path.Join(discardedDir, name))
	if err := os.MkdirAll(filepath.Dir(first), 0o777); err != nil {
		return err
	}
	for backup, n := first, 2; ; backup, n = fmt.Sprintf("%s.%d", first, n), n+1 {
		switch old, err := os.ReadFile(backup); {
		case errors.Is(err, fs.ErrNotExist):
			return durable.WriteFile(backup, content, 0o600) // it may soon be the only copy
		case err == nil && bytes.Equal(old, content):
			return nil
		case err != nil:
			return err
		}
	}
}

// SetAside moves untracked files out of the work tree until [UndoLog.PutBack] is called, by this run or the next.
func (u UndoLog) SetAside(names []string) error {
	for _, name := range names {
		if err := move(filepath.Join(u.checkout.Repo.Root, name), u.path(path.Join(asideDir, name))); err != nil {
			return err
		}
	}
	return nil
}

// PutBack undoes [UndoLog.SetAside]. If a file was created again meanwhile, the old one joins the discarded files.
func (u UndoLog) PutBack() error {
	aside := u.path(asideDir)
	if _, err := os.Stat(aside); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var replaced []string
	err := fs.WalkDir(os.DirFS(aside), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		from, to := filepath.Join(aside, name), filepath.Join(u.checkout.Repo.Root, name)
		if _, err := os.Lstat(to); errors.Is(err, fs.ErrNotExist) {
			return move(from, to)
		}
		content, _ := os.ReadFile(from) // nil for a link whose target is elsewhere
		replaced = append(replaced, name)
		return u.keepCopy(name, content)
	})
	if err != nil {
		return err
	}
	if replaced != nil {
		u.checkout.Logf("the command has written %s again; the old files are in %s", phrase.List(replaced), u.path(discardedDir))
	}
	return os.RemoveAll(aside)
}

func move(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o777); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// NoteNoUpload remembers that this clone has released a commit with neither an upload nor a command. It replaces the
// earlier note, so an empty commit removes that.
func (u UndoLog) NoteNoUpload(commit string) error {
	return os.WriteFile(u.path(noUploadFile), []byte(commit), 0o666)
}

// ReleasedWithoutUpload returns the commit that [UndoLog.NoteNoUpload] has noted, or "".
func (u UndoLog) ReleasedWithoutUpload() string {
	noted, _ := os.ReadFile(u.path(noUploadFile)) // usually missing
	return string(noted)
}

func (u UndoLog) clear() error {
	return errors.Join(os.RemoveAll(u.path(heartbeatFile)), os.RemoveAll(u.path(editsFile)))
}
