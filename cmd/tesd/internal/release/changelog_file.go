package release

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// assignChangelogs finds the changelog of each package. One without its own uses that in the root, if it is about its group.
func (c *checkout) assignChangelogs() {
	root := c.changelogPath(".")
	text, _ := c.readFile(root) // an edit reports any error
	owners := c.changelogOwners(newChangelog(root, text))
	users, configured := make(map[string][]*pkg), make(map[*group]string)
	for _, p := range c.packages {
		configured[p.group] = cmp.Or(configured[p.group], c.config.Packages[p.ID].Changelog)
	}
	for _, p := range c.packages {
		p.changelogPath = cmp.Or(c.config.Packages[p.ID].Changelog, c.changelogPath(p.Dir), configured[p.group])
		if p.changelogPath == "" && p.group == owners {
			p.changelogPath = root
		}
		p.changelogPath = cmp.Or(p.changelogPath, path.Join(p.Dir, "CHANGELOG.md"))
		users[p.changelogPath] = append(users[p.changelogPath], p)
	}
	for _, list := range users {
		separate := soleGroup(list) == nil
		for _, p := range list {
			p.namedInChangelog = separate
		}
	}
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

// sharesSection reports whether the notes of two packages go under one heading.
func (p *pkg) sharesSection(other *pkg) bool {
	return p.changelogPath == other.changelogPath && !p.namedInChangelog
}

// changelogPath returns the changelog of a folder, or "". It is often a link to the one in the root.
func (c *checkout) changelogPath(dir string) string {
	name := path.Join(dir, "CHANGELOG.md")
	if target, err := os.Readlink(filepath.Join(c.root, name)); err == nil && !filepath.IsAbs(target) {
		return path.Join(dir, filepath.ToSlash(target))
	}
	if _, err := os.Stat(filepath.Join(c.root, name)); err == nil {
		return name
	}
	return c.findChangelog(dir)
}

var changelogName = regexp.MustCompile(`(?i)^(changelog|changes|history|news|releases|release[-_]?notes|versions|version[-_]?history|whats[-_]?new)\.(md|rst)$`)

// findChangelog returns a file in dir or its documentation that has a common name and lists versions, or "".
func (c *checkout) findChangelog(dir string) (inDocs string) {
	files, _ := os.ReadDir(filepath.Join(c.root, dir)) // reading the changelog reports any error
	for _, f := range files {
		switch name := path.Join(dir, f.Name()); {
		case f.IsDir() && slices.Contains([]string{"doc", "docs"}, f.Name()), f.IsDir() && path.Base(dir) == "docs" && slices.Contains([]string{"en", "src", "source", "about", "community", "project", "development"}, f.Name()):
			if !slices.ContainsFunc(c.workspace.Packages, func(p *workspace.Package) bool { return p.Dir == name }) {
				inDocs = cmp.Or(inDocs, c.findChangelog(name))
			}
		case f.Type().IsRegular() && changelogName.MatchString(f.Name()):
			text, _ := c.readFile(name)
			for s := range newChangelog(name, text).sections {
				if s.version != "" {
					return name
				}
			}
		}
	}
	return inDocs
}

// changelog reads the changelog of a package. It is empty if there is none.
func (c *checkout) changelog(p *pkg) (changelog, error) {
	text, err := c.readFile(p.changelogPath)
	return p.changelog(text), err
}

func (p *pkg) changelog(text []byte) changelog {
	log := newChangelog(p.changelogPath, text)
	if p.namedInChangelog {
		log.label = p.ID + " "
	}
	return log
}

func newChangelog(name string, text []byte) changelog {
	return changelog{text: string(text), rst: strings.EqualFold(path.Ext(name), ".rst")}
}
