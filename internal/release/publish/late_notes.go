package publish

import (
	"context"
	"slices"

	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/plan/changelog"
)

// A late note belongs to a commit that arrived between the last update of a release pull request and its merge. The merge
// is released as it is, so the note goes into the tag, and the next pull request copies it to the changelog. A late
// changeset needs none of this: it stays in its folder, and counts for the next release.

// keepsLateNotes reports whether the notes of this run's tags come from the plan, because the changelogs may lack some.
func (p *publisher) keepsLateNotes() bool { return p.byPullRequest && p.project.Changesets == nil }

// addLateNotes adds entries for the late notes in the tags of the last release.
func (p *Plan) addLateNotes(ctx context.Context, entries map[*plan.Package][]changelog.Entry) error {
	commit := lastTaggedCommit(p.project)
	if commit == nil {
		return nil
	}
	messages, err := p.checkout.repo.TagMessages(ctx, commit.ID)
	if err != nil {
		return err
	}
	tags := p.tagsWithOneChangelog(commit.ID, messages)
	var names []string
	for _, t := range tags {
		names = append(names, t.changelogName())
	}
	files, err := p.checkout.repo.Blobs(ctx, names)
	for _, t := range tags {
		tagged := changelog.Parse("tag.md", "## "+t.Version+"\n\n"+messages[t.Tag].Body+"\n").Notes(t.Version)
		listed := t.notesIn(files)
		late := slices.DeleteFunc(changelog.Lacking(listed, tagged), func(n changelog.Note) bool { return !n.IsFromCommit() })
		if len(listed) > 0 && len(late) > 0 {
			entry := changelog.Entry{Version: t.Version, Notes: late, Released: t.Package.WasReleased}
			entries[t.Package] = slices.Insert(entries[t.Package], 0, entry)
		}
	}
	return err
}

// tagsWithOneChangelog returns the tags that tesd has made at a commit. It leaves out a tag whose packages have separate
// changelogs, because its message does not say where a note belongs.
func (p *Plan) tagsWithOneChangelog(commit string, messages map[string]git.TagMessage) []taggedRelease {
	tags := p.ownTags(commit, messages)
	sections, mixed := make(map[string]changelogSection), make(map[string]bool)
	for _, t := range tags {
		if other, shared := sections[t.Tag]; shared && other != sectionOf(t.Package) {
			mixed[t.Tag] = true
		}
		sections[t.Tag] = sectionOf(t.Package)
	}
	return slices.DeleteFunc(tags, func(t taggedRelease) bool {
		return mixed[t.Tag] || t.Package.Changelog.Path == "" || t.Package.Changelog.MarkersOnly
	})
}
