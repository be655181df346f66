package manifest

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gofrs/flock"
)

// A Dir reads and writes the files below a root directory. It refuses paths that leave the root or enter the data of a
// version control system, directly or through symbolic links.
type Dir struct {
	Path string // absolute, without symbolic links

	dirs  map[string]string   // resolved directories
	files map[string]*File    // by resolved path
	names map[string][]string // the sorted entries of resolved directories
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
	return &Dir{Path: root, dirs: map[string]string{".": "."}, files: make(map[string]*File), names: make(map[string][]string)}, nil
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

// Forget lets the Dir see changes on disk. It forgets all folders, and the files for whose resolved
// paths hasChanged is true.
func (d *Dir) Forget(hasChanged func(name string) bool) {
	clear(d.names)
	d.dirs = map[string]string{".": "."}
	maps.DeleteFunc(d.files, func(name string, _ *File) bool { return hasChanged(name) })
}

// Resolve returns a path without symbolic links and in the case that its files have, and what is there. If only the last
// element is missing, the path is returned along with the error.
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
	if err != nil {
		return name, nil, withoutPath(err)
	}
	if info.Mode()&fs.ModeSymlink == 0 {
		return path.Join(parent, spelling(d.namesIn(parent), path.Base(name))), info, nil
	}
	if full, err = filepath.EvalSymlinks(full); err == nil {
		name, err = filepath.Rel(d.Path, full)
	}
	if err != nil {
		return "", nil, withoutPath(err)
	}
	return d.Resolve(name)
}

// ReadDir returns the entries of a folder. It remembers their names, so that [Dir.Resolve] need not read them again.
func (d *Dir) ReadDir(dir string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(filepath.Join(d.Path, dir))
	d.names[dir] = nil
	for _, entry := range entries {
		d.names[dir] = append(d.names[dir], entry.Name())
	}
	return entries, err
}

func (d *Dir) namesIn(dir string) []string {
	if d.names[dir] == nil {
		_, _ = d.ReadDir(dir) // without the entries, names keep their spelling
	}
	return d.names[dir]
}

// spelling returns which of the sorted names of a directory an existing file has. macOS and Windows find README.md as
// readme.md too, but git knows only the first, and two edits of one file must not look like edits of two.
func spelling(names []string, base string) string {
	if _, found := slices.BinarySearch(names, base); found {
		return base
	}
	for _, name := range names {
		if strings.EqualFold(name, base) {
			return name
		}
	}
	return base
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

// Lock waits until no other process has locked the directory. It does nothing where a directory
// cannot be locked, as on Windows and on some network file systems.
func (d *Dir) Lock() (unlock func()) {
	lock := flock.New(d.Path, flock.SetFlag(os.O_RDONLY))
	_ = lock.Lock()
	return func() { lock.Close() }
}
