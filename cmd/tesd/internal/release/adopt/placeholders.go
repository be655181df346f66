package adopt

import (
	"context"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// Placeholders returns "version-from: tags" for the packages whose manifest had its current version at the latest release
// tags, although these name other versions. Only "tesd init" applies this rule, because it changes what a release commits.
func Placeholders(ctx context.Context, repo *git.Repo, pr *plan.Project) ([]config.Setting, error) {
	latestTags := func(p *plan.Package) []plan.ReleaseTag {
		return last(filter(outsideTags(pr, p), func(t plan.ReleaseTag) bool { return pr.Ancestry.Contains(t.Commit) }), sampledTags)
	}
	candidates := filter(pr.Packages, func(p *plan.Package) bool { return !p.TagsOnly && !p.Excluded })
	files, err := (&inference{repo: repo}).readPast(ctx, candidates, latestTags)
	if err != nil {
		return nil, err
	}

	var settings []config.Setting
	for _, p := range candidates {
		tags := latestTags(p)
		if !files.keptPlaceholder(p, tags, candidates) {
			continue
		}
		settings = append(settings, config.Setting{
			Key: keyOfPackage(p.ID, "version-from"), Value: workspace.FromTags,
			Evidence: p.Manifest + " had the placeholder " + p.Version + " at the latest release tags, such as " + tags[len(tags)-1].Name + ".",
		})
	}
	hasOtherVersions := slices.ContainsFunc(pr.Packages, func(p *plan.Package) bool { return p.Excluded && !p.TagsOnly })
	if settings != nil && len(settings) == len(candidates) && !hasOtherVersions {
		settings = settings[:1]
		settings[0].Key = []string{"version-from"}
	}
	return settings, nil
}

// keptPlaceholder reports whether p had its current version at each of the tags, and that version is a placeholder
// below the latest one. 0.0.0 always is, with or without a suffix. Another version may have been forgotten once. Or the
// releases were those of a sibling, as Lerna leaves an unchanged package at 5.4.1 when it tags the others as v5.6.1.
func (files pastFiles) keptPlaceholder(p *plan.Package, tags []plan.ReleaseTag, siblings []*plan.Package) bool {
	for _, tag := range tags {
		if files.version(p, tag.Commit).Compare(declared(p)) != 0 {
			return false
		}
	}
	if len(tags) == 0 || declared(p).Compare(tags[len(tags)-1].Version) >= 0 {
		return false
	}
	differences := len(tags) - files.matched(p, tags...)
	wasLeftOut := slices.ContainsFunc(siblings, func(other *plan.Package) bool { return files.matched(other, tags[len(tags)-1]) > 0 })
	return differences >= precedents && !wasLeftOut || strings.HasPrefix(p.Version, "0.0.0")
}
