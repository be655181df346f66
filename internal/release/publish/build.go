package publish

import (
	"context"
	"errors"

	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/checkout"
)

// build builds and packs the release commit before the remote or an index sees it, so that a mistake costs no version.
func (a *attempt) build(ctx context.Context) error {
	if a.reservation.committed.Load() {
		return nil
	}
	if a.work.leftovers != nil {
		a.checkout.Logf("these untracked files are set aside while the command runs: %s", phrase.List(a.work.leftovers))
	}
	commands := a.commands()
	a.stage = &stage{journal: commands.journal}
	err := a.stage.enter(commands, a.commit, a.work.leftovers)
	if err == nil {
		_, err = commands.buildAndPack(ctx, a.uploader, a.stage.hasEdits())
	}
	if err != nil {
		return errors.Join(err, a.dropCommit(ctx))
	}
	return nil
}

// A stage is the work tree from the build until the last upload. It has only the release commit and what is built from it,
// except that the manifests which keep a placeholder have their real versions.
//
// The methods that end a stage can be called more than once, and on a nil stage.
type stage struct {
	journal  checkout.Journal
	loan     *checkout.Loan // nil once it has ended
	hasAside bool           // untracked files are set aside
}

// enter sets some untracked files aside, and fills in the placeholders.
func (s *stage) enter(c commands, commit string, untracked []string) error {
	s.hasAside = untracked != nil
	if err := s.journal.SetAside(untracked); err != nil {
		return err
	}
	loan, err := s.journal.Lend(commit)
	if err != nil {
		return err
	}
	s.loan = loan
	return c.fillPlaceholders(loan)
}

// hasEdits reports whether the manifests have versions that the release commit lacks.
func (s *stage) hasEdits() bool { return s.loan != nil && s.loan.HasEdits() }

// returnLoan restores the placeholders.
func (s *stage) returnLoan(ctx context.Context) error {
	loan := s.loan
	if loan == nil {
		return nil
	}
	s.loan = nil
	return loan.Return(ctx)
}

// leave restores the placeholders and the untracked files. What was built stays.
func (s *stage) leave(ctx context.Context) error {
	if s == nil {
		return nil
	}
	err := s.returnLoan(ctx)
	if s.hasAside {
		s.hasAside = false
		err = errors.Join(err, s.journal.PutBack())
	}
	return err
}

// undo is like leave, but also removes what was built, unless git ignores it. The next run then finds a clean work tree.
func (s *stage) undo(ctx context.Context) (err error) {
	if s != nil && s.loan != nil {
		err = s.loan.Undo(ctx)
		s.loan = nil
	}
	return errors.Join(err, s.leave(ctx))
}
