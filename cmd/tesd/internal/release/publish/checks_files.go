package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// checkManifests returns an error if a new release would start while a manifest is invalid. Its
// member is left out, which can change any version, so even an empty plan proves nothing.
func (s *situation) checkManifests() error {
	errs := s.project.Workspace.Errors
	if s.state != history.StateNew || errs == nil {
		return nil
	}
	return fmt.Errorf("%w\nAn invalid manifest can change what is released. Repair it, and commit the repair. "+
		"If it is a template or a fixture, add its path to exclude in %s", errors.Join(errs...), config.FileName)
}

// checkFiles returns an error if a new release depends on a file that cannot be parsed. Such a plan
// is a guess, so no command may show it, write it or carry it out.
func (p planner) checkFiles(made *plan.Plan) error {
	for _, r := range made.Releases {
		f := r.Base.Broken
		if f != nil && (!p.isSnapshot || f.Concerns(workspace.NPM)) {
			return brokenFileError(r.Base.Package, "Repair it, and commit the repair.")
		}
	}
	return nil
}

// checkFilesOfRerun returns an error if a rerun would upload a package that depends on a file that
// cannot be parsed. A rerun without such an upload goes on, because its versions are already fixed.
func (d *decision) checkFilesOfRerun(u uploader) error {
	if d.state != history.StateContinued {
		return nil
	}
	for _, r := range d.Releases {
		if r.Base.Broken != nil && d.stillUploads(u, r) {
			return brokenFileError(r.Base.Package, "Repair it in a new commit, and publish that one. "+
				"It releases what is missing with the next versions.")
		}
	}
	return nil
}

// stillUploads reports whether a rerun has an upload for r that [reservationTracker] will not skip.
func (d *decision) stillUploads(u uploader, r *plan.Release) bool {
	command := commandOf(u, r)
	if command == "" {
		return false
	}
	if digest := d.earlier.Digests[r.EntityID]; digest != "" {
		return digest != commandDigest(d.earlier.Reservation.TransactionID, command)
	}
	return !d.earlier.IsUploaded(r.Base.Package)
}

// checkFiles is like [decision.checkFilesOfRerun], for a late upload. Its release is finished, so
// the commit with the repair needs a reason for another one.
func (late *lateUpload) checkFiles() error {
	for _, missing := range late.missing {
		if p := late.plan.Bases.Package(missing.ID); p.Broken != nil {
			return brokenFileError(p, "Repair it in a new commit, and publish the next version from that one. Ask for it with a changeset, "+
				"or with an empty commit such as "+phrase.ShellQuote("fix("+p.ID+"): repair the release")+".")
		}
	}
	return nil
}

// brokenFileError does not mention the setting "exclude", which would hide the damage.
func brokenFileError(p *plan.Package, advice string) error {
	return fmt.Errorf("%w\nThis file can decide whether and where %s is released. %s", p.Broken.Err, p, advice)
}

// checkChangelogOrder returns an error if a new release would add its section to the top of a
// changelog that starts with the oldest release.
func checkChangelogOrder(_ context.Context, _ *git.Repo, d *decision) error {
	var names []string
	for _, r := range d.Releases {
		settings := r.Base.Changelog
		if d.state != history.StateNew || settings.Path == "" || settings.MarkersOnly {
			continue
		}
		f := d.project.Workspace.Read(settings.Path)
		if f == nil || slices.Contains(names, settings.Path) {
			continue
		}
		log := changelog.ParseFile(settings.Path, f.Raw).For(settings.Label)
		startsWithLast := log.Latest() == r.Base.Last.String() // which may follow a higher, withdrawn one
		if log.IsOldestFirst() && !startsWithLast && !log.Has(r.NewVersion) {
			names = append(names, settings.Path)
		}
	}
	if names == nil {
		return nil
	}
	return fmt.Errorf("the oldest release comes first in %s, but tesd adds each new one at the top.\n"+
		"Put the newest release first, or set changelog to false in %s", phrase.List(names), config.FileName)
}
