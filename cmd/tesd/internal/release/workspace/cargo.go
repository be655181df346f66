package workspace

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version/ranges"
)

// cargo reads Cargo.toml.
type cargo struct{}

func (cargo) String() string { return Cargo }

func (cargo) spell(_ *member, v string) (string, error) {
	if parsed := ranges.Cargo.Parse(v); parsed.String() != v {
		return "", errors.New("a crate needs a strict SemVer version")
	}
	return v, nil
}

func (c cargo) load(l *loader) {
	seen := make(map[string]bool)
	for _, dir := range l.tree.dirs["Cargo.toml"] {
		outside := l.isOutside(dir)
		isNeeded := !outside || l.wantsBelow(dir) // a wanted crate may inherit from a workspace that is outside
		if seen[dir] || !isNeeded {
			continue
		}
		if root := l.parse(path.Join(dir, "Cargo.toml"), !outside); root.Get("package", "workspace") == nil {
			c.loadWorkspace(l, dir, root, seen, outside)
		}
	}
	for _, dir := range l.tree.dirs["Cargo.toml"] {
		if !seen[dir] {
			c.loadWorkspace(l, dir, l.parse(path.Join(dir, "Cargo.toml"), false), seen, true)
		}
	}
}

// loadWorkspace adds the crate or workspace at top with its members, which include the path
// dependencies below it.
//
//	[workspace]
//	members = ["crates/*"]
//	exclude = ["crates/old"]
func (c cargo) loadWorkspace(l *loader, top string, root *manifest.Value, seen map[string]bool, outside bool) {
	if root == nil {
		return
	}
	workspace := root.Get("workspace")
	excluded := func(dir string) bool {
		return slices.ContainsFunc(workspace.All("exclude"), func(v *manifest.Value) bool { return within(dir, path.Join(top, v.Text)) })
	}
	dirs := []string{top}
	for _, pattern := range workspace.All("members") {
		var found []string
		if outside {
			found = l.tree.match(top, pattern.Text, "Cargo.toml")
		} else {
			found = l.expand(top, pattern, "Cargo.toml")
		}
		dirs = append(dirs, slices.DeleteFunc(found, func(dir string) bool { return isGlob(pattern.Text) && excluded(dir) })...)
	}
	settings := l.add(top, top, root.File, nil)
	for _, table := range append([]*manifest.Value{workspace.Get("dependencies")}, root.All("patch")...) {
		for _, v := range table.All() {
			c.require(settings, v, root, &Dependency{Kind: Dev})
		}
	}
	for i := 0; i < len(dirs); i++ {
		dir := dirs[i]
		if seen[dir] {
			continue
		}
		content := l.parse(path.Join(dir, "Cargo.toml"), !outside)
		seen[dir], l.covered[dir] = true, true
		if content == nil {
			continue
		}
		owner, ownerDir := root, top
		if workspace == nil || content.Get("workspace") != nil {
			owner, ownerDir = content, dir
		}
		m := c.add(l, dir, ownerDir, content, owner)
		strayDependency := workspace == nil && dir != top && auxiliary(dir)
		m.outside = (outside || strayDependency) && !l.wanted[dir]
		for _, d := range m.requires {
			if d.linked && within(d.dir, top) && !excluded(d.dir) && l.tree.has(d.dir, "Cargo.toml") {
				dirs = append(dirs, d.dir)
			}
		}
	}
}

// add adds the crate whose Cargo.toml is content. root is the manifest of its workspace.
//
//	[package]
//	version.workspace = true # inherited from [workspace.package] in root
//	[target.'cfg(unix)'.dependencies] # read like [dependencies]
func (c cargo) add(l *loader, dir, top string, content, root *manifest.Value) *member {
	field := func(name string) *manifest.Value {
		if content.Str("package", name, "workspace") == "true" {
			return root.Get("workspace", "package", name)
		}
		return content.Get("package", name)
	}
	m := l.add(dir, top, content.File, field("name"))
	m.setVersion(field("version"))
	m.private = m.version == "" || namesNoRegistry(field("publish"))
	for _, v := range content.All("package") {
		if v.Str("workspace") == "true" && v.Key.Text != "version" {
			m.inherits = append(m.inherits, declaration{root.File.Path, []string{"workspace", "package", v.Key.Text}})
		}
	}
	for _, target := range append([]*manifest.Value{content}, content.All("target")...) {
		for _, table := range target.All() {
			kind, build := Runtime, false
			switch strings.ReplaceAll(table.Key.Text, "_", "-") {
			case "dev-dependencies":
				kind = Dev
			case "build-dependencies":
				build = true
			case "dependencies":
			default:
				continue
			}
			for _, v := range table.All() {
				c.require(m, v, root, &Dependency{Kind: kind, build: build})
			}
		}
	}
	return m
}

// namesNoRegistry reports whether the field "publish" of a crate is false, or an empty list.
func namesNoRegistry(publish *manifest.Value) bool {
	return publish != nil && publish.Text != "true" && len(publish.All()) == 0
}

