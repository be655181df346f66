package workspace

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/version/ranges"
)

// npm reads package.json, and the workspaces of npm, pnpm, Yarn, Bun and Lerna.
type npm struct{}

// pnpm also accepts these manifests in place of package.json.
const (
	pnpmYAML  = "package.yaml"
	pnpmJSON5 = "package.json5"
)

func (npm) String() string { return NPM }

func (npm) spell(_ *member, v string) (string, error) { return v, nil }

func (n npm) load(l *loader) {
	seen := make(map[string]bool)
	for _, dir := range parentsFirst(l.tree.dirs["package.json"], l.tree.dirs["pnpm-workspace.yaml"]) {
		if !seen[dir] && !l.isOutside(dir) {
			n.loadWorkspace(l, dir, seen)
		}
	}
	for _, dir := range l.tree.dirs["package.json"] {
		if seen[dir] {
			continue
		}
		if root := l.parse(path.Join(dir, "package.json"), false); root != nil {
			n.add(l, dir, dir, root).outside = true
		}
	}
}

func (n npm) loadWorkspace(l *loader, top string, seen map[string]bool) {
	read := func(base string) *manifest.Value { return l.parse(path.Join(top, base), l.tree.has(top, base)) }
	root, pnpm, lerna := read("package.json"), read("pnpm-workspace.yaml"), read("lerna.json")
	if cmp.Or(root, pnpm) == nil {
		return
	}
	patterns := cmp.Or(pnpm.Get("packages"), npmPatterns(root), lerna.Get("packages"))
	dirs := n.expand(l, top, patterns.All(), pnpm != nil)
	if patterns == nil && lerna != nil {
		dirs = l.tree.match(top, "packages/*", "package.json")
	}
	first := len(l.members)
	m := n.add(l, top, top, cmp.Or(root, pnpm))
	if !l.wanted[top] {
		m.skip = n.whyRootIsLeftOut(l, m, root, dirs)
	}
	seen[top] = true
	isPublic := m.version != "" && !m.private && m.skip == ""
	l.covered[top] = len(dirs) > 0 || isPublic
	yarn := l.parse(path.Join(top, ".yarnrc.yml"), false)
	n.addSettings(l.add(top, top, m.at.File, nil), root, pnpm, yarn)
	followsNested := pnpm == nil && !l.tree.has(top, "package-lock.json", "bun.lock") // only Yarn does
	for i := 0; i < len(dirs); i++ {
		dir := dirs[i]
		if seen[dir] {
			continue
		}
		seen[dir], l.covered[dir] = true, true
		if content := n.readMember(l, dir); content != nil {
			n.add(l, dir, top, content)
			if followsNested {
				dirs = append(dirs, n.expand(l, dir, npmPatterns(content).All(), false)...)
			}
		}
	}
	locked := l.tree.has(top, "package-lock.json", "npm-shrinkwrap.json", "pnpm-lock.yaml", "yarn.lock", "bun.lock", "bun.lockb")
	for _, m := range l.members[first:] {
		m.locked = locked
		m.locateCatalogs(root, pnpm, yarn)
	}
	shareLernaVersion(lerna.Get("version"), lernaMembers(lerna, top, l.members[first:]))
}

// whyRootIsLeftOut says why the root m of a workspace is not a package, or returns "". dirs are those of its members.
func (npm) whyRootIsLeftOut(l *loader, m *member, root *manifest.Value, dirs []string) string {
	listsOnlyOthers := len(dirs) > 0 && !slices.Contains(dirs, m.dir)
	servesOtherEcosystem := len(dirs) == 0 && l.tree.has(m.dir, "pyproject.toml", "setup.py", "Cargo.toml", "go.mod")
	switch {
	case listsOnlyOthers && m.private:
		return "the root of the workspace is private, so it is left out"
	case listsOnlyOthers && m.version == "":
		return "the root of the workspace has no version, so it is left out"
	case servesOtherEcosystem && !m.private && isToolManifest(root):
		return "this package.json only lists tools, so it is left out"
	}
	return ""
}

// readMember returns the manifest of a member of a workspace, or nil.
func (npm) readMember(l *loader, dir string) *manifest.Value {
	switch {
	case l.tree.has(dir, "package.json"):
		return l.parse(path.Join(dir, "package.json"), true)
	case l.tree.has(dir, pnpmJSON5):
		l.Errors = append(l.Errors, fmt.Errorf("%s: tesd cannot read JSON5; convert it to package.json, or add to tesd.yaml: exclude: [%q]",
			path.Join(dir, pnpmJSON5), dir))
		return nil
	}
	return l.parse(path.Join(dir, pnpmYAML), true)
}

// lernaMembers returns the members that Lerna manages: those that lerna.json lists, or else all.
func lernaMembers(lerna *manifest.Value, top string, members []*member) []*member {
	if lerna.Get("packages") == nil || lerna.Str("useWorkspaces") == "true" {
		return members
	}
	return slices.DeleteFunc(slices.Clone(members), func(m *member) bool {
		listed := m.dir == top
		for _, p := range lerna.All("packages") {
			if pattern, negated := cutNegation(p.Text); matches(top, pattern, m.dir) {
				listed = !negated
			}
		}
		return !listed
	})
}

// cutNegation removes the ! that negates a pattern. The ! of an extended glob such as !(a) stays.
func cutNegation(pattern string) (rest string, negated bool) {
	if strings.HasPrefix(pattern, "!(") {
		return pattern, false
	}
	return strings.CutPrefix(pattern, "!")
}

