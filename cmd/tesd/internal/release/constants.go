package release

import (
	"context"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
)

// A constant is source code that may declare the version of a package, although it has not followed the last release.
type constant struct {
	workspace.Copy
	pkg        *pkg
	assignment string // what precedes the version, from the name on
}

var versionAssignment = regexp.MustCompile(`((\w+)["']? *(?:: *[&\w' ]+)?[:=] *["']v?)(\d+\.\d[\w.+-]*)["']`)

// findConstants returns the first constant of each source file, for the packages that get new versions.
func (c *checkout) findConstants(ctx context.Context, next map[*pkg]version.Version) (found []constant, err error) {
	seen, byDir := make(map[string]bool), make(map[string]*pkg)
	for _, p := range c.packages {
		if byDir[p.Dir] == nil || !next[p].IsZero() {
			byDir[p.Dir] = p
		}
		for _, at := range p.Locations() {
			seen[at.File.Path] = true
		}
	}
	sources := []string{"*.go", "*.rs", "*.py", "*.[jt]s", "*.[cm]js"}
	err = c.repo.Grep(ctx, `[:=] *["']v?[0-9]+\.[0-9]`, sources, func(name string, number int, line string) {
		p, _ := innermost(byDir, name)
		if next[p].IsZero() || seen[name] || len(line) > maxCopyLine || strings.Contains(name, "test") || isGenerated(name) {
			return
		}
		line = strings.TrimPrefix(line, byteOrderMark)
		m := versionAssignment.FindStringSubmatch(line)
		if m != nil && m[3] != next[p].String() && c.mayDeclare(p, name, strings.ToLower(m[2]), m[3]) {
			at := workspace.Copy{Of: p.Package, Path: name, Line: number, Column: strings.Index(line, m[0]) + len(m[1]), Old: m[3], New: next[p].String()}
			seen[name], found = true, append(found, constant{at, p, m[1]})
		}
	})
	return found, err
}

// mayDeclare reports whether a value may be the version of a package. Until tesd has released the package, it can be
// long out of date, if the constant or its file is called just "version".
func (c *checkout) mayDeclare(p *pkg, file, name, value string) bool {
	v, current := p.Parse(value), higher(p.manifest, p.last)
	switch {
	case v.IsZero(), workspace.IsInitial(value):
		return false
	case v.Compare(current) == 0:
		return strings.Contains(name, "version")
	case !c.isForeign(p, p.last):
		return false
	}
	_, tagged := c.tags[p.tagPrefix+value]
	if strings.Trim(strings.TrimSuffix(path.Base(file), path.Ext(file)), "_") == "version" {
		return tagged || v.Part(0) > 0 && v.Part(0) <= current.Part(0) && v.Part(0)+1 >= current.Part(0)
	}
	return strings.Trim(name, "_") == "version" && path.Dir(file) == p.Dir && (tagged || v.Part(0) == current.Part(0))
}

// laggingCopies returns the outdated constants that are copies after all: they had the version of the last tag there, as
// when releases are made on another branch, or they are called just "version" and were right at the tag of their value.
func (c *checkout) laggingCopies(ctx context.Context, constants []constant) (copies []workspace.Copy, err error) {
	evidence := func(k constant) (tags []versionTag) {
		last, ok := k.pkg.tag(k.pkg.last)
		if !ok || k.pkg.Parse(k.Old).Compare(last.version) >= 0 {
			return nil
		}
		if own, ok := k.pkg.tag(k.pkg.Parse(k.Old)); ok && strings.HasPrefix(strings.TrimLeft(strings.ToLower(k.assignment), "_"), "version") {
			tags = append(tags, own)
		}
		return append(tags, last)
	}
	var names []string
	for _, k := range constants {
		for _, tag := range evidence(k) {
			names = append(names, tag.Commit+":"+k.Path)
		}
	}
	files, err := c.repo.Blobs(ctx, names)
	for _, k := range constants {
		if slices.ContainsFunc(evidence(k), func(t versionTag) bool {
			return regexp.MustCompile(`\b` + regexp.QuoteMeta(k.assignment+t.version.String()) + `["']`).Match(files[t.Commit+":"+k.Path])
		}) {
			copies = append(copies, k.Copy)
		}
	}
	return copies, err
}

// warnOfConstants names the first few constants in files that no edit changes.
func (c *checkout) warnOfConstants(constants []constant, files []workspace.FileEdit) {
	edited := make(map[string]bool)
	for _, f := range files {
		edited[f.Path] = true
	}
	constants = slices.DeleteFunc(constants, func(k constant) bool { return edited[k.Path] })
	for _, k := range constants[:min(len(constants), 3)] {
		c.Logf("%s:%d: keeping %s. If it is the version of %s, add to tesd.yaml: packages: {%[4]q: {files: [{path: %[1]s, pattern: %[5]q}]}}",
			k.Path, k.Line, k.Old, k.pkg, `\b`+regexp.QuoteMeta(k.assignment)+`([\w.+-]+)`)
	}
}

// innermost returns the value of the deepest directory around a file.
func innermost[T any](byDir map[string]T, name string) (value T, ok bool) {
	for !ok && name != "." {
		name = path.Dir(name)
		value, ok = byDir[name]
	}
	return value, ok
}
