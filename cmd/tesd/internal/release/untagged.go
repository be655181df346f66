package release

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
)

// shareTags handles repositories that release several packages with one version, but tag only one of them. For a package
// with tags of its own, an equal version can be chance, so it takes a group.
func (c *checkout) shareTags() {
	for _, ids := range partition(c.workspace.Packages, func(p *workspace.Package) string {
		if p.TagsOnly || p.Private || workspace.IsInitial(p.Version) {
			return ""
		}
		return p.Version
	}) {
		var (
			leader    *pkg
			shared    versionTag
			followers []*pkg
		)
		for _, id := range ids {
			p := c.byID[id]
			if tag, ok := p.tag(p.Parse(p.Version)); !ok {
				followers = append(followers, p)
			} else if c.history.byID[tag.Commit] != nil {
				leader, shared = p, tag
			}
		}
		if leader == nil {
			continue
		}
		followers = slices.DeleteFunc(followers, func(p *pkg) bool { return c.releasedWithout(p, shared.Commit) })
		for _, p := range followers {
			if p.sharedTag.Name == "" && (p.tags == nil || p.group == leader.group) {
				p.sharedTag = shared
			}
		}
		if slices.ContainsFunc(followers, func(p *pkg) bool {
			return p.group != leader.group && (p.tags != nil && p.presumed == nil || p.tags == nil && c.changesets == nil)
		}) {
			c.Logf("%s has the tag %s, and other packages have that version without a tag. If they are released together, %s",
				leader, shared.Name, groupHint(append([]*pkg{leader}, followers...)))
		}
	}
}

// adoptPlainTags handles packages that do not own the plain tags. If one already had its version at the plain tag of
// that version, that was its release.
func (c *checkout) adoptPlainTags(ctx context.Context) error {
	plain := func(p *pkg) []versionTag {
		if _, tagged := p.tag(p.Parse(p.Version)); !tagged && !p.TagsOnly {
			for _, name := range []string{"v" + p.Version, p.Version} {
				if tag, ok := c.tags[name]; ok && !c.releasedWithout(p, tag.Commit) {
					return []versionTag{{Tag: tag, version: p.Parse(p.Version)}}
				}
			}
		}
		return nil
	}
	files, err := c.readPast(ctx, c.packages, plain)
	for _, p := range c.packages {
		if _, matched := files.count(p, plain(p)); matched > 0 {
			p.sharedTag = plain(p)[0]
		}
	}
	return err
}

// findUntagged handles packages that the project publishes without tagging them. It presumes that the version which a
// package had at the latest foreign release is published, and that the commit which raised it stands in for the tag.
//
// A package with older tags may instead have been raised ahead of its release. So it takes more evidence: the commit is
// itself a release, the previous version has no tag either, or a package that was released since needs the version.
// It adds the other versions to raised.
func (c *checkout) findUntagged(ctx context.Context, releases []versionTag, raised map[*pkg]*pastRelease) error {
	if len(releases) < precedents {
		return nil
	}
	candidates := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool {
		_, tagged := p.tag(p.Parse(p.Version))
		return tagged || p.TagsOnly || c.changesets != nil && (p.tags == nil || p.untagged)
	})
	latest := releases[0].Commit
	files, err := c.readPast(ctx, candidates, func(*pkg) []versionTag { return releases[:1] })
	byFile, shipped := make(map[string][]*pkg), make(map[*pkg]version.Version)
	for _, p := range candidates {
		v := files.version(p, latest)
		if v.IsZero() || isDevelopment(v) || v.Compare(p.Parse(p.Version)) > 0 || !c.isForeign(p, v) ||
			p.tags != nil && v.Compare(p.tags[len(p.tags)-1].version) <= 0 {
			continue
		}
		name := p.Locations()[0].File.Path
		byFile[name], shipped[p] = append(byFile[name], p), v
	}
	if err != nil || len(byFile) == 0 {
		return err
	}
	needed := c.neededSinceTags()
	return c.repo.Patches(ctx, latest, slices.Sorted(maps.Keys(byFile)), func(commit, name, diff string) {
		for _, p := range byFile[name] {
			old, v := p.declared(diff, "-"), p.declared(diff, "+")
			if p.presumed != nil || v.Compare(shipped[p]) != 0 || old.Compare(v) == 0 || old.IsZero() && p.tags != nil {
				continue
			}
			_, tagged := p.tag(old)
			follows := func(id string) bool { return c.history.byID[id].position <= c.history.byID[commit].position }
			if old.IsZero() { // it still has its first version, which the next release published if it needed it
				for _, t := range releases {
					if follows(t.Commit) && !p.Private && slices.ContainsFunc(needed[p], follows) {
						p.presumed = &pastRelease{version: v, commit: c.history.byID[t.Commit]}
					}
				}
			} else if !tagged || slices.ContainsFunc(releases, func(t versionTag) bool { return t.Commit == commit }) || slices.ContainsFunc(needed[p], follows) {
				p.presumed = &pastRelease{version: v, commit: c.history.byID[commit]}
			} else if raised[p] == nil {
				raised[p] = &pastRelease{version: v, commit: c.history.byID[commit]}
			}
		}
	})
}