// shareLernaVersion handles Lerna's fixed mode, in which lerna.json has the highest version of the members.
func shareLernaVersion(at *manifest.Value, members []*member) {
	shared := ranges.NPM.Parse(at.Str())
	if shared.IsZero() {
		return
	}
	var public []version.Version
	for _, m := range members {
		if v := ranges.NPM.Parse(m.version); !m.private && !v.IsZero() {
			public = append(public, v)
		}
	}
	isEqual := func(v version.Version) bool { return v.Compare(shared) == 0 }
	isHigher := func(v version.Version) bool { return v.Compare(shared) > 0 }
	if slices.ContainsFunc(public, isHigher) && !slices.ContainsFunc(public, isEqual) {
		return // the project has moved on to another tool
	}
	lowest := slices.MinFunc(append(public, shared), version.Version.Compare)
	for _, m := range members {
		// A private member below all public ones is skipped, as by "lerna version --no-private".
		if m.version != "" && ranges.NPM.Parse(m.version).Compare(lowest) >= 0 {
			m.addLocation(location{Span: at.Span, highest: true})
		}
	}
}

// isToolManifest reports whether a package.json has development dependencies, but nothing to publish.
func isToolManifest(root *manifest.Value) bool {
	has := func(key string) bool { return root.Get(key) != nil }
	published := []string{"main", "module", "exports", "bin", "files", "dependencies"}
	return has("devDependencies") && !slices.ContainsFunc(published, has)
}

func npmPatterns(root *manifest.Value) *manifest.Value {
	if list := root.Get("workspaces"); list != nil && list.Kind == manifest.Array {
		return list
	}
	return root.Get("workspaces", "packages")
}

// expand returns the directories that a list of patterns selects. A negated pattern applies wherever it is in the
// list, except that npm drops it if it matches a later pattern.
func (npm) expand(l *loader, top string, patterns []*manifest.Value, pnpm bool) (dirs []string) {
	manifests := []string{"package.json"}
	if pnpm {
		manifests = append(manifests, pnpmYAML, pnpmJSON5)
	}
	var negated []string
	for _, p := range patterns {
		if pattern, ok := cutNegation(p.Text); ok {
			negated = append(negated, pattern)
			continue
		}
		dirs = append(dirs, l.expand(top, p, manifests...)...)
		negated = slices.DeleteFunc(negated, func(pattern string) bool { return !pnpm && matches(top, pattern, path.Join(top, p.Text)) })
	}
	return slices.DeleteFunc(dirs, func(dir string) bool {
		return slices.ContainsFunc(negated, func(pattern string) bool { return matches(top, pattern, dir) })
	})
}

func (n npm) add(l *loader, dir, top string, root *manifest.Value) *member {
	m := l.add(dir, top, root.File, root.Get("name"))
	m.setVersion(root.Get("version"))
	for _, base := range []string{"jsr.json", "jsr.jsonc", "deno.json", "deno.jsonc"} { // the same package in another registry
		if name := path.Join(dir, base); slices.Contains(l.tree.foreign, name) {
			if twin := l.parse(name, false); path.Base(twin.Str("name")) == path.Base(m.name) && twin.Str("version") == m.version {
				m.setVersion(twin.Get("version"))
			}
		}
	}
	m.private = root.Str("private") == "true"
	fields := []string{Runtime: "dependencies", Dev: "devDependencies", Peer: "peerDependencies", Optional: "optionalDependencies"}
	for kind, field := range fields {
		for _, v := range root.All(field) {
			n.require(m, v, field, Kind(kind))
		}
	}
	return m
}

func (npm) require(m *member, v *manifest.Value, field string, kind Kind) *Dependency {
	d := &Dependency{Kind: kind, at: v.Span, field: field, key: v.Key.Text, name: v.Key.Text}
	m.requires = append(m.requires, d)
	if d.Range, d.linked = strings.CutPrefix(v.Text, "workspace:"); !d.linked {
		return d
	}
	if strings.HasPrefix(d.Range, ".") {
		d.dir, d.Range = path.Join(m.dir, d.Range), "*"
	} else if i := strings.LastIndexByte(d.Range, '@'); i > 0 && !strings.Contains(d.Range[i:], "/") { // an alias
		d.name, d.Range = d.Range[:i], d.Range[i+1:]
	}
	return d
}

// resolveNPM completes the requirements that refer to packages. The work would be wasted on all others.
func (l *loader) resolveNPM() {
	catalogs := make(catalogIndex)
	for _, m := range l.members {
		if m.ecosystem != (npm{}) {
			continue
		}
		last := make(map[string]*Dependency)
		for _, d := range slices.Backward(m.requires) {
			if isSetting := d.override != nil || strings.HasPrefix(d.field, catalogField); !isSetting {
				last[d.key] = cmp.Or(last[d.key], d)
				d.last = last[d.key]
			}
			switch {
			case d.linked && (d.Range == "^" || d.Range == "~"):
				d.implicit = true
			case d.linked && (d.Range == "*" || d.Range == "" || !ranges.NPM.Valid(d.Range)): // or a path from the root
				d.implicit, d.Range = true, ""
			case d.linked, d.remote:
			case !ranges.NPM.Valid(d.Range): // such as a URL or a dist-tag
				d.remote = true
			case l.pnpmDownloads(m, d):
				d.remote, d.downloaded = true, true
			}
		}
		catalogs.add(m, m.requires)
	}
	for _, m := range l.members {
		for _, d := range m.requires {
			d.catalog = catalogs.entryFor(m, d)
		}
	}
}
