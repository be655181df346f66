package adopt

import (
	"context"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// newestSeries is how many series of tags without any known name are compared with the packages.
const newestSeries = 3

// findOtherSeries handles tags in a form that tesd does not know. They belong to a package that had their versions when
// they were created, if they have a part of its name, as pool-1.2.3 has of db-pool. Other tags that match a package, such
// as release/1.2.3, count as plain tags.
func (s *tagSearch) findOtherSeries(ctx context.Context) error {
	all, plain := s.unclaimedSeries(), s.Tags.Series(s.plainPrefixes...)
	named, unnamed := make([][]*plan.Package, len(all)), make([][]*plan.Package, len(all))
	evidence := make(map[*plan.Package][]plan.ReleaseTag)
	for i, series := range all {
		stem, highest := foldName(tagStem(series[0].Prefix)), series[0].Version
		mayReplacePlain := i < newestSeries && (plain == nil || plain[0].Version.Compare(highest) < 0)
		for _, p := range s.free {
			switch {
			case p.TagsOnly, p.Tags.Highest().Version.Compare(highest) >= 0:
				continue
			case len(stem) > 1 && strings.HasSuffix(foldName(p.ID), stem):
				named[i] = append(named[i], p)
			case mayReplacePlain && !p.Private:
				unnamed[i] = append(unnamed[i], p)
			default:
				continue
			}
			evidence[p] = append(evidence[p], series...)
		}
	}
	files, err := s.readPast(ctx, s.free, func(p *plan.Package) []plan.ReleaseTag { return evidence[p] })
	for i, series := range all {
		matching := func(candidates []*plan.Package, need int) []*plan.Package {
			return filter(candidates, func(p *plan.Package) bool { return files.matched(p, series...) >= need })
		}
		if owners := matching(named[i], min(len(series), precedents)); owners != nil {
			s.addTags(slices.MinFunc(owners, func(a, b *plan.Package) int { return len(a.ID) - len(b.ID) }), series[0].Prefix)
		} else if owners := matching(unnamed[i], precedents); len(owners) == 1 && len(s.Packages) > 1 {
			s.addTags(owners[0], series[0].Prefix)
		} else if owners != nil {
			s.plainPrefixes = append(s.plainPrefixes, series[0].Prefix)
		}
	}
	return err
}

// unclaimedSeries returns the latest tags of each prefix that no package has, the newest series first.
func (s *tagSearch) unclaimedSeries() (all [][]plan.ReleaseTag) {
	claimed := make(map[string]bool)
	for _, p := range s.Packages {
		for _, tag := range slices.Concat(p.Tags, p.IgnoredTags) {
			claimed[tag.Name] = true
		}
	}
	for _, prefix := range s.Tags.Prefixes() { // "v" comes before "v1."
		if slices.ContainsFunc(s.Tags.Names(prefix), func(name string) bool { return claimed[name] }) {
			continue
		}
		series := s.Tags.Series(prefix)
		for _, tag := range series {
			claimed[tag.Name] = true
		}
		ofSkippedMember := slices.Contains(s.Workspace.Skipped, tagStem(prefix))
		if series != nil && !slices.Contains(s.plainPrefixes, prefix) && !ofSkippedMember {
			all = append(all, first(series, sampledTags))
		}
	}
	slices.SortStableFunc(all, func(a, b []plan.ReleaseTag) int { return b[0].Time.Compare(a[0].Time) })
	return all
}

// tagStem returns the name in the prefix of a tag, such as "pool" in "pool-v".
func tagStem(prefix string) string {
	return strings.TrimRight(strings.TrimSuffix(prefix, "v"), "-_/@=")
}

func foldName(name string) string { return strings.ReplaceAll(strings.ToLower(name), "_", "-") }

// ofThisBranch returns the tags of a series without those that say nothing about this branch: versions that the project
// has given up, and tags on other branches that are ahead of all packages.
func (in *inference) ofThisBranch(series []plan.ReleaseTag) []plan.ReleaseTag {
	var top version.Version
	for _, p := range in.Packages {
		top = version.Max(top, declared(p))
	}
	return filter(series, func(t plan.ReleaseTag) bool {
		ahead := t.Version.Compare(top) > 0
		wentOnWith := func(lower func(version.Version) bool) bool {
			return slices.ContainsFunc(series, func(later plan.ReleaseTag) bool {
				return later.Time.After(t.Time) && !isPatch(later.Version) && lower(later.Version)
			})
		}
		if in.Ancestry.Contains(t.Commit) {
			return !ahead || !wentOnWith(func(v version.Version) bool { return v.Compare(top) == 0 })
		}
		return !ahead && !wentOnWith(func(v version.Version) bool { return v.Part(0) < t.Version.Part(0) })
	})
}
