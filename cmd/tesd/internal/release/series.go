package release

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
)

// recent returns the tags of a series that serve as evidence. One may be on the wrong commit.
func recent(series []versionTag) []versionTag { return series[:min(len(series), precedents+1)] }

// branchTags returns the tags of a series that HEAD contains, except stray ones, and those on other branches that are not
// ahead of all packages.
func (c *checkout) branchTags(series []versionTag) []versionTag {
	var top version.Version
	for _, p := range c.packages {
		top = higher(top, p.Parse(p.Version))
	}
	return slices.DeleteFunc(slices.Clone(series), func(t versionTag) bool {
		if c.history.byID[t.Commit] == nil {
			return t.version.Compare(top) > 0 || slices.ContainsFunc(series, t.isStrayFrom)
		}
		// The project went back to lower versions, and has one of them now.
		return t.version.Compare(top) > 0 && slices.ContainsFunc(series, func(later versionTag) bool {
			return later.version.Compare(top) == 0 && later.Time.After(t.Time) && later.version.Part(2) == 0
		})
	})
}

// isStrayFrom reports whether a project went on with minor releases of a lower major version after t.
func (t versionTag) isStrayFrom(later versionTag) bool {
	return later.Time.After(t.Time) && later.version.Part(2) == 0 && later.version.Part(0) < t.version.Part(0)
}

// unclaimedSeries returns the recent tags of each prefix that no package has, the newest series first.
func (c *checkout) unclaimedSeries(index tagIndex) (all [][]versionTag) {
	claimed := make(map[string]bool)
	for _, p := range c.packages {
		for _, tag := range p.tags {
			claimed[tag.Name] = true
		}
	}
	for _, prefix := range slices.Sorted(maps.Keys(index)) { // "v" comes before "v1."
		if claimed[index[prefix][0].Name] {
			continue
		}
		series := index.series(prefix)
		for _, tag := range series {
			claimed[tag.Name] = true
		}
		if series != nil && !slices.Contains(c.plainPrefixes, prefix) && !slices.Contains(c.workspace.Skipped, tagStem(prefix)) {
			all = append(all, recent(series))
		}
	}
	slices.SortStableFunc(all, func(a, b []versionTag) int { return b[0].Time.Compare(a[0].Time) })
	return all
}

// tagStem returns the name in the prefix of a tag.
func tagStem(prefix string) string {
	return strings.TrimRight(strings.TrimSuffix(prefix, "v"), "-_/@=")
}

func foldName(name string) string { return strings.ReplaceAll(strings.ToLower(name), "_", "-") }

// adoptSeries handles tags in a form that tesd does not know. They belong to a package that had their versions when they
// were created, if they have a part of its name, as pool-1.2.3 has of db-pool. Other tags that match a package, such as
// release/1.2.3, count as plain tags.
func (c *checkout) adoptSeries(ctx context.Context, index tagIndex, candidates []*pkg) error {
	all, plain := c.unclaimedSeries(index), index.series(c.plainPrefixes...)
	below := func(tags []versionTag, series []versionTag) bool {
		return !slices.ContainsFunc(tags, func(t versionTag) bool { return t.version.Compare(series[0].version) >= 0 })
	}
	named, unnamed, evidence := make([][]*pkg, len(all)), make([][]*pkg, len(all)), make(map[*pkg][]versionTag)
	for i, series := range all {
		stem := foldName(tagStem(series[0].prefix))
		for _, p := range candidates {
			switch {
			case p.TagsOnly:
				continue
			case len(stem) > 1 && strings.HasSuffix(foldName(p.ID), stem) && below(p.tags, series):
				named[i] = append(named[i], p)
			case i < 3 && !p.Private && below(plain, series) && below(p.tags, series):
				unnamed[i] = append(unnamed[i], p)
			default:
				continue
			}
			evidence[p] = append(evidence[p], series...)
		}
	}
	files, err := c.readPast(ctx, candidates, func(p *pkg) []versionTag { return evidence[p] })
	for i, series := range all {
		matching := func(list []*pkg, need int) []*pkg {
			return slices.DeleteFunc(list, func(p *pkg) bool { _, matched := files.count(p, series); return matched < need })
		}
		if owners := matching(named[i], min(len(series), precedents)); len(owners) > 0 {
			p := slices.MinFunc(owners, func(a, b *pkg) int { return len(a.ID) - len(b.ID) })
			p.tags = append(p.tags, index.of(p, series[0].prefix)...)
		} else if owners := matching(unnamed[i], precedents); len(owners) == 1 && len(c.packages) > 1 {
			owners[0].tags = append(owners[0].tags, index.of(owners[0], series[0].prefix)...)
		} else if len(owners) > 0 {
			c.plainPrefixes = append(c.plainPrefixes, series[0].prefix)
		}
	}
	return err
}

