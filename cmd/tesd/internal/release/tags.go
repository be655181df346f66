package release

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/internal/version"
)

// A versionTag is the tag of a release.
type versionTag struct {
	git.Tag
	prefix  string // what precedes the version
	version version.Version
}

// A tagForm is a way to derive the prefix of tags from a package.
type tagForm struct {
	name      int // index into tagNames
	separator string
}

// tagNames returns what tags may call a package, the most specific first. release-please leaves out the scope.
func (p *pkg) tagNames() [4]string {
	return [...]string{p.ID, path.Base(p.ID), p.Dir, path.Base(p.Dir)}
}

func (f tagForm) prefix(p *pkg) string { return p.tagNames()[f.name] + f.separator }

// tagForms returns the forms that tesd recognizes. The first is the default.
func tagForms() (forms []tagForm) {
	for name := range 4 {
		for _, separator := range []string{"@", "-v", "@v", "/v", "-", "/", "==", "_v", "_", "-v/"} {
			forms = append(forms, tagForm{name, separator})
		}
	}
	return forms
}

// A tagIndex lists tags under each prefix that a digit follows.
type tagIndex map[string][]git.Tag

func indexTags(tags map[string]git.Tag) tagIndex {
	index := make(tagIndex)
	for _, name := range slices.Sorted(maps.Keys(tags)) {
		for i, c := range name {
			if '0' <= c && c <= '9' && (i == 0 || !strings.Contains("0123456789", name[i-1:i])) {
				index[name[:i]] = append(index[name[:i]], tags[name])
			}
		}
	}
	return index
}

// tagVersion returns what follows the prefix of a tag. Some projects write 1.2.3 as 1_2_3.
func tagVersion(tag git.Tag, prefix string) string {
	text := tag.Name[len(prefix):]
	if strings.Contains(text, ".") || prefix == "" {
		return text
	}
	return strings.ReplaceAll(text, "_", ".")
}

// parseLoosely parses a version whose scheme is unknown. It returns the zero Version if the text is none.
func parseLoosely(text string) version.Version {
	v, err := version.SemVer{}.Parse(text)
	if err != nil {
		v, _ = version.PEP440{}.Parse(text)
	}
	return v
}

// series returns the tags that have one of the prefixes, one for each version, highest first.
func (index tagIndex) series(prefixes ...string) (tags []versionTag) {
	for _, prefix := range prefixes {
		for _, tag := range index[prefix] {
			text := tagVersion(tag, prefix)
			if v := parseLoosely(text); !v.IsZero() && strings.Contains(text, ".") {
				tags = append(tags, versionTag{tag, prefix, v})
			}
		}
	}
	slices.SortStableFunc(tags, func(a, b versionTag) int { return b.version.Compare(a.version) })
	return slices.CompactFunc(tags, func(a, b versionTag) bool { return a.version.Compare(b.version) == 0 })
}

// of returns the tags that consist of one of the prefixes and a version that p can have.
func (index tagIndex) of(p *pkg, prefixes ...string) (tags []versionTag) {
	for _, prefix := range prefixes {
		for _, tag := range index[prefix] {
			text := tagVersion(tag, prefix)
			v, err := p.scheme.Parse(text)
			floating := err == nil && (v.String() != text || v.HasLines() && !strings.Contains(text, ".")) // such as v1
			if strings.Count(text, ".") == 1 {                                                             // such as v1.2 beside v1.2.0
				floating = floating || slices.ContainsFunc(index[tag.Name+"."], func(t git.Tag) bool { return t.Name == tag.Name+".0" })
			}
			if err == nil && !floating && p.CheckVersion(text) == nil {
				tags = append(tags, versionTag{tag, prefix, v})
			}
		}
	}
	return tags
}

// fixedTagPrefix returns the prefix that tesd.yaml or the ecosystem prescribes.
func (c *checkout) fixedTagPrefix(p *pkg) (string, bool) {
	if prefix := c.config.Packages[p.ID].TagPrefix; prefix != nil {
		return *prefix, true
	}
	return p.TagPrefix, p.TagPrefix != ""
}