// require fills in d from v, an entry of a dependency table, and adds d to m.
//
//	a = { path = "../a", version = "1.2" } # local
//	a = { path = "../a" }                  # counts as the exact version, like workspace:* in npm
//	b = { workspace = true }               # declared in [workspace.dependencies] of root
//	c = "1.2"                              # local only if [patch.crates-io] gives c a path
func (cargo) require(m *member, v, root *manifest.Value, d *Dependency) {
	from := m.dir
	if v.Str("workspace") == "true" {
		m.inherits = append(m.inherits, declaration{root.File.Path, []string{"workspace", "dependencies", v.Key.Text}})
		if v, from = root.Get("workspace", "dependencies", v.Key.Text), m.root; v == nil {
			return
		}
	}
	d.syntax, d.name = ranges.Cargo, cmp.Or(v.Str("package"), v.Key.Text)
	d.key = v.Key.Text
	d.at = cmp.Or(v.Get("version"), v).Span
	d.Range = d.at.Text
	if v.Get("registry") == nil && v.Get("registry-index") == nil {
		d.sources = []*manifest.Value{v}
	}
	source := cmp.Or(v.Str("git"), v.Str("registry"), "crates-io")
	if dir := v.Get("path"); dir != nil {
		d.dir, d.linked = path.Join(from, dir.Text), true
		if d.Range == "" && d.Kind != Dev {
			d.implicit, d.Range = true, "="
		}
	} else if dir := root.Get("patch", source, d.name, "path"); dir != nil {
		d.dir = path.Join(m.root, dir.Text)
	} else {
		d.Range = cmp.Or(d.Range, v.Str("git"))
		m.declared = append(m.declared, d)
		return
	}
	m.requires = append(m.requires, d)
}

// updateLock updates the versions of local crates in Cargo.lock. Their entries have no source:
//
//	[[package]]
//	name = "cli"
//	version = "1.0.0"
//	dependencies = ["log", "parser 1.2.0"]
func (c cargo) updateLock(e *editor, root string, _ []*member) {
	lock := e.lockFile(root, "Cargo.lock")
	for _, entry := range slices.Concat(lock.All("package"), lock.All("patch", "unused")) {
		local := e.find(c, root, entry.Str("name"))
		if entry.Get("source") == nil {
			e.copyVersion(entry, local)
		} else if e.moved[local] != "" && entry.Str("version") == local.version && hasLocalCrate(lock, local) {
			e.needsCommand(root, "Cargo.lock", "also has "+local.name+" "+local.version+" from a registry, so Cargo will reorder the file")
		}
		// An ambiguous name is followed by the version and, if that is not enough, by a remote source.
		for _, v := range entry.All("dependencies") {
			name, version, _ := strings.Cut(v.Text, " ")
			if m := e.find(c, root, name); e.moved[m] != "" && version == m.version && hasLocalCrate(lock, m) {
				e.replace(v.Span, name+" "+e.moved[m], cmp.Or(m.pkg, e.follows[m]))
			}
		}
	}
}

// cyclicDevRanges finds each public crate A with a development dependency on a crate B that needs A, where both get new
// versions. It maps A's range for B to A. Cargo resolves that range in the registry when it publishes A, before the new
// B can be there.
func (e *editor) cyclicDevRanges() map[manifest.Span]*member {
	cyclic := make(map[manifest.Span]*member)
	for _, m := range e.members {
		if m.ecosystem != (cargo{}) || m.private || e.moved[m] == "" {
			continue
		}
		for _, d := range m.requires {
			if d.Kind == Dev && d.Range != "" && e.moved[d.to] != "" && d.to.needs(m, make(map[*member]bool)) {
				cyclic[d.at] = m
			}
		}
	}
	return cyclic
}

// needs reports whether m depends on target, directly or through others, and not only for development.
func (m *member) needs(target *member, seen map[*member]bool) bool {
	seen[m] = true
	return m == target || slices.ContainsFunc(m.requires, func(d *Dependency) bool {
		return d.Kind != Dev && !seen[d.to] && d.to.needs(target, seen)
	})
}

// warnOfCycles reports the results of [editor.cyclicDevRanges] that had to move.
func (e *editor) warnOfCycles(cyclic map[manifest.Span]*member) {
	for at, m := range cyclic {
		if e.texts[at] != "" {
			warning := at.Errorf("Cargo cannot publish %s, because this development dependency needs a version that comes after it; "+
				"give the dependency only a path", m.name)
			e.result.Warnings = append(e.result.Warnings, warning.Error())
		}
	}
	slices.Sort(e.result.Warnings)
}

// moveDocURL updates the version in the documentation link and the html_root_url of a crate.
//
//	#![doc(html_root_url = "https://example.com/parser/1.2.0")]
func (e *editor) moveDocURL(m *member) {
	if v := search(m.at.File, `\bdocumentation *= *"[^"]*/(\d[^"/]*)[/"]`); v != nil && v.Str() == m.version {
		e.replace(v.Span, e.moved[m], m.pkg)
	}
	f, _ := e.dir.Read(path.Join(m.dir, "src/lib.rs")) // a program has none
	if v := search(f, `\bhtml_root_url *= *"[^"]*/(\d[^"/]*)/?"`); v.Str() == m.version && v != nil {
		e.replace(v.Span, e.moved[m], m.pkg)
		e.writeFirst(f, m)
	}
}

func hasLocalCrate(lock *manifest.Value, m *member) bool {
	return slices.ContainsFunc(lock.All("package"), func(entry *manifest.Value) bool {
		return entry.Str("name") == m.name && entry.Get("source") == nil
	})
}