// assignPlainTags gives the tags without a name to those of the candidates that they belong to. If they are taken by the
// Go module in the root, that can share them, for example with a wrapper for npm.
func (c *checkout) assignPlainTags(ctx context.Context, index tagIndex, candidates []*pkg, taken bool) error {
	module := slices.IndexFunc(c.packages, func(p *pkg) bool { return p.TagPrefix == "v" && p.Dir == "." })
	if taken && module < 0 {
		return nil
	}
	owners, err := c.inferLockstep(ctx, c.plainTags, candidates)
	if err == nil && owners == nil && !taken {
		owners, err = c.plainTagOwners(ctx, c.plainTags, candidates)
	}
	if owners != nil && taken && c.packages[module].CheckVersion(owners[0].Version) == nil {
		c.mergeGroups(map[*group]bool{owners[0].group: true, c.packages[module].group: true})
	}
	// A Python project in the root that takes its version from tags reads these too.
	if i := slices.IndexFunc(candidates, func(p *pkg) bool {
		return p.Dir == "." && p.TagsOnly && p.tags == nil && p.Ecosystem == workspace.Python
	}); i >= 0 && owners != nil && !taken {
		owners = c.mergeGroups(map[*group]bool{owners[0].group: true, candidates[i].group: true})
	}
	for _, p := range owners {
		if p.TagPrefix == "" {
			p.tags = append(p.tags, index.of(p, c.plainPrefixes...)...)
		}
	}
	if len(c.packages) == 1 {
		c.packages[0].tagPrefix = "v"
	}
	return err
}

// matchPlainTag returns the candidates without tags that had the version of a plain tag at that tag. If there are none,
// or another one had it too, it returns those that have it now, unless tesd gave that other one its first tag.
func (c *checkout) matchPlainTag(ctx context.Context, tag versionTag, candidates []*pkg) ([]*pkg, error) {
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(p *pkg) bool {
		return p.tags != nil && (p.Private || p.tags[0].version.Compare(tag.version) <= 0)
	})
	tags := []versionTag{tag}
	files, err := c.readPast(ctx, candidates, func(*pkg) []versionTag { return tags })
	var then, now []*pkg
	for _, p := range candidates {
		if _, matched := files.count(p, tags); matched > 0 {
			if p.tags != nil && !c.isForeign(p, p.tags[0].version) {
				return nil, err
			}
			then = append(then, p)
		}
		if p.tags == nil && p.Version == tag.version.String() {
			now = append(now, p)
		}
	}
	if then == nil || slices.ContainsFunc(then, func(p *pkg) bool { return p.tags != nil }) {
		return now, err
	}
	return then, err
}

// plainTagOwners returns those of the candidates that tags without a name, such as v1.2.3, belong to.
func (c *checkout) plainTagOwners(ctx context.Context, plain []versionTag, candidates []*pkg) (owners []*pkg, err error) {
	var root, matching, tagsOnly []*pkg
	highest := ""
	if len(plain) > 0 {
		highest = plain[0].version.String()
		if matching, err = c.matchPlainTag(ctx, plain[0], candidates); err != nil {
			return nil, err
		}
	}
	// Tags from before the repository was split into packages say nothing about the manifest that took over its root.
	split := len(plain) > 0 && slices.ContainsFunc(c.packages, func(p *pkg) bool { return p.tags != nil && p.tags[len(p.tags)-1].Time.After(plain[0].Time) })
	for _, p := range candidates {
		if p.Dir == "." && !(split && p.mayBeEnvironment() && p.Version != highest) {
			root = append(root, p)
		}
		if p.tags == nil && p.TagsOnly {
			tagsOnly = append(tagsOnly, p)
		}
	}
	public := func(list []*pkg) []*pkg {
		return slices.DeleteFunc(slices.Clone(list), func(p *pkg) bool { return p.Private })
	}
	for _, list := range [][]*pkg{public(root), c.single(), public(matching), root, tagsOnly, matching} {
		if owners = soleGroup(list); owners != nil {
			return owners, nil
		}
	}
	if shared := slices.Concat(matching, tagsOnly); highest != "" && shared != nil {
		c.Logf("the tag of %s has no package name. If it stands for several packages, %s; if for one, %s",
			highest, groupHint(shared), tagHint(shared[0], "v"))
	}
	return nil, nil
}

// taggedOutsiders returns the directories of the manifests that no workspace declares, but that have recent release tags.
func (c *checkout) taggedOutsiders() (dirs []string) {
	if len(c.workspace.Undeclared) == 0 || c.changesets != nil {
		return nil
	}
	var newest time.Time
	for _, tag := range c.tags {
		if tag.Time.After(newest) {
			newest = tag.Time
		}
	}
	index := indexTags(c.tags)
	for dir, name := range c.workspace.Undeclared {
		if c.byID[name] == nil && slices.ContainsFunc(tagForms(), func(f tagForm) bool {
			return slices.ContainsFunc(index.series(name+f.separator, dir+f.separator), func(t versionTag) bool { return t.Time.After(newest.AddDate(-2, 0, 0)) })
		}) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}
