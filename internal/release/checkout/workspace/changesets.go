package workspace

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
)

// A ChangesetFolder is the .changeset folder of a checkout.
type ChangesetFolder struct {
	Dir    string // empty if the checkout has none
	Config []byte // its config.json; nil if it has none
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
	for _, dir := range parentsFirst(dirs) {
		folder := ChangesetFolder{Dir: path.Join(dir, ".changeset")}
		_, info, err := w.dir.Resolve(folder.Dir)
		if errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
			continue
		} else if err != nil {
			return folder, fmt.Errorf("%s: %w", folder.Dir, err)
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
	return ChangesetFolder{}, nil
}
