package workspace

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/internal/version/ranges"
)

// updateLock copies the new versions and ranges to the lock files of npm, Bun, pnpm and Yarn.
func (npm) updateLock(e *editor, root string, members []*member) {
	for _, base := range []string{"package-lock.json", "npm-shrinkwrap.json"} {
		lock := e.lockFile(root, base)
		e.updateCopies(lock.Get("packages"), root)
		if e.leavesInstalledRange(lock, root) {
			e.needsCommand(root, base, "is out of date")
		}
		for _, m := range members {
			if m.dir == root {
				e.copyVersion(lock, m)
			}
			for _, d := range m.requires { // lockfileVersion 2
				e.copyRange(lock.Get("dependencies", m.name, "requires", d.key), d)
			}
		}
	}
	bun := e.lockFile(root, "bun.lock")
	e.updateCopies(bun.Get("workspaces"), root)
	e.staleLock(root, "bun.lockb", members)
	if !slices.ContainsFunc(members, e.hasMovedRange) {
		return // the other lock files do not have the versions of members
	}
	e.updatePNPMLocks(root, members)
	for _, m := range members {
		for _, d := range e.movedRanges(m) {
			if catalog, ok := strings.CutPrefix(d.field, catalogField); ok {
				e.copyRange(cmp.Or(bun.Get("catalogs", catalog), bun.Get("catalog")).Get(d.key), d)
			} else if d.field == overridesField {
				e.copyRange(bun.Get("overrides", d.key), d)
			}
		}
	}
	// The lock file of Yarn 1 is not YAML, and omits the members.
	if f, err := e.dir.Read(path.Join(root, "yarn.lock")); err == nil && strings.Contains(f.Text, "\n__metadata:") {
		e.updateYarnLock(e.lockFile(root, "yarn.lock"), members)
	}
}

// updateCopies updates the manifests that package-lock.json and bun.lock repeat by directory:
//
//	"libs/ui": {"version": "2.0.0", "dependencies": {"core": "^1.2.0"}}
func (e *editor) updateCopies(copies *manifest.Value, root string) {
	for _, entry := range copies.All() {
		if m := e.index[memberKey{ecosystem: npm{}, dir: path.Join(root, entry.Key.Text)}]; m != nil {
			e.copyVersion(entry, m)
			for _, d := range m.requires {
				e.copyRange(entry.Get(d.field, d.key), d)
			}
		}
	}
}

// leavesInstalledRange reports whether package-lock.json links a third-party package to a member
// whose new version that package does not accept. Here, plugin would reject core 2.0.0:
//
//	"node_modules/core": {"resolved": "libs/core", "link": true},
//	"node_modules/plugin": {"peerDependencies": {"core": "^1.0.0"}}
func (e *editor) leavesInstalledRange(lock *manifest.Value, root string) bool {
	packages := lock.Get("packages")
	for _, entry := range packages.All() {
		if !strings.Contains(entry.Key.Text, "node_modules/") {
			continue
		}
		for _, v := range slices.Concat(entry.All("dependencies"), entry.All("peerDependencies")) {
			m := e.find(npm{}, root, v.Key.Text)
			if e.moved[m] == "" {
				continue
			}
			linked := packages.Str("node_modules/"+m.name, "link") == "true" && packages.Get(entry.Key.Text+"/node_modules/"+m.name) == nil
			if linked && ranges.NPM.Accepts(v.Text, m.version) && !ranges.NPM.Accepts(v.Text, e.moved[m]) {
				return true
			}
		}
	}
	return false
}

// copyRange updates v, a value in a lock file, if it repeats the range of d and that range has
// changed. Yarn's prefix stays, so "npm:^1.2.0" may become "npm:^2.0.0".
func (e *editor) copyRange(v *manifest.Value, d *Dependency) {
	if text := e.texts[d.at]; text != "" && v != nil && strings.TrimPrefix(v.Text, "npm:") == d.at.Text {
		e.replace(v.Span, strings.TrimSuffix(v.Text, d.at.Text)+text, d.On)
		e.before[d.at.File] = append(e.before[d.at.File], v.File)
	}
}

// updateYarnLock updates the entries of members in the yarn.lock of Yarn 2 or later. The key of an
// entry lists all descriptors (name@range) that resolve to it:
//
//	"ui@npm:^2.0.0, ui@workspace:libs/ui":
//	  resolution: "ui@workspace:libs/ui"
//	  dependencies:
//	    core: "npm:^1.2.0"
func (e *editor) updateYarnLock(lock *manifest.Value, members []*member) {
	descriptor := func(name, text string) string {
		if strings.Contains(text, ":") {
			return name + "@" + text
		}
		return name + "@npm:" + text
	}
	entries := make(map[string]*manifest.Value)
	for _, entry := range lock.All() {
		if _, dir, ok := strings.Cut(entry.Str("resolution"), "@workspace:"); ok {
			entries[path.Join(members[0].root, dir)] = entry
		}
	}
	successors := make(map[string][]string)
	for _, m := range members {
		for _, d := range e.movedRanges(m) {
			if d.Kind == Peer {
				e.copyRange(entries[m.dir].Get("peerDependencies", d.key), d)
				continue
			}
			e.copyRange(entries[m.dir].Get("dependencies", d.key), d)
			old := descriptor(d.key, d.at.Text)
			successors[old] = append(successors[old], descriptor(d.key, e.texts[d.at]))
			old = d.key + "@" + d.at.Text // before Yarn 4
			successors[old] = append(successors[old], d.key+"@"+e.texts[d.at])
		}
	}
	used := make(map[string]bool)
	for _, entry := range lock.All() {
		for _, v := range entry.All("dependencies") {
			used[v.Key.Text+"@"+cmp.Or(e.texts[v.Span], v.Text)] = true
		}
	}
	for _, m := range members {
		if entry := entries[m.dir]; entry != nil && m.pkg != nil {
			var descriptors []string
			for old := range strings.SplitSeq(entry.Key.Text, ", ") {
				if descriptors = append(descriptors, successors[old]...); successors[old] == nil || used[old] {
					descriptors = append(descriptors, old)
				}
			}
			slices.Sort(descriptors)
			e.replace(entry.Key, strings.Join(slices.Compact(descriptors), ", "), m.pkg)
		}
	}
}
