package release

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// precedents is the number of releases that establish a convention. One can be a coincidence.
const precedents = 2

// versionFile returns the git name of the file that has the version of p, at a commit.
func (p *pkg) versionFile(commit string) string {
	if at := p.Locations(); at != nil {
		return commit + ":" + at[0].File.Path
	}
	return commit + ":" + p.Manifest
}

// declaration returns the start of the line that would declare the version v of p, or "" if no file has its version.
// Searching old files for that text works for every format.
func (p *pkg) declaration(v string) string {
	at := p.Locations()
	if at == nil {
		return ""
	}
	before, after := at[0].File.Text[:at[0].Start], at[0].File.Text[at[0].End:]+"\n"
	return before[strings.LastIndex(before, "\n")+1:] + v + after[:1]
}

// pastFiles holds version files by their git names.
type pastFiles map[string][]byte

// readPast reads the version file of each package at the given tags, with at most one git process.
func (c *checkout) readPast(ctx context.Context, packages []*pkg, tags func(*pkg) []git.Tag) (pastFiles, error) {
	var names []string
	for _, p := range packages {
		for _, tag := range tags(p) {
			names = append(names, p.versionFile(tag.Commit))
		}
	}
	if names == nil {
		return nil, nil
	}
	slices.Sort(names)
	return c.repo.Blobs(ctx, slices.Compact(names))
}

// had reports whether p had the version v at a commit.
func (files pastFiles) had(p *pkg, v, commit string) bool {
	line := p.declaration(v)
	return line != "" && strings.Contains("\n"+string(files[p.versionFile(commit)])+"\n", "\n"+line)
}

// count returns at how many of the tags p existed, and at how many it had the version that is the name of the tag.
func (files pastFiles) count(p *pkg, tags []git.Tag) (existed, matched int) {
	for _, tag := range tags {
		if _, ok := files[p.versionFile(tag.Commit)]; ok {
			existed++
		}
		if files.had(p, strings.TrimPrefix(tag.Name, "v"), tag.Commit) {
			matched++
		}
	}
	return existed, matched
}

// inferLockstep returns the packages that had the versions of the latest plain tags when these were created, and still
// share a version. It groups them, because one tag cannot stand for different versions.
func (c *checkout) inferLockstep(ctx context.Context, plain []versionTag, candidates []*pkg) ([]*pkg, error) {
	if len(plain) < precedents || len(c.packages) == 1 || c.changesets != nil {
		return nil, nil
	}
	var latest []git.Tag
	for _, tag := range plain[:min(len(plain), precedents+1)] { // one may be on the wrong commit
		latest = append(latest, tag.Tag)
	}
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(p *pkg) bool {
		return p.TagsOnly || p.Parse(p.Version).Compare(plain[0].version) < 0 ||
			slices.ContainsFunc(p.tags, func(own versionTag) bool { return own.version.Compare(plain[precedents-1].version) >= 0 })
	})
	files, err := c.readPast(ctx, candidates, func(*pkg) []git.Tag { return latest })
	if err != nil {
		return nil, err
	}
	var leader *pkg
	groups := make(map[string]map[*group]bool) // by version
	for _, p := range candidates {
		if existed, matched := files.count(p, latest); matched >= min(existed, precedents) { // includes packages that were added since
			if groups[p.Version] == nil {
				groups[p.Version] = make(map[*group]bool)
			}
			groups[p.Version][p.group] = true
			if matched >= precedents && !p.Private && (leader == nil || p.Parse(p.Version).Compare(leader.Parse(leader.Version)) > 0) {
				leader = p
			}
		}
	}
	if leader == nil {
		return nil, nil
	}
	merged := &group{}
	for _, p := range c.packages {
		if groups[leader.Version][p.group] {
			p.group, merged.members = merged, append(merged.members, p)
		}
	}
	if len(groups[leader.Version]) > 1 {
		last := merged.members[len(merged.members)-1]
		c.Logf("%s share one version, because they share tags such as %s. To release one separately, %s",
			enumerate(merged.members), latest[0].Name, tagHint(last, last.ID+"@"))
	}
	return merged.members, nil
}

// adoptPlainTags handles packages that once had tags of their own. If one already had its version at the plain tag of
// that version, that was its release.
func (c *checkout) adoptPlainTags(ctx context.Context) error {
	plain := func(p *pkg) []git.Tag {
		if _, tagged := p.tag(p.Parse(p.Version)); !tagged && p.tags != nil && !p.TagsOnly {
			for _, name := range []string{"v" + p.Version, p.Version} {
				if tag := c.tags[name]; c.history.byID[tag.Commit] != nil {
					return []git.Tag{tag}
				}
			}
		}
		return nil
	}
	files, err := c.readPast(ctx, c.packages, plain)
	for _, p := range c.packages {
		if _, matched := files.count(p, plain(p)); matched > 0 {
			p.sharedTag = versionTag{Tag: plain(p)[0]}
		}
	}
	return err
}

// foreignReleases returns a tag for each commit that was released without tesd, newest first.
func (c *checkout) foreignReleases() (latest []git.Tag) {
	byCommit := make(map[string]git.Tag)
	for _, p := range c.packages {
		for _, tag := range p.tags {
			if !p.ledger[tag.version.Key()].reserved() && c.written(p, tag.version) == nil {
				byCommit[tag.Commit] = tag.Tag
			}
		}
	}
	for _, commit := range c.history.commits {
		if tag, ok := byCommit[commit.id]; ok {
			latest = append(latest, tag)
		}
	}
	return latest
}

