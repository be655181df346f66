package workspace

import (
	"cmp"
	"io/fs"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/internal/extglob"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// A tree lists the manifests, lock files and documents of a checkout. It omits installed packages, other repositories, and what
// git ignores.
type tree struct {
	root      *manifest.Dir
	exclude   []string
	ignored   map[string]bool     // nil outside a git repository
	dirs      map[string][]string // directories by the name of a file in them, parents first
	files     map[string]bool
	links     []string
	foreign   []string // manifests that no ecosystem reads
	documents []string
	notes     []string // about unreadable directories
	unmatched []string // the patterns of exclude that the walk has not seen a match for
	skipped   []string // the excluded and foreign directories, in which it has not looked
}

func readTree(root *manifest.Dir, exclude []string) (*tree, error) {
	t := &tree{root: root, exclude: exclude, dirs: make(map[string][]string), files: make(map[string]bool)}
	t.unmatched = slices.Clone(exclude)
	git := exec.Command("git", "-c", "core.fsmonitor=false", "ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory")
	git.Dir = root.Path
	if out, err := git.Output(); err == nil {
		t.ignored = make(map[string]bool)
		for name := range strings.SplitSeq(string(out), "\x00") {
			t.ignored[strings.TrimSuffix(name, "/")] = true
		}
	}
	err := t.walk(".")
	t.unmatched = slices.DeleteFunc(t.unmatched, t.isNeverSeen)
	return t, err
}

func (t *tree) walk(dir string) error {
	entries, err := t.root.ReadDir(dir)
	if err != nil {
		return err
	}
	if dir != "." && slices.ContainsFunc(entries, t.marksForeignDir) {
		t.skipped = append(t.skipped, dir)
		return nil
	}
	var subdirs []string
	for _, entry := range entries {
		base := entry.Name()
		name := path.Join(dir, base)
		t.unmatched = slices.DeleteFunc(t.unmatched, func(pattern string) bool { return isExcludedBy(pattern, name) })
		switch {
		case t.ignored[name], isAlwaysSkipped(base):
		case entry.IsDir():
			subdirs = append(subdirs, name)
		case IsManifest(base), strings.Contains(base, "lock"), base == "npm-shrinkwrap.json", base == "version.go", base == pnpmYAML, base == pnpmJSON5:
			t.dirs[base], t.files[name] = append(t.dirs[base], dir), true
		case versionKey(base) != "":
			t.foreign = append(t.foreign, name)
		case entry.Type()&fs.ModeSymlink != 0:
			t.links = append(t.links, name)
		case IsDocument(base):
			t.documents = append(t.documents, name)
		}
	}
	for _, name := range subdirs {
		if t.excludes(name) {
			t.skipped = append(t.skipped, name)
		} else if err := t.walk(name); err != nil {
			t.notes = append(t.notes, err.Error())
		}
	}
	return nil
}

// isAlwaysSkipped reports whether a directory with this name holds installed packages or the data of version control.
func isAlwaysSkipped(base string) bool {
	return manifest.IsVCS(base) || base == "node_modules" || base == "bower_components" || base == "site-packages"
}

// isNeverSeen reports whether a pattern names what the walk would skip anyway, such as the output of a build. A fresh
// clone lacks these files, so the pattern need not match anything.
func (t *tree) isNeverSeen(pattern string) bool {
	if slices.ContainsFunc(strings.Split(pattern, "/"), isAlwaysSkipped) {
		return true
	}
	// A rule such as "dist/" applies only to a directory, so git is asked about a file inside.
	return t.hasIgnoreRule(path.Join(".", pattern, "file"))
}

// hasIgnoreRule reports whether git would ignore a new file with this name.
func (t *tree) hasIgnoreRule(name string) bool {
	git := exec.Command("git", "-c", "core.fsmonitor=false", "check-ignore", "--quiet", "--no-index", "--", name)
	git.Dir = t.root.Path
	return t.ignored != nil && git.Run() == nil
}

// marksForeignDir reports whether a file marks a virtual environment, a cache, a vendored crate or a submodule.
func (t *tree) marksForeignDir(entry fs.DirEntry) bool {
	name := entry.Name()
	return name == "pyvenv.cfg" || name == "CACHEDIR.TAG" || name == ".cargo-checksum.json" || name == ".git" && t.ignored != nil
}

// ignores reports whether git ignores a file or a directory above it.
func (t *tree) ignores(name string) bool {
	for ; name != path.Dir(name); name = path.Dir(name) {
		if t.ignored[name] {
			return true
		}
	}
	return false
}

// excludes reports whether [Options.Exclude] matches a directory or one above it.
func (t *tree) excludes(dir string) bool {
	return slices.ContainsFunc(t.exclude, func(pattern string) bool { return isExcludedBy(pattern, dir) })
}

func isExcludedBy(pattern, name string) bool {
	pattern = path.Join(".", pattern)
	return doublestar.MatchUnvalidated(pattern, name) || doublestar.MatchUnvalidated(pattern+"/**", name)
}

// has reports whether a directory has one of the files.
func (t *tree) has(dir string, bases ...string) bool {
	return slices.ContainsFunc(bases, func(base string) bool { return t.files[path.Join(dir, base)] })
}

// match returns the directories below top that match a pattern and have one of the files. Wildcards
// skip hidden directories. So "libs/*" matches libs/ui but not libs/.cache, which needs a pattern
// such as "libs/.*".
func (t *tree) match(top, pattern string, bases ...string) (dirs []string) {
	if !isGlob(pattern) {
		if dir := path.Join(top, pattern); t.has(dir, bases...) {
			return []string{dir}
		}
		return nil
	}
	for _, base := range bases {
		for _, dir := range t.dirs[base] {
			if matches(top, pattern, dir) && countHidden(relative(top, dir)) <= countHidden(path.Clean(pattern)) {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}

// countHidden returns how many elements of a path or a pattern start with a dot.
func countHidden(name string) int { return strings.Count("/"+name, "/.") }

func isGlob(pattern string) bool {
	return strings.ContainsAny(pattern, "*?[{") || extendedGlob.MatchString(pattern)
}

// extendedGlob matches the start of a group such as !(a|b), which JavaScript tools allow in patterns.
var extendedGlob = lazyregexp.New(`[@?*+!]\(`)

// matches reports whether dir matches a pattern relative to top, as web/ui matches "*" in web.
func matches(top, pattern, dir string) bool {
	if !within(dir, top) && !strings.HasPrefix(pattern, "..") {
		return false
	}
	if extendedGlob.MatchString(pattern) {
		return extglob.Selects([]string{path.Clean(pattern)}, relative(top, dir))
	}
	return doublestar.MatchUnvalidated(path.Clean(pattern), relative(top, dir))
}

func within(dir, top string) bool {
	rest, ok := strings.CutPrefix(dir, top)
	return top == "." || ok && (rest == "" || rest[0] == '/')
}

func relative(top, dir string) string {
	rel, _ := filepath.Rel(top, dir) // both are relative to the root
	return filepath.ToSlash(rel)
}

// parentsFirst returns the union of lists of directories, each after those above it.
func parentsFirst(lists ...[]string) []string {
	dirs := slices.Concat(lists...)
	slices.SortFunc(dirs, func(a, b string) int {
		return cmp.Or(strings.Compare(strings.TrimSuffix(a, "."), strings.TrimSuffix(b, ".")), len(a)-len(b))
	})
	return slices.Compact(dirs)
}
