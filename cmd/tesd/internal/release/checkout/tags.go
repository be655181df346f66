package checkout

import (
	"context"
	"fmt"
	"slices"
	"strings"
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

// ReleaseNotes returns the notes of the version in Markdown, given its section.
func (t TaggedVersion) ReleaseNotes(section changelog.Body) string {
	if t.HasLateNotes || section.IsBlank() {
		return section.Markdown(t.Notes)
	}
	return section.Markdown(nil)
}

// SectionIn returns the section of the version, among the files of [Checkout.ReadTaggedChangelogs].
func (t TaggedVersion) SectionIn(files map[string][]byte) changelog.Body {
	settings := t.Package.Changelog
	if settings.Path == "" {
		return changelog.Body{}
	}
	return changelog.ParseFile(changelog.Page(settings.Path, t.Version), files[t.changelogName()]).For(settings.Label).Body(t.Version)
}

// ReadTaggedChangelogs returns the files for [TaggedVersion.SectionIn].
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
		for _, tag := range pkg.TagsWithRetracted() {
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
	notes := make(map[string][]string) // the members of a group may share a tag
	for _, t := range joinSharedSections(versions) {
		notes[t.Tag] = append(notes[t.Tag], t.ReleaseNotes(t.SectionIn(files)))
	}
	messages := make(map[string]string)
	for name, texts := range notes {
		messages[name] = strings.TrimSpace(name+"\n\n"+redact.URLs(changelog.Merge(texts))) + "\n"
	}
	return c.Repo.At(date).CreateTags(ctx, versions[0].Commit, messages)
}

// joinSharedSections makes one version of those that share both a tag and a section, so that the tag has the section once.
func joinSharedSections(versions []TaggedVersion) (joined []TaggedVersion) {
	for _, t := range versions {
		i := slices.IndexFunc(joined, func(other TaggedVersion) bool {
			return other.Tag == t.Tag && SectionOf(other.Package) == SectionOf(t.Package)
		})
		if i < 0 {
			joined = append(joined, t)
		} else {
			joined[i].Notes = slices.Concat(joined[i].Notes, t.Notes)
		}
	}
	return joined
}
