package git

import (
	"bufio"
	"cmp"
	"compress/flate"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// FilesAt returns the contents of the regular files of a commit that wanted selects, by path.
func (r *Repo) FilesAt(ctx context.Context, commit string, wanted func(path string) bool) (map[string][]byte, error) {
	var paths, ids []string
	err := r.records(ctx, "", []string{"ls-tree", "-r", "-z", "--end-of-options", commit}, func(entry string) {
		info, path, _ := strings.Cut(entry, "\t") // info is "MODE TYPE ID"
		if isRegular := strings.HasPrefix(info, "100"); isRegular && wanted(path) {
			paths = append(paths, path)
			ids = append(ids, info[strings.LastIndexByte(info, ' ')+1:])
		}
	})
	if err != nil {
		return nil, err
	}
	blobs, err := r.Blobs(ctx, ids)
	files := make(map[string][]byte, len(paths))
	for i, path := range paths {
		files[path] = blobs[ids[i]]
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

// Sizes returns the sizes of the files in HEAD, by path. Git lists each as
// "100644 blob ID    SIZE\tPATH". It returns none for a sparse checkout of a partial clone, which
// would have to fetch each hidden file.
func (r *Repo) Sizes(ctx context.Context) (map[string]int64, error) {
	if hidden, err := r.Hidden(ctx); err != nil || hidden != nil && r.isPartial() {
		return nil, err
	}
	sizes := make(map[string]int64)
	err := r.records(ctx, "", []string{"ls-tree", "-r", "-z", "--long", "HEAD"}, func(entry string) {
		info, path, _ := strings.Cut(entry, "\t")
		sizes[path], _ = strconv.ParseInt(info[strings.LastIndexByte(info, ' ')+1:], 10, 64) // a submodule has "-"
	})
	return sizes, err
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
