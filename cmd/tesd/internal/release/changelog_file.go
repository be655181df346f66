package release

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

const defaultChangelog = "CHANGELOG.md"

// assignChangelogs finds the changelog of each package. One without its own uses that in the root, if it is about its group.
func (c *checkout) assignChangelogs() {
	c.documents = c.findDocuments()
	own, rest := make(map[*pkg]string), slices.Clone(c.documents["."])
	for _, p := range c.packages {
		if own[p] = c.ownChangelog(p); p.Dir != "." {
			rest = slices.DeleteFunc(rest, func(name string) bool { return name == own[p] && name != defaultChangelog })
		}
	}
	root := c.chooseChangelog(".", rest, c.packages)
	log, _ := c.readChangelog(c.latestPage(root)) // an edit reports any error
	owners := c.namedGroups(log)
	owners[c.changelogOwners(log)] = true
	summarized := c.summarizedGroup(root, log)
	users, shared, disabled := make(map[string][]*pkg), make(map[*group]string), make(map[*group]bool)
	for _, p := range c.packages {
		shared[p.group] = cmp.Or(shared[p.group], c.config.Packages[p.ID].Changelog)
		disabled[p.group] = disabled[p.group] || c.config.Packages[p.ID].NoChangelog
	}
	for _, p := range c.packages {
		p.changelogPath = cmp.Or(c.config.Packages[p.ID].Changelog, own[p], shared[p.group])
		if c.config.Packages[p.ID].NoChangelog || p.changelogPath == "" && disabled[p.group] {
			p.changelogPath = ""
			continue
		}
		if p.changelogPath == "" && owners[p.group] {
			p.changelogPath = root
		}
		p.changelogPath = cmp.Or(p.changelogPath, path.Join(p.Dir, defaultChangelog))
		if p.group == summarized && p.changelogPath != root {
			p.summaryPath = root
		}
		users[p.changelogPath] = append(users[p.changelogPath], p)
	}
	for _, list := range users {
		separate := soleGroup(list) == nil
		for _, p := range list {
			p.namedInChangelog = separate
		}
	}
}

var (
	changelogName = regexp.MustCompile(`(?i)(^|[/_-])(change[-_]?logs?|changes|(version)?history|news|releases|rel(ease)?[-_]?notes|versions|whats[-_]?new)($|[/._-])|release/`)
	otherDocument = regexp.MustCompile(`(?i)(^|[/_.-])(breaking|old|archived?|legacy|blog|template|api|zh|cn|ja|ko)($|[/._-])`)
	retiredNotice = regexp.MustCompile(`(?i)historic|no longer|old changelog|has moved|moving forward`)
	manualDir     = regexp.MustCompile(`(?i)^(docs?|documentation|sites?|book|guide|(\w+/)?website|change[-_]?logs?|release[-_]?notes)/`)
)

// findDocuments returns the files that are named like release notes, by the directory of their package, or else under ".".
// They are in that directory or in its manual. The default name comes first, and then the shortest.
func (c *checkout) findDocuments() map[string][]string {
	found := map[string][]string{".": nil}
	for _, p := range c.packages {
		found[p.Dir] = nil
	}
	for _, name := range c.workspace.Documents {
		dir := path.Dir(name)
		for _, ok := found[dir]; !ok; _, ok = found[dir] {
			dir = path.Dir(dir)
		}
		switch rest := strings.TrimPrefix(name, dir+"/"); {
		case rest == defaultChangelog:
			found[dir] = append(found[dir], name)
		case (!strings.Contains(rest, "/") || manualDir.MatchString(rest)) && changelogName.MatchString(rest) && !otherDocument.MatchString(rest):
			found[dir] = append(found[dir], name)
		}
	}
	for dir, names := range found {
		rank := func(name string) int {
			if name == path.Join(dir, defaultChangelog) {
				return 0
			}
			return len(name)
		}
		slices.SortStableFunc(names, func(a, b string) int { return rank(a) - rank(b) })
	}
	return found
}

// ownChangelog returns the changelog in the directory of p, or else a document in the root that is named after p, or "".
func (c *checkout) ownChangelog(p *pkg) string {
	if name := c.chooseChangelog(p.Dir, c.documents[p.Dir], []*pkg{p}); name != "" {
		return name
	}
	lastWord := func(name string) string { return strings.ToLower(name[strings.LastIndexAny(name, "/_-")+1:]) }
	for _, name := range c.documents["."] {
		if lastWord(strings.TrimSuffix(name, path.Ext(name))) == lastWord(p.ID) {
			if v, _ := c.latestListed(name, []*pkg{p}); !v.IsZero() {
				return name
			}
		}
	}
	return ""
}

