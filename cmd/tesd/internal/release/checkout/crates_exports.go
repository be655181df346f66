package checkout

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// findExportedBreaks returns the library crates whose next versions are compatible, but export
// something of a sibling whose incompatible version they will require. Their users would get other
// types under the same names.
func (c *Checkout) findExportedBreaks(w *workspace.Workspace, next map[*plan.Base]version.Version, planned []*plan.Release) (breaks []plan.Break, err error) {
	breaking := make(map[*workspace.Package]*plan.Release)
	for _, r := range planned {
		if last := r.Base.LastFinal(); r.Base.Ecosystem == workspace.Cargo && !last.IsZero() && !compatible(last, r.New) {
			breaking[r.Base.Package.Package] = r
		}
	}
	for b, v := range next {
		siblings := make(map[string]*plan.Release) // by their names in the code of b
		for _, d := range b.Dependencies {
			on := breaking[d.On]
			if on == nil || !d.MeansCheckout() || !compatible(b.LastFinal(), v) {
				continue
			}
			acceptsBoth := d.Range != "" && d.RangeAccepts(d.Range, on.NewVersion) && d.RangeAccepts(d.Range, on.Base.LastFinal().String())
			if !acceptsBoth {
				name := cmp.Or(d.Alias(), librarySetting(w, on.Base, "name"), on.Base.Name)
				siblings[strings.ReplaceAll(name, "-", "_")] = on
			}
		}
		if len(siblings) == 0 {
			continue
		}
		sign, err := c.findExport(path.Join(b.Dir, cmp.Or(librarySetting(w, b, "path"), "src/lib.rs")), siblings)
		if err != nil {
			return nil, fmt.Errorf("cannot read the sources of %s: %w", b, err)
		} else if sign != "" {
			breaks = append(breaks, plan.Break{Base: b, Sign: sign})
		}
	}
	return breaks, nil
}

// findExport says where the library that starts at the file root exports one of some siblings. It
// returns "" if it does not, or if the crate has no library.
func (c *Checkout) findExport(root string, siblings map[string]*plan.Release) (string, error) {
	sources := os.DirFS(filepath.Join(c.Root, path.Dir(root)))
	names, err := doublestar.Glob(sources, "**/*.rs", doublestar.WithFilesOnly(), doublestar.WithNoFollow(), doublestar.WithFailOnIOErrors())
	if err != nil || !slices.Contains(names, path.Base(root)) {
		return "", err
	}
	for _, name := range names {
		if name == "main.rs" || strings.HasPrefix(name, "bin/") {
			continue
		}
		code, err := fs.ReadFile(sources, name)
		if err != nil {
			return "", err
		}
		for _, crate := range exportedCrates(string(code)) {
			if on := siblings[crate]; on != nil {
				return fmt.Sprintf("%s exports a part of %s", path.Join(path.Dir(root), name), on), nil
			}
		}
	}
	return "", nil
}

var (
	rustComment = lazyregexp.New(`//.*|(?ms)^\s*/\*.*?\*/`)
	rustExport  = lazyregexp.New(`\bpub\s+(?:use|extern\s+crate)\s([^;]*)`)
	innerList   = lazyregexp.New(`\b::\{[^{}]*\}`) // as in tokens::{Token, model}
	pathStart   = lazyregexp.New(`(?:^|[{,])\s*(?:::)?(\w+)`)
)

// exportedCrates returns the first name of each path that Rust code exports. That is a and model for
// "pub use {a::{B, C}, model::Row};".
func exportedCrates(code string) (names []string) {
	for _, export := range rustExport.FindAllStringSubmatch(rustComment.ReplaceAllString(code, ""), -1) {
		paths := export[1]
		for innerList.MatchString(paths) {
			paths = innerList.ReplaceAllString(paths, "")
		}
		for _, start := range pathStart.FindAllStringSubmatch(paths, -1) {
			names = append(names, start[1])
		}
	}
	return names
}

// librarySetting returns a key of the table [lib] in the manifest of a crate, or "".
func librarySetting(w *workspace.Workspace, b *plan.Base, key string) string {
	if f := w.Read(path.Join(b.Dir, "Cargo.toml")); f != nil && f.Parse() == nil {
		return f.Root.Str("lib", key)
	}
	return ""
}
