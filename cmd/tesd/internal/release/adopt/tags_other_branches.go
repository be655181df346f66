package adopt

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// inferSideReleases handles projects that tag each release on a branch that they never merge. Their default branch would
// count from an outdated version, and so would a clone that has only that branch.
func (in *inference) inferSideReleases(ctx context.Context) error {
	in.sideRelease = make(map[string]version.Version)
	if !in.Branch.ContainsDefault || in.Ancestry.Shallow {
		return nil
	}
	var (
		example plan.ReleaseTag
		commits []string
		side    = make(map[*plan.Package][]plan.ReleaseTag)
	)
	for _, p := range in.Packages {
		tags := in.TagsElsewhere(p)
		switch {
		case tags == nil, in.lastContained(p).Time.After(tags[0].Time): // this branch has released since
		case !p.TagsOnly && p.Tags.Highest().Version.Compare(declared(p)) == 0:
			if in.ReleasedOutsideTesd(p, declared(p)) {
				example = tags[0]
			}
		case in.Branch.IsDefault:
			side[p] = tags
			for _, tag := range tags {
				commits = append(commits, tag.Commit)
			}
		}
	}
	if commits != nil {
		forks, err := in.repo.Forks(ctx, commits)
		if err != nil {
			return err
		}
		for _, p := range in.Packages {
			if tags := side[p]; tags != nil && in.forkFromBranch(p, tags, forks) {
				in.sideRelease[p.ID], example = tags[0].Version, tags[0]
			}
		}
	}
	if example.Name == "" {
		return nil
	}
	evidence := fmt.Sprintf("Releases such as %s are tagged outside the default branch.", example.Name)
	return in.presume(config.Setting{Key: []string{"count-tags"}, Value: config.AllTags, Evidence: evidence})
}

// lastContained returns the highest final tag of a package that HEAD contains or that tesd has reserved.
func (in *inference) lastContained(p *plan.Package) plan.ReleaseTag {
	return plan.ReleaseTags(filter(p.Tags, func(t plan.ReleaseTag) bool {
		return !t.Version.IsPrerelease() && (in.Ancestry.Contains(t.Commit) || p.History.Get(t.Version).HasReservation())
	})).Highest()
}

// forkFromBranch reports whether the tags of a package on other branches are regular releases of this branch. Hotfixes fork
// at a release, and the tags that a stale clone lacks fork at HEAD, so neither is evidence by itself. One tag is enough if
// HEAD contains a later release of another package.
func (in *inference) forkFromBranch(p *plan.Package, tags []plan.ReleaseTag, forks map[string]git.Fork) bool {
	points := make(map[string]bool)
	for _, tag := range tags {
		points[forks[tag.Commit].Point] = true
	}
	for _, at := range []string{"", in.lastContained(p).Commit, in.Ancestry.Head()} {
		delete(points, at)
	}
	newest := forks[tags[0].Commit].Point
	hasLaterRelease := p.TagsOnly && in.outside != nil && in.outside[0].Time.After(tags[0].Time)
	if points[newest] {
		return hasLaterRelease || len(points) >= precedents
	}
	return newest == in.Ancestry.Head() && len(points) >= precedents
}

// inferIgnoredTags proposes to ignore the tags of versions that the project has given up, and has gone on below.
func (in *inference) inferIgnoredTags(context.Context) error {
	var settings []config.Setting
	for _, p := range in.Packages {
		for _, tag := range in.abandonedTags(p) {
			settings = append(settings, config.Setting{
				Key: []string{"ignore-tags"}, Item: true, Value: strings.ReplaceAll(tag.Name, "{", `\{`), Evidence: "Lower versions were released after this tag.",
			})
		}
	}
	return in.presume(settings...)
}

// abandonedTags returns the tags of a package that would otherwise count as its last release, or that would make the
// default branch look stale.
func (in *inference) abandonedTags(p *plan.Package) (abandoned []plan.ReleaseTag) {
	var latest plan.ReleaseTag
	for _, tag := range slices.Backward(p.Tags) {
		if !in.Ancestry.Contains(tag.Commit) {
			continue
		}
		if !in.wasDropped(p, tag) {
			latest = tag
			break
		}
		abandoned = append(abandoned, tag)
	}
	if !in.Branch.ContainsDefault || !in.sideRelease[p.ID].IsZero() {
		return abandoned
	}
	for _, tag := range in.TagsElsewhere(p) {
		higher := tag.Version.Compare(version.Max(latest.Version, declared(p))) > 0
		if higher && tag.Time.Before(latest.Time) && in.ReleasedOutsideTesd(p, tag.Version) {
			abandoned = append(abandoned, tag)
		}
	}
	return abandoned
}

// wasDropped reports whether the project went back to lower versions after a tag of this branch. A later patch can be a
// merged hotfix, so it is evidence only against a pre-release, and only if the manifest is lower too.
func (in *inference) wasDropped(p *plan.Package, tag plan.ReleaseTag) bool {
	isPrerelease := tag.Version.IsPrerelease()
	if p.TagsOnly && !isPrerelease {
		return false
	}
	if !p.TagsOnly && tag.Version.Compare(declared(p)) <= 0 {
		return false
	}
	patchesCount := isPrerelease && !p.TagsOnly
	later := filter(p.Tags, func(t plan.ReleaseTag) bool {
		lowerFinal := !t.Version.IsPrerelease() && t.Version.Compare(tag.Version) < 0
		followsHere := t.Time.After(tag.Time) && in.Ancestry.Contains(t.Commit)
		return lowerFinal && followsHere && (patchesCount || !isPatch(t.Version))
	})
	if isPrerelease {
		return len(later) > 0
	}
	return len(later) >= precedents
}
