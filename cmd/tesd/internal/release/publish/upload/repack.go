package upload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/internal/text/phrase"
)

// A repacker is a [manager] that cannot upload an archive, and so packs the work tree again.
type repacker interface {
	// listAgain returns the files that it would pack now.
	listAgain(ctx context.Context) ([]string, error)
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
		if err := checkNoNewFiles(ctx, a.manager.(repacker), a.inspected); err != nil {
			errs = append(errs, fmt.Errorf("cannot upload %s: %w", a.pkg, err))
		}
	}
	b.untracked = now
	return errors.Join(errs...)
}

// listUntracked returns the files and folders that git does not track, sorted. Only a [repacker]
// needs them, so it returns nil without one.
func (b *Batch) listUntracked(ctx context.Context) ([]string, error) {
	if len(b.repackers()) == 0 {
		return nil, nil
	}
	tree := b.checkout.newWorkTree()
	if err := tree.add(ctx, "."); err != nil {
		return nil, err
	}
	names, err := tree.repos[0].Untracked(ctx)
	return distinct(slices.AppendSeq(names, maps.Keys(tree.ignored))), err
}

// checkNoNewFiles returns an error if a package manager would pack more than the inspected files.
func checkNoNewFiles(ctx context.Context, m repacker, inspected []string) error {
	names, err := m.listAgain(ctx)
	added := slices.DeleteFunc(names, func(name string) bool { return slices.Contains(inspected, name) })
	if err != nil || len(added) == 0 {
		return err
	}
	return fmt.Errorf("the package has gained these files since tesd inspected it: %s. "+
		"Delete them, and run the command again. If one of your scripts writes them, let it use another folder", phrase.List(added))
}