// findLapsed handles projects that have stopped tagging, until tesd first releases them. If the versions before the current
// one have no tags either, a missing tag means nothing, so the current one is presumed to be published. It adds the other
// versions without tags to raised.
func (c *checkout) findLapsed(ctx context.Context, releases []versionTag, raised map[*pkg]*pastRelease) error {
	byFile := make(map[string][]*pkg)
	for _, p := range c.packages {
		v := p.Parse(p.Version)
		known := p.tags != nil && p.tags[len(p.tags)-1].version.Compare(v) >= 0 || p.presumed != nil && p.presumed.version.Compare(v) == 0
		if at := p.Locations(); at != nil && !known && !isDevelopment(v) && !slices.ContainsFunc(slices.Collect(maps.Values(p.ledger)), (*allocatedVersion).reserved) {
			byFile[at[0].File.Path] = append(byFile[at[0].File.Path], p)
		}
	}
	if len(byFile) == 0 || len(releases) < precedents || c.changesets != nil {
		return nil
	}
	bumps := make(map[*pkg][]*pastRelease)
	err := c.repo.Patches(ctx, releases[0].Commit+"..HEAD", slices.Sorted(maps.Keys(byFile)), func(commit, name, diff string) {
		for _, p := range byFile[name] {
			if v := p.declared(diff, "+"); !v.IsZero() && v.Compare(p.highestFinal()) > 0 && !isDevelopment(v) && c.isForeign(p, v) {
				bumps[p] = append(bumps[p], &pastRelease{version: v, commit: c.history.byID[commit]})
			}
		}
	})
	for p, list := range bumps {
		if len(list) > precedents+1 && list[0].version.Final().Compare(list[len(list)-1].version.Final()) != 0 {
			p.presumed = list[0]
		} else {
			raised[p] = list[0]
		}
	}
	return err
}

// findForgotten handles patch releases whose tag was never pushed. If a project raises its version only just before a
// release, a patch that the branch has had for two weeks is presumed to be published.
func (c *checkout) findForgotten(ctx context.Context, raised map[*pkg]*pastRelease) error {
	earlier := c.history.before(14 * 24 * time.Hour)
	maps.DeleteFunc(raised, func(p *pkg, r *pastRelease) bool {
		return earlier == nil || r.version.Part(2) == 0 || r.version.IsPrerelease() || len(p.tags) < precedents || !c.isForeign(p, p.tags[len(p.tags)-1].version)
	})
	justBefore := func(p *pkg) []versionTag {
		tags := slices.Clone(p.tags[len(p.tags)-precedents:])
		for i := range tags {
			tags[i].Commit += "~3"
		}
		return tags
	}
	files, err := c.readPast(ctx, slices.Collect(maps.Keys(raised)), func(p *pkg) []versionTag {
		return append(justBefore(p), versionTag{Tag: git.Tag{Commit: earlier.id}})
	})
	for p, r := range raised {
		existed, raisedAhead := files.count(p, justBefore(p))
		if existed == precedents && raisedAhead == 0 && files.version(p, earlier.id).Compare(r.version) == 0 {
			p.presumed = r
		}
	}
	return err
}