// assignTags finds the release tags of each package, and the prefix of its next one: that of its highest tag, or else
// the form that most packages use.
func (c *checkout) assignTags(ctx context.Context) error {
	index, forms, owners := indexTags(c.tags), tagForms(), c.tagOwners()
	taken := make(map[string]bool)
	var free []*pkg
	for _, p := range c.packages {
		if prefix, ok := c.fixedTagPrefix(p); ok {
			p.tags, taken[prefix] = index.of(p, prefix), true
		} else {
			free = append(free, p)
		}
	}
	owns := func(p *pkg, f tagForm) bool { return owners[p.tagNames()[f.name]] == p && !taken[f.prefix(p)] }
	uses := make(map[tagForm]int)
	for _, p := range c.packages {
		seen, names := make(map[string]bool), p.tagNames()
		for _, f := range forms {
			if prefix := names[f.name] + f.separator; index[prefix] != nil && p.TagPrefix == "" && owns(p, f) {
				tags := index.of(p, prefix)
				if uses[f] += min(1, len(tags)); !seen[prefix] {
					p.tags, seen[prefix] = append(p.tags, tags...), true
				}
			}
		}
	}
	usual := slices.MaxFunc(forms, func(a, b tagForm) int { return uses[a] - uses[b] })
	for _, p := range free {
		if p.tagPrefix = forms[0].prefix(p); owns(p, usual) && p.tagNames()[usual.name] != "." {
			p.tagPrefix = usual.prefix(p)
		}
	}
	c.plainPrefixes = []string{"v", ""}
	if err := c.adoptSeries(ctx, index, free); err != nil {
		return err
	}
	c.plainTags = c.branchTags(index.series(c.plainPrefixes...))
	if err := c.assignPlainTags(ctx, index, free, taken["v"] || taken[""]); err != nil {
		return err
	}
	for _, p := range c.packages {
		slices.SortStableFunc(p.tags, func(a, b versionTag) int { return cmp.Or(a.version.Compare(b.version), len(a.prefix)-len(b.prefix)) })
		if prefix, ok := c.fixedTagPrefix(p); ok {
			p.tagPrefix = prefix
		} else if len(p.tags) > 0 {
			p.tagPrefix = p.tags[len(p.tags)-1].prefix
		}
		if !p.untagged && !git.ValidTag(p.tagPrefix+"0") {
			c.Logf("%s gets no tags, because git does not allow them to start with %q. To choose another form, %s", p, p.tagPrefix, tagHint(p, "NAME@"))
			p.untagged = !p.TagsOnly // otherwise publish refuses it
		}
	}
	return nil
}

// tagOwners maps the names that tags may have to packages. An ambiguous name maps to nil.
func (c *checkout) tagOwners() map[string]*pkg {
	owners := make(map[string]*pkg)
	for i := 3; i >= 0; i-- { // more specific names overwrite
		level := make(map[string]*pkg)
		for _, p := range c.packages {
			name := p.tagNames()[i]
			if _, ambiguous := level[name]; ambiguous {
				p = nil
			}
			level[name] = p
		}
		maps.Copy(owners, level)
	}
	return owners
}

// tag returns the tag of a version, on any branch.
func (p *pkg) tag(v version.Version) (versionTag, bool) {
	i, ok := slices.BinarySearchFunc(p.tags, v, func(t versionTag, v version.Version) int { return t.version.Compare(v) })
	if !ok {
		return versionTag{}, false
	}
	return p.tags[i], true
}

// plainTagHint says how to give p the tags without a name. Setting its tag would take them from those that have them.
func (c *checkout) plainTagHint(p *pkg) string {
	if i := slices.IndexFunc(c.packages, func(other *pkg) bool { return other != p && slices.Contains(c.plainPrefixes, other.tagPrefix) }); i >= 0 {
		return groupHint([]*pkg{c.packages[i], p})
	}
	return tagHint(p, "v")
}

func groupHint(packages []*pkg) string {
	var ids []string
	for _, p := range packages {
		ids = append(ids, strconv.Quote(p.ID))
	}
	return "add to tesd.yaml: groups: [[" + strings.Join(ids, ", ") + "]]"
}

func tagHint(p *pkg, prefix string) string {
	return fmt.Sprintf("add to tesd.yaml: packages: {%q: {tag: %q}}", p.ID, prefix+"{version}")
}
