package scan

import (
	"path"
	"slices"
	"strings"

	"deps.dev/util/semver"
)

// cargo reads Cargo workspaces and single crates.
func (s *scanner) cargo() {
	for _, top := range s.tops("Cargo.toml", "") {
		root := s.read(path.Join(top, "Cargo.toml"), (*manifest).readTOML)
		if root == nil {
			continue
		}
		workspace := root.top.get("workspace")
		excluded := func(dir string) bool {
			return slices.ContainsFunc(workspace.get("exclude").all(), func(v *value) bool { return within(dir, path.Join(top, v.text)) })
		}
		dirs := append([]string{top}, s.members(top, "Cargo.toml", workspace.get("members").all(), root, excluded)...)
		for i := 0; i < len(dirs); i++ { // grows, because what members need by their paths are members, too
			m := root
			if i > 0 {
				m = s.read(path.Join(dirs[i], "Cargo.toml"), (*manifest).readTOML)
			}
			if m == nil {
				continue
			}
			for _, n := range s.addCrate(m, root) {
				dir := path.Join(dirs[i], n)
				if workspace != nil && within(dir, top) && !excluded(dir) && slices.Contains(s.folders["Cargo.toml"], dir) && !slices.Contains(dirs, dir) {
					dirs = append(dirs, dir)
				}
			}
		}
	}
}

// addCrate adds a crate, and returns the paths in its dependencies. What it inherits is in the manifest of the workspace.
func (s *scanner) addCrate(m, root *manifest) (paths []string) {
	p := &pkg{system: semver.Cargo}
	read := func(tables *value) {
		for _, kind := range []string{"dev-dependencies", "dependencies", "build-dependencies"} {
			for _, v := range tables.get(kind).all() {
				n := need{name: v.name, dev: kind == "dev-dependencies"}
				in := m
				if v.get("workspace").isTrue() {
					if v = root.top.get("workspace", "dependencies", v.name); v == nil {
						continue // cargo refuses it
					}
					in = root
				}
				if dir := v.get("path"); dir != nil {
					paths = append(paths, relative(in, root, m, dir.text))
				}
				if renamed := v.get("package"); renamed != nil {
					n.name = renamed.text
				}
				version := v
				if v.kind == '{' {
					version = v.get("version")
				}
				if version != nil { // else it is needed by its path or from git, whatever its version
					n.text, n.at = version.text, in.whole(version)
					n.at.named = v
					p.needs = append(p.needs, n)
				}
			}
		}
	}
	read(m.top)
	for _, target := range m.top.get("target").all() {
		read(target)
	}
	crate := m.top.get("package")
	if crate == nil {
		return paths
	}
	name, version, in := crate.get("name"), crate.get("version"), m
	if version.get("workspace").isTrue() {
		version, in, p.shared = root.top.get("workspace", "package", "version"), root, root.path
	}
	if p.id, p.version = name.str(), version.str(); version != nil {
		p.at = in.whole(version)
	}
	publish := crate.get("publish")
	s.add(p, m, name, version == nil || publish != nil && publish.kind == 'f')
	return paths
}

// relative returns a path in the manifest of the workspace as one from the folder of a member.
func relative(in, root, m *manifest, dir string) string {
	if in == m || in != root {
		return dir
	}
	up := strings.Repeat("../", strings.Count(strings.TrimPrefix(m.path, strings.TrimSuffix(root.path, "Cargo.toml")), "/"))
	return up + dir
}