// findShipped handles dependents whose latest release is tagged on another branch. A version that they needed there is
// presumed to be published.
func (c *checkout) findShipped(ctx context.Context, raised map[*pkg]*pastRelease) error {
	users := make(map[*pkg][]versionTag)
	for _, p := range c.packages {
		tag, ok := p.tag(p.highestFinal())
		if !ok || p.Private || c.history.byID[tag.Commit] != nil || !c.isForeign(p, tag.version) {
			continue
		}
		for _, d := range p.Dependencies {
			if on := c.byID[d.On.ID]; raised[on] != nil && needsUntagged(d, on) {
				users[on] = append(users[on], tag)
			}
		}
	}
	files, err := c.readPast(ctx, c.packages, func(p *pkg) []versionTag { return users[p] })
	for p, tags := range users {
		if slices.ContainsFunc(tags, func(t versionTag) bool { return files.version(p, t.Commit).Compare(raised[p].version) == 0 }) {
			p.presumed = raised[p]
		}
	}
	return err
}

// needsUntagged reports whether a dependency requires more than the highest tag of a package.
func needsUntagged(d *workspace.Dependency, on *pkg) bool {
	return d.Kind != workspace.Dev && d.Tied() && (on.tags == nil || !d.Accepts(on.tags[len(on.tags)-1].version.String()))
}

// neededSinceTags returns, for each package, the latest release commits of the dependents that need more than its highest tag.
func (c *checkout) neededSinceTags() map[*pkg][]string {
	needed := make(map[*pkg][]string)
	for _, p := range c.packages {
		tag, _ := p.tag(p.Parse(p.Version))
		if c.history.byID[tag.Commit] == nil || !c.isForeign(p, tag.version) {
			continue
		}
		for _, d := range p.Dependencies {
			if on := c.byID[d.On.ID]; needsUntagged(d, on) {
				needed[on] = append(needed[on], tag.Commit)
			}
		}
	}
	return needed
}

// findSideReleases handles projects that tag each release on a branch that they never merge. Their default branch would
// count from an outdated version. Hotfixes fork at a release, and the tags that a stale clone lacks fork at HEAD, so neither
// is evidence by itself. One tag is enough if HEAD contains a later release of another package, or if origin has left it behind.
func (c *checkout) findSideReleases(ctx context.Context, releases []versionTag) error {
	var commits []string
	side, contained := make(map[*pkg][]versionTag), make(map[*pkg]string)
	for _, p := range c.packages {
		current := p.tags != nil && p.tags[len(p.tags)-1].version.Compare(p.Parse(p.Version)) == 0
		if !p.TagsOnly && current || !c.defaultBranch || c.history.shallow {
			continue
		}
		for _, tag := range slices.Backward(p.tags) {
			if tag.version.IsPrerelease() {
				continue
			}
			if c.history.byID[tag.Commit] != nil || p.ledger[tag.version.Key()].reserved() {
				if contained[p] = tag.Commit; side[p] != nil && tag.Time.After(side[p][0].Time) { // this branch has released since
					delete(side, p)
				}
				break
			}
			side[p], commits = append(side[p], tag), append(commits, tag.Commit)
		}
	}
	if commits == nil {
		return nil
	}
	forks, err := c.repo.Forks(ctx, commits)
	if err != nil {
		return err
	}
	unmerged := c.repo.UnmergedTags(ctx)
	for p, tags := range side {
		points := make(map[string]bool)
		for _, tag := range tags {
			if at := forks[tag.Commit].Point; at != "" && at != contained[p] && at != c.history.head() {
				points[at] = true
			}
		}
		passed := p.TagsOnly && releases != nil && releases[0].Time.After(tags[0].Time)
		// Maintenance releases that the default branch has left behind. No pull would bring them.
		bypassed := contained[p] != "" && c.history.commits[0].time.Sub(tags[len(tags)-1].Time) > 7*24*time.Hour && slices.Contains(unmerged, tags[0].Name) &&
			!slices.ContainsFunc(tags, func(t versionTag) bool { return t.version.Part(1) == 0 && t.version.Part(2) == 0 })
		if at := forks[tags[0].Commit].Point; bypassed || passed && points[at] || len(points) >= precedents && (points[at] || at == c.history.head()) {
			p.sideRelease = tags[0].version
		}
	}
	return nil
}
