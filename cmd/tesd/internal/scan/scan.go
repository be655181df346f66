// Package scan reads the packages of a checkout: their names and versions, where these are written, and which
// ranges of versions they accept of each other.
//
//	scan.go      finds the manifests, and makes the registry
//	npm.go, golang.go, cargo.go, python.go
//	             read the packages of one ecosystem
//	ranges.go    says what the range of a dependency means
//	manifest.go  parses JSON and TOML, with the place of each value
//	place.go     makes the pattern that finds a version again
package scan

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"deps.dev/util/semver"
	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// Registry is what [Scan] found.
type Registry struct {
	Entities []fsm.Entity // by id
	Notes    []string     // what was left out, and why
}

// pkg is a package of the checkout.
type pkg struct {
	id      string
	system  semver.System
	version string
	named   fault  // where the name stands; without a message
	at      *place // of the version; nil if no file has it
	shared  string // what all packages have in common that share one version
	needs   []need
}

// need is the dependency of a package on another one.
type need struct {
	name string
	text string // the range, as the ecosystem writes it
	dev  bool   // only needed to develop the package: it moves nothing
	at   *place // of the range
}

// scanner collects the packages of a checkout.
type scanner struct {
	dir      string
	root     *os.Root
	folders  map[string][]string // the folders that have a manifest, by its file name
	links    []string            // to folders and other files
	packages []*pkg
	faults   []error
	notes    []string
}

// Scan reads the packages below a folder. The error has all faults of the manifests, each with its file and line. There
// are notes in either case.
func Scan(dir string) (*Registry, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return &Registry{}, err
	}
	defer root.Close()
	s := &scanner{dir: dir, root: root, folders: make(map[string][]string)}
	if err := s.walk(); err != nil {
		return &Registry{}, err
	}
	s.npm()
	s.goModules()
	s.cargo()
	s.python()
	if len(s.faults) == 0 && len(s.packages) == 0 {
		s.faults = append(s.faults, fmt.Errorf("%s has no package.json, go.mod, Cargo.toml or pyproject.toml with a name and a version", dir))
	}
	entities := s.entities()
	return &Registry{entities, s.notes}, errors.Join(s.faults...)
}

// walk finds all manifests, except those of installed packages.
func (s *scanner) walk() error {
	return fs.WalkDir(os.DirFS(s.dir), ".", func(name string, d fs.DirEntry, err error) error {
		base := path.Base(name)
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (base[0] == '.' || base == "node_modules"):
			return fs.SkipDir
		case IsManifest(name) && !d.IsDir():
			s.folders[base] = append(s.folders[base], path.Dir(name))
		case d.Type()&fs.ModeSymlink != 0:
			s.links = append(s.links, name)
		}
		return nil
	})
}

// IsManifest reports whether [Scan] reads files with this name.
func IsManifest(name string) bool {
	switch path.Base(name) {
	case "package.json", "pnpm-workspace.yaml", "go.mod", "versions.yaml", "Cargo.toml", "pyproject.toml":
		return true
	}
	return false
}

// tops returns the folders below another one that have a manifest, and none between them and that folder. These are
// workspaces and single packages. "" is for the whole checkout.
func (s *scanner) tops(base, below string) []string {
	return slices.DeleteFunc(slices.Clone(s.folders[base]), func(dir string) bool {
		if below != "" && (dir == below || !within(dir, below)) {
			return true
		}
		for dir != "." {
			if dir = path.Dir(dir); dir == below {
				return false
			} else if slices.Contains(s.folders[base], dir) {
				return true
			}
		}
		return false
	})
}

func within(dir, top string) bool { return top == "." || dir == top || strings.HasPrefix(dir, top+"/") }

// members returns the folders that the patterns of a workspace select, without that of the workspace itself.
func (s *scanner) members(top, base string, patterns []*value, in *manifest, excluded func(dir string) bool) []string {
	var members []string
	for _, v := range patterns {
		pattern, negative := strings.CutPrefix(v.text, "!")
		pattern = path.Join(top, pattern)
		matches := func(dir string) bool {
			ok, err := doublestar.Match(pattern, dir)
			return ok && err == nil && dir != top
		}
		switch {
		case v.kind != '"' || !doublestar.ValidatePattern(pattern):
			s.fail(in, v.start, "is not a pattern for the folders of members")
			continue
		case pattern == ".." || strings.HasPrefix(pattern, "../") || path.IsAbs(v.text):
			s.fail(in, v.start, "%q leaves the root", v.text)
			continue
		case negative:
			members = slices.DeleteFunc(members, matches)
			continue
		}
		before := len(members)
		for _, dir := range s.folders[base] {
			if matches(dir) && !excluded(dir) && !slices.Contains(members, dir) {
				members = append(members, dir)
			}
		}
		for _, link := range s.links {
			if !matches(link) || excluded(link) {
				continue
			}
			info, err := s.root.Stat(link)
			switch {
			case errors.Is(err, fs.ErrNotExist):
			case err != nil:
				s.fail(in, v.start, "the link %s does not lead to a folder below the root: %v", link, reason(err))
			case info.IsDir():
				s.note(in, v.start, "%s is a link, so it is left out", link)
			}
		}
		if len(members) == before && !strings.ContainsAny(pattern, "*?[{") && pattern != top {
			s.note(in, v.start, "%s has no %s", pattern, base)
		}
	}
	return members
}

// reason returns why a file cannot be used, without its path. Links that lead out of the checkout are such a reason.
func reason(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}

