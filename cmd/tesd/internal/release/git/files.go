package git

import (
	"bufio"
	"cmp"
	"compress/flate"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// FileIDs returns the blob ids of the regular files of a commit that wanted selects, by path.
func (r *Repo) FileIDs(ctx context.Context, commit string, wanted func(path string) bool) (map[string]string, error) {
	ids := make(map[string]string)
	return ids, r.records(ctx, "", []string{"ls-tree", "-r", "-z", "--end-of-options", commit}, func(entry string) {
		info, path, _ := strings.Cut(entry, "\t") // info is "MODE TYPE ID"
		if isRegular := strings.HasPrefix(info, "100"); isRegular && wanted(path) {
			ids[path] = info[strings.LastIndexByte(info, ' ')+1:]
		}
	})
}

// FileIDsAfter returns [Repo.FileIDs] of d.To, given those of d.From, which can be empty. It reads
// only the folders that differ. Both must be full ids, because git skips any other name in silence.
func (r *Repo) FileIDsAfter(ctx context.Context, d Diff, before map[string]string, wanted func(path string) bool) (map[string]string, error) {
	if d.From == "" {
		return r.FileIDs(ctx, d.To, wanted)
	}
	ids := maps.Clone(before)
	return ids, r.Files(ctx, []Diff{d}, DiffOptions{}, func(_ Diff, f FileChange) {
		delete(ids, f.Path)
		if isRegular := strings.HasPrefix(f.After.Mode, "100"); isRegular && wanted(f.Path) {
			ids[f.Path] = f.After.Blob
		}
	})
}

// FilesAt is like [Repo.FileIDs], but returns the contents.
func (r *Repo) FilesAt(ctx context.Context, commit string, wanted func(path string) bool) (map[string][]byte, error) {
	ids, err := r.FileIDs(ctx, commit, wanted)
	if err != nil {
		return nil, err
	}
	blobs, err := r.Blobs(ctx, slices.Collect(maps.Values(ids)))
	files := make(map[string][]byte, len(ids))
	for path, id := range ids {
		files[path] = blobs[id]
	}
	return files, err
}

// Export writes the regular files that a commit has in a folder to the same paths below root. It
// writes none if commit is empty.
func (r *Repo) Export(ctx context.Context, commit, dir, root string) error {
	if commit == "" {
		return nil
	}
	files, err := r.FilesAt(ctx, commit, func(path string) bool {
		return filepath.IsLocal(path) && (dir == "." || strings.HasPrefix(path, dir+"/"))
	})
	for path, content := range files {
		name := filepath.Join(root, path)
		err = cmp.Or(err, os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, content, 0o600))
	}
	return err
}

// Blobs returns the contents of files that are named as "COMMIT:PATH". It leaves out those that do
// not exist. Without names it does not run git, and r may be nil.
func (r *Repo) Blobs(ctx context.Context, names []string) (map[string][]byte, error) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return strings.Contains(name, "\n") })
	if len(names) == 0 {
		return nil, nil
	}
	if len(names) > 1 && r.isPartial() {
		r.prefetch(ctx, names)
	}
	return r.readObjects(ctx, names)
}

// readObjects is like [Repo.Blobs], but a partial clone fetches each missing object on its own.
// Git answers each name with a size and the content, as in "5\nhello\n", or with "NAME missing\n".
func (r *Repo) readObjects(ctx context.Context, names []string) (map[string][]byte, error) {
	blobs := make(map[string][]byte)
	return blobs, r.stream(ctx, strings.Join(names, "\n"), []string{"cat-file", "--batch=%(objectsize)", "--buffer"}, func(in *bufio.Reader) error {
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

// Grep visits the lines that match an extended regular expression in the tracked text files, or in
// those that pathspecs select. Git prints each match as "PATH\x00NUMBER\x00LINE\n".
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

// FilesWith returns those files of a tree below some paths that contain a text. Git lists each as
// "TREE:PATH".
func (r *Repo) FilesWith(ctx context.Context, tree, text string, paths []string) (map[string]bool, error) {
	found := make(map[string]bool)
	args := []string{"grep", "-F", "-l", "-z", "--no-color", "--no-recurse-submodules", "-e", text, tree, "--"}
	err := r.with("GIT_LITERAL_PATHSPECS=1").records(ctx, "", append(args, paths...), func(name string) {
		found[strings.TrimPrefix(name, tree+":")] = true
	})
	if exitedWith(err, 1) { // no match
		err = nil
	}
	return found, err
}

// A File is a regular file or a symbolic link, as git has stored it.
type File struct {
	Size   int64
	IsLink bool
}

// ListFiles returns the files of a tree below some paths. A partial clone must fetch those that a
// sparse checkout hides. Git lists each as "100644 blob ID    SIZE\tPATH".
func (r *Repo) ListFiles(ctx context.Context, tree string, paths []string) (map[string]File, error) {
	list := func(flag string, visit func(info []string, path string)) error {
		args := append([]string{"ls-tree", "-r", "-z", flag, tree, "--"}, paths...)
		return r.with("GIT_LITERAL_PATHSPECS=1").records(ctx, "", args, func(entry string) {
			if info, path, _ := strings.Cut(entry, "\t"); strings.Contains(info, " blob ") {
				visit(strings.Fields(info), path)
			}
		})
	}
	if r.isPartial() {
		var ids []string
		if err := list("--full-tree", func(info []string, _ string) { ids = append(ids, info[2]) }); err != nil {
			return nil, err
		}
		r.prefetch(ctx, ids)
	}
	files := make(map[string]File)
	var unread error
	err := list("--long", func(info []string, path string) {
		size, err := strconv.ParseInt(info[3], 10, 64)
		if err != nil { // git prints "BAD", and succeeds
			unread = fmt.Errorf("git cannot fetch %s to learn its size", path)
		}
		files[path] = File{Size: size, IsLink: info[0] == "120000"}
	})
	return files, cmp.Or(err, unread)
}

// PendingTree returns the tree that [Repo.CommitAll] would commit. It works on a copy of the index.
func (r *Repo) PendingTree(ctx context.Context) (string, error) {
	index, err := os.ReadFile(filepath.Join(r.GitDir, "index"))
	name := filepath.Join(r.GitDir, "tesd-index")
	if err := cmp.Or(err, os.WriteFile(name, index, 0o600)); err != nil {
		return "", err
	}
	defer os.Remove(name)
	pending := r.with("GIT_INDEX_FILE=" + name)
	if _, err := pending.run(ctx, "", "-c", "core.safecrlf=false", "add", "--all"); err != nil {
		return "", err
	}
	return pending.run(ctx, "", "write-tree", "--missing-ok")
}

// CompressedSize returns about how many bytes the committed files at some paths take in a zip
// archive. Unlike "git archive", it obeys no attributes.
func (r *Repo) CompressedSize(ctx context.Context, paths []string) (int64, error) {
	var size byteCounter
	names := "HEAD:" + strings.Join(paths, "\nHEAD:")
	err := r.stream(ctx, names, []string{"cat-file", "--batch=%(objectsize)", "--buffer"}, func(in *bufio.Reader) error {
		w, _ := flate.NewWriter(&size, flate.DefaultCompression) // the level is valid
		_, err := io.Copy(w, in)
		return cmp.Or(err, w.Close())
	})
	return int64(size), err
}

type byteCounter int64

func (c *byteCounter) Write(p []byte) (int, error) {
	*c += byteCounter(len(p))
	return len(p), nil
}
