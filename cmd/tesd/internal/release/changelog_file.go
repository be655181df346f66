package release

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

const defaultChangelog = "CHANGELOG.md"

// assignChangelogs finds the changelog of each package. One without its own uses that in the root, if it is about its group.
func (c *checkout) assignChangelogs() (err error) {
	c.documents = c.findDocuments()
	own, rest := make(map[*pkg]string), slices.Clone(c.documents["."])
	for _, p := range c.packages {
		if p.towncrier, err = c.findTowncrier(p); err != nil {
			return err
		}
		if own[p] = c.ownChangelog(p); p.Dir != "." {
			rest = slices.DeleteFunc(rest, func(name string) bool { return name == own[p] && name != defaultChangelog })
		}
	}
	root := c.chooseChangelog(".", rest, c.packages)
	log, _ := c.readChangelog(c.latestPage(root)) // an edit reports any error
	owners := c.namedGroups(log)
	main := c.changelogOwners(log)
	owners[main] = true
	summarized := c.summarizes(root, main)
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
		if p.changelogPath == "" && (owners[p.group] || p.TagPrefix == "v" && hasRelease([]*pkg{p}, log.latest())) { // or a Go module in v2
			p.changelogPath = root
		}
		p.changelogPath = cmp.Or(p.changelogPath, path.Join(p.Dir, defaultChangelog))
		if summarized && p.group == main && p.changelogPath != root {
			p.summaryPath = root
		}
		users[p.changelogPath] = append(users[p.changelogPath], p)
	}
	for _, list := range users {
		if soleGroup(list) != nil || !slices.ContainsFunc(list, func(p *pkg) bool { return p.TagPrefix != "v" }) {
			continue
		}
		unnamed := soleGroup(slices.DeleteFunc(slices.Clone(list), (*pkg).mayBeEnvironment))
		for _, p := range list {
			p.namedInChangelog = len(c.tags) == 0 || !slices.Contains(unnamed, p)
		}
	}
	for _, p := range c.packages {
		if p.towncrier != nil && p.towncrier.changelog != p.changelogPath {
			p.towncrier = nil
		}
	}
	return nil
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

// changelogOwners returns the group that has tags for the releases in the root's changelog, or nil. If several do, it
// is the one with plain tags, or the one after which the others are named.
func (c *checkout) changelogOwners(log changelog) *group {
	if c.changesets != nil {
		return nil
	}
	if i := slices.IndexFunc(c.packages, func(p *pkg) bool { return p.Dir == "." && !p.Private && p.tags != nil }); i >= 0 {
		return c.packages[i].group
	}
	var best []*pkg
	for s := range log.sections {
		candidates := best
		if best == nil {
			candidates = c.packages
		}
		tagged := slices.DeleteFunc(slices.Clone(candidates), func(p *pkg) bool {
			tag, ok := p.tag(p.Parse(s.version))
			return !ok || len(p.tags) < precedents && !slices.Contains(c.plainPrefixes, tag.prefix)
		})
		if len(tagged) > 0 {
			if best = tagged; soleGroup(best) != nil {
				return best[0].group
			}
		}
	}
	best = slices.DeleteFunc(best, func(p *pkg) bool { return c.documents[p.Dir] != nil })
	for _, p := range best {
		if slices.Contains(c.plainPrefixes, p.tagPrefix) || !slices.ContainsFunc(best, func(other *pkg) bool { return !strings.Contains(other.ID, p.ID) }) {
			return p.group
		}
	}
	return nil
}

// summarizes reports whether the root's changelog repeats the notes of a group, as Lerna's does. It then is up to date,
// but belongs to no package.
func (c *checkout) summarizes(root string, g *group) bool {
	if g == nil || len(g.members) == 1 || slices.ContainsFunc(c.packages, func(p *pkg) bool { return p.Dir == "." }) {
		return false
	}
	v, _ := c.latestListed(root, g.members)
	return !v.IsZero() && !isOutdated(g.members, v.String())
}

// sharesSection reports whether the notes of two packages go under one heading.
func (p *pkg) sharesSection(other *pkg) bool {
	return p.changelogPath != "" && (p.changelogPath == other.changelogPath || p.changelogPath == other.summaryPath) && !p.namedInChangelog
}

// plannedVersion returns the version of p that has the [plannedMarker], or "". There can be drafts of higher pages.
func (c *checkout) plannedVersion(p *pkg) (string, error) {
	for _, v := range slices.Backward(append([]version.Version{{}}, c.pages(p.changelogPath)...)) {
		if log, err := c.changelog(p, v.String()); err != nil || log.planned() != "" || p.wasReleased(v.String()) {
			return log.planned(), err
		}
	}
	return "", nil
}

// changelog reads the changelog that would have a version of a package. It is empty if there is none.
func (c *checkout) changelog(p *pkg, version string) (changelog, error) {
	log, err := c.readChangelog(page(p.changelogPath, version))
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
