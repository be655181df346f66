package git

import (
	"context"
	"slices"
	"strings"
)

// A Fork relates a commit on another branch to HEAD.
type Fork struct {
	Point  string          // the commit of HEAD with the same files, or else the newest common ancestor, or ""
	Copies map[string]bool // the commits of HEAD that the branch has as a cherry-pick or a rebased copy
}

// Forks returns the Fork of each of the commits. It finds copies by their subject and author date, which survive a conflict.
func (r *Repo) Forks(ctx context.Context, commits []string) (map[string]Fork, error) {
	branches, originals := make(map[string]Commit), make(map[string][]authorship)
	trees, byTree := make(map[string]string), make(map[string]string)
	err := r.revList(ctx, strings.Join(commits, "\n")+"\n^HEAD\n", "%T %s", func(c Commit) {
		a, tree := parseAuthorship(c)
		branches[c.ID], trees[c.ID], originals[a.subject] = c, tree, nil
	}, "--stdin")
	if err != nil {
		return nil, err
	}
	age := make(map[string]int)
	err = r.revList(ctx, "", "%T %s", func(c Commit) {
		a, tree := parseAuthorship(c)
		age[c.ID], byTree[tree] = len(age), c.ID
		if list, ok := originals[a.subject]; ok {
			originals[a.subject] = append(list, a)
		}
	}, "--date-order", "HEAD", "--")
	forks := make(map[string]Fork)
	for _, tip := range slices.Compact(slices.Sorted(slices.Values(commits))) {
		fork, seen := Fork{Copies: make(map[string]bool)}, make(map[string]bool)
		for queue := []string{tip}; len(queue) > 0; queue = queue[1:] {
			if c, ok := branches[queue[0]]; !ok && (fork.Point == "" || age[queue[0]] < age[fork.Point]) {
				fork.Point = queue[0]
			} else if ok && !seen[c.ID] {
				seen[c.ID], queue = true, append(queue, c.Parents...)
				a, _ := parseAuthorship(c)
				for _, b := range originals[a.subject] {
					fork.Copies[b.id] = fork.Copies[b.id] || a.isCopyOf(b)
				}
			}
		}
		if twin := byTree[trees[tip]]; twin != "" && (fork.Point == "" || age[twin] < age[fork.Point]) {
			fork.Point = twin
		}
		forks[tip] = fork
	}
	return forks, err
}

// An authorship identifies a commit across branches.
type authorship struct {
	id, subject string // the subject without the numbers of pull requests
	time        int64
	squashed    bool // it had such a number
}

// parseAuthorship parses a commit whose message has the format "%T %s". "TREE fix: a leak (#12)"
// gives the tree, and the subject "fix: a leak" of a squashed commit.
func parseAuthorship(c Commit) (a authorship, tree string) {
	tree, subject, _ := strings.Cut(c.Message, " ")
	a.id = c.ID
	a.time = c.Authored.Unix()
	a.subject, _, a.squashed = strings.Cut(subject, " (#")
	return a, tree
}

// isCopyOf reports whether two commits with the same subject are the same change. A backport by pull request gets a new date.
func (a authorship) isCopyOf(b authorship) bool {
	const day = 24 * 60 * 60
	return a.time == b.time || a.squashed && b.squashed && max(a.time-b.time, b.time-a.time) < day
}

// CopyInHead returns the commit of HEAD that is a rebased copy of a commit, or "".
func (r *Repo) CopyInHead(ctx context.Context, commit string) (copied string, err error) {
	var original authorship
	err = r.revList(ctx, "", "%T %s", func(c Commit) { original, _ = parseAuthorship(c) }, "-1", "--end-of-options", commit, "--")
	if err != nil {
		return "", err
	}
	err = r.revList(ctx, "", "%T %s", func(c Commit) {
		if a, _ := parseAuthorship(c); copied == "" && a.subject == original.subject && a.time == original.time {
			copied = c.ID
		}
	}, "HEAD", "^"+commit, "--")
	return copied, err
}
