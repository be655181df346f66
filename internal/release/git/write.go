package git

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// CheckWritable returns an error if git would refuse to commit or to tag.
func (r *Repo) CheckWritable(ctx context.Context) error {
	for _, role := range []string{"GIT_AUTHOR_IDENT", "GIT_COMMITTER_IDENT"} {
		if _, err := r.run(ctx, "", "var", role); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			return errors.New(`git has no identity to commit and tag with; run "git config user.name NAME" and "git config user.email ADDRESS"`)
		}
	}
	for _, name := range []string{"index.lock", "MERGE_HEAD", "CHERRY_PICK_HEAD", "rebase-merge", "rebase-apply"} {
		if _, err := os.Stat(filepath.Join(r.GitDir, name)); err == nil {
			return fmt.Errorf("another git operation is in progress or was killed: %s exists", filepath.Join(r.GitDir, name))
		}
	}
	if sign, err := r.signsTags(ctx); err != nil || !sign {
		return err
	}
	// Tags come after publishing, and some versions of git leave them unsigned if an SSH key fails.
	if _, err := r.run(ctx, "signing test", "commit-tree", "-S", "HEAD^{tree}"); err != nil {
		return fmt.Errorf("tag.gpgSign is set, but git cannot sign: %w", err)
	}
	return nil
}

func (r *Repo) signsTags(ctx context.Context) (bool, error) {
	out, err := r.run(ctx, "", "config", "--type=bool", "--default=false", "tag.gpgSign")
	return out == "true", err
}

// At returns the repository with a fixed date for new commits and tags, which makes their ids reproducible.
func (r *Repo) At(t time.Time) *Repo {
	date := fmt.Sprintf("@%d +0000", t.Unix())
	return r.with("GIT_AUTHOR_DATE="+date, "GIT_COMMITTER_DATE="+date)
}

// CommitAll commits the whole work tree and returns the new commit. Hooks run as usual. If a hook changes files and
// fails, as formatters do, CommitAll tries once more with those changes.
func (r *Repo) CommitAll(ctx context.Context, message string) (string, error) {
	commit := func() error {
		// core.safecrlf would refuse a new changelog for its line ends, which git may convert without harm.
		if _, err := r.run(ctx, "", "-c", "core.safecrlf=false", "add", "--all"); err != nil {
			return err
		}
		_, err := r.run(ctx, message, "commit", "--quiet", "--allow-empty", "--cleanup=whitespace", "--file=-")
		return err
	}
	err := commit()
	if err != nil {
		if changed, _ := r.run(ctx, "", "diff", "--name-only"); changed != "" {
			err = commit()
		}
	}
	if err != nil {
		return "", err
	}
	return r.run(ctx, "", "rev-parse", "HEAD")
}

// CommitNothing makes a commit with the tree of HEAD, whatever the work tree and the index have, and returns it.
func (r *Repo) CommitNothing(ctx context.Context, message string) (string, error) {
	if _, err := r.run(ctx, message, "commit", "--quiet", "--only", "--allow-empty", "--cleanup=whitespace", "--file=-"); err != nil {
		return "", err
	}
	return r.run(ctx, "", "rev-parse", "HEAD")
}

// Position returns a text that changes whenever HEAD gets another commit or another branch.
func (r *Repo) Position(ctx context.Context) (string, error) {
	return r.run(ctx, "", "rev-parse", "HEAD", "--symbolic-full-name", "HEAD")
}

// MoveTo moves HEAD and the work tree to a commit. It fails rather than overwrite an uncommitted change.
func (r *Repo) MoveTo(ctx context.Context, commit string) error {
	if _, err := r.run(ctx, "", "update-index", "-q", "--refresh"); err != nil { // or a file that was only touched counts as changed
		return err
	}
	_, err := r.run(ctx, "", "reset", "--quiet", "--keep", commit, "--")
	return err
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

// CreateTags creates annotated tags of a commit from their messages by name. It never moves a tag: one that names another
// commit is an error. Signed tags (tag.gpgSign) take one process each.
func (r *Repo) CreateTags(ctx context.Context, commit string, messages map[string]string) error {
	existing, err := r.Tags(ctx)
	if err != nil {
		return err
	}
	tagger, err := r.run(ctx, "", "var", "GIT_COMMITTER_IDENT")
	if err != nil {
		return err
	}
	sign, err := r.signsTags(ctx)
	if err != nil {
		return err
	}
	var (
		script strings.Builder
		errs   []error
	)
	for _, name := range slices.Sorted(maps.Keys(messages)) {
		switch tag, exists := existing[name]; {
		case strings.ContainsAny(name, " \n"), strings.HasPrefix(name, "-"): // git refuses other invalid names itself
			errs = append(errs, fmt.Errorf("%q is not a valid name for a tag", name))
		case exists && tag.Commit != commit:
			errs = append(errs, fmt.Errorf("tag %s already names commit %.12s", name, tag.Commit))
		case exists:
		case sign:
			_, err := r.run(ctx, messages[name], "tag", "--sign", "--cleanup=verbatim", "--file=-", name, commit)
			errs = append(errs, err)
		default:
			fmt.Fprintf(&script, "tag %s\nfrom %s\ntagger %s\ndata %d\n%s\n", name, commit, tagger, len(messages[name]), messages[name])
		}
	}
	_, err = r.run(ctx, script.String(), "fast-import", "--quiet")
	return errors.Join(append(errs, err)...)
}
