package plan

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/internal/version"
)

// A Tag names a commit.
type Tag struct {
	Name   string
	Commit string
	Time   time.Time // only for callers
}

// A ReleaseTag is the tag of a version.
type ReleaseTag struct {
	Tag
	Prefix  string // the text before the version
	Version version.Version
}

// ReleaseTags are the tags of a package, lowest version first.
type ReleaseTags []ReleaseTag

// Find returns the tag of a version.
func (tags ReleaseTags) Find(v version.Version) (ReleaseTag, bool) {
	i, ok := slices.BinarySearchFunc(tags, v, func(t ReleaseTag, v version.Version) int { return t.Version.Compare(v) })
	if !ok {
		return ReleaseTag{}, false
	}
	return tags[i], true
}

// Has reports whether a version has a tag.
func (tags ReleaseTags) Has(v version.Version) bool {
	_, ok := tags.Find(v)
	return ok
}

// Highest returns the tag of the highest version, or the zero value if there is none.
func (tags ReleaseTags) Highest() ReleaseTag {
	if len(tags) == 0 {
		return ReleaseTag{}
	}
	return tags[len(tags)-1]
}

// A TagIndex has all tags of a repository. It is the only reader of versions in tags.
type TagIndex struct {
	ByName   map[string]Tag
	byPrefix map[string][]string // names, under each prefix that a number follows

	series map[string][]ReleaseTag // the results of [TagIndex.seriesOf], by prefix
}

// NewTagIndex returns the index of tags, which are given by name. It cannot know where the version in a name starts, so
// it lists ui2@1.0.0 under "ui", "ui2@" and every other start that a number follows.
func NewTagIndex(tags map[string]Tag) TagIndex {
	index := TagIndex{tags, make(map[string][]string), make(map[string][]ReleaseTag)}
	isDigit := func(c byte) bool { return '0' <= c && c <= '9' }
	for name := range tags {
		for i := range len(name) {
			if isDigit(name[i]) && (i == 0 || !isDigit(name[i-1])) {
				index.byPrefix[name[:i]] = append(index.byPrefix[name[:i]], name)
			}
		}
	}
	return index
}

// Prefixes returns each start of a tag that a number follows, in sorted order.
func (index TagIndex) Prefixes() []string { return slices.Sorted(maps.Keys(index.byPrefix)) }

// HasPrefix reports whether a number follows a prefix in any tag.
func (index TagIndex) HasPrefix(prefix string) bool { return index.byPrefix[prefix] != nil }

// Names returns the tags in which a number follows a prefix, in any order. The caller must not change the result.
func (index TagIndex) Names(prefix string) []string { return index.byPrefix[prefix] }

// versionText returns what follows the prefix in the name of a tag. Some projects write 1.2.3 as 1_2_3.
func versionText(name, prefix string) string {
	text := name[len(prefix):]
	if strings.Contains(text, ".") || prefix == "" {
		return text
	}
	return strings.ReplaceAll(text, "_", ".")
}

// Of returns the tags that consist of one of the prefixes and a version that p can have.
func (index TagIndex) Of(p *Package, prefixes ...string) (tags ReleaseTags) {
	for i, prefix := range prefixes {
		if slices.Contains(prefixes[:i], prefix) {
			continue
		}
		for _, name := range index.byPrefix[prefix] {
			text := versionText(name, prefix)
			if v, err := p.Versioning.Parse(text); err == nil && !index.isFloating(name, text, v) && p.CheckVersion(text) == nil {
				tags = append(tags, ReleaseTag{index.ByName[name], prefix, v})
			}
		}
	}
	slices.SortFunc(tags, func(a, b ReleaseTag) int {
		return cmp.Or(a.Version.Compare(b.Version), len(a.Prefix)-len(b.Prefix), strings.Compare(a.Name, b.Name))
	})
	return tags
}

// isFloating reports whether a tag stands for a line of releases, as v1 does, or v1.2 beside v1.2.0. Such a tag moves
// with each release, so it is not one itself. Nor is a tag whose version the scheme would spell differently.
func (index TagIndex) isFloating(name, text string, v version.Version) bool {
	if v.String() != text {
		return true
	}
	switch strings.Count(text, ".") {
	case 0:
		return v.HasLines() // for a counter or a date, one number is a whole version
	case 1:
		_, complete := index.ByName[name+".0"]
		return complete
	}
	return false
}

// Series returns the tags that consist of one of the prefixes and a version of any scheme. It has one tag for each
// version, and the highest comes first.
func (index TagIndex) Series(prefixes ...string) (tags []ReleaseTag) {
	for _, prefix := range prefixes {
		for _, name := range slices.Sorted(slices.Values(index.byPrefix[prefix])) {
			text := versionText(name, prefix)
			if v := version.ParseAny(text); !v.IsZero() && strings.Contains(text, ".") {
				tags = append(tags, ReleaseTag{index.ByName[name], prefix, v})
			}
		}
	}
	slices.SortStableFunc(tags, func(a, b ReleaseTag) int { return b.Version.Compare(a.Version) })
	return slices.CompactFunc(tags, func(a, b ReleaseTag) bool { return a.Version.Compare(b.Version) == 0 })
}

// seriesOf is [TagIndex.Series] for one prefix. It keeps the result, which the caller must not
// change, because a plan asks several times for the tags of each Go module.
func (index TagIndex) seriesOf(prefix string) []ReleaseTag {
	tags, ok := index.series[prefix]
	if !ok && index.HasPrefix(prefix) {
		tags = index.Series(prefix)
		index.series[prefix] = tags
	}
	return tags
}

// ValidTag reports whether git accepts a name for a tag. See git-check-ref-format(1).
func ValidTag(name string) bool {
	for part := range strings.SplitSeq(name, "/") {
		if part == "" || part[0] == '.' || strings.HasSuffix(part, ".lock") {
			return false
		}
	}
	forbidden := func(r rune) bool { return r <= ' ' || strings.ContainsRune("~^:?*[\\\x7f", r) }
	badEnds := name[0] == '-' || strings.HasSuffix(name, ".")
	hasRevisionSyntax := strings.Contains(name, "..") || strings.Contains(name, "@{")
	return !badEnds && !hasRevisionSyntax && !strings.ContainsFunc(name, forbidden)
}
