package scan

import (
	"path"
	"slices"

	"deps.dev/util/semver"
)

// npm reads the workspaces of npm, pnpm and Yarn, and single packages.
func (s *scanner) npm() {
	tops := s.tops("package.json", "")
	for i := 0; i < len(tops); i++ {
		top := tops[i]
		root := s.read(path.Join(top, "package.json"), (*manifest).readJSON)
		if root == nil {
			continue
		}
		patterns, in := root.top.get("workspaces"), root
		if inner := patterns.get("packages"); inner != nil { // the form of Yarn
			patterns = inner
		}
		if slices.Contains(s.folders["pnpm-workspace.yaml"], top) {
			if in = s.read(path.Join(top, "pnpm-workspace.yaml"), (*manifest).readYAML); in == nil {
				continue
			}
			patterns = in.top.get("packages")
		}
		if patterns == nil && root.top.get("version") == nil { // it may be only for tools
			s.note(root, 0, "it has no version, so it is left out")
			tops = append(tops, s.tops("package.json", top)...)
			continue
		}
		members := s.members(top, "package.json", patterns.all(), in, func(string) bool { return false })
		private := root.top.get("private").isTrue()
		switch {
		case patterns != nil && private:
			s.note(root, 0, "the root of the workspace is private, so it is left out")
		case patterns != nil && root.top.get("version") == nil:
			s.note(root, 0, "the root of the workspace has no version, so it is left out")
		default:
			s.addNPM(root, private)
		}
		for _, dir := range members {
			if m := s.read(path.Join(dir, "package.json"), (*manifest).readJSON); m != nil {
				s.addNPM(m, m.top.get("private").isTrue())
			}
		}
	}
}

func (s *scanner) addNPM(m *manifest, private bool) {
	name, version := m.top.get("name"), m.top.get("version")
	p := &pkg{id: name.str(), system: semver.NPM, version: version.str()}
	if version != nil {
		p.at = m.whole(version)
	}
	for _, field := range []string{"dependencies", "devDependencies", "peerDependencies", "optionalDependencies"} {
		for _, v := range m.top.get(field).all() {
			p.needs = append(p.needs, need{name: v.name, text: v.text, dev: field == "devDependencies", at: m.whole(v)})
		}
	}
	s.add(p, m, name, private)
}
