package checkout

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// findUnreleasedBreaks returns the packages whose next versions would take over the announcement of a
// break from the section "Unreleased" of their changelog.
func (c *Checkout) findUnreleasedBreaks(ctx context.Context, w *workspace.Workspace, next map[*plan.Base]version.Version) (breaks []plan.Break, err error) {
	for b, v := range next {
		settings := b.Changelog
		if settings.Path == "" || settings.Label != "" || settings.MarkersOnly { // it takes no notes
			continue
		}
		name := changelog.Page(settings.Path, v.String())
		text, err := c.peekFile(w, name)
		if err != nil {
			return nil, err
		}
		log := changelog.ParseFile(name, text)
		announcement := log.UnreleasedBreak()
		if announcement == "" || log.Has(v.String()) {
			continue
		}
		if isStale, err := c.hasOnlyStaleNotes(ctx, b, log); err != nil {
			return nil, err
		} else if !isStale {
			breaks = append(breaks, plan.Break{Base: b, Sign: fmt.Sprintf(`%s lists %.80q under "Unreleased"`, name, announcement), File: name})
		}
	}
	return breaks, nil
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
