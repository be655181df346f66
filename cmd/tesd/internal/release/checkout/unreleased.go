package checkout

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// findUnreleasedBreaks returns the announcements of breaks under "Unreleased" in the changelogs of
// some packages.
func (c *Checkout) findUnreleasedBreaks(ctx context.Context, bases *plan.Bases, next map[*plan.Base]version.Version) (breaks []plan.Break, err error) {
	for b, v := range next {
		settings := b.Changelog
		if settings.Path == "" || settings.Label != "" || settings.MarkersOnly { // it takes no notes
			continue
		}
		name := changelog.Page(settings.Path, v.String())
		text, err := c.peekFile(bases.Workspace, name)
		if err != nil {
			return nil, err
		}
		found, err := c.freshAnnouncements(ctx, b, changelog.ParseFile(name, text))
		if err != nil {
			return nil, err
		}
		moved, err := c.movedAnnouncements(ctx, bases, b, name)
		if err != nil {
			return nil, err
		}
		moved = slices.DeleteFunc(moved, func(a intent.Announcement) bool { return !a.IsLeftIn(text) })
		for _, a := range slices.Concat(found, moved) {
			isIn := func(old []byte) bool {
				return slices.Contains(intent.AnnouncementsIn(changelog.ParseFile(name, old)), a)
			}
			if !slices.Contains(found, a) {
				isIn = a.IsLeftIn
			}
			sign := fmt.Sprintf(`%s lists %.80q under "Unreleased"`, name, a)
			breaks = append(breaks, plan.Break{Base: b, Sign: sign, File: name, IsIn: isIn})
		}
	}
	return breaks, nil
}

// freshAnnouncements returns those of a changelog, unless all of its notes are stale.
func (c *Checkout) freshAnnouncements(ctx context.Context, b *plan.Base, log changelog.Log) ([]intent.Announcement, error) {
	found := intent.AnnouncementsIn(log)
	if found == nil {
		return nil, nil
	}
	if isStale, err := c.hasOnlyStaleNotes(ctx, b, log); isStale || err != nil {
		return nil, err
	}
	return found, nil
}

// movedAnnouncements returns those that were under "Unreleased" until a proposal was merged. Git
// puts a late entry below the heading that the proposal has added, as if it had been reviewed.
func (c *Checkout) movedAnnouncements(ctx context.Context, bases *plan.Bases, b *plan.Base, name string) ([]intent.Announcement, error) {
	tag, isTagged := b.Tags.Find(b.LastFinal())
	if !isTagged || !bases.IsProposed(b) {
		return nil, nil
	}
	merges, err := c.Repo.CommitsThatChange(ctx, tag.Commit, bases.Ancestry.Head(), []string{plan.ProposalFile})
	if len(merges) == 0 || err != nil {
		return nil, err
	}
	before := merges[0] + "^:" + name
	old, err := c.Repo.Blobs(ctx, []string{before})
	if err != nil {
		return nil, err
	}
	return c.freshAnnouncements(ctx, b, changelog.ParseFile(name, old[before]))
}

// hasOnlyStaleNotes reports whether all notes under "Unreleased" were there at the last final release, so that they stay.
func (c *Checkout) hasOnlyStaleNotes(ctx context.Context, b *plan.Base, log changelog.Log) (bool, error) {
	stale, err := c.readStaleNotes(ctx, []*plan.Base{b})
	isFresh := func(item string) bool { return !slices.Contains(stale[b.Package], item) }
	return !slices.ContainsFunc(log.Unreleased(), isFresh), err
}

// readStaleNotes returns the notes that were already under "Unreleased" at the last final release of each package. They
// were forgotten there, and do not describe the next release.
func (c *Checkout) readStaleNotes(ctx context.Context, bases []*plan.Base) (map[*plan.Package][]string, error) {
	names := make(map[*plan.Package]string)
	for _, b := range bases {
		if tag, tagged := b.Tags.Find(b.LastFinal()); tagged {
			names[b.Package] = tag.Commit + ":" + b.Changelog.Path
		}
	}
	files, err := c.Repo.Blobs(ctx, slices.Collect(maps.Values(names)))
	stale := make(map[*plan.Package][]string)
	for pkg, name := range names {
		stale[pkg] = changelog.ParseFile(name, files[name]).Unreleased()
	}
	return stale, err
}
