package workspace

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// A ChangesetFolder is the .changeset folder of a checkout.
type ChangesetFolder struct {
	Dir    string // empty if the checkout has none
	Config []byte // its config.json; nil if it has none

	Others []string // further such folders, which do not count
}

// ChangesetFolder returns the .changeset folder in the root, or else in a top-level folder or a workspace that has
// packages.
func (w *Workspace) ChangesetFolder() (ChangesetFolder, error) {
	dirs := []string{"."}
	for _, p := range w.Packages {
		top, _, _ := strings.Cut(p.Dir, "/")
		dirs = append(dirs, top)
		for _, m := range p.members {
			if m.root != "" && !auxiliary(m.root) {
				dirs = append(dirs, m.root)
			}
		}
	}
	var found []string
	for _, dir := range parentsFirst(dirs) {
		name := path.Join(dir, ".changeset")
		_, info, err := w.dir.Resolve(name)
		if err == nil && info.IsDir() && !w.isLeftover(name) {
			found = append(found, name)
		} else if err != nil && !errors.Is(err, fs.ErrNotExist) && found == nil {
			return ChangesetFolder{}, fmt.Errorf("%s: %w", name, err)
		}
	}
	if found == nil {
		return ChangesetFolder{}, nil
	}
	folder := ChangesetFolder{Dir: found[0]}
	if len(found) > 1 {
		folder.Others = found[1:]
	}
	f, err := w.dir.Read(folder.Dir + "/config.json")
	if errors.Is(err, fs.ErrNotExist) {
		return folder, nil
	} else if err != nil {
		return folder, fmt.Errorf("%s/config.json: %w", folder.Dir, err)
	}
	folder.Config = f.Raw
	return folder, nil
}

// These find the major version of Changesets and that of its settings, which is one higher:
//
//	"@changesets/cli": "^3.0.0"
//	"$schema": "https://cdn.example/@changesets/config@4.1.0/schema.json"
var (
	changesetsRange  = lazyregexp.New(`@changesets/cli["']?\s*:\s*["']?[\^~>= ]*(\d+)`)
	changesetsSchema = lazyregexp.New(`@changesets/config@(\d+)`)
)

// UsesChangesets3 reports whether a folder belongs to Changesets 3 or later. The range in the
// manifest or in a catalog decides. Without one, the schema does, which an upgrade leaves as it was.
func (w *Workspace) UsesChangesets3(folder ChangesetFolder) bool {
	if folder.Dir == "" {
		return false
	}
	for _, name := range []string{"package.json", "pnpm-workspace.yaml", ".yarnrc.yml"} {
		if f := w.Read(path.Join(path.Dir(folder.Dir), name)); f != nil {
			if major := firstNumber(changesetsRange, f.Text); major > 0 {
				return major >= 3
			}
		}
	}
	return firstNumber(changesetsSchema, string(folder.Config)) >= 4
}

// firstNumber returns the number in the first group of a match, or 0.
func firstNumber(pattern lazyregexp.Regexp, text string) int {
	match := pattern.FindStringSubmatch(text)
	if match == nil {
		return 0
	}
	n, _ := strconv.Atoi(match[1]) // the highest int if it is out of range
	return n
}

// WouldIgnore reports whether git would ignore a new file with this name. It runs git to find out.
func (w *Workspace) WouldIgnore(name string) bool { return w.tree.hasIgnoreRule(name) }

// LeavesOut reports whether "git add" would skip a file, which it does not if it already tracks it.
func (w *Workspace) LeavesOut(name string) bool {
	return w.tree.ignores(name) || w.Read(name) == nil && w.WouldIgnore(name)
}

// isLeftover reports whether a .changeset folder only exists because of ignored files such as
// .DS_Store, which keep git from removing it.
func (w *Workspace) isLeftover(dir string) bool {
	if !w.tree.ignores(dir) {
		return false
	}
	entries, err := w.dir.ReadDir(dir)
	isInUse := func(e fs.DirEntry) bool { return e.Name() == "config.json" || path.Ext(e.Name()) == ".md" }
	return err == nil && !slices.ContainsFunc(entries, isInUse)
}