// findBumps handles packages that the project releases without tagging them. The commit that raised one to its version
// stands in for the tag, if a release contains that commit.
//
// A package with older tags may instead have been raised ahead of its release. So it only gets a hint, if the commit
// is itself a release or the previous version has no tag either.
func (c *checkout) findBumps(ctx context.Context) error {
	candidates := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool {
		_, tagged := p.tag(p.Parse(p.Version))
		return tagged || p.TagsOnly || c.changesets != nil || p.tags != nil && p.Parse(p.Version).IsPrerelease()
	})
	releases := c.foreignReleases()
	if len(releases) < precedents {
		return nil
	}
	files, err := c.readPast(ctx, candidates, func(*pkg) []git.Tag { return releases[:1] })
	byFile := make(map[string][]*pkg)
	for _, p := range candidates {
		if files.had(p, p.Version, releases[0].Commit) {
			name := p.Locations()[0].File.Path
			byFile[name] = append(byFile[name], p)
		}
	}
	if err != nil || len(byFile) == 0 {
		return err
	}
	return c.repo.Patches(ctx, releases[0].Commit, slices.Sorted(maps.Keys(byFile)), func(commit, name, diff string) {
		for _, p := range byFile[name] {
			removes := func(v string) bool { return strings.Contains(diff, "\n-"+p.declaration(v)) }
			if p.bumpedAt != nil || !strings.Contains(diff, "\n+"+p.declaration(p.Version)) || removes(p.Version) {
				continue
			}
			if slices.ContainsFunc(releases, func(t git.Tag) bool { return t.Commit == commit }) ||
				!slices.ContainsFunc(p.tags, func(t versionTag) bool { return removes(t.version.String()) }) {
				p.bumpedAt = c.history.byID[commit]
			}
		}
	})
}

// findSideReleases handles projects that tag each release on a branch that they never merge. Without a version in a file,
// their default branch would count from a long outdated tag. Hotfixes fork at a release, and the tags that a stale clone
// lacks fork at HEAD, so neither is evidence.
func (c *checkout) findSideReleases(ctx context.Context) error {
	var commits []string
	side, contained := make(map[*pkg][]versionTag), make(map[*pkg]string)
	for _, p := range c.packages {
		if !p.TagsOnly || !c.defaultBranch || c.history.shallow {
			continue
		}
		for _, tag := range slices.Backward(p.tags) {
			if tag.version.IsPrerelease() {
				continue
			}
			if c.history.byID[tag.Commit] != nil || p.ledger[tag.version.Key()].reserved() {
				contained[p] = tag.Commit
				break
			}
			side[p], commits = append(side[p], tag), append(commits, tag.Commit)
		}
	}
	if len(commits) < precedents {
		return nil
	}
	forks, err := c.repo.Forks(ctx, commits)
	for p, tags := range side {
		points := make(map[string]bool)
		for _, tag := range tags {
			if at := forks[tag.Commit].Point; at != "" && at != contained[p] && at != c.history.head() {
				points[at] = true
			}
		}
		if len(points) >= precedents && points[forks[tags[0].Commit].Point] {
			p.sideRelease = tags[0].version
		}
	}
	return err
}

// ignoreScaffolding ignores the internal packages that the project has never tagged, unless something asks for them.
// A package is internal if it looks like a test, or if the latest releases skipped it and it is private or a tool.
// Go modules cannot be marked private, so being skipped is enough for them.
func (c *checkout) ignoreScaffolding(ctx context.Context) error {
	if c.changesets != nil || len(c.tags) == 0 || len(c.packages) == 1 {
		return nil
	}
	wanted, tagsPrivate := make(map[string]bool), false
	for _, arg := range c.Args {
		if p, _, err := c.splitArgument(arg); err == nil { // argumentIntents reports the error
			wanted[p.ID] = true
		}
	}
	for _, p := range c.packages {
		tagsPrivate = tagsPrivate || p.Private && p.tags != nil && len(p.group.members) == 1
		for _, d := range p.Dependencies {
			wanted[d.On.ID] = wanted[d.On.ID] || p.Ecosystem == workspace.Go && !p.Private // its users need a tag
		}
	}
	candidates := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool {
		_, configured := c.config.Packages[p.ID]
		internal := p.IsScaffolding() || p.Private && !tagsPrivate || p.InAuxiliaryDir() && p.bumpedAt == nil ||
			p.Ecosystem == workspace.Go && p.TagsOnly && path.Dir(p.TagPrefix) != "."
		return !internal || configured || wanted[p.ID] || p.tags != nil || len(p.group.members) > 1
	})
	latest := c.foreignReleases()
	latest = latest[:min(len(latest), precedents)]
	files, err := c.readPast(ctx, candidates, func(*pkg) []git.Tag { return latest })
	if err != nil {
		return err
	}
	var ignored []*pkg
	for _, p := range candidates {
		if skipped, _ := files.count(p, latest); skipped < precedents && !p.IsScaffolding() {
			continue
		}
		if log, err := c.changelog(p); err == nil && log.planned() == "" {
			p.ignored, ignored = true, append(ignored, p)
		}
	}
	if ignored != nil {
		c.Logf("leaving out internal packages without tags: %s. To release one, add to tesd.yaml: packages: {%q: {dir: %s}}",
			enumerate(ignored), ignored[0].ID, ignored[0].Dir)
	}
	return nil
}