// chooseChangelog returns the document of a directory that lists the highest release of one of the packages. The others
// are outdated, or refer to it. It returns "" if none lists a version and the default changelog does not exist.
func (c *checkout) chooseChangelog(dir string, documents []string, packages []*pkg) (best string) {
	name := path.Join(dir, defaultChangelog)
	if target, err := os.Readlink(filepath.Join(c.root, name)); err == nil && !filepath.IsAbs(target) {
		return path.Join(dir, filepath.ToSlash(target))
	}
	if slices.Contains(documents, name) {
		if best = name; len(documents) == 1 || c.changesets != nil {
			return best
		}
	}
	var highest version.Version
	for _, name := range documents {
		if pattern, v := splitPage(name); !v.IsZero() {
			if v.Compare(highest) > 0 && hasRelease(packages, v.String()) && len(c.pages(pattern)) > precedents {
				best, highest = pattern, v
			}
		} else if versionText.MatchString(strings.TrimPrefix(name, dir)) {
			continue // it is about one series of releases
		} else if v, listsAny := c.latestListed(name, packages); v.Compare(highest) > 0 || best == "" && listsAny && path.Dir(name) == dir {
			best, highest = name, v
		}
	}
	return best
}

// latestListed returns the first release of the packages in a document, and whether that lists any version. A retired
// changelog lists none.
func (c *checkout) latestListed(name string, packages []*pkg) (v version.Version, listsAny bool) {
	log, _ := c.readChangelog(name) // a file that cannot be read lists nothing
	for s := range log.sections {
		if !listsAny && retiredNotice.MatchString(log.text[:s.heading.start]) && isOutdated(packages, s.version) {
			break
		}
		if listsAny = listsAny || s.version != ""; hasRelease(packages, s.version) {
			return parseLoosely(s.version), true
		}
	}
	return v, listsAny
}

// isOutdated reports whether the packages have had several releases since a version.
func isOutdated(packages []*pkg, text string) bool {
	return text != "" && !slices.ContainsFunc(packages, func(p *pkg) bool {
		return p.tags != nil && p.tags[max(0, len(p.tags)-2*precedents)].version.Compare(p.Parse(text)) <= 0
	})
}

func hasRelease(packages []*pkg, text string) bool {
	return text != "" && slices.ContainsFunc(packages, func(p *pkg) bool {
		_, tagged := p.tag(p.Parse(text))
		return tagged || p.Version == text
	})
}

// namedGroups returns the groups of the packages that the headings name, above the first heading without a name.
func (c *checkout) namedGroups(log changelog) map[*group]bool {
	groups := make(map[*group]bool)
	for s := range log.sections {
		if titlePrefix.MatchString(s.heading.title) || c.changesets != nil {
			break
		} else if p := c.byID[labelName(s.label)]; p != nil {
			groups[p.group] = true
		}
	}
	return groups
}

// changelogOwners returns the group that has a tag for the latest release in the root's changelog, or nil. If several do,
// it is the one in the root, or else the one with the shortest name.
func (c *checkout) changelogOwners(log changelog) *group {
	if c.changesets != nil {
		return nil
	}
	if i := slices.IndexFunc(c.packages, func(p *pkg) bool { return p.Dir == "." && !p.Private && p.tags != nil }); i >= 0 {
		return c.packages[i].group
	}
	for s := range log.sections {
		tagged := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool {
			tag, ok := p.tag(p.Parse(s.version))
			return !ok || len(p.tags) < precedents && !slices.Contains(c.plainPrefixes, tag.prefix)
		})
		if len(tagged) > 0 {
			return slices.MinFunc(tagged, func(a, b *pkg) int { return cmp.Or(len(a.tagPrefix)-len(b.tagPrefix), len(a.ID)-len(b.ID)) }).group
		}
	}
	return nil
}

// summarizedGroup returns the group whose notes the root's changelog repeats, as Lerna's does, or nil. That changelog is
// up to date, but belongs to no package.
func (c *checkout) summarizedGroup(name string, log changelog) *group {
	g := c.changelogOwners(log)
	if g == nil || len(g.members) == 1 || slices.ContainsFunc(c.packages, func(p *pkg) bool { return p.Dir == "." }) {
		return nil
	}
	if v, _ := c.latestListed(name, g.members); !slices.ContainsFunc(g.members, func(p *pkg) bool { return p.Version == v.String() }) {
		return nil
	}
	return g
}

// sharesSection reports whether the notes of two packages go under one heading.
func (p *pkg) sharesSection(other *pkg) bool {
	return p.changelogPath != "" && (p.changelogPath == other.changelogPath || p.changelogPath == other.summaryPath) && !p.namedInChangelog
}

// changelog reads the changelog that would have a version of a package, or its latest one for "". It is empty if there is none.
func (c *checkout) changelog(p *pkg, version string) (changelog, error) {
	name := page(p.changelogPath, version)
	if version == "" {
		name = c.latestPage(p.changelogPath)
	}
	log, err := c.readChangelog(name)
	log.label = p.changelogLabel()
	return log, err
}

func (p *pkg) changelogLabel() string {
	if p.namedInChangelog {
		return p.ID + " "
	}
	return ""
}

func (c *checkout) readChangelog(name string) (changelog, error) {
	if name == "" {
		return changelog{}, nil
	}
	text, err := c.readFile(name)
	return newChangelog(name, string(text)), err
}
