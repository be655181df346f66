package histories

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// A layout is the workspace of a [reviewer]. app needs ui, which needs core. Nothing needs icons.
type layout struct {
	ecosystem string
	settings  []string // lines of tesd.yaml
	members   []*member
}

// A member is a package in the folder p.
type member struct {
	name     string
	needs    []string
	settings map[string]string // its entry in tesd.yaml
	isNew    bool
}

type file struct{ path, text string }

const modulePrefix = "example.test/ui/"

// layout takes the ecosystems and the kinds of changelogs in turn, so that early seeds warn.
func (d dice) layout(seed uint64) layout {
	l := layout{
		ecosystem: []string{"go", "go", "python", "cargo", "npm"}[seed%5],
		members:   []*member{{name: core}, {name: ui, needs: []string{core}}, {name: app, needs: []string{ui}}, {name: icons}},
		settings:  []string{"infer: false", "forge: github", fmt.Sprintf("publish: {offline: %v}", d.chance(50))},
	}
	for _, m := range l.members {
		m.settings = make(map[string]string)
		if d.chance(20) && l.ecosystem != "cargo" { // a new crate needs the changelog of its group
			m.settings["changelog"] = "false"
		}
	}
	changelogs := []string{"", "changelog: false", "changelog: {markers-only: true}", "changelog: false"}
	hasPlaceholders := l.ecosystem == "npm" && d.chance(50)
	if hasPlaceholders {
		l.settings = append(l.settings, "version-from: tags")
	}
	if hasPlaceholders || l.ecosystem == "go" || l.ecosystem == "python" {
		l.settings = append(l.settings, changelogs[seed%4])
		l.settings = append(l.settings, pick(d, "", "", "ranges: keep", "dependents: always", `groups: [["**"]]`))
	}
	if l.ecosystem == "cargo" { // only a package that inherits its version is proposed despite this
		l.member(pick(d, ui, icons)).settings["release"] = "false"
	}
	return l
}

// addMember adds the package forms, which app needs.
func (l *layout) addMember() {
	l.members = append(l.members, &member{name: "forms", settings: make(map[string]string), isNew: true})
	l.member(app).needs = []string{ui, "forms"}
}

// member returns the member with a name or an id.
func (l *layout) member(id string) *member {
	return l.members[slices.IndexFunc(l.members, func(m *member) bool { return m.name == path.Base(id) })]
}

// isExempt reports whether a package is set not to be released, and nothing needs it.
func (l *layout) isExempt(id string) bool {
	m := l.member(id)
	return m.name == icons && m.settings["release"] == "false"
}

func (l *layout) id(name string) string {
	if l.ecosystem == "go" {
		return modulePrefix + "p/" + name
	}
	return name
}

// tag returns the tag of ID@VERSION.
func (l *layout) tag(version string) string {
	if rest, isModule := strings.CutPrefix(version, modulePrefix); isModule {
		return strings.Replace(rest, "@", "/v", 1)
	}
	return version
}

func (l *layout) settingsFile() file {
	lines := append(slices.Clone(l.settings), "packages:")
	for _, m := range l.members {
		lines = append(lines, "  "+l.id(m.name)+":", "    dir: p/"+m.name)
		for _, key := range slices.Sorted(maps.Keys(m.settings)) {
			lines = append(lines, "    "+key+": "+m.settings[key])
		}
	}
	return file{"tesd.yaml", strings.Join(lines, "\n")}
}

// files returns the settings and the manifests, with every package at 1.0.0.
func (l *layout) files() []file {
	root, manifest := file{"go.work", "go 1.22"}, l.goModule
	switch l.ecosystem {
	case "python":
		root, manifest = file{"pyproject.toml", `tool.uv.workspace.members = ["p/*"]`}, pythonProject
	case "cargo":
		root, manifest = file{"Cargo.toml", `workspace = {members = ["p/*"], package.version = "1.0.0"}`}, crate
	case "npm":
		root, manifest = file{"package.json", `{"private": true, "workspaces": ["p/*"]}`}, npmPackage
	}
	files := []file{l.settingsFile(), root}
	for _, m := range l.members {
		f := manifest(m)
		files = append(files, file{path.Join("p", m.name, f.path), f.text})
	}
	return files
}

func (l *layout) goModule(m *member) file {
	text := "module " + l.id(m.name) + "\ngo 1.22"
	for _, name := range m.needs {
		version := "v1.0.0"
		if l.member(name).isNew {
			version = "v0.0.0"
		}
		text += fmt.Sprintf("\nrequire %s %s\nreplace %[1]s => ../%[3]s", l.id(name), version, name)
	}
	return file{"go.mod", text}
}

func pythonProject(m *member) file {
	const format = `project = {name = %q, dynamic = ["version"], dependencies = [%s]}
build-system = {requires = ["hatchling", "hatch-vcs"], build-backend = "hatchling.build"}
tool.hatch.version = {source = "vcs", tag-pattern = "%[1]s@(?P<version>.*)"}`
	needs := strings.Replace(m.listNeeds(`"%s==1.0.0"`), "forms==1.0.0", "forms", 1) // it starts at 0.1.0
	return file{"pyproject.toml", fmt.Sprintf(format, m.name, needs)}
}

func crate(m *member) file {
	const format = "package = {name = %q, version.workspace = true}\ndependencies = {%s}"
	return file{"Cargo.toml", fmt.Sprintf(format, m.name, m.listNeeds(`%s = {path = "../%[1]s", version = "1.0.0"}`))}
}

func npmPackage(m *member) file {
	const format = `{"name": %q, "version": "1.0.0", "dependencies": {%s}}`
	return file{"package.json", fmt.Sprintf(format, m.name, m.listNeeds(`%q: "1.0.0"`))}
}

// listNeeds formats the name of each dependency, and joins the results with commas.
func (m *member) listNeeds(format string) string {
	var entries []string
	for _, name := range m.needs {
		entries = append(entries, fmt.Sprintf(format, name))
	}
	return strings.Join(entries, ", ")
}
