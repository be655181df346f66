package checkout

import (
	"context"
	"fmt"
	"slices"

	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/plan/changelog"
)

// checkUnreleased returns a warning for each changelog whose notes under "Unreleased" will go under a version that is too
// low for their headings. These notes start no release, so nothing else shows that they were overlooked.
func (c *Checkout) checkUnreleased(ctx context.Context, p *plan.Plan) (warnings []string, err error) {
	checked := make(map[string]bool)
	for _, r := range p.Releases {
		settings := r.Base.Changelog
		takesNotes := settings.Path != "" && settings.Label == "" && !settings.MarkersOnly && !r.New.IsPrerelease()
		if !takesNotes || checked[settings.Path] {
			continue
		}
		checked[settings.Path] = true
		log, err := c.ReadChangelog(r.Base.Package, r.NewVersion)
		if err != nil {
			return nil, err
		}
		heading := r.Understates(log.UnreleasedHeadings())
		if heading == "" || log.Has(r.NewVersion) {
			continue
		}
		if isStale, err := c.hasOnlyStaleNotes(ctx, r.Base, log); err != nil {
			return nil, err
		} else if !isStale {
			warnings = append(warnings, fmt.Sprintf(`%s lists %q under "Unreleased", but these notes go under %s. If that version is too low, ask for a higher one`,
				settings.Path, heading, r))
		}
	}
	return warnings, nil
}

// hasOnlyStaleNotes reports whether all notes under "Unreleased" were there at the last final release, so that they stay.
func (c *Checkout) hasOnlyStaleNotes(ctx context.Context, b *plan.Base, log changelog.Log) (bool, error) {
	tag, tagged := b.Tags.Find(b.LastFinal())
	if !tagged {
		return false, nil
	}
	name := tag.Commit + ":" + b.Changelog.Path
	files, err := c.Repo.Blobs(ctx, []string{name})
	stale := changelog.Parse(name, string(files[name])).Unreleased()
	return !slices.ContainsFunc(log.Unreleased(), func(item string) bool { return !slices.Contains(stale, item) }), err
}
