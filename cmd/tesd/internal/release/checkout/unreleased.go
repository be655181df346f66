package checkout

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
)

// findUnreleasedBreaks returns the releases that look compatible, but would take over notes under a
// heading such as "Breaking changes" from the section "Unreleased" of their changelog.
func (c *Checkout) findUnreleasedBreaks(ctx context.Context, p *plan.Plan) (breaks []plan.Break, err error) {
	for _, r := range p.Releases {
		settings := r.Base.Changelog
		takesNotes := settings.Path != "" && settings.Label == "" && !settings.MarkersOnly
		if !takesNotes || !p.MayHideBreak(r) {
			continue
		}
		name := changelog.Page(settings.Path, r.NewVersion)
		text, err := c.peekFile(p.Bases.Workspace, name)
		if err != nil {
			return nil, err
		}
		log := changelog.ParseFile(name, text)
		heading := log.UnreleasedBreak()
		if heading == "" || log.Has(r.NewVersion) {
			continue
		}
		if isStale, err := c.hasOnlyStaleNotes(ctx, r.Base, log); err != nil {
			return nil, err
		} else if !isStale {
			breaks = append(breaks, plan.Break{Release: r, Sign: fmt.Sprintf(`%s lists %q under "Unreleased"`, name, heading)})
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
