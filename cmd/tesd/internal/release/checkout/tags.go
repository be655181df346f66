package checkout

import (
	"context"
	"fmt"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/redact"
)

// A TaggedVersion is a released version with its tag.
type TaggedVersion struct {
	Package     *plan.Package
	Version     string
	Tag, Commit string

	// Notes are those of the plan, if there is one. They count only if the changelog has none, or if HasLateNotes is set.
	Notes        []changelog.Note
	HasLateNotes bool
}

// changelogName names the changelog in the tagged commit, as [git.Repo.Blobs] does.
func (t TaggedVersion) changelogName() string {
	return t.Commit + ":" + changelog.Page(t.Package.Changelog.Path, t.Version)
}

// ReadTagBodies returns the messages of the tags by name, without their first lines.
func (c *Checkout) ReadTagBodies(ctx context.Context, tags []TaggedVersion) (map[string]string, error) {
	var names []string
	for _, t := range tags {
		names = append(names, t.Tag)
	}
	return c.Repo.TagBodies(ctx, names)
}

// NotesIn returns the notes of the version in its changelog, among the files of [Checkout.ReadTaggedChangelogs].
func (t TaggedVersion) NotesIn(files map[string][]byte) []changelog.Note {
	settings := t.Package.Changelog
	if settings.Path == "" {
		return nil
	}
	return changelog.ParseFile(changelog.Page(settings.Path, t.Version), files[t.changelogName()]).For(settings.Label).Notes(t.Version)
}

// ReadTaggedChangelogs returns the files for [TaggedVersion.NotesIn].
func (c *Checkout) ReadTaggedChangelogs(ctx context.Context, versions []TaggedVersion) (map[string][]byte, error) {
	var names []string
	for _, t := range versions {
		names = append(names, t.changelogName())
	}
	return c.Repo.Blobs(ctx, names)
}

// OwnTags returns the tags of a commit that "tesd publish" has made.
func OwnTags(pr *plan.Project, commit string) (own []TaggedVersion) {
	for _, pkg := range pr.Packages {
		for _, tag := range pkg.Tags {
			if tag.Commit == commit && pkg.History.Get(tag.Version).IsByTesd() {
				own = append(own, TaggedVersion{Package: pkg, Version: tag.Version.String(), Tag: tag.Name, Commit: commit})
			}
		}
	}
	return own
}

// IgnoredTagsAt returns the setting "ignore-tags" of a commit.
func (c *Checkout) IgnoredTagsAt(ctx context.Context, commit string) ([]string, error) {
	name := commit + ":" + config.FileName
	files, err := c.Repo.Blobs(ctx, []string{name})
	if err != nil {
		return nil, err
	}
	tags, err := config.IgnoredTagsIn(files[name])
	if err != nil {
		return nil, fmt.Errorf("cannot tell which versions commit %.7s withdraws: %w.\nPush a repair of that file", commit, err)
	}
	return tags, nil
}

// CreateTags tags versions of one commit. The tags have the given date and the notes of the changelogs in that commit,
// so that all runs of a release create the same objects.
func (c *Checkout) CreateTags(ctx context.Context, versions []TaggedVersion, date time.Time) error {
	if len(versions) == 0 {
		return nil
	}
	files, err := c.ReadTaggedChangelogs(ctx, versions)
	if err != nil {
		return err
	}
	notes := make(map[string][]changelog.Note) // the members of a group may share a tag
	for _, t := range versions {
		list := t.NotesIn(files)
		if prefersPlan := t.HasLateNotes && t.Notes != nil; prefersPlan || list == nil {
			list = t.Notes
		}
		notes[t.Tag] = append(notes[t.Tag], list...)
	}
	messages := make(map[string]string)
	for name, list := range notes {
		messages[name] = name + "\n" + redact.URLs(changelog.Markdown(list))
	}
	return c.Repo.At(date).CreateTags(ctx, versions[0].Commit, messages)
}
