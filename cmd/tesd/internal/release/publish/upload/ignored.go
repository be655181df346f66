package upload

import (
	"bytes"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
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
		case isFromPackageManager(name) && file == path.Join(s.dir, name):
		case slices.ContainsFunc(named, func(entry string) bool { return strings.HasPrefix(entry+"/", top+"/") }):
		case slices.ContainsFunc(t.Generated, func(pattern string) bool { return isGenerated(pattern, file) }):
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

// isGenerated reports whether a pattern of publish.generated matches a file or one of its folders.
// A pattern such as "*.map", with a wildcard and no slash, matches at any depth.
func isGenerated(pattern, file string) bool {
	if strings.ContainsAny(pattern, "*?[{") && !strings.Contains(pattern, "/") {
		pattern = "**/" + pattern
	}
	return doublestar.MatchUnvalidated(path.Join(".", pattern, "**"), file)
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

// unnamedError refuses the unnamed files of some artifacts. Its ready line has only the files that
// this run has built, because any other may be somebody's secret.
func (b *Batch) unnamedError(artifacts []*artifact, files []string) error {
	var built, others, flags []string
	for _, file := range files {
		if isEnvFile(file) || topmostIn(b.ignoredBefore, file) != "" {
			others = append(others, file)
		} else {
			built = append(built, file)
			flags = append(flags, "--generated", file)
		}
	}
	var lines []string
	if others != nil {
		// The field "files" is no advice, because it would turn off .npmignore.
		lines = append(lines, "These may hold secrets, so move them out of the package: "+strings.Join(others, ", "),
			"If one belongs in the package, as the output of an earlier build can, and all its users may see it, "+
				"add its path to publish.generated in tesd.yaml, or pass it with --generated or in TESD_GENERATED.")
	}
	const condition = "The build has written the following files. If all users of the package may see them, "
	switch {
	case built == nil:
	case b.isFixed():
		lines = append(lines, condition+"add this to the command, or their paths to the variable TESD_GENERATED:", "  "+phrase.ShellCommand(flags...))
	default:
		lines = append(lines, condition+commitSetting, "  generated: "+inYAML(slices.Concat(b.checkout.Generated, built)))
	}
	cause := fmt.Errorf("cannot upload %s with files that git ignores, and that nothing names", phrase.AllOf(namesOf(artifacts)))
	return &PackError{artifacts[0].pkg, &RefusalError{cause, strings.Join(lines, "\n")}}
}
