package git

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// OnBranch returns the repository with a name for the branch of a detached HEAD.
func (r Repo) OnBranch(name string) *Repo {
	r.detachedFrom = name
	return &r
}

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

// Reword replaces the message of HEAD, without running the hooks again, and returns the new commit.
func (r *Repo) Reword(ctx context.Context, message string) (string, error) {
	if _, err := r.run(ctx, message, "commit", "--quiet", "--amend", "--allow-empty", "--no-verify", "--cleanup=whitespace", "--file=-"); err != nil {
		return "", err
	}
	return r.run(ctx, "", "rev-parse", "HEAD")
}

// ReplaceBranch sets a branch of the remote to a commit, unless the branch is no longer at old. For a new branch, old is
// empty. If commit contains old, this is an ordinary fast-forward.
func (r *Repo) ReplaceBranch(ctx context.Context, branch, old, commit string) error {
	ref := "refs/heads/" + branch
	return r.push(ctx, "--force-with-lease="+ref+":"+old, commit+":"+ref)
}

// A TagMessage is the message of an annotated tag, without its signature.
type TagMessage struct{ Subject, Body string }

// TagMessages returns the messages of the annotated tags of a commit, by name.
func (r *Repo) TagMessages(ctx context.Context, commit string) (map[string]TagMessage, error) {
	const format = "--format=%(objecttype) %(refname:strip=2) %(contents:subject)%0a%(contents:body)%00"
	messages := make(map[string]TagMessage)
	return messages, r.records(ctx, "", []string{"for-each-ref", format, "--points-at=" + commit, "refs/tags"}, func(record string) {
		header, body, _ := strings.Cut(strings.TrimPrefix(record, "\n"), "\n")
		if fields := strings.SplitN(header, " ", 3); fields[0] == "tag" {
			messages[fields[1]] = TagMessage{fields[2], strings.TrimSpace(body)}
		}
	})
}
