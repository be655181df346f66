package workspace

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// updateLocks updates the lock files of the workspaces that have or need a package.
func (e *editor) updateLocks() {
	if len(e.texts) == 0 && len(e.moved) == 0 {
		return
	}
	for _, ecosystem := range ecosystems() {
		byRoot := make(map[string][]*member)
		for _, m := range e.members {
			if m.ecosystem == ecosystem && (m.pkg != nil || len(m.requires) > 0 || e.follows[m] != nil) {
				byRoot[m.root] = append(byRoot[m.root], m)
			}
		}
		for _, root := range slices.Sorted(maps.Keys(byRoot)) {
			ecosystem.updateLock(e, root, byRoot[root])
		}
	}
}

// lockFile returns the content of a lock file, or nil if there is none that can be read.
func (e *editor) lockFile(root, base string) *manifest.Value {
	if !e.tree.has(root, base) {
		return nil
	}
	f, err := e.dir.Read(path.Join(root, base))
	if err == nil {
		err = f.Parse()
	}
	if err != nil {
		if !e.tree.excludes(path.Join(root, base)) {
			e.needsCommand(root, base, fmt.Sprintf("is not updated (%v)", err))
		}
		return nil
	}
	return f.Root
}

// staleLock notes that only a command can update a lock file, if that exists and a range of the members has changed.
func (e *editor) staleLock(root, base string, members []*member) {
	if e.tree.has(root, base) && slices.ContainsFunc(members, e.hasMovedRange) {
		e.needsCommand(root, base, "is out of date")
	}
}

// needsCommand notes a problem with the lock file in dir, and the command that solves it.
func (e *editor) needsCommand(dir, base, problem string) {
	command := lockCommand(base)
	if dir != "." {
		command = "cd " + dir + " && " + command
	}
	note := fmt.Sprintf("%s %s; run %q, for example as \"prepare\" in tesd.yaml", path.Join(dir, base), problem, command)
	if !slices.Contains(e.result.Notes, note) {
		e.result.Notes = append(e.result.Notes, note)
	}
}

// lockCommand returns the command that updates a lock file or a vendor folder.
func lockCommand(base string) string {
	return map[string]string{
		"package-lock.json":   "npm install --package-lock-only",
		"npm-shrinkwrap.json": "npm install --package-lock-only",
		pnpmLock:              "pnpm install --lockfile-only",
		"yarn.lock":           "yarn install --mode update-lockfile",
		"bun.lock":            "bun install",
		"bun.lockb":           "bun install",
		"Cargo.lock":          "cargo update --workspace",
		"uv.lock":             "uv lock",
		"poetry.lock":         "poetry lock",
		"pdm.lock":            "pdm lock --update-reuse",
		goVendorList:          "go mod vendor",
		goWorkVendor:          "go work vendor",
	}[base]
}

// copyVersion updates the version in the entry of a lock file, if m has moved. Both can be nil.
func (e *editor) copyVersion(entry *manifest.Value, m *member) {
	if v := entry.Get("version"); v != nil && e.moved[m] != "" && !m.tagsOnly {
		e.replace(v.Span, e.moved[m], cmp.Or(m.pkg, e.follows[m]))
		e.writeFirst(v.File, m)
	}
}

func (e *editor) movedRanges(m *member) []*Dependency {
	return slices.DeleteFunc(slices.Clone(m.requires), func(d *Dependency) bool { return e.texts[d.at] == "" })
}

func (e *editor) hasMovedRange(m *member) bool { return len(e.movedRanges(m)) > 0 }
