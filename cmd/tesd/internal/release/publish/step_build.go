package publish

import (
	"context"
	"errors"
)

// build builds and packs the release commit before the remote or an index sees it, so that a mistake costs no version.
func (a *attempt) build(ctx context.Context) error {
	if a.reservation.committedByOther.Load() {
		return nil
	}
	a.stage = &stage{checkout: a.checkout, aside: a.work.leftovers}
	if _, err := a.stage.build(ctx, a.commands(), a.commit); err != nil {
		return errors.Join(err, a.dropCommit(ctx))
	}
	return nil
}
