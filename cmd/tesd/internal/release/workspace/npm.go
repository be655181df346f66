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

// An npmWorkspace holds the files that describe a workspace. A missing or invalid file is nil.
type npmWorkspace struct {
	top   string          // the directory of the files
	root  *manifest.Value // package.json
	pnpm  *manifest.Value // pnpm-workspace.yaml
	lerna *manifest.Value // lerna.json
	yarn  *manifest.Value // .yarnrc.yml
}

// loadWorkspace adds the package or workspace at top, and records its directories in seen.
func (n npm) loadWorkspace(l *loader, top string, seen map[string]bool) {
	read := func(base string) *manifest.Value { return l.parse(path.Join(top, base), l.tree.has(top, base)) }
	w := npmWorkspace{top: top, root: read("package.json"), pnpm: read("pnpm-workspace.yaml"), lerna: read("lerna.json")}
	if w.root == nil && w.pnpm == nil {
		return
	}
	w.yarn = l.parse(path.Join(top, ".yarnrc.yml"), false)

	dirs := n.findMembers(l, w)
	members := n.addMembers(l, w, dirs, seen)
	n.attachLocksAndCatalogs(l, w, members)
	shareLernaVersion(w.lerna.Get("version"), lernaMembers(w.lerna, top, members))
}

// findMembers returns the directories that a workspace lists, as in `"workspaces": ["libs/*"]`.
func (n npm) findMembers(l *loader, w npmWorkspace) []string {
	patterns := cmp.Or(w.pnpm.Get("packages"), npmPatterns(w.root), w.lerna.Get("packages"))
	if patterns == nil && w.lerna != nil {
		return l.tree.match(w.top, "packages/*", "package.json") // Lerna's default
	}
	return n.expand(l, w.top, patterns.All(), w.pnpm != nil)
}

// addMembers adds and returns the members of a workspace: its root, a nameless member for its
// overrides and catalogs, and the packages in those of dirs that are not in seen yet.
func (n npm) addMembers(l *loader, w npmWorkspace, dirs []string, seen map[string]bool) []*member {
	first := len(l.members)
	root := n.add(l, w.top, w.top, cmp.Or(w.root, w.pnpm))
	if !l.wanted[w.top] {
		root.skip = n.whyRootIsLeftOut(l, root, w.root, dirs)
	}
	seen[w.top] = true
	isPublic := root.version != "" && !root.private && root.skip == ""
	l.covered[w.top] = len(dirs) > 0 || isPublic
	n.addSettings(l.add(w.top, w.top, root.at.File, nil), w.root, w.pnpm, w.yarn)

	// Only Yarn lets a member list further members, which the loop appends to dirs.
	mayUseYarn := l.tree.has(w.top, "yarn.lock") || !l.tree.has(w.top, "npm-shrinkwrap.json", "bun.lockb")
	followsNested := mayUseYarn && w.pnpm == nil && !l.tree.has(w.top, "package-lock.json", "bun.lock")
	for i := 0; i < len(dirs); i++ {
		dir := dirs[i]
		if seen[dir] {
			continue
		}
		seen[dir], l.covered[dir] = true, true
		if content := n.readMember(l, dir); content != nil {
			n.add(l, dir, w.top, content)
			if followsNested {
				dirs = append(dirs, n.expand(l, dir, npmPatterns(content).All(), false)...)
			}
		}
	}
	return l.members[first:]
}

// attachLocksAndCatalogs records in each member whether its workspace has a lock file, and which
// catalog entries the member uses.
func (npm) attachLocksAndCatalogs(l *loader, w npmWorkspace, members []*member) {
	locked := l.tree.has(w.top, "package-lock.json", "npm-shrinkwrap.json", "pnpm-lock.yaml", "yarn.lock", "bun.lock", "bun.lockb")
	for _, m := range members {
		m.locked = locked
		m.locateCatalogs(w.root, w.pnpm, w.yarn)
	}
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
		name := path.Join(dir, pnpmJSON5)
		l.reportBroken(name, fmt.Errorf("%s: tesd cannot read JSON5; convert it to package.json, or add to tesd.yaml: exclude: [%q]",
			name, dir))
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

// shareLernaVersion handles Lerna's fixed mode, in which lerna.json has the highest version of the
// members. at is its "version" field, such as "1.2.0". The value "independent" turns that mode off.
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

// npmPatterns returns the member patterns of a package.json, or nil. They are written as
// `"workspaces": ["libs/*"]` or as `"workspaces": {"packages": ["libs/*"]}`.
func npmPatterns(root *manifest.Value) *manifest.Value {
	if list := root.Get("workspaces"); list != nil && list.Kind == manifest.Array {
		return list
	}
	return root.Get("workspaces", "packages")
}

// expand returns the directories that a list of patterns selects. A negated pattern applies
// wherever it is in the list, except that npm drops it if it matches a later pattern. So
// ["!libs/old", "libs/*"] omits libs/old, but for npm, ["!libs/*", "libs/ui"] selects libs/ui.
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

// add adds the member in dir, whose package.json is root, to the workspace at top.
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

// require adds v, an entry of a field such as "dependencies", to the requirements of m.
//
//	"core": "^1.2.0"                a range
//	"core": "workspace:^1.2.0"      a range that always resolves to the local package
//	"core": "workspace:../core"     a directory
//	"base": "workspace:core@^1.2.0" an alias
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

// resolveNPM classifies the npm requirements on packages of the checkout. For example,
// "workspace:^" gets its version only when it is published, and "latest" comes from the registry.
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
			switch d.catalog = catalogs.entryFor(m, d); {
			case d.catalog == nil, d.Kind == Dev:
			case d.Kind == Peer:
				d.catalog.servesPeer = true
			default:
				d.catalog.users = append(d.catalog.users, m)
			}
		}
	}
}
