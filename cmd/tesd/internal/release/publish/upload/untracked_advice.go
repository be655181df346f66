package upload

import (
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/internal/text/phrase"
)

// unnamedError refuses the unnamed files of some artifacts. Its ready line covers only files that
// this run has built, because any other may be somebody's secret.
func (b *Batch) unnamedError(t *workTree, artifacts []*artifact, files []string) error {
	var changelogs, built, others, lines []string
	for _, file := range files {
		switch {
		case b.isChangelog(file):
			changelogs = append(changelogs, file)
		case b.isBuilt(t, file):
			built = append(built, file)
		default:
			others = append(others, file)
		}
	}
	if changelogs != nil {
		lines = append(lines, "tesd itself writes "+strings.Join(changelogs, ", ")+`. Let git track your changelogs, or set "changelog" in tesd.yaml `+
			"to false or to a tracked file. If all users of the package may see such a file, you can also pass its path with --generated.")
	}
	if others != nil {
		// The field "files" is no advice, because it would turn off .npmignore.
		lines = append(lines, "These may hold secrets, so move them out of the package: "+strings.Join(others, ", "),
			"If an earlier build has left one, delete it and run the command again; tesd can then suggest its folder. "+
				"If one belongs in the package, and all its users may see it, "+
				"add its path to publish.generated in tesd.yaml, or pass it with --generated or in TESD_GENERATED.")
	}
	entries := b.entriesFor(t, artifacts, built)
	condition := "The build has written " + listByKind(built) + ". Keep them out of the package if its users don't need them.\nIf all users of the package may see such files, "
	switch {
	case built == nil:
	case b.isFixed():
		var flags []string
		for _, entry := range entries {
			flags = append(flags, "--generated", entry)
		}
		lines = append(lines, condition+"add this to the command, or its values to the variable TESD_GENERATED:", "  "+phrase.ShellCommand(flags...))
	default:
		lines = append(lines, condition+commitSetting, "  generated: "+inYAML(slices.Concat(b.checkout.Generated, entries)))
	}
	cause := fmt.Errorf("cannot upload %s with files that git does not track, and that nothing names", phrase.AllOf(namesOf(artifacts)))
	return &PackError{artifacts[0].pkg, &RefusalError{cause, strings.Join(lines, "\n")}}
}

// listByKind shortens the list of each extension by itself, so that a key among many scripts shows.
func listByKind(files []string) string {
	kinds := make(map[string][]string)
	for _, file := range files {
		kinds[path.Ext(file)] = append(kinds[path.Ext(file)], file)
	}
	var lists []string
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		lists = append(lists, phrase.List(kinds[kind]))
	}
	return strings.Join(lists, "; ")
}

// isBuilt reports whether this run has created or rewritten an untracked file that is no .env file.
// One that git does not ignore is new, because a run starts with a clean work tree. A time in the
// future proves nothing.
func (b *Batch) isBuilt(t *workTree, file string) bool {
	written := writtenAt(t.path(file))
	source := t.resolve(file)
	isNew := filepath.IsLocal(source) && topmostIn(b.ignoredBefore, source) == ""
	return !isEnvFile(file) && (isNew || written.After(b.opened) && !written.After(time.Now()))
}

func (b *Batch) isChangelog(file string) bool {
	return slices.ContainsFunc(b.Packages, func(p *Package) bool { return p.Changelog == file })
}

// entriesFor returns the entries of publish.generated that admit some built files. The next build
// may write other names, so it prefers a pattern or a folder to a file. But those must not
// cover any untracked file that is not built, even one that no archive has today.
func (b *Batch) entriesFor(t *workTree, artifacts []*artifact, built []string) (entries []string) {
	var selections []selection
	for _, a := range artifacts {
		selections = append(selections, a.selection(nil))
	}
	isForeign := func(file string) bool { return !t.isTracked(file) && !b.isBuilt(t, file) }
	tried := make(map[string]bool)
	var exact []string // these cover no other file, so none is compared with them
	for _, file := range built {
		tried[entryFor(file)] = true // it is the last resort below
		rules := t.rulesAbove(file)
		for _, entry := range append(patternsFor(file, selections, rules), entryFor(t.folderFor(file, rules))) {
			if tried[entry] || !isGenerated(file, entry) || isGenerated(file, entries...) {
				continue
			}
			tried[entry] = true
			covered, err := doublestar.Glob(os.DirFS(t.root), globOf(entry)+"{,/**}",
				doublestar.WithFilesOnly(), doublestar.WithNoFollow(), doublestar.WithFailOnIOErrors())
			if err == nil && !slices.ContainsFunc(covered, isForeign) {
				entries = append(entries, entry)
			}
		}
		if !isGenerated(file, entries...) {
			exact = append(exact, entryFor(file))
		}
	}
	return append(entries, exact...)
}

