package workspace

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// A Name identifies a package in one ecosystem. The name of a Python package is normalized.
type Name struct{ Ecosystem, Name string }

// A Requirement is a dependency as the users of a published package get it. An empty range accepts every version.
type Requirement struct {
	Name
	Range string
}

// Names returns the names of the package, one for each of its ecosystems.
func (p *Package) Names() (names []Name) {
	for _, m := range p.members {
		if m.ecosystem != nil && m.name != "" {
			names = append(names, m.fullName())
		}
	}
	return names
}

func (m *member) fullName() Name { return Name{m.ecosystem.String(), m.canonical(m.name)} }

// DeclaresRequirements reports whether [Workspace.Requirements] may depend on a file.
func DeclaresRequirements(name string) bool {
	base := path.Base(name)
	isPythonList := strings.Contains(name, "requirements") && slices.Contains([]string{".txt", ".in"}, path.Ext(base))
	return IsManifest(base) || base == pnpmYAML || base == ".yarnrc.yml" || isPythonList
}

// Requirements returns the run-time and peer dependencies of each member, including those outside the checkout. If
// several members have a name, a package comes before the others, such as test fixtures.
func (w *Workspace) Requirements() map[Name][]Requirement {
	catalogs := make(catalogIndex)
	for _, m := range w.members {
		catalogs.add(m, m.declared)
	}
	all := make(map[Name][]Requirement)
	for _, m := range w.members {
		if m.ecosystem == nil || m.name == "" {
			continue
		}
		if _, taken := all[m.fullName()]; taken && m.pkg == nil {
			continue
		}
		var list []Requirement
		for _, d := range m.declared {
			if !m.needsAtRunTime(d) {
				continue
			}
			name, text := cmp.Or(catalogs.entryFor(m, d), d).published()
			list = append(list, Requirement{Name{m.ecosystem.String(), m.canonical(name)}, text})
		}
		slices.SortFunc(list, func(a, b Requirement) int {
			return cmp.Or(strings.Compare(a.Name.Name, b.Name.Name), strings.Compare(a.Range, b.Range))
		})
		all[m.fullName()] = slices.Compact(list)
	}
	return all
}

// needsAtRunTime leaves out build tools, and in Python also the extras and the interpreter.
func (m *member) needsAtRunTime(d *Dependency) bool {
	if d.Kind == Dev || d.build {
		return false
	}
	isExtraOrInterpreter := d.Kind == Optional || d.name == "python"
	return m.ecosystem != (python{}) || !isExtraOrInterpreter
}

// published returns the name and the range that a dependency has in the published package. If core
// is at 1.2.0, both "workspace:^" and the alias "npm:core@^1.2.0" give core and ^1.2.0.
func (d *Dependency) published() (name, text string) {
	if d.field == "" { // only npm rewrites its ranges
		return d.name, d.Range
	}
	if alias, ok := strings.CutPrefix(d.Range, "npm:"); ok {
		if i := strings.LastIndexByte(alias, '@'); i > 0 {
			return alias[:i], alias[i+1:]
		}
		return alias, ""
	}
	isOperator := slices.Contains([]string{"", "*", "^", "~"}, d.Range)
	if !d.linked || !isOperator || d.to == nil {
		return d.name, d.Range
	}
	if d.to.version == "" || strings.HasPrefix(d.to.version, "0.0.0") { // a placeholder
		return d.to.name, ""
	}
	return d.to.name, strings.TrimPrefix(d.Range, "*") + d.to.version
}
