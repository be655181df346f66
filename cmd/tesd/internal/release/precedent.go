package release

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// precedents is the number of consecutive releases that establish a convention. One can be a coincidence.
const precedents = 2

// versionFile returns the git name of the file that has the version of p, at a commit.
func (p *pkg) versionFile(commit string) string {
	if at := p.Locations(); at != nil {
		return commit + ":" + at[0].File.Path
	}
	return commit + ":" + p.Manifest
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

// count returns at how many of the tags p existed, and at how many it had the version that is the name of the tag.
// It looks for the line that declares the version today, which works for every file format.
func (files pastFiles) count(p *pkg, tags []git.Tag) (existed, matched int) {
	for _, tag := range tags {
		old, ok := files[p.versionFile(tag.Commit)]
		if !ok {
			continue
		}
		existed++
		if at := p.Locations(); at != nil {
			before, after := at[0].File.Text[:at[0].Start], at[0].File.Text[at[0].End:]+"\n"
			line := before[strings.LastIndex(before, "\n")+1:] + strings.TrimPrefix(tag.Name, "v") + after[:1]
			if strings.Contains("\n"+string(old)+"\n", "\n"+line) {
				matched++
			}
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
	for _, tag := range plain[:precedents] {
		latest = append(latest, tag.Tag)
	}
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(p *pkg) bool {
		return p.TagsOnly || slices.ContainsFunc(p.tags, func(own versionTag) bool { return own.version.Compare(plain[precedents-1].version) >= 0 })
	})
	files, err := c.readPast(ctx, candidates, func(*pkg) []git.Tag { return latest })
	if err != nil {
		return nil, err
	}
	var leader *pkg
	groups := make(map[string]map[*group]bool) // by version
	for _, p := range candidates {
		if existed, matched := files.count(p, latest); matched == existed { // includes packages that were added since
			if groups[p.Version] == nil {
				groups[p.Version] = make(map[*group]bool)
			}
			groups[p.Version][p.group] = true
			if matched == precedents && !p.Private && (leader == nil || p.Parse(p.Version).Compare(leader.Parse(leader.Version)) > 0) {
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
		c.Logf("%s share one version, as at the tags %s and %s. To release one separately, %s",
			enumerate(merged.members), latest[1].Name, latest[0].Name, tagHint(last, last.ID+"@"))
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

// foreignReleases returns a tag for each of the latest commits that were released without tesd.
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
		if tag, ok := byCommit[commit.id]; ok && len(latest) < precedents {
			latest = append(latest, tag)
		}
	}
	return latest
}

// ignoreScaffolding ignores the internal packages that the project has never tagged, unless something asks for them.
// A package is internal if it looks like a test, or if it is private and the latest releases skipped it. Go modules
// cannot be marked private, so being skipped is enough for them.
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
		internal := p.IsScaffolding() || p.Private && !tagsPrivate || p.Ecosystem == workspace.Go && p.TagsOnly && path.Dir(p.TagPrefix) != "."
		return !internal || configured || wanted[p.ID] || p.tags != nil || len(p.group.members) > 1
	})
	latest := c.foreignReleases()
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
