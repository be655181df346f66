package publish

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
)

// ownVersions returns the versions that this run releases. Tag is empty for a package that gets no tags.
func (a *attempt) ownVersions() (versions []checkout.TaggedVersion) {
	for _, r := range a.decision.released().Releases {
		versions = append(versions, checkout.TaggedVersion{
			Package: r.Base.Package, Version: r.NewVersion, Tag: r.Tag(), Commit: a.commit,
			Notes: r.Entry, HasLateNotes: a.decision.hasLateNotes || r.HasLateNotes,
		})
	}
	return versions
}

func (a *attempt) ownTags() []checkout.TaggedVersion {
	return slices.DeleteFunc(a.ownVersions(), func(t checkout.TaggedVersion) bool { return t.Tag == "" })
}

// tag tags the release commit, even if the run was canceled, because the versions are released by now.
func (a *attempt) tag(ctx context.Context) error {
	unlock, err := a.checkout.UndoLog().Lock() // the upload has unlocked the work tree
	if err != nil {
		return err
	}
	defer unlock()
	tags := a.ownTags()
	if err := a.checkout.CreateTags(context.WithoutCancel(ctx), tags, a.reservation.date()); err != nil {
		return fmt.Errorf("the versions are released, but tags are missing; run the command again to create them: %w", err)
	}
	a.tagged = append(a.tagged, tags...)
	return nil
}

func (a *attempt) sendTags(ctx context.Context) error {
	if _, err := a.delivery.sendTags(ctx, a.ownTags()); err != nil {
		if staged := stagedOf(a.uploader, a.decision.released()); staged != nil { // after a tag by hand, no job would say so
			err = fmt.Errorf("%w\nThe staged versions await approval, in this order: %s", err, strings.Join(staged, ", "))
		}
		return &unsentError{error: err, state: a.decision.state}
	}
	return nil
}

// An unsentError reports that a release is complete except for a tag or a page that was refused.
type unsentError struct {
	error
	state history.State // of the run
}

func (e *unsentError) Unwrap() error { return e.error }
