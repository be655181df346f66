// Package stamp writes the versions of entities into the files of a checkout: into all of them, or into none.
//
//	stamp.go  which files have which versions, and the steps in their order
//	text.go   finds a version in the text of a file, and replaces it
//	write.go  replaces the files
//	unix.go   keeps two runs apart, and the owner of a file
package stamp

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// Result is what a run has found, and written unless it was a check.
type Result struct {
	Places  int      `json:"places"`  // how many there are, also those that are up to date
	Changes []Change `json:"changes"` // the places that are not
	Missing []string `json:"missing"` // files that do not exist, and need not
}

// Change is a place in a file that had another version.
type Change struct {
	Path       string `json:"path"`
	Line       int    `json:"line"`
	EntityID   string `json:"entityId"`
	OldVersion string `json:"oldVersion"`
	NewVersion string `json:"newVersion"`
}

// Check returns what Write would do.
func Check(dir string, entities []client.Entity) (Result, error) {
	c, err := open(dir)
	if err != nil {
		return Result{}, err
	}
	defer c.root.Close()
	return c.plan(entities)
}

// Write writes the CurrentVersion of all entities into their Files below dir. It writes all new files before it replaces
// the first one, so what can fail does so while nothing has changed. If it is killed, each file is old or new, and the
// next run does the rest.
func Write(dir string, entities []client.Entity) (Result, error) {
	c, err := open(dir)
	if err != nil {
		return Result{}, err
	}
	defer c.root.Close()
	defer c.lock()()
	defer c.removeNew()
	found, err := c.plan(entities)
	if err == nil {
		err = c.writeNew()
	}
	if err != nil {
		return found, fmt.Errorf("no file was changed\n%w", err)
	}
	return found, c.replace()
}

// checkout is the directory that the paths of files begin at.
type checkout struct {
	root  *os.Root
	dir   string // of root, without links
	files []*file
}

// file is a file that has the versions of one or more entities.
type file struct {
	name   string // below the root, without links
	info   fs.FileInfo
	old    []byte
	new    []byte // the same as old if all versions are up to date
	text   text
	places []place
}

// place is where a file has the version of an entity.
type place struct {
	client.File
	entity, version string
}

// keeps reports whether the new version is too near to the old one to be written.
func (p *place) keeps(old string) bool {
	from, err := fsm.ParseScope(p.From)
	was, err2 := fsm.ParseVersion(old)
	now, err3 := fsm.ParseVersion(p.version)
	was.Pre = ""                                                         // a range that begins with a pre-release goes on after it
	return errors.Join(err, err2, err3) == nil && was.StepTo(now) > from // a smaller step has a higher number
}

// fault returns an error about a place. The line is 0 if there is none.
func (p *place) fault(line int, format string, args ...any) error {
	at := p.Path
	if line > 0 {
		at = fmt.Sprintf("%s:%d", at, line)
	}
	return fmt.Errorf("%s: %s: pattern %s %s", at, p.entity, p.Pattern, fmt.Sprintf(format, args...))
}

func open(dir string) (*checkout, error) {
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	return &checkout{root: root, dir: dir}, err
}

// plan puts the versions into the texts of the files, and returns all faults at once.
func (c *checkout) plan(entities []client.Entity) (Result, error) {
	r := Result{Changes: []Change{}, Missing: []string{}}
	var faults []error
	byName := make(map[string]*file)
	for _, e := range entities {
		for _, f := range e.Files {
			name, err := c.resolve(f.Path)
			if errors.Is(err, fs.ErrNotExist) && !f.Required {
				r.Missing = append(r.Missing, f.Path)
				continue
			}
			if err == nil && byName[name] == nil {
				byName[name], err = c.read(name)
			}
			if err != nil {
				faults = append(faults, fmt.Errorf("%s: %s: %w", f.Path, e.ID, err))
				continue
			}
			byName[name].places = append(byName[name].places, place{f, e.ID, e.CurrentVersion})
			r.Places++
		}
	}
	if r.Places == 0 && len(r.Missing) > 0 {
		faults = append(faults, fmt.Errorf("%s has none of the files; is it the root?", c.dir))
	}
	for _, f := range c.files {
		changes, err := f.stamp()
		r.Changes = append(r.Changes, changes...)
		faults = append(faults, err)
	}
	return r, errors.Join(faults...)
}

// resolve returns the name of a file below the root, without links. Two paths can lead to one file.
func (c *checkout) resolve(path string) (string, error) {
	target, err := filepath.EvalSymlinks(filepath.Join(c.dir, filepath.FromSlash(path)))
	if err != nil {
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			err = failed.Err // without the absolute path
		}
		return "", err
	}
	name, err := filepath.Rel(c.dir, target)
	if err != nil || !filepath.IsLocal(name) {
		return "", errors.New("leads out of the root")
	}
	return name, nil
}

func (c *checkout) read(name string) (*file, error) {
	info, err := c.root.Stat(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() { // to read a pipe could take forever
		return nil, errors.New("is not a regular file")
	}
	old, err := c.root.ReadFile(name)
	if err != nil {
		return nil, err
	}
	f := &file{name: name, info: info, old: old}
	if f.text, err = decode(old); err != nil {
		return nil, err
	}
	c.files = append(c.files, f)
	return f, nil
}

// stamp puts the versions of all places into the text of a file.
func (f *file) stamp() (changes []Change, err error) {
	var faults []error
	for i := range f.places {
		p := &f.places[i]
		old, line, err := f.text.set(p)
		if err != nil {
			faults = append(faults, err)
		} else if old != p.version {
			changes = append(changes, Change{p.Path, line, p.entity, old, p.version})
		}
	}
	if len(faults) > 0 {
		return nil, errors.Join(faults...)
	}
	for _, p := range f.places {
		if err := f.text.check(p); err != nil {
			faults = append(faults, err)
		}
	}
	f.new, err = f.text.encode()
	return changes, errors.Join(append(faults, err)...)
}
