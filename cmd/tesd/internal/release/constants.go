package release

import (
	"context"
	"path"
	"regexp"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// versionAssignment matches source code that assigns a version to a name.
var versionAssignment = regexp.MustCompile(`((\w+)["']? *(?:: *[&\w' ]+)?[:=] *["']v?)(\d+\.\d[\w.+-]*)["']`)

// warnOfConstants names the first few source files that seem to declare the version of a release, but that no edit changes.
func (p *Plan) warnOfConstants(ctx context.Context, files []workspace.FileEdit) error {
	c := p.checkout
	seen, byDir, left := make(map[string]bool), make(map[string]*Release), 3
	for _, f := range files {
		seen[f.Path] = true
	}
	for _, pkg := range c.packages {
		byDir[pkg.Dir] = nil
		for _, at := range pkg.Locations() {
			seen[at.File.Path] = true
		}
	}
	for _, r := range p.Releases {
		byDir[r.Dir] = r
	}
	sources := []string{"*.go", "*.rs", "*.py", "*.[jt]s", "*.[cm]js"}
	return c.repo.Grep(ctx, `[:=] *["']v?[0-9]+\.[0-9]`, sources, func(name string, number int, line string) {
		if seen[name] || left == 0 || len(line) > maxCopyLine || strings.Contains(name, "test") || isGenerated(name) {
			return
		}
		m := versionAssignment.FindStringSubmatch(line)
		if r, _ := innermost(byDir, name); m != nil && r != nil && c.mayDeclare(r, name, strings.ToLower(m[2]), m[3]) {
			seen[name], left = true, left-1
			c.Logf("%s:%d: keeping %s. If it is the version of %s, add to tesd.yaml: packages: {%[4]q: {files: [{path: %[1]s, pattern: %[5]q}]}}",
				name, number, m[3], r.pkg, `\b`+regexp.QuoteMeta(m[1])+`([\w.+-]+)`)
		}
	})
}

// mayDeclare reports whether a constant may hold the version of a release. Until tesd has released the package, that
// includes a version that is long out of date, if the constant or its file is called just that.
func (c *checkout) mayDeclare(r *Release, file, constant, value string) bool {
	v := r.pkg.Parse(value)
	switch {
	case v.IsZero(), v.Compare(r.new) == 0, workspace.IsInitial(value):
		return false
	case v.Compare(r.old) == 0 && strings.Contains(constant, "version"):
		return true
	case !c.isForeign(r.pkg, r.pkg.last):
		return false
	}
	_, tagged := c.tags[r.pkg.tagPrefix+value]
	if strings.Trim(strings.TrimSuffix(path.Base(file), path.Ext(file)), "_") == "version" {
		return tagged || v.Part(0) > 0 && v.Part(0) <= r.old.Part(0) && v.Part(0)+1 >= r.old.Part(0)
	}
	return strings.Trim(constant, "_") == "version" && path.Dir(file) == r.Dir && (tagged || v.Part(0) == r.old.Part(0))
}

// innermost returns the value of the deepest directory around a file.
func innermost[T any](byDir map[string]T, name string) (value T, ok bool) {
	for !ok && name != "." {
		name = path.Dir(name)
		value, ok = byDir[name]
	}
	return value, ok
}
