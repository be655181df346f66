package workspace

import (
	"cmp"
	"slices"
	"strings"

	"deps.dev/util/pypi"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
)

// assemble turns the members that can be released into packages.
func (l *loader) assemble() {
	var ids []string
	namesakes := make(map[string][]*member)
	for _, m := range l.members {
		if id := cmp.Or(m.id, m.name); !m.outside && l.releasable(m, l.options.Packages[m.id].Scheme) {
			if namesakes[id] = append(namesakes[id], m); len(namesakes[id]) == 1 {
				ids = append(ids, id)
			}
		}
	}
	for _, id := range ids {
		for _, m := range l.withoutDuplicates(namesakes[id]) {
			l.addPackage(id, m)
		}
	}
	slices.SortFunc(l.Packages, func(a, b *Package) int { return strings.Compare(a.ID, b.ID) })
	packageDirs := make(map[string]bool)
	for _, p := range l.Packages {
		o := l.options.Packages[p.ID]
		if p.Scheme = cmp.Or(o.Scheme, p.Scheme); p.Scheme == (version.SemVer{}).String() {
			p.Scheme = ""
		}
		if o.Private != nil {
			p.Private = *o.Private
		}
		for _, dir := range p.Dirs {
			packageDirs[dir] = true
		}
	}
	for _, m := range l.members {
		if m.pkg == nil && !m.outside {
			if m.name != "" {
				l.Skipped = append(l.Skipped, m.name)
			}
			if !packageDirs[m.dir] && m.dir != m.root {
				l.SkippedDirs = append(l.SkippedDirs, m.dir)
			}
		}
	}
	l.group()
}

// releasable reports whether a member has a valid name and version, and notes why not.
func (l *loader) releasable(m *member, schemeName string) bool {
	scheme, _ := version.ParseScheme(cmp.Or(schemeName, m.scheme())) // configure has checked it
	if m.ecosystem == (python{}) {
		m.version = unspellPython(scheme, m.version)
	}
	_, invalid := ParseDeclared(scheme, m.version)
	if l.takesVersionFromTags(m) { // its manifest may have any text
		invalid = nil
	}
	switch invalid = cmp.Or(fsm.CheckEntityID(cmp.Or(m.id, m.name)), invalid); {
	case m.name == "" && m.dir == m.root && m.version == "": // only a workspace, or settings of tools
	case m.unreadable && m.skip != "":
		l.warnOfOmission(m, "%s", m.skip)
	case m.skip != "":
		l.leaveOut(m, "%s", m.skip)
	case m.name == "":
		l.leaveOut(m, "the package has no name, so it is left out")
	case m.version == "" && m.private:
		l.leaveOut(m, "%s has no version, so it is left out", m.name)
	case m.version == "" && m.ecosystem == (npm{}): // its dependents cannot be packed without one
		l.warnOfOmission(m, `%s has no version, so it is left out; to release it, add "version": "0.0.0"`, m.name)
	case m.version == "":
		l.warnOfOmission(m, "%s has no version, so it is left out; to release it by tags, add to tesd.yaml: packages: {%[1]q: {dir: %s}}", m.name, m.dir)
	case m.isExample() && m.id == "" && !l.wanted[m.dir]:
		l.leaveOut(m, "%s is an example, so it is left out", m.name)
	case invalid != nil:
		l.warnOfOmission(m, "%s is left out: %v", m.name, invalid)
	default:
		return true
	}
	return false
}

// isExample reports whether a member is a private example. Unlike npm and Cargo, Go and Python do not let it opt out of
// releases by omitting its version.
func (m *member) isExample() bool {
	return m.private && (m.ecosystem == golang{} || m.ecosystem == python{}) &&
		slices.ContainsFunc(strings.Split(m.dir, "/"), func(name string) bool { return name == "examples" || name == "example" })
}

// claim ranks the members that have the same name. The lowest is the one that is released under that name.
func (m *member) claim() int {
	switch {
	case m.id != "":
		return 0
	case m.skip != "" || m.version == "":
		return 4
	case m.private:
		return 3
	case auxiliary(m.dir):
		return 2
	}
	return 1
}

