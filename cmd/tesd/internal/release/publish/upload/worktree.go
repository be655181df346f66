package upload

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
)

// A workTree is what git says about the checkout and its submodules. Paths start at the root.
type workTree struct {
	*Checkout
	tracked         map[string]bool
	documents       []string        // the tracked files that match [document]
	ignored         map[string]bool // files and folders
	emptySubmodules []string        // they are not checked out
}

func (c *Checkout) newWorkTree() *workTree {
	return &workTree{Checkout: c, tracked: make(map[string]bool), ignored: make(map[string]bool)}
}

// add reads the repository in a folder, and its submodules at any depth.
func (t *workTree) add(ctx context.Context, dir string) error {
	repo, err := git.Open(ctx, t.path(dir), t.environ)
	if err != nil {
		return err
	}
	ignored, err := repo.Ignored(ctx)
	if err != nil {
		return err
	}
	for name := range ignored {
		t.ignored[path.Join(dir, name)] = true
	}
	tracked, err := repo.Tracked(ctx)
	for _, name := range tracked {
		t.tracked[path.Join(dir, name)] = true
		if document.MatchString(path.Base(name)) {
			t.documents = append(t.documents, path.Join(dir, name))
		}
	}
	if err != nil || !t.has(dir, ".gitmodules") {
		return err
	}
	names, err := repo.Submodules(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		submodule := path.Join(dir, name)
		if entries, _ := os.ReadDir(t.path(submodule)); len(entries) == 0 {
			t.emptySubmodules = append(t.emptySubmodules, submodule)
		} else if t.has(submodule, ".git") {
			err := t.add(ctx, submodule)
			// Git never reads a submodule of another user, or a copy without its repository, as containers often have.
			if errors.Is(err, git.ErrOtherOwner) || errors.Is(err, git.ErrNoRepository) {
				err = t.addUnreadable(submodule, repo.SubmoduleFiles(ctx, name))
			}
			if err != nil {
				return fmt.Errorf("checking the files within %s: %w", submodule, err)
			}
		}
	}
	return nil
}

// addUnreadable counts everything in a submodule as ignored, except for the files of its commit.
func (t *workTree) addUnreadable(submodule string, committed []string) error {
	known := map[string]bool{".": true}
	for _, name := range committed {
		t.tracked[path.Join(submodule, name)] = true
		for _, above := range foldersUp(name) {
			known[above] = true
		}
	}
	return fs.WalkDir(os.DirFS(t.path(submodule)), ".", func(name string, entry fs.DirEntry, err error) error {
		if known[name] {
			return err
		}
		t.ignored[path.Join(submodule, name)] = true
		if entry.IsDir() {
			return fs.SkipDir
		}
		return nil
	})
}