// entryFor returns the entry that matches only one path, even if that is gen/[id].js.
func entryFor(name string) string {
	escaped := regexp.MustCompile(`[*?[\]{}\\]`).ReplaceAllString(name, `\$0`)
	if escaped != name || strings.HasPrefix(name, "!") {
		return "./" + escaped
	}
	return name
}

// patternsFor returns patterns for the kind of a file, if a manifest asks for that kind and a
// .gitignore lists it. For ui/locale/de/a.mo and "*.mo", they are ui/**/*.mo and ui/locale/**/*.mo.
// The second spares the files in folders such as node_modules. Neither is wider than git's rule.
func patternsFor(file string, selections []selection, rules []string) (patterns []string) {
	for _, s := range selections {
		for _, entry := range s.named {
			kind := path.Base(entry)
			whole := path.Join(s.dir, entry)
			if kind == entry {
				whole = path.Join(s.dir, "**", kind)
			}
			isKind := strings.Contains(kind, "*") && strings.Trim(kind, "*.") != ""
			i := slices.IndexFunc(rules, func(rule string) bool {
				return path.Base(rule) == kind && doublestar.MatchUnvalidated(rule, file)
			})
			if !isKind || i < 0 || !doublestar.MatchUnvalidated(whole, file) {
				continue
			}
			near := path.Join(s.dir, kind)
			if folder, _, isBelow := strings.Cut(strings.TrimPrefix(file, s.dir+"/"), "/"); isBelow {
				near = path.Join(s.dir, folder, "**", kind)
			}
			for _, pattern := range []string{whole, near} {
				// A "*" of the rule would match the text "**", which stands for any depth.
				if !doublestar.MatchUnvalidated(rules[i], strings.ReplaceAll(pattern, "**", "a/b/c/d/e/f")) {
					pattern = rules[i]
				}
				if !strings.Contains(pattern, "/") { // it would match at any depth
					pattern = "./" + pattern
				}
				patterns = append(patterns, pattern)
			}
		}
	}
	return patterns
}

// folderFor returns the folder of a file that git ignores as a whole, or else the file. A rule that
// spells out a folder counts even if git tracks something there, such as a .gitkeep. Git also lists
// a folder that merely has no other files today, but then it lists those too. For a file that git
// does not list, it returns the folder without tracked files.
func (t *workTree) folderFor(file string, rules []string) string {
	if topmostIn(t.ignored, file) == "" {
		return t.topUntracked(file)
	}
	folders := foldersUp(file)
	for _, dir := range slices.Backward(folders[1 : len(folders)-1]) {
		for _, rule := range rules {
			whole := allInside.ReplaceAllString(rule, "")
			if path.Base(whole) == path.Base(dir) && doublestar.MatchUnvalidated(whole, dir) {
				return dir
			}
		}
	}
	return folders[slices.IndexFunc(folders, func(name string) bool { return t.ignored[name] })]
}

// allInside matches the end of a rule for all files of a folder, as in "dist/*".
var allInside = lazyregexp.New(`(/\*\*?)+$`)

// rulesAbove returns what each .gitignore above a file ignores, as patterns from the root.
func (t *workTree) rulesAbove(file string) (rules []string) {
	for _, dir := range foldersUp(path.Dir(file)) {
		for _, line := range t.lines(dir, ".gitignore") {
			switch {
			case strings.HasPrefix(line, "!"):
			case strings.Contains(strings.TrimSuffix(line, "/"), "/"):
				rules = append(rules, path.Join(dir, line))
			default:
				rules = append(rules, path.Join(dir, "**", line))
			}
		}
	}
	return rules
}
