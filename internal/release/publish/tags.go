package publish

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/plan/changelog"
)

// A taggedRelease is a version whose tag this run has created, or has found and must push.
type taggedRelease struct {
	Package     *plan.Package
	Version     string
	Tag, Commit string
	Notes       []changelog.Note
}

// changelogName names the changelog in the tagged commit, as [git.Repo.Blobs] does.
func (t taggedRelease) changelogName() string {
	return t.Commit + ":" + changelog.Page(t.Package.Changelog.Path, t.Version)
}

// notesIn returns the notes of the version in its changelog, which files must have under changelogName.
func (t taggedRelease) notesIn(files map[string][]byte) []changelog.Note {
	settings := t.Package.Changelog
	if settings.Path == "" {
		return nil
	}
	return changelog.Parse(changelog.Page(settings.Path, t.Version), string(files[t.changelogName()])).For(settings.Label).Notes(t.Version)
}

// ownTags returns the tags of a commit that earlier runs of tesd have made. messages are those of that commit's tags.
func (p *Plan) ownTags(commit string, messages map[string]git.TagMessage) (own []taggedRelease) {
	for _, pkg := range p.project.Packages {
		for _, tag := range pkg.Tags {
			// Without a cluster, only the message shows who has made a tag.
			hasNotes := messages[tag.Name].Subject == tag.Name && messages[tag.Name].Body != ""
			isOwn := pkg.Ledger.Get(tag.Version).HasReservation() || p.checkout.Offline && hasNotes
			if isOwn && tag.Commit == commit {
				own = append(own, taggedRelease{Package: pkg, Version: tag.Version.String(), Tag: tag.Name, Commit: commit})
			}
		}
	}
	return own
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
// that commit, so all runs create the same objects. The given notes count only without a changelog, or if some may be late.
func (p *publisher) createTags(ctx context.Context, releases []taggedRelease, reserved time.Time) error {
	if len(releases) == 0 {
		return nil
	}
	repo, commit := p.checkout.repo, releases[0].Commit
	var names []string
	for _, r := range releases {
		names = append(names, r.changelogName())
	}
	files, err := repo.Blobs(ctx, names)
	if err != nil {
		return err
	}
	notes := make(map[string][]changelog.Note) // the members of a group may share a tag
	for i, r := range releases {
		prefersPlan := p.keepsLateNotes() && r.Notes != nil
		if written := r.notesIn(files); written != nil && !prefersPlan {
			releases[i].Notes = written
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
