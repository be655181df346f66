package git

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Visit checks out a commit on a detached HEAD. The function back returns to the branch or the commit of before. The
// submodules that are checked out follow both moves.
func (r *Repo) Visit(ctx context.Context, commit string) (back func() error, err error) {
	origin := []string{"--no-guess", ""}
	if origin[1], err = r.run(ctx, "", "branch", "--show-current"); err == nil && origin[1] == "" {
		origin[0] = "--detach"
		origin[1], err = r.run(ctx, "", "rev-parse", "HEAD")
	}
	if err != nil {
		return nil, err
	}
	changes, err := r.Status(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := r.run(ctx, "", "switch", "--quiet", "--recurse-submodules", "--detach", commit); err != nil {
		if len(changes) == 0 { // git stops halfway if the clone lacks a submodule of that commit
			err = errors.Join(err, r.discardAll(context.WithoutCancel(ctx)))
		}
		return nil, fmt.Errorf("checking out commit %.7s with its submodules: %w", commit, err)
	}
	return func() error {
		_, err := r.run(context.WithoutCancel(ctx), "", "switch", "--quiet", "--recurse-submodules", origin[0], origin[1])
		return err
	}, nil
}

// discardAll makes the work tree match HEAD again, except for the files that git ignores.
func (r *Repo) discardAll(ctx context.Context) error {
	// The tracked files come first, because they say which of the others are ignored.
	if _, err := r.run(ctx, "", "restore", "--source=HEAD", "--staged", "--worktree", "--", ":/"); err != nil {
		return err
	}
	changes, err := r.Status(ctx)
	if err != nil {
		return err
	}
	return r.Discard(ctx, changes)
}

// A Change is a path in which the index or the work tree differs from HEAD.
type Change struct {
	Path      string
	Untracked bool
}

// Status returns the uncommitted changes, without ignored files. Git lists them as " M changed.go"
// or "?? untracked.go".
func (r *Repo) Status(ctx context.Context) (changes []Change, err error) {
	err = r.records(ctx, "", []string{"status", "--porcelain", "-z", "--no-renames", "--untracked-files=all"}, func(record string) {
		changes = append(changes, Change{Path: record[3:], Untracked: record[0] == '?'})
	})
	return changes, err
}

// Discard makes the changed paths match HEAD again.
func (r *Repo) Discard(ctx context.Context, changes []Change) error {
	var tracked strings.Builder
	for _, c := range changes {
		if !c.Untracked {
			tracked.WriteString(":(literal)" + c.Path + "\x00")
		} else if err := os.Remove(filepath.Join(r.Root, c.Path)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	if tracked.Len() == 0 {
		return nil
	}
	_, err := r.run(ctx, tracked.String(), "restore", "--source=HEAD", "--staged", "--worktree", "--pathspec-from-file=-", "--pathspec-file-nul")
	return err
}

// MoveTo moves HEAD and the work tree to a commit. It fails rather than overwrite an uncommitted change.
func (r *Repo) MoveTo(ctx context.Context, commit string) error {
	if _, err := r.run(ctx, "", "update-index", "-q", "--refresh"); err != nil { // or a file that was only touched counts as changed
		return err
	}
	_, err := r.run(ctx, "", "reset", "--quiet", "--keep", commit, "--")
	return err
}

// Position returns a text that changes whenever HEAD gets another commit or another branch.
func (r *Repo) Position(ctx context.Context) (string, error) {
	return r.run(ctx, "", "rev-parse", "HEAD", "--symbolic-full-name", "HEAD")
}

// Tracked returns the files in the index, as git spells them.
func (r *Repo) Tracked(ctx context.Context) (names []string, err error) {
	err = r.records(ctx, "", []string{"ls-files", "-z"}, func(name string) { names = append(names, name) })
	return names, err
}

// Hidden returns the files of HEAD that a sparse checkout leaves out, which git lists as "S PATH".
func (r *Repo) Hidden(ctx context.Context) (names []string, err error) {
	if _, err := os.Stat(filepath.Join(r.GitDir, "info", "sparse-checkout")); err != nil {
		return nil, nil
	}
	err = r.records(ctx, "", []string{"ls-files", "-z", "-t"}, func(record string) {
		if name, skipped := strings.CutPrefix(record, "S "); skipped {
			names = append(names, name)
		}
	})
	return names, err
}

// Submodules returns the paths of the submodules, whether or not they are checked out. Git lists
// each as "160000 COMMIT 0\tPATH".
func (r *Repo) Submodules(ctx context.Context) (paths []string, err error) {
	const submoduleMode = "160000 "
	err = r.records(ctx, "", []string{"ls-files", "-z", "--stage"}, func(record string) {
		if strings.HasPrefix(record, submoduleMode) {
			_, path, _ := strings.Cut(record, "\t")
			paths = append(paths, path)
		}
	})
	return paths, err
}

// SubmoduleFiles returns the files of the commit that HEAD has for a submodule, or nil if they
// cannot be read. It borrows only the objects of the submodule, because the settings of a
// repository that belongs to another user could run programs.
func (r *Repo) SubmoduleFiles(ctx context.Context, submodule string) (names []string) {
	gitDir, err := r.run(ctx, "", "rev-parse", "--resolve-git-dir", filepath.Join(r.Root, submodule, ".git"))
	if err != nil {
		return nil
	}
	borrowing := r.with("GIT_ALTERNATE_OBJECT_DIRECTORIES=" + filepath.Join(gitDir, "objects"))
	args := []string{"ls-tree", "-r", "-z", "--name-only", "HEAD:" + submodule}
	if borrowing.records(ctx, "", args, func(name string) { names = append(names, name) }) != nil {
		return nil
	}
	return names
}

// Ignored returns the untracked files that git ignores. A folder that has no other files stands for all of them.
func (r *Repo) Ignored(ctx context.Context) (map[string]bool, error) {
	paths := make(map[string]bool)
	err := r.records(ctx, "", []string{"ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory"}, func(record string) {
		paths[strings.TrimSuffix(record, "/")] = true
	})
	return paths, err
}

// GrepLines returns each line of the files in the index that has a text, and some lines after it.
func (r *Repo) GrepLines(ctx context.Context, text string, linesAfter int) (string, error) {
	lines, err := r.run(ctx, "", "grep", "--cached", "--no-recurse-submodules", "--text", "-h", "--no-line-number", "--no-column", "--no-color",
		"--after-context="+strconv.Itoa(linesAfter), "--fixed-strings", "-e", text)
	if exitedWith(err, 1) {
		return "", nil
	}
	return lines, err
}

// Untracked returns the files that git neither tracks nor ignores.
func (r *Repo) Untracked(ctx context.Context) (names []string, err error) {
	err = r.records(ctx, "", []string{"ls-files", "-z", "--others", "--exclude-standard"}, func(name string) { names = append(names, name) })
	return names, err
}
