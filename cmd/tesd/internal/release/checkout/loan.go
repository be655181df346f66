package checkout

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/durable"
)

// A Loan is the use of a clean work tree by a run. The undo log has the files that the run writes meanwhile.
type Loan struct {
	undoLog UndoLog
	record  undoRecord
}

// Borrow starts a loan of the work tree of a commit. It ends with [Loan.Return] or [Loan.Undo].
func (u UndoLog) Borrow(commit string) (*Loan, error) {
	l := &Loan{undoLog: u, record: undoRecord{Source: commit, Files: make(map[string]string)}}
	return l, l.announce(nil)
}

// announce records edits before they are made.
func (l *Loan) announce(files []workspace.FileEdit) error {
	for _, f := range files {
		l.record.Files[f.Path] = digest(f.New)
	}
	l.record.edits = append(l.record.edits, files...)
	text, err := json.Marshal(l.record)
	if err != nil {
		return err
	}
	return durable.WriteFile(l.undoLog.path(editsFile), text, 0o644)
}

// Write writes files for the time of the loan.
func (l *Loan) Write(files []workspace.FileEdit) error {
	if len(files) == 0 {
		return nil
	}
	if err := l.announce(files); err != nil {
		return err
	}
	return workspace.Write(l.undoLog.checkout.Repo.Root, files)
}

// HasEdits reports whether the work tree has versions that its commit lacks.
func (l *Loan) HasEdits() bool { return len(l.record.Files) > 0 }

// Watch calls a function whose commands write files. If the run is killed later, the next one undoes those files too.
func (l *Loan) Watch(write func() error) error {
	defer l.undoLog.beat()()
	return write()
}

// OtherChanges returns the tracked files that differ from the commit, although the loan has not written them.
func (l *Loan) OtherChanges(ctx context.Context) (paths []string, err error) {
	changes, err := l.undoLog.checkout.Repo.Status(ctx)
	for _, c := range changes {
		if !c.Untracked && l.record.Files[c.Path] == "" {
			paths = append(paths, c.Path)
		}
	}
	return paths, err
}

// Hide calls a function while the files that the loan has written have the content of the commit.
func (l *Loan) Hide(ctx context.Context, use func() error) error {
	root := l.undoLog.checkout.Repo.Root
	contents := make(map[string][]byte)
	var changes []git.Change
	for name := range l.record.Files {
		content, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return err
		}
		contents[name] = content
		changes = append(changes, git.Change{Path: name})
	}
	err := l.undoLog.checkout.Repo.Discard(ctx, changes)
	if err == nil {
		err = use()
	}
	for name, content := range contents {
		if writeErr := os.WriteFile(filepath.Join(root, name), content, 0o666); writeErr != nil {
			return errors.Join(err, writeErr)
		}
	}
	return err
}

// Return restores the files that the loan has written. It keeps whatever else the commands of the run have written.
func (l *Loan) Return(ctx context.Context) error {
	if !l.HasEdits() {
		return l.undoLog.clear()
	}
	ctx = context.WithoutCancel(ctx)
	changes, err := l.undoLog.checkout.Repo.Status(ctx)
	if err != nil {
		return err
	}
	changes = slices.DeleteFunc(changes, func(c git.Change) bool { return l.record.Files[c.Path] == "" })
	return l.undoLog.discard(ctx, l.record, changes, func(string) bool { return true })
}

// Undo restores the whole work tree, except for the ignored files that a command has written. It
// keeps a copy of each file that a command or a person has changed.
func (l *Loan) Undo(ctx context.Context) error {
	return l.undoLog.undo(context.WithoutCancel(ctx), l.record, func(string) bool { return true })
}

// Commit applies edits and calls commit. If either fails, it restores the work tree of source, which must have been clean.
func (u UndoLog) Commit(ctx context.Context, source string, e Edits, prepare Prepare, commit func() error) error {
	undo, err := u.apply(ctx, source, e, prepare, func(*Loan) error { return commit() })
	if err != nil {
		return errors.Join(err, undo())
	}
	return u.clear()
}

// Try is like [UndoLog.Commit], but restores the work tree also if use succeeds.
func (u UndoLog) Try(ctx context.Context, source string, e Edits, prepare Prepare, use func(*Loan) error) error {
	undo, err := u.apply(ctx, source, e, prepare, use)
	return errors.Join(err, undo())
}

// apply records edits, applies them, and calls use. The function undo restores the work tree, also after an error.
func (u UndoLog) apply(ctx context.Context, source string, e Edits, prepare Prepare, use func(*Loan) error) (undo func() error, err error) {
	l, err := u.Borrow(source)
	if err == nil {
		err = l.announce(e.Files)
	}
	if err != nil {
		return u.clear, err
	}
	written := false // until then, any other change is a person's
	stop := func() {}
	err = u.checkout.apply(ctx, e, prepare, func() {
		written = true
		stop = u.beat()
	})
	if err == nil {
		err = use(l)
	}
	stop()
	return func() error {
		ctx := context.WithoutCancel(ctx)
		head, err := u.checkout.Repo.Resolve(ctx, "HEAD")
		if err != nil {
			return err
		}
		isInUse := head != source // by a person, whose changes must stay
		return u.undo(ctx, l.record, func(string) bool { return written && !isInUse })
	}, err
}
