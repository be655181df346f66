package upload

import (
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// Git tracks neither the output of a build nor a developer's secrets, and nothing in a file shows
// which it is. So an archive may have an untracked file only if somebody has named it, or if it can
// hold no secret of its own. It does not matter whether git ignores the file.

// unnamedFiles returns the untracked files that the archives must not have, from the root of the
// checkout.
func (i *inspection) unnamedFiles(s selection) (unnamed []string) {
	t := i.tree
	generated, named := pathsIn(".", t.Generated), pathsIn(s.dir, s.named)
	leadsToNamed := maps.Clone(named)
	for entry := range named {
		folders := foldersUp(entry)
		for _, dir := range folders[:len(folders)-1] { // without the root
			leadsToNamed[dir] = true
		}
	}
	var tracked []string
	originals := make(map[archive.Digest]bool)
	untracked := make(map[string]archive.Digest)
	for _, contents := range i.contents {
		mayBeRemoved := s.mayBeRemoved != nil && !contents.IsWheel()
		for name, digest := range contents.Digests {
			if file := path.Join(s.dir, name); t.isTracked(file) {
				tracked = append(tracked, file)
				originals[digest] = true
			} else if !isAbsent(t.path(file)) || mayBeRemoved && s.mayBeRemoved(name) {
				untracked[name] = digest
			}
		}
	}
	slices.Sort(tracked)
	for name, digest := range untracked {
		file := path.Join(s.dir, name)
		// A bundled dependency can be a link to another folder of the checkout.
		if source := t.resolve(file); strings.HasPrefix(name, "node_modules/") && !strings.Contains(source, "node_modules") && filepath.IsLocal(source) {
			file = source
		}
		switch {
		case named[file], generated[file]:
		case isEnvFile(file):
			unnamed = append(unnamed, file)
		case workspace.IsFromPackageManager(i.artifact.Ecosystem, name) && file == path.Join(s.dir, name):
		case document.MatchString(name) && isAbsent(t.path(file)): // hooks often lend the package a README
		case leadsToNamed[t.topUntracked(file)]:
		case isGenerated(file, t.Generated...):
		case !declaresOneOf(file, tracked) && !originals[digest] && !t.documentDigests()[digest]:
			unnamed = append(unnamed, file)
		}
	}
	return unnamed
}

// pathsIn returns the set of some entries as exact paths in a folder.
func pathsIn(dir string, entries []string) map[string]bool {
	paths := make(map[string]bool)
	for _, entry := range entries {
		paths[path.Join(dir, entry)] = true
	}
	return paths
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
