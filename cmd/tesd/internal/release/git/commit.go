package git

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// CheckWritable returns an error if git would refuse to commit or to tag.
func (r *Repo) CheckWritable(ctx context.Context) error {
	for _, role := range []string{"GIT_AUTHOR_IDENT", "GIT_COMMITTER_IDENT"} {
		if _, err := r.run(ctx, "", "var", role); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			cause := err.Error()[strings.LastIndexByte(err.Error(), '\n')+1:] // without the long advice of git
			return fmt.Errorf(`git has no identity to commit and tag with; run "git config user.name NAME" and "git config user.email ADDRESS"`+"\n%s", cause)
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

// At returns the repository with a fixed date for new commits and tags, which makes their ids reproducible.
func (r *Repo) At(t time.Time) *Repo {
	date := fmt.Sprintf("@%d +0000", t.Unix())
	return r.with("GIT_AUTHOR_DATE="+date, "GIT_COMMITTER_DATE="+date)
}

// committing returns the repository for "git commit".
func (r *Repo) committing() *Repo {
	return r.withHooks("pre-commit", "prepare-commit-msg", "commit-msg", "post-commit", "post-rewrite")
}

// CommitAll commits the whole work tree and returns the new commit. Hooks run as usual. If a hook changes files and
// fails, as formatters do, CommitAll tries once more with those changes.
func (r *Repo) CommitAll(ctx context.Context, message string) (string, error) {
	commit := func() error {
		// core.safecrlf would refuse a new changelog for its line ends, which git may convert without harm.
		if _, err := r.run(ctx, "", "-c", "core.safecrlf=false", "add", "--all"); err != nil {
			return err
		}
		_, err := r.committing().run(ctx, message, "commit", "--quiet", "--allow-empty", "--cleanup=whitespace", "--file=-")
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

// Track stages a new file, even if git ignores it. A mere intent to add it would break "git stash".
func (r *Repo) Track(ctx context.Context, name string) error {
	_, err := r.run(ctx, "", "-c", "core.safecrlf=false", "add", "--force", "--", ":(literal)"+name)
	return err
}

// CommitNothing makes a commit with the tree of HEAD, whatever the work tree and the index have, and returns it.
func (r *Repo) CommitNothing(ctx context.Context, message string) (string, error) {
	if _, err := r.committing().run(ctx, message, "commit", "--quiet", "--only", "--allow-empty", "--cleanup=whitespace", "--file=-"); err != nil {
		return "", err
	}
	return r.run(ctx, "", "rev-parse", "HEAD")
}

// Reword replaces the message of HEAD, without running the hooks again, and returns the new commit.
func (r *Repo) Reword(ctx context.Context, message string) (string, error) {
	if _, err := r.committing().run(ctx, message, "commit", "--quiet", "--amend", "--allow-empty", "--no-verify", "--cleanup=whitespace", "--file=-"); err != nil {
		return "", err
	}
	return r.run(ctx, "", "rev-parse", "HEAD")
}
