package adopt

import (
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/textfile"
	"github.com/tesd/tesd/internal/version"
)

// A constant is source code that may declare the version of a package, although it has not followed the last release.
type constant struct {
	finding
	assignment string // what precedes the version, from the name on
}

var versionAssignment = lazyregexp.New(`((\w+)["']? *(?:: *[&\w' ]+)?[:=] *["']v?)(\d+\.\d[\w.+-]*)["']`)

// findConstants returns the outdated constants that are copies after all. They had the version of the last tag at that
// tag, as when releases are made on another branch. Or they are called just "version", and were right at the tag of their
// value. The other constants that look like a version of the package are weak findings.
func (s *copySearch) findConstants(ctx context.Context) (found []finding, err error) {
	constants, err := s.searchConstants(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, k := range constants {
		for _, tag := range k.tagsToCheck() {
			names = append(names, tag.Commit+":"+k.at.File.Path)
		}
	}
	files, err := s.repo.Blobs(ctx, names)
	for _, k := range constants {
		k.weak, k.evidence = true, fmt.Sprintf("This constant has the value %s, which may be a version of the package.", k.at.Text)
		for _, t := range k.tagsToCheck() {
			if regexp.MustCompile(`\b` + regexp.QuoteMeta(k.assignment+t.Version.String()) + `["']`).Match(files[t.Commit+":"+k.at.File.Path]) {
				k.weak, k.evidence = false, fmt.Sprintf("This constant is out of date, but was right at the release %s.", t.Name)
			}
		}
		found = append(found, k.finding)
	}
	return found, err
}

// searchConstants returns the first assignment that may declare a package's version, such as
// `VERSION = "1.2.0"`, in each source file of the wanted packages.
func (s *copySearch) searchConstants(ctx context.Context) (found []constant, err error) {
	seen, byDir := make(map[string]bool), make(map[string]*plan.Base)
	for _, b := range s.List {
		if byDir[b.Dir] == nil || byDir[b.Dir].Tags == nil && b.Tags != nil {
			byDir[b.Dir] = b
		}
		for _, at := range b.Locations() {
			seen[at.File.Path] = true
		}
	}
	sources := []string{"*.go", "*.rs", "*.py", "*.[jt]s", "*.[cm]js"}
	err = s.repo.Grep(ctx, `[:=] *["']v?[0-9]+\.[0-9]`, sources, func(name string, number int, line string) {
		b, _ := innermost(byDir, name)
		skipped := seen[name] || strings.Contains(name, "test") || workspace.IsGenerated(name)
		if b == nil || !s.wanted(b.Package) || skipped || len(line) > maxCopyLine {
			return
		}
		line = strings.TrimPrefix(line, textfile.ByteOrderMark)
		m := versionAssignment.FindStringSubmatch(line)
		if m == nil || !s.mayDeclare(b, name, strings.ToLower(m[2]), m[3]) {
			return
		}
		if at, ok := s.place(name, number, strings.Index(line, m[0])+len(m[1]), m[3]); ok {
			seen[name], found = true, append(found, constant{finding{pkg: b, at: at}, m[1]})
		}
	})
	return found, err
}

// mayDeclare reports whether the value of a constant may be the version of a package. Until tesd has released the package,
// the value can be long out of date, if the constant or its file is called just "version".
func (s *copySearch) mayDeclare(b *plan.Base, file, name, value string) bool {
	v, current := b.Parse(value), version.Max(b.Declared, b.Last)
	switch {
	case v.IsZero(), workspace.IsInitial(value):
		return false
	case v.Compare(current) == 0:
		return strings.Contains(name, "version")
	case !s.ReleasedOutsideTesd(b.Package, b.Last):
		return false
	}
	if strings.Trim(strings.TrimSuffix(path.Base(file), path.Ext(file)), "_") == "version" {
		recentMajor := v.Part(0) == current.Part(0) || v.Part(0)+1 == current.Part(0)
		return b.Tags.Has(v) || v.Part(0) > 0 && recentMajor
	}
	plausible := b.Tags.Has(v) || v.Part(0) == current.Part(0)
	return plausible && strings.Trim(name, "_") == "version" && path.Dir(file) == b.Dir
}

// tagsToCheck returns the tags at which an outdated constant should have been right.
func (k constant) tagsToCheck() (tags []plan.ReleaseTag) {
	value := k.pkg.Parse(k.at.Text)
	latest, ok := k.pkg.Tags.Find(k.pkg.Last)
	if !ok || value.Compare(latest.Version) >= 0 {
		return nil
	}
	if own, ok := k.pkg.Tags.Find(value); ok && strings.HasPrefix(strings.TrimLeft(strings.ToLower(k.assignment), "_"), "version") {
		tags = append(tags, own)
	}
	return append(tags, latest)
}

// splitVersion matches a version whose numbers are declared one by one, as in "Major = 1; Minor = 2; Patch = 3".
var splitVersion = lazyregexp.New(`(?i)major[^\d\n]{1,30}?(\d+)\D{1,200}?minor[^\d\n]{1,30}?(\d+)\D{1,200}?(?:patch|micro|build)[^\d\n]{1,30}?(\d+)`)

// joinVersion returns the first split version in a text, and the offsets of its numbers.
func joinVersion(text string) (string, []int) {
	at := splitVersion.FindStringSubmatchIndex(text)
	if at == nil {
		return "", nil
	}
	return string(splitVersion.ExpandString(nil, "$1.$2.$3", text, at)), at[2:]
}

// findSplitCopies returns the numbers of the split versions that matched at both tags of a version change.
func (s *copySearch) findSplitCopies(ctx context.Context) (found []finding, err error) {
	if len(s.owners) == 0 {
		return nil, nil
	}
	var paths, names []string
	err = s.repo.Grep(ctx, `(inor|INOR)[^0-9]{1,30}[0-9]`, nil, func(name string, _ int, line string) {
		if strings.Contains(strings.ToLower(name+line), "version") && !workspace.IsGenerated(name) {
			paths = append(paths, name)
		}
	})
	changes := make(map[string]versionChange)
	for _, name := range slices.Compact(paths) {
		f := s.Workspace.Read(name)
		if f == nil {
			continue
		}
		if v, _ := joinVersion(f.Text); s.owners[v] != nil {
			if list, _ := s.owners[v].find(name, ""); len(list) > 0 && s.wanted(list[0].pkg.Package) {
				changes[name], names = list[0], append(names, list[0].from.Commit+":"+name, list[0].to.Commit+":"+name)
			}
		}
	}
	if err != nil {
		return nil, err
	}
	files, err := s.repo.Blobs(ctx, names)
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		t, f := changes[name], s.Workspace.Read(name)
		from, _ := joinVersion(string(files[t.from.Commit+":"+name]))
		to, _ := joinVersion(string(files[t.to.Commit+":"+name]))
		if from != t.from.Version.String() || to != t.to.Version.String() {
			continue
		}
		_, at := joinVersion(f.Text)
		for i, format := range []workspace.Format{"{major}", "{minor}", "{patch}"} {
			found = append(found, finding{pkg: t.pkg, at: f.Span(at[2*i], at[2*i+1]), format: format, evidence: t.evidence()})
		}
	}
	return found, err
}
