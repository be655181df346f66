package checkout

import (
	"context"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
)

// A late note belongs to a commit that arrived between the last update of a release pull request and its merge. The merge
// is released as it is, so the note goes into the tag, and the next pull request copies it to the changelog. A late
// changeset needs none of this: it stays in its folder, and counts for the next release.

// addLateNotes adds entries for the late notes in the tags of the last release.
func (p editor) addLateNotes(ctx context.Context, entries map[*plan.Package][]changelog.Entry) error {
	commit := p.project.LastTaggedCommit()
	if commit == nil {
		return nil
	}
	tags := p.tagsWithOneChangelog(commit.ID)
	bodies, err := p.checkout.ReadTagBodies(ctx, tags)
	if err != nil {
		return err
	}
	files, err := p.checkout.ReadTaggedChangelogs(ctx, tags)
	for _, t := range tags {
		section := t.SectionIn(files)
		late := section.LateNotes(bodies[t.Tag])
		if !section.IsBlank() && len(late) > 0 {
			entry := changelog.Entry{Version: t.Version, Notes: late, Released: t.Package.WasReleased}
			entries[t.Package] = slices.Insert(entries[t.Package], 0, entry)
		}
	}
	return err
}

// tagsWithOneChangelog returns the tags that tesd has made at a commit. It leaves out a tag whose packages have separate
// changelogs, because its message does not say where a note belongs.
func (p editor) tagsWithOneChangelog(commit string) []TaggedVersion {
	tags := OwnTags(p.project, commit)
	sections, mixed := make(map[string]Section), make(map[string]bool)
	for _, t := range tags {
		if other, shared := sections[t.Tag]; shared && other != SectionOf(t.Package) {
			mixed[t.Tag] = true
		}
		sections[t.Tag] = SectionOf(t.Package)
	}
	return slices.DeleteFunc(tags, func(t TaggedVersion) bool {
		return mixed[t.Tag] || t.Package.Changelog.Path == "" || t.Package.Changelog.MarkersOnly
	})
}
