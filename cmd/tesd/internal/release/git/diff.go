package git

import (
	"bufio"
	"context"
	"fmt"
	"hash/maphash"
	"io"
	"strings"
)

// A Diff is the difference between two commits. From is empty if To has no parent.
type Diff struct{ From, To string }

// A FileChange is one file of a [Diff].
type FileChange struct {
	Path          string
	Status        byte   // as git spells it: A, D, M, R or T
	OldPath       string // of a renamed file
	Before, After FileState
}

// A FileState has the mode of a file and the id of its content. Both are all zeros for a missing file.
type FileState struct{ Mode, Blob string }

// DiffOptions modify [Repo.Files].
type DiffOptions struct {
	Renames bool
	Dir     string // leaves out the files outside this folder, unless it is empty
}

// diffLines returns the input of "git diff-tree --stdin" for at least one diff.
func diffLines(diffs []Diff) string {
	var b strings.Builder
	b.Grow(len(diffs) * 2 * len(diffs[0].To+" "))
	for _, d := range diffs {
		b.WriteString(d.To)
		if d.From != "" {
			b.WriteString(" ")
			b.WriteString(d.From)
		}
		b.WriteString("\n")
	}
	return b.String()
}

// Files visits the files of each of the diffs, in their order. Without diffs it does not run git,
// and r may be nil. For each diff, git prints the commit and then its files, here with | for NUL:
//
//	COMMIT|:100644 100644 BLOB BLOB M|go.mod|:100644 100644 BLOB BLOB R100|old.go|new.go|
func (r *Repo) Files(ctx context.Context, diffs []Diff, o DiffOptions, visit func(Diff, FileChange)) error {
	if len(diffs) == 0 {
		return nil
	}
	args := []string{"diff-tree", "--stdin", "--always", "-r", "-z", "--root", "--no-renames", "--ignore-submodules=none"}
	if o.Renames {
		args = append(args, "--find-renames", "-l1000") // the limit must not depend on the user's settings
	}
	if o.Dir != "" {
		args = append(args, "--", ":(literal)"+o.Dir)
	}
	current, f := -1, FileChange{}
	return r.records(ctx, diffLines(diffs), args, func(record string) {
		switch {
		case f.Status == 'R' && f.OldPath == "":
			f.OldPath = record
		case f.Status != 0:
			f.Path = record
			visit(diffs[current], f)
			f = FileChange{}
		case strings.HasPrefix(record, ":"): // two modes, two blobs and the status
			fields := strings.Fields(record[1:])
			f = FileChange{Status: fields[4][0], Before: FileState{fields[0], fields[2]}, After: FileState{fields[1], fields[3]}}
		default:
			current++
		}
	})
}

// A Fingerprint identifies the content of a [Diff]. Only the results of one call of [Repo.Fingerprints] are comparable.
type Fingerprint struct {
	// Exact covers the changed lines and their neighbors, as "git patch-id" does.
	Exact uint64

	// Sum is the sum of the hashes of the added lines, minus those of the removed lines. Unlike patch ids, the sums of
	// consecutive commits add up to that of their squash, and a revert has the negative sum.
	Sum uint64
}

// Fingerprints returns the fingerprint of each of the diffs. Without diffs it does not run git, and r may be nil.
func (r *Repo) Fingerprints(ctx context.Context, diffs []Diff) ([]Fingerprint, error) {
	if len(diffs) == 0 {
		return nil, nil
	}
	args := []string{"diff-tree", "--stdin", "--always", "-p", "-U1", "--root", "--no-renames", "--ignore-submodules=none", "--full-index", "--no-color", "--no-ext-diff", "--no-textconv"}
	h := patchHasher{seed: maphash.MakeSeed()}
	err := r.with("GIT_DIFF_OPTS=").stream(ctx, diffLines(diffs), args, func(in *bufio.Reader) error {
		for {
			line, err := in.ReadString('\n')
			if err == io.EOF {
				return nil
			} else if err != nil {
				return err
			}
			if n := len(h.prints); n < len(diffs) && line == diffs[n].To+"\n" {
				h.prints = append(h.prints, Fingerprint{})
			} else if n > 0 {
				h.read(line)
			}
		}
	})
	if err == nil && len(h.prints) != len(diffs) {
		err = fmt.Errorf("git diff-tree: got %d patches instead of %d", len(h.prints), len(diffs))
	}
	return h.prints, err
}

