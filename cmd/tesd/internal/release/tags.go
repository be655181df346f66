package release

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/plan"
)

// A taggedRelease is a version whose tag this run has created, or has found and must push.
type taggedRelease struct {
	Package     *plan.Package
	Version     string
	Tag, Commit string
	Notes       []changelog.Note
}

// tag tags the release commit, also if the run was canceled meanwhile.
func (p *publisher) tag(ctx context.Context) error {
	unlock, err := p.journal.lock()
	if err != nil {
		return err
	}
	defer unlock()
	if p.rerun != nil && p.rerun.isSuperseded() { // a later release has taken over what this one has not uploaded
		uploaded := commandsOf(p.rerun.Release)
		p.Releases = slices.DeleteFunc(p.Releases, func(r *plan.Release) bool { return uploaded[r.EntityID] == "" })
	}
	var releases []taggedRelease
	for _, r := range p.Releases {
		if r.Tag() != "" {
			releases = append(releases, taggedRelease{r.Base.Package, r.NewVersion, r.Tag(), p.releaseCommit, r.Entry})
		}
	}
	if err := p.createTags(context.WithoutCancel(ctx), releases, time.UnixMilli(p.reserved.Timestamp)); err != nil {
		return fmt.Errorf("the versions are released, but tags are missing; run the command again to create them: %w", err)
	}
	return nil
}

// createTags tags releases of one commit. The tags have the date of the reservation and the notes of the changelogs in
// that commit, so all runs create the same objects. The given notes count only for a package without a changelog.
func (p *publisher) createTags(ctx context.Context, releases []taggedRelease, reserved time.Time) error {
	if len(releases) == 0 {
		return nil
	}
	repo, commit := p.checkout.repo, releases[0].Commit
	var names []string
	for _, r := range releases {
		names = append(names, commit+":"+changelog.Page(r.Package.Changelog.Path, r.Version))
	}
	files, err := repo.Blobs(ctx, names)
	if err != nil {
		return err
	}
	notes := make(map[string][]changelog.Note) // the members of a group may share a tag
	for i, r := range releases {
		// No commit follows the merge of a pull request, so its changelog can lack the notes of late changes.
		hasLateNotes := p.byPullRequest && r.Notes != nil
		if settings := r.Package.Changelog; settings.Path != "" && !hasLateNotes {
			log := changelog.Parse(changelog.Page(settings.Path, r.Version), string(files[names[i]])).For(settings.Label)
			if written := log.Notes(r.Version); written != nil {
				releases[i].Notes = written
			}
		}
		notes[r.Tag] = append(notes[r.Tag], releases[i].Notes...)
	}
	messages := make(map[string]string)
	for name, list := range notes {
		messages[name] = name + "\n" + changelog.Markdown(list)
	}
	if err := repo.At(reserved).CreateTags(ctx, commit, messages); err != nil {
		return err
	}
	p.tagged = append(p.tagged, releases...)
	return nil
}
