package release

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

var (
	changelogName = regexp.MustCompile(`(?i)(^|[/_-])(change[-_]?logs?|changes|(version)?history|news|releases|rel(ease)?[-_]?notes|versions|whats[-_]?new)($|[/._-])|release/|^release\.`)
	usualName     = regexp.MustCompile(`(?i)^(change[-_]?log|changes|history|news|releases|release[-_]?notes)(\.\w+)?$`)
	otherDocument = regexp.MustCompile(`(?i)(^|[/_.-])(breaking|old|archived?|legacy|blog|template|api|zh|cn|ja|ko)($|[/._-])`)
	retiredNotice = regexp.MustCompile(`(?i)historic|no longer|been deprecated|old changelog|has moved|moving forward|github\W+releases|/releases\b[^/]|releases? page`)
	manualDir     = regexp.MustCompile(`(?i)^((\w+/)?(docs?|website)|documentation|sites?|book|guide|change[-_]?logs?|release[-_]?notes)/`)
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

// ownChangelog returns the changelog in the directory of p, or else one in the root whose file or folder is named after p, or "".
func (c *checkout) ownChangelog(p *pkg) string {
	name := c.chooseChangelog(p.Dir, c.documents[p.Dir], []*pkg{p})
	if t := p.towncrier; t != nil && filepath.IsLocal(t.changelog) && (name == "" || slices.Contains(c.workspace.Documents, t.changelog)) {
		return t.changelog
	} else if name != "" {
		return name
	}
	if p.Dir == "." || c.documents["."] == nil {
		return ""
	}
	lastWord := foldName(p.ID[strings.LastIndexAny(p.ID, "/_-")+1:])
	named := slices.DeleteFunc(slices.Clone(c.documents["."]), func(name string) bool {
		if !strings.Contains(foldName(name), lastWord) {
			return true
		}
		stem := strings.TrimSuffix(path.Base(name), path.Ext(name))
		return !slices.ContainsFunc([]string{changelogName.ReplaceAllString(stem, ""), path.Base(path.Dir(name))}, func(subject string) bool {
			return strings.HasSuffix("-"+foldName(path.Base(p.ID)), "-"+foldName(subject)) && !manualDir.MatchString(subject+"/")
		})
	})
	return c.chooseChangelog(p.Dir, named, []*pkg{p})
}

// chooseChangelog returns the document of a directory that lists the highest release of one of the packages. One with a
// usual name that is nearly up to date yields only to pages.
// It returns "" if none lists a version and the default changelog does not exist.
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
	settled := false
	pages, topPage := make(map[string]int), make(map[string]version.Version)
	for _, name := range documents {
		if pattern, v := splitPage(name); !v.IsZero() {
			if pages[pattern]++; hasRelease(packages, v.String()) {
				topPage[pattern] = higher(topPage[pattern], v)
			}
			if pages[pattern] > precedents && topPage[pattern].Compare(highest) > 0 {
				best, highest = pattern, topPage[pattern]
			}
			continue
		} else if versionText.MatchString(strings.TrimPrefix(name, dir)) {
			continue // it is about one series of releases
		}
		v, listsAny := c.latestListed(name, packages)
		usual := path.Dir(name) == dir && usualName.MatchString(path.Base(name))
		current := !v.IsZero() && !isOutdated(packages, v.String())
		if !settled && (usual || current) && v.Compare(highest) > 0 || best == "" && usual && listsAny {
			best, highest, settled = name, v, usual && current
		}
	}
	return best
}

// latestListed returns the first release of the packages in a document, and whether that lists any version. A retired
// changelog lists none.
func (c *checkout) latestListed(name string, packages []*pkg) (v version.Version, listsAny bool) {
	log, _ := c.readChangelog(name) // a file that cannot be read lists nothing
	if log.isRetired(packages) {
		return v, false
	}
	for s := range log.sections {
		if listsAny = listsAny || s.version != ""; hasRelease(packages, s.version) {
			return parseLoosely(s.version), true
		}
	}
	return v, listsAny
}

// isRetired reports whether a changelog is only a link, or is out of date and says at its top that it has moved.
func (c changelog) isRetired(packages []*pkg) bool {
	for h := range c.headings() {
		if unreleasedTitle.MatchString(h.title) || versionText.MatchString(h.title) {
			return retiredNotice.MatchString(c.text[:h.start]) && isOutdated(packages, c.latest())
		}
	}
	template := strings.Contains(c.text, "this file") || strings.Contains(c.text, "keepachangelog")
	return retiredNotice.MatchString(c.text) || len(c.text) < 500 && !template && (strings.Contains(c.text, "://") || strings.Contains(c.text, "]("))
}

// isOutdated reports whether the packages have had several releases since a version.
func isOutdated(packages []*pkg, text string) bool {
	return text != "" && !slices.ContainsFunc(packages, func(p *pkg) bool {
		return p.Version == text || p.tags != nil && p.tags[max(0, len(p.tags)-2*precedents)].version.Compare(p.Parse(text)) <= 0
	})
}

func hasRelease(packages []*pkg, text string) bool {
	return text != "" && slices.ContainsFunc(packages, func(p *pkg) bool {
		_, tagged := p.tag(p.Parse(text))
		return tagged || p.Version == text
	})
}

// notesTool matches the marks of tools that generate release notes.
var notesTool = regexp.MustCompile(`(?m)scriv-(insert|start)-here|^\.\. (changelog|release-notes)::|^[-*] :release:`)

// notesElsewhere explains why a package has no changelog that tesd should continue, or returns "". Either another tool
// writes its notes, or the changelog is out of date and refers to another place.
func (c *checkout) notesElsewhere(p *pkg) string {
	if p.changelogPath == "" || c.changesets != nil || c.config.Packages[p.ID].Changelog != "" || p.towncrier != nil || p.tags == nil {
		return ""
	}
	for _, name := range []string{".changie.yaml", ".changie.yml", ".semversioner"} { // they regenerate the whole file
		if _, err := os.Stat(filepath.Join(c.root, p.Dir, name)); err == nil {
			return "the tool of " + path.Join(p.Dir, name) + " maintains " + p.changelogPath
		}
	}
	for _, name := range c.documents[p.Dir] {
		if text, _ := c.readFile(name); notesTool.Match(text) { // an edit reports any error
			return "another tool maintains " + name
		}
	}
	log, _ := c.readChangelog(p.changelogPath)
	if len(p.tags) > precedents && log.isRetired(p.group.members) {
		return p.changelogPath + " says that the notes are elsewhere"
	}
	return ""
}
