package plan

import (
	"slices"
	"sort"

	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// The go.mod of a tag shows whether that tag retracts itself, and whether it belongs to a higher
// major version of a module. A module can have thousands of tags, so only the highest are read.

// UnreadModules returns the tags whose go.mod a plan needs, and that [Facts.Modules] lacks. The
// caller adds those and asks again, because a withdrawn tag makes the next lower one matter.
// ignored has the patterns of "ignore-tags".
func (f *Facts) UnreadModules(ignored []string) (names []string) {
	for _, p := range f.Workspace.Packages {
		if p.TagPrefix == "" {
			continue
		}
		tags := f.moduleTags(p)
		s := moduleSearch{Facts: f, ignored: ignored, retractions: f.selfRetractions(p, tags)}
		higher, rest := splitAtMajor(p, tags)
		s.searchOwn(p, rest)
		s.searchHigher(higher)
		names = append(names, s.unread...)
	}
	return sortedSet(names)
}

// moduleTags returns the tags of all major versions of a Go module, highest first. The caller must
// not change the result.
func (f *Facts) moduleTags(p *workspace.Package) []ReleaseTag {
	if p.TagPrefix == "" {
		return nil
	}
	return f.Tags.seriesOf(p.TagPrefix)
}

// splitAtMajor separates the tags of higher major versions than the path of a Go module allows.
func splitAtMajor(p *workspace.Package, tags []ReleaseTag) (higher, rest []ReleaseTag) {
	major := max(1, p.Parse(p.Version).Part(0))
	n := sort.Search(len(tags), func(i int) bool { return tags[i].Version.Part(0) <= major })
	return tags[:n], tags[n:]
}

// A selfRetraction is a tag whose own go.mod retracts it.
type selfRetraction struct {
	version version.Version
	mod     workspace.GoMod
}

type selfRetractions []selfRetraction

// selfRetractions returns the tags of a module that retract themselves. A tag with another module
// path does not count: the last tag before a rename may retract all versions of the old path.
func (f *Facts) selfRetractions(p *workspace.Package, tags []ReleaseTag) (found selfRetractions) {
	for _, tag := range tags {
		mod, text := f.Modules[tag.Name], tag.Version.String()
		if mod.Retracts(text) && mod.Continues(p, text) {
			found = append(found, selfRetraction{tag.Version, mod})
		}
	}
	return found
}

// withdraw reports whether one of the tags retracts a version. A tag cannot retract a higher one,
// because Go reads only the highest.
func (tags selfRetractions) withdraw(v version.Version) bool {
	return slices.ContainsFunc(tags, func(t selfRetraction) bool {
		return v.Compare(t.version) <= 0 && t.mod.Retracts(v.String())
	})
}

// A moduleSearch collects the unread tags of one module. Its lists have the highest tag first.
type moduleSearch struct {
	*Facts
	ignored     []string
	retractions selfRetractions
	unread      []string
}

// searchOwn looks for the last release that HEAD contains, the highest final one of any branch,
// and the highest patch in the line of HEAD, which a hotfix has to follow.
func (s *moduleSearch) searchOwn(p *workspace.Package, tags []ReleaseTag) {
	stands := func(t ReleaseTag) bool { return s.stands(t) && !p.Retracts(t.Version.String()) }
	isOwn := func(t ReleaseTag) bool { return p.CheckVersion(t.Version.String()) == nil }
	isFinal := func(t ReleaseTag) bool { return !t.Version.IsPrerelease() && isOwn(t) }
	isInHead := func(t ReleaseTag) bool { return s.Ancestry.Contains(t.Commit) && isOwn(t) }

	s.find(tags, isInHead, stands)
	s.find(tags, isFinal, stands)
	last := s.find(tags, func(t ReleaseTag) bool { return isInHead(t) && isFinal(t) }, stands)
	s.find(tags, func(t ReleaseTag) bool {
		return t.Version.Part(0) == last.Part(0) && t.Version.Part(1) == last.Part(1) && isFinal(t)
	}, stands)
}

// searchHigher looks for the last and the first final release of each major version. Either may be a
// mistake that has another module path than the rest.
func (s *moduleSearch) searchHigher(tags []ReleaseTag) {
	ascending := slices.Clone(tags)
	slices.Reverse(ascending)
	for i, tag := range tags {
		major := tag.Version.Part(0)
		if i > 0 && tags[i-1].Version.Part(0) == major {
			continue
		}
		isOfMajor := func(t ReleaseTag) bool { return t.Version.Part(0) == major && !t.Version.IsPrerelease() }
		s.find(tags, isOfMajor, s.stands)
		s.find(ascending, isOfMajor, s.stands)
	}
}

// stands reports whether a tag is a release, as far as the files that are read show.
func (s *moduleSearch) stands(t ReleaseTag) bool {
	return !s.retractions.withdraw(t.Version) && !matchesAny(s.ignored, t.Name)
}

// find returns the version of the first selected tag that stands, or zero. It needs the go.mod of
// that tag, and of the selected tags before it.
func (s *moduleSearch) find(tags []ReleaseTag, selects, stands func(ReleaseTag) bool) version.Version {
	for _, tag := range tags {
		if !selects(tag) {
			continue
		}
		if _, isRead := s.Modules[tag.Name]; !isRead {
			s.unread = append(s.unread, tag.Name)
		}
		if stands(tag) {
			return tag.Version
		}
	}
	return version.Version{}
}
