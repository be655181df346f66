package manifest

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// A Dir reads and writes the files below a root directory. It refuses paths that leave the root or enter the data of a
// version control system, directly or through symbolic links.
type Dir struct {
	Path string // absolute, without symbolic links

	dirs  map[string]string // resolved directories
	files map[string]*File  // by resolved path
}

// Open returns the Dir with the given root.
func Open(root string) (*Dir, error) {
	root, err := filepath.Abs(root)
	if err == nil {
		root, err = filepath.EvalSymlinks(root)
	}
	if err != nil {
		return nil, err
	}
	return &Dir{Path: root, dirs: map[string]string{".": "."}, files: make(map[string]*File)}, nil
}

// Read returns a file as it was when it was first read. All paths to one file give the same File. The error does not
// repeat the path.
func (d *Dir) Read(name string) (*File, error) {
	if f := d.files[name]; f != nil {
		return f, nil
	}
	name, info, err := d.Resolve(name)
	switch {
	case err != nil:
		return nil, err
	case d.files[name] != nil:
		return d.files[name], nil
	case !info.Mode().IsRegular(): // reading a pipe could block forever
		return nil, errors.New("is not a regular file")
	}
	raw, err := os.ReadFile(filepath.Join(d.Path, name))
	if err != nil {
		return nil, withoutPath(err)
	}
	d.files[name], err = Decode(name, raw)
	return d.files[name], err
}

// Resolve returns a path without symbolic links, and what is there. If only the last element is missing, the path is
// returned along with the error.
func (d *Dir) Resolve(name string) (string, fs.FileInfo, error) {
	if !filepath.IsLocal(name) {
		return "", nil, errors.New("leads out of the root")
	}
	name = path.Clean(filepath.ToSlash(name))
	parent, ok := d.dirs[path.Dir(name)]
	if !ok {
		var err error
		if parent, _, err = d.Resolve(path.Dir(name)); err != nil {
			return "", nil, err
		}
		d.dirs[path.Dir(name)] = parent
	}
	name = path.Join(parent, path.Base(name))
	full := filepath.Join(d.Path, name)
	info, err := os.Lstat(full)
	if IsVCS(path.Base(name)) || err == nil && info.IsDir() && isGitDir(full) {
		return "", nil, errors.New("belongs to the version control system")
	}
	if err != nil || info.Mode()&fs.ModeSymlink == 0 {
		return name, info, withoutPath(err)
	}
	if full, err = filepath.EvalSymlinks(full); err == nil {
		name, err = filepath.Rel(d.Path, full)
	}
	if err != nil {
		return "", nil, withoutPath(err)
	}
	return d.Resolve(name)
}

// IsVCS reports whether a file name is that of a version control system's data, on any file system.
func IsVCS(base string) bool {
	switch strings.ToLower(strings.TrimRight(base, ". ")) {
	case ".git", "git~1", ".hg", ".svn", ".jj":
		return true
	}
	return false
}

// isGitDir recognizes a git directory by its content, as git does: it can have any name.
func isGitDir(dir string) bool {
	for _, name := range []string{"HEAD", "objects", "refs"} {
		if _, err := os.Lstat(filepath.Join(dir, name)); err != nil {
			return false
		}
	}
	return true
}

func withoutPath(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}
