package upload

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A repacker is a [manager] that cannot upload an archive, and so packs the work tree again.
type repacker interface {
	// listAgain returns the files that it would pack now. Hooks are started with run.
	listAgain(ctx context.Context, run runFunc) ([]string, error)
}

// repackers returns the artifacts that a [repacker] has yet to upload.
func (b *Batch) repackers() []*artifact {
	return slices.DeleteFunc(b.artifacts(), func(a *artifact) bool {
		_, packsAgain := a.manager.(repacker)
		return !packsAgain || a.pkg.IsUploaded()
	})
}

// CheckUnchanged returns an error if a script, such as a test or a hook of git, has left a file
// since [Batch.Pack] that a [repacker] would upload uninspected. It only asks those whose folder
// has gained an untracked file.
func (b *Batch) CheckUnchanged(ctx context.Context) error {
	now, err := b.listUntracked(ctx)
	errs := []error{err}
	for _, a := range b.repackers() {
		isGained := func(name string) bool {
			_, isOld := slices.BinarySearch(b.untracked, name)
			return !isOld && slices.Contains(foldersUp(name), a.Dir)
		}
		if !slices.ContainsFunc(now, isGained) {
			continue
		}
		if err := checkNoNewFiles(ctx, a.manager.(repacker), b.packed.forPackage(a.pkg).run, a.inspected); err != nil {
			errs = append(errs, fmt.Errorf("cannot upload %s: %w", a.pkg, err))
		}
	}
	b.untracked = now
	return errors.Join(errs...)
}

// listUntracked returns the files and folders that git does not track, sorted. It leaves out what is
// in the large folders of package managers, unless they are packed. Without a [repacker], it is nil.
func (b *Batch) listUntracked(ctx context.Context) ([]string, error) {
	if len(b.repackers()) == 0 {
		return nil, nil
	}
	tree := b.checkout.newWorkTree()
	if err := tree.add(ctx, "."); err != nil {
		return nil, err
	}
	names, err := tree.repos[0].Untracked(ctx)
	packedFrom := make(map[string]bool)
	for _, a := range b.repackers() {
		for _, name := range a.inspected {
			packedFrom[topmostIn(tree.ignored, path.Join(a.Dir, name))] = true
		}
	}
	for top := range tree.ignored {
		names = append(names, top)
		if packedFrom[top] || !slices.Contains([]string{"node_modules", ".venv", "target"}, path.Base(top)) {
			below, _ := doublestar.Glob(os.DirFS(tree.path(top)), "**", doublestar.WithNoFollow()) // the pattern is valid
			for _, name := range below {
				names = append(names, path.Join(top, name))
			}
		}
	}
	return distinct(names), err
}

// checkNoNewFiles returns an error if a package manager would pack more than the inspected files.
func checkNoNewFiles(ctx context.Context, m repacker, run runFunc, inspected []string) error {
	names, err := m.listAgain(ctx, run)
	added := slices.DeleteFunc(names, func(name string) bool { return slices.Contains(inspected, name) })
	if err != nil || len(added) == 0 {
		return err
	}
	return fmt.Errorf("the package has gained these files since tesd inspected it: %s. "+
		"Delete them, and run the command again. If one of your scripts writes them, let it use another folder", phrase.List(added))
}