// withoutDuplicates returns at most one member for each ecosystem, out of members that have the same ID. Configured
// members come first, then public ones, and among these tests and examples last.
func (l *loader) withoutDuplicates(namesakes []*member) (unique []*member) {
	rank := (*member).claim
	slices.SortStableFunc(namesakes, func(a, b *member) int { return rank(a) - rank(b) })
	for _, m := range namesakes {
		i := slices.IndexFunc(namesakes, func(other *member) bool { return other != m && other.ecosystem == m.ecosystem })
		switch {
		case i < 0 || rank(m) < rank(namesakes[i]):
			unique = append(unique, m)
		case m.private || auxiliary(m.dir) || rank(m) > rank(namesakes[i]):
			l.leaveOut(m, "%s is left out, because %s has the same name", m.name, namesakes[i].at.Position())
		default:
			l.fail(m.at, "the name %s is duplicated in %s; to leave this one out, add to tesd.yaml: exclude: [%q]", m.name, namesakes[i].at.Position(), m.dir)
		}
	}
	return unique
}

// addPackage makes a package of a member, or adds the member to its twin in another ecosystem.
func (l *loader) addPackage(id string, m *member) {
	p := l.byID[id]
	if p != nil {
		if !m.sameVersion(m.version, p.Version) || p.TagsOnly != m.tagsOnly || l.options.KnownIDs[m.qualifiedName()] {
			l.note(m.at, "%s gets the id %s, because %s has the same name", m.name, m.qualifiedName(), p.Manifest)
			id, p = m.qualifiedName(), nil
		}
	}
	if p == nil {
		p = &Package{
			ID: id, Name: m.name, Dir: m.dir, Manifest: m.at.File.Path, Position: m.at.Position(),
			Scheme: m.scheme(), Version: m.version, TagsOnly: m.tagsOnly, Private: true,
		}
		if m.ecosystem != nil {
			p.Ecosystem = m.ecosystem.String()
		}
		if p.Ecosystem == Go {
			p.TagPrefix = GoTagPrefix(m.name, m.dir)
		}
		l.Packages, l.byID[id] = append(l.Packages, p), p
	}
	if m.scheme() == "" { // SemVer can be spelled as PEP 440, but not always the reverse
		p.Scheme = ""
	}
	if !slices.Contains(p.Dirs, m.dir) {
		p.Dirs = append(p.Dirs, m.dir)
	}
	m.pkg, p.members, p.Private = p, append(p.members, m), p.Private && m.private
}

// group sets the Group of packages that have a location in common, to the shortest ID among them.
func (l *loader) group() {
	sharing := make(map[manifest.Span][]*Package)
	for _, m := range l.members {
		for _, at := range m.sources() {
			if m.pkg != nil {
				sharing[at.Span] = append(sharing[at.Span], m.pkg)
			}
		}
	}
	var visit func(p *Package, name string)
	visit = func(p *Package, name string) {
		for _, m := range p.members {
			for _, at := range m.sources() {
				others := sharing[at.Span]
				delete(sharing, at.Span)
				for _, other := range others {
					if other != p {
						p.Group, other.Group = name, name
						visit(other, name)
					}
				}
			}
		}
	}
	for _, p := range slices.SortedStableFunc(slices.Values(l.Packages), func(a, b *Package) int { return len(a.ID) - len(b.ID) }) {
		visit(p, p.ID)
	}
}

// sources returns the locations of m. A location without a file stands for the tags that its build backend reads.
func (m *member) sources() []location {
	if m.tagsOnly && m.tagFilter != "" {
		return []location{{Text: m.tagFilter}}
	}
	return m.locations
}

func (m *member) scheme() string {
	if m.ecosystem == (python{}) && (len(m.locations) == 0 || !m.locations[0].foreign) {
		return version.PEP440{}.String()
	}
	return ""
}

func (m *member) qualifiedName() string { return m.ecosystem.String() + "/" + m.name }

// canonical returns the form in which the ecosystem of m compares a name. In Python, Acme_Core
// becomes acme-core.
func (m *member) canonical(name string) string {
	if m.ecosystem == (python{}) {
		return pypi.CanonPackageName(name)
	}
	return name
}