// read reads a manifest. If it cannot be parsed, that is a fault, and the result is nil.
func (s *scanner) read(name string, parse func(*manifest) error) *manifest {
	text, err := s.root.ReadFile(name)
	if err != nil {
		s.faults = append(s.faults, &fault{name, 0, "cannot be read: " + reason(err).Error()})
		return nil
	}
	text = bytes.TrimPrefix(text, []byte(wire.ByteOrderMark))
	m := &manifest{path: name, text: bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))} // as "tesd stamp" reads it
	if err := parse(m); err != nil {
		s.faults = append(s.faults, err)
		return nil
	}
	return m
}

func (s *scanner) fail(in *manifest, offset int, format string, args ...any) {
	s.faults = append(s.faults, &fault{in.path, in.line(offset), fmt.Sprintf(format, args...)})
}

func (s *scanner) note(in *manifest, offset int, format string, args ...any) {
	s.notes = append(s.notes, (&fault{in.path, in.line(offset), fmt.Sprintf(format, args...)}).Error())
}

// add adds a package, unless its name or its version is missing. Those of a private package may be, because nobody
// publishes it.
func (s *scanner) add(p *pkg, in *manifest, name *value, private bool) {
	at := 0
	if name != nil {
		at = name.start
	}
	missing := ""
	switch {
	case p.id == "":
		missing = "the package has no name"
	case p.version == "":
		missing = p.id + " has no version"
	}
	if missing != "" && private {
		s.note(in, at, "%s, so it is left out", missing)
		return
	} else if missing != "" {
		s.fail(in, at, "%s", missing)
		return
	}
	if err := fsm.CheckEntityID(p.id); err != nil {
		s.fail(in, at, "%v", err)
		return
	}
	if _, err := fsm.ParseVersion(p.version); err != nil && p.system == semver.PyPI { // it has other versions, too
		s.note(in, at, "%s is left out: %v", p.id, err)
		return
	} else if err != nil {
		s.fail(in, at, "%s: %v", p.id, err)
		return
	}
	p.named = fault{path: in.path, line: in.line(at)}
	s.packages = append(s.packages, p)
}

// entities makes an entity of each package.
func (s *scanner) entities() []fsm.Entity {
	slices.SortStableFunc(s.packages, func(a, b *pkg) int { return strings.Compare(a.id, b.id) })
	byName := make(map[string]*pkg, len(s.packages))
	entities := make(map[*pkg]*fsm.Entity, len(s.packages))
	all := make([]fsm.Entity, 0, len(s.packages)) // never moves, because there are pointers to its elements
	for i, p := range s.packages {
		byName[key(p.system, p.id)] = p
		if i > 0 && s.packages[i-1].id == p.id {
			twin := s.packages[i-1]
			p.named.message = fmt.Sprintf("the name %s is also that of %s:%d", p.id, twin.named.path, twin.named.line)
			if twin.system == p.system {
				s.faults = append(s.faults, &p.named)
			} else if twin.version != p.version { // else it is one product for two ecosystems
				p.named.message += fmt.Sprintf(", which has version %s and not %s", twin.version, p.version)
				s.faults = append(s.faults, &p.named)
			}
		} else {
			all = append(all, fsm.Entity{ID: p.id, CurrentVersion: p.version})
			all[len(all)-1].SetDefaults(func(string) bool { return false })
		}
		entities[p] = &all[len(all)-1]
		if p.at != nil && p.shared == "" {
			s.addFile(entities[p], p.at, "")
		}
	}
	for _, p := range s.packages {
		s.follow(p, entities, byName)
	}
	s.share(entities)
	for i := range all {
		for _, problem := range all[i].Check() {
			s.faults = append(s.faults, fmt.Errorf("%s: %s %s", all[i].ID, problem.Path, problem.Message))
		}
	}
	return all
}

// share links the packages that share one version. The one with the shortest name has the place where it is written.
// The others are its children, and it follows them, so that all move together.
func (s *scanner) share(entities map[*pkg]*fsm.Entity) {
	groups := make(map[string][]*pkg)
	for _, p := range s.packages {
		if p.shared != "" {
			groups[p.shared] = append(groups[p.shared], p)
		}
	}
	for _, group := range groups {
		first := slices.MinFunc(group, func(a, b *pkg) int {
			return cmp.Or(cmp.Compare(len(a.id), len(b.id)), strings.Compare(a.id, b.id))
		})
		head := entities[first]
		s.addFile(head, first.at, "")
		for _, p := range group {
			if p == first {
				continue
			}
			head.Type = fsm.TypeGlobal
			entities[p].ParentVersionID, entities[p].UpdateStrategy = head.ID, fsm.LinkedToParent
			head.DependsOn = slices.DeleteFunc(head.DependsOn, func(d fsm.Dependency) bool { return d.ID == p.id })
			head.DependsOn = append(head.DependsOn, fsm.Dependency{ID: p.id, From: fsm.Patch.String()})
		}
		sortByID(head.DependsOn)
	}
}

// addFile adds a place where the version of an entity is written, or is to be written after a step.
func (s *scanner) addFile(e *fsm.Entity, at *place, from string) {
	file := at.file()
	if file == nil {
		s.note(at.in, at.start, "no pattern finds the version of %s here, so write it yourself", e.ID)
		return
	}
	if file.From = from; !slices.Contains(e.Files, *file) {
		e.Files = append(e.Files, *file)
	}
}