// A patchHasher adds the lines of a patch to the last of its fingerprints.
type patchHasher struct {
	seed        maphash.Seed
	prints      []Fingerprint
	file, index string // the header lines of the current file
	inHunk      bool
}

// read hashes one line of a patch. A binary file has no hunks, so its blob ids stand in for them:
//
//	diff --git a/logo.png b/logo.png
//	index OLD_BLOB..NEW_BLOB 100644
//	Binary files a/logo.png and b/logo.png differ
func (h *patchHasher) read(line string) {
	switch {
	case strings.HasPrefix(line, "diff --git "):
		h.file, h.inHunk = line, false
	case strings.HasPrefix(line, "@@"):
		h.inHunk = true
	case h.inHunk:
		h.add(line[0], line[1:])
	case strings.HasPrefix(line, "index "):
		h.index = line
	case strings.HasPrefix(line, "Binary files "):
		old, now, _ := strings.Cut(strings.Fields(h.index)[1], "..")
		h.add('-', strings.TrimLeft(old, "0")) // a missing file has only zeros
		h.add('+', strings.TrimLeft(now, "0"))
	case strings.HasPrefix(line, "old mode "):
		h.add('-', line[len("old"):])
	case strings.HasPrefix(line, "new mode "):
		h.add('+', line[len("new"):])
	}
}

func (h *patchHasher) add(sign byte, text string) {
	if text == "" {
		return
	}
	p, hash := &h.prints[len(h.prints)-1], maphash.Comparable(h.seed, [2]string{h.file, text})
	p.Exact = maphash.Comparable(h.seed, [3]uint64{p.Exact, uint64(sign), hash})
	switch sign {
	case '+':
		p.Sum += hash
	case '-':
		p.Sum -= hash
	}
}

// ChangedFiles visits each file in which one of the commits differs from its first parent, in the order of commits.
func (r *Repo) ChangedFiles(ctx context.Context, commits []Commit, visit func(commit, path string)) error {
	diffs := make([]Diff, len(commits))
	for i, c := range commits {
		if diffs[i].To = c.ID; len(c.Parents) > 0 {
			diffs[i].From = c.Parents[0]
		}
	}
	return r.Files(ctx, diffs, DiffOptions{}, func(d Diff, f FileChange) { visit(d.To, f.Path) })
}

// Patches visits the diff, without context, of each addition and modification of the files that rev
// contains, newest first. It splits git's output at the lines "\x00COMMIT" and "+++ PATH", so a
// diff starts like "@@ -1 +1 @@\n-old\n+new".
func (r *Repo) Patches(ctx context.Context, rev string, paths []string, visit func(commit, path, diff string)) error {
	args := []string{
		"log", "--stdin", "--format=%x00%H", "-U0", "--diff-filter=AM", "--no-merges", "--no-renames", "--no-prefix",
		"--no-color", "--no-ext-diff", "--no-textconv", "--no-show-signature",
	}
	stdin := rev + "\n--\n" + strings.Join(paths, "\n") + "\n"
	return r.with("GIT_LITERAL_PATHSPECS=1").stream(ctx, stdin, args, func(in *bufio.Reader) error {
		for {
			record, err := in.ReadString(0)
			commit, _, _ := strings.Cut(record, "\n")
			for _, file := range strings.Split(record, "\n+++ ")[1:] {
				path, diff, _ := strings.Cut(file, "\n")
				visit(commit, strings.TrimSuffix(path, "\t"), diff)
			}
			if err == io.EOF {
				return nil
			} else if err != nil {
				return err
			}
		}
	})
}

// IsUnchangedSince reports whether a folder is known to have the same files in a commit and in
// HEAD.
func (r *Repo) IsUnchangedSince(ctx context.Context, commit, dir string) bool {
	_, err := r.run(ctx, "", "diff-tree", "--quiet", commit, "HEAD", "--", ":(literal)"+dir)
	return err == nil
}
