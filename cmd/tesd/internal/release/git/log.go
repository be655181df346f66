package git

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Commit is one commit of the history.
type Commit struct {
	ID       string
	Parents  []string
	Time     time.Time // of the committer
	Authored time.Time
	Message  string
}

// Log visits the commits that rev contains, children before their parents, and at most limit of them unless that is
// negative. A branch without commits has none.
func (r *Repo) Log(ctx context.Context, rev string, limit int, visit func(Commit)) error {
	return r.revList(ctx, "", "%B", visit, "--ignore-missing", "--date-order", "-n", strconv.Itoa(limit), rev, "--")
}

// CommitsThatChange returns the commits after base, along the first parents of tip, that change one of the files.
func (r *Repo) CommitsThatChange(ctx context.Context, base, tip string, paths []string) ([]string, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	stdin := base + ".." + tip + "\n--\n" + strings.Join(paths, "\n") + "\n"
	out, err := r.with("GIT_LITERAL_PATHSPECS=1").run(ctx, stdin, "rev-list", "--first-parent", "--stdin")
	return strings.Fields(out), err
}

// revList visits the commits that args select, with messages in the given format. For each commit,
// git prints:
//
//	commit ID PARENT...
//	COMMITTER_TIME AUTHOR_TIME MESSAGE\x00
func (r *Repo) revList(ctx context.Context, stdin, format string, visit func(Commit), args ...string) error {
	args = append([]string{"rev-list", "--parents", "--encoding=UTF-8", "--format=%ct %at " + format + "%x00"}, args...)
	return r.records(ctx, stdin, args, func(record string) {
		header, message, _ := strings.Cut(strings.TrimPrefix(record, "\n"), "\n")
		ids := strings.Fields(strings.Clone(header)) // "commit", the commit, its parents
		committed, message := cutTime(message)
		authored, message := cutTime(message)
		visit(Commit{ID: ids[1], Parents: ids[2:], Time: committed, Authored: authored, Message: message})
	})
}

// cutTime splits a text into the Unix time in its first word and the rest.
func cutTime(text string) (t time.Time, rest string) {
	digits, rest, _ := strings.Cut(text, " ")
	seconds, _ := strconv.ParseInt(digits, 10, 64)
	return time.Unix(seconds, 0), rest
}

// Shallow returns the commits whose parents a shallow clone lacks.
func (r *Repo) Shallow() ([]string, error) {
	text, err := os.ReadFile(r.shallowFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return strings.Fields(string(text)), err
}

// Resolve returns the commit that a name such as origin/main stands for, or "" if there is none.
func (r *Repo) Resolve(ctx context.Context, name string) (string, error) {
	return r.objectID(ctx, name+"^{commit}")
}

// Has reports whether the clone has a commit.
func (r *Repo) Has(ctx context.Context, commit string) (bool, error) {
	id, err := r.Resolve(ctx, commit)
	return id != "", err
}

// objectID returns the id of the object with a name, or "" if git says that there is none.
func (r *Repo) objectID(ctx context.Context, name string) (string, error) {
	id, err := r.run(ctx, "", "rev-parse", "--quiet", "--verify", "--end-of-options", name)
	if exitedWith(err, 1) {
		return "", nil
	}
	return id, err
}

// ErrNoMergeBase means that two commits have no common ancestor in the clone.
var ErrNoMergeBase = errors.New("no common ancestor")

// MergeBases returns the newest common ancestors of HEAD and a commit. Usually there is one.
func (r *Repo) MergeBases(ctx context.Context, commit string) ([]string, error) {
	out, err := r.run(ctx, "", "merge-base", "--all", "--end-of-options", "HEAD", commit)
	if r.meansUnrelated(ctx, err, commit) {
		return nil, ErrNoMergeBase
	}
	return strings.Fields(out), err
}

// Tree returns the tree of a commit, or "" if the clone lacks that commit.
func (r *Repo) Tree(ctx context.Context, commit string) (string, error) {
	return r.objectID(ctx, commit+"^{tree}")
}

// SameTree reports whether two commits have the same files. They do not if the clone lacks either.
func (r *Repo) SameTree(ctx context.Context, a, b string) (bool, error) {
	first, err := r.Tree(ctx, a)
	if err != nil || first == "" {
		return false, err
	}
	second, err := r.Tree(ctx, b)
	return first == second, err
}

// CommitWithTree returns the oldest commit of HEAD that has a tree, or "".
func (r *Repo) CommitWithTree(ctx context.Context, tree string) (commit string, err error) {
	err = r.revList(ctx, "", "%T", func(c Commit) {
		if c.Message == tree {
			commit = c.ID
		}
	}, "HEAD", "--")
	return commit, err
}

// Contains reports whether commit is tip or one of its ancestors. It is not if the clone lacks either.
func (r *Repo) Contains(ctx context.Context, tip, commit string) (bool, error) {
	_, err := r.run(ctx, "", "merge-base", "--is-ancestor", "--end-of-options", commit, tip)
	if r.meansUnrelated(ctx, err, tip, commit) {
		return false, nil
	}
	return err == nil, err
}

// HeadLacksShared reports whether a commit and one of the tips have an ancestor in common that is no
// merge, and that HEAD lacks. They have none if the clone lacks the commit.
func (r *Repo) HeadLacksShared(ctx context.Context, commit string, tips []string) (bool, error) {
	count := func(revisions ...string) (string, error) {
		return r.run(ctx, strings.Join(revisions, "\n^")+"\n", "rev-list", "--count", "--no-merges", "--stdin")
	}
	id, err := r.Resolve(ctx, commit)
	if err != nil || id == "" {
		return false, err
	}
	lacking, err := count(id, "HEAD")
	if err != nil {
		return false, err
	}
	unshared, err := count(append([]string{id, "HEAD"}, tips...)...)
	return lacking != unshared, err
}

// meansUnrelated reports whether an error of "git merge-base" is the answer "no". That answer has the exit code 1. A commit
// that the clone lacks is unrelated too, but gives the same exit code as any failure, so git must confirm that it is missing.
func (r *Repo) meansUnrelated(ctx context.Context, err error, commits ...string) bool {
	if err == nil {
		return false
	}
	isMissing := func(commit string) bool {
		has, err := r.Has(ctx, commit)
		return err == nil && !has
	}
	return exitedWith(err, 1) || slices.ContainsFunc(commits, isMissing)
}
