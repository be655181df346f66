package upload

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// Git ignores both the output of a build and a developer's secrets, and nothing in a file shows
// which it is. So an archive may have an ignored file only if somebody has named it, or if it can
// hold no secret of its own.

// unnamedFiles returns the ignored files that an archive must not have. packed lists its files from
// the folder of the selection, and the result from the root of the checkout.
func (t *workTree) unnamedFiles(ecosystem string, s selection, packed []string) (unnamed []string) {
	var named, tracked []string
	for _, entry := range s.named {
		named = append(named, path.Join(s.dir, entry))
	}
	for _, name := range packed {
		if file := path.Join(s.dir, name); t.tracked[file] {
			tracked = append(tracked, file)
		}
	}
	originals := t.bySize(slices.Concat(tracked, t.documents))
	for _, name := range packed {
		file := t.sourceOf(s.dir, name)
		top := topmostIn(t.ignored, file)
		// The package manager generates some files, but a hook can also remove what it has packed.
		isRemovedSecret := ecosystem == workspace.NPM && isEnvFile(file) && !t.tracked[file] && isAbsent(t.path(file))
		if !isRemovedSecret && (top == "" || isAbsent(t.path(file))) {
			continue
		}
		isExact := func(entry string) bool { return path.Join(".", entry) == file }
		isNamed := slices.ContainsFunc(named, isExact) || slices.ContainsFunc(t.Generated, isExact)
		switch {
		case isNamed:
		case isEnvFile(file):
			unnamed = append(unnamed, file)
		case workspace.IsFromPackageManager(name) && file == path.Join(s.dir, name):
		case slices.ContainsFunc(named, func(entry string) bool { return strings.HasPrefix(entry+"/", top+"/") }):
		case isGenerated(file, t.Generated...):
		case !declaresOneOf(file, tracked) && !t.isCopy(file, originals):
			unnamed = append(unnamed, file)
		}
	}
	return unnamed
}

// sourceOf returns the file of the checkout from which a file was packed. A bundled dependency can
// be a link from node_modules to another folder of the checkout.
func (t *workTree) sourceOf(dir, name string) string {
	file := path.Join(dir, name)
	if !strings.HasPrefix(name, "node_modules/") {
		return file
	}
	root, _ := filepath.EvalSymlinks(t.root)
	target, _ := filepath.EvalSymlinks(t.path(file))
	source, err := filepath.Rel(root, target)
	if err != nil || !filepath.IsLocal(source) || strings.Contains(source, "node_modules") {
		return file
	}
	return filepath.ToSlash(source)
}

// topmostIn returns the highest of a file and its folders that a set has, or "".
func topmostIn(set map[string]bool, file string) string {
	for _, name := range slices.Backward(foldersUp(file)) {
		if set[name] {
			return name
		}
	}
	return ""
}

func isEnvFile(file string) bool {
	base := path.Base(file)
	return base == ".env" || strings.HasPrefix(base, ".env.")
}

// isGenerated reports whether one of some entries of publish.generated matches a file or one of its
// folders.
func isGenerated(file string, entries ...string) bool {
	return slices.ContainsFunc(entries, func(entry string) bool {
		return doublestar.MatchUnvalidated(path.Join(globOf(entry), "**"), file)
	})
}

// globOf returns an entry of publish.generated as a pattern from the root of the checkout. One such
// as "*.map", with a wildcard and no slash, matches at any depth.
func globOf(entry string) string {
	if strings.ContainsAny(entry, "*?[{") && !strings.Contains(entry, "/") {
		return "**/" + entry
	}
	return path.Join(".", entry)
}

// declarations matches NAME.d.ts and NAME.d.ts.map, also with .mts and .cts.
var declarations = lazyregexp.New(`^(.+)\.d\.([cm]?)ts(\.map)?$`)

// declaresOneOf reports whether a file has the types of one of some sorted JavaScript files.
func declaresOneOf(file string, sorted []string) bool {
	match := declarations.FindStringSubmatch(file)
	if match == nil {
		return false
	}
	_, found := slices.BinarySearch(sorted, match[1]+"."+match[2]+"js")
	return found
}

// document matches the name of a README, a license, a notice or a changelog, which are meant for
// the users of a package. Any other tracked file may be private.
var document = lazyregexp.New(`(?i)^(readme|licen[cs]e(-mit|-apache)?|copying|notice|changelog|changes|history)(\.(md|markdown|rst|txt))?$`)

func (t *workTree) bySize(files []string) map[int64][]string {
	sizes := make(map[int64][]string)
	for _, file := range files {
		if info, err := os.Stat(t.path(file)); err == nil { // the build may have removed it
			sizes[info.Size()] = append(sizes[info.Size()], file)
		}
	}
	return sizes
}

// isCopy reports whether a file has the same bytes as one of some originals, which are listed by
// size.
func (t *workTree) isCopy(file string, originals map[int64][]string) bool {
	text, err := os.ReadFile(t.path(file))
	return err == nil && slices.ContainsFunc(originals[int64(len(text))], func(name string) bool {
		original, err := os.ReadFile(t.path(name))
		return err == nil && bytes.Equal(text, original)
	})
}
