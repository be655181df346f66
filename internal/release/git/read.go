package git

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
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

// revList visits the commits that args select, with messages in the given format.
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

// Patches visits the diff, without context, of each addition and modification of the files that rev contains, newest first.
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

// Grep visits the lines that match an extended regular expression in the tracked text files, or in those that pathspecs select.
func (r *Repo) Grep(ctx context.Context, pattern string, pathspecs []string, visit func(path string, number int, line string)) error {
	args := []string{"grep", "-E", "-I", "-n", "-z", "--no-color", "--no-column", "--no-recurse-submodules", "-f", "-", "--"}
	args = append(args, pathspecs...)
	err := r.with("LC_ALL=C").stream(ctx, pattern+"\n", args, func(in *bufio.Reader) error {
		for {
			path, _ := in.ReadString(0)
			digits, _ := in.ReadString(0)
			line, err := in.ReadString('\n')
			if err == io.EOF {
				return nil
			} else if err != nil {
				return err
			}
			if number, err := strconv.Atoi(strings.TrimSuffix(digits, "\x00")); err == nil {
				visit(strings.TrimSuffix(path, "\x00"), number, strings.TrimRight(line, "\r\n"))
			}
		}
	})
	if exitedWith(err, 1) { // no match
		return nil
	}
	return err
}

// Blobs returns the contents of files that are named as "COMMIT:PATH". It leaves out those that do not exist.
// Without names it does not run git, and r may be nil.
func (r *Repo) Blobs(ctx context.Context, names []string) (map[string][]byte, error) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return strings.Contains(name, "\n") })
	if len(names) == 0 {
		return nil, nil
	}
	blobs := make(map[string][]byte)
	return blobs, r.stream(ctx, strings.Join(names, "\n"), []string{"cat-file", "--batch=%(objectsize)"}, func(in *bufio.Reader) error {
		for _, name := range names {
			header, err := in.ReadString('\n')
			if err != nil {
				return err
			}
			if size, missing := strconv.Atoi(strings.TrimSpace(header)); missing == nil {
				blob := make([]byte, size+1)
				if _, err := io.ReadFull(in, blob); err != nil {
					return err
				}
				blobs[name] = blob[:size]
			}
		}
		return nil
	})
}

// A Tag names a commit.
type Tag struct {
	Name   string
	Commit string
	Time   time.Time // of the tag if it is annotated, else of the commit
}

// Tags returns all tags by name.
func (r *Repo) Tags(ctx context.Context) (map[string]Tag, error) {
	const format = "--format=%(refname:strip=2) %(if)%(object)%(then)%(object)%(else)%(objectname)%(end) %(type) %(creatordate:unix)"
	out, err := r.run(ctx, "", "for-each-ref", format, "refs/tags")
	if err != nil {
		return nil, err
	}
	tags := make(map[string]Tag)
	var nested strings.Builder // tags of tags, which "git tag -a v2 v2-rc" creates
	for line := range strings.Lines(out) {
		field := strings.Split(strings.TrimSuffix(line, "\n"), " ")
		tag := Tag{Name: field[0], Commit: field[1]}
		if seconds, err := strconv.ParseInt(field[3], 10, 64); err == nil {
			tag.Time = time.Unix(seconds, 0).UTC()
		}
		if field[2] == "tag" {
			fmt.Fprintf(&nested, "%s^{} %s\n", tag.Commit, tag.Name)
		}
		tags[tag.Name] = tag
	}
	if nested.Len() == 0 {
		return tags, nil
	}
	out, err = r.run(ctx, nested.String(), "cat-file", "--batch-check=%(objectname) %(rest)")
	for line := range strings.Lines(out) {
		commit, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		tags[name] = Tag{name, commit, tags[name].Time}
	}
	return tags, err
}

// A Change is a path in which the index or the work tree differs from HEAD.
type Change struct {
	Path      string
	Untracked bool
}

// Status returns the uncommitted changes, without ignored files.
func (r *Repo) Status(ctx context.Context) (changes []Change, err error) {
	err = r.records(ctx, "", []string{"status", "--porcelain", "-z", "--no-renames", "--untracked-files=all"}, func(record string) {
		changes = append(changes, Change{Path: record[3:], Untracked: record[0] == '?'})
	})
	return changes, err
}
