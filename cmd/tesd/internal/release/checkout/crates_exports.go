package checkout

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// crateExport matches "pub use model::Row;", "pub use {a::B, model::Row};" and "pub extern crate
// model;", also after attributes. exportedCrate finds the first name of each path in what follows.
var (
	crateExport   = lazyregexp.New(`^\W*?(?:#\[.*\]\s*)?pub\s+(?:use|extern\s+crate)\s+(\{.*|(?:::)?\w+)`)
	exportedCrate = lazyregexp.New(`(?:^\{?|,)\s*(?:::)?(\w+)`)
)

// findExportedBreaks returns the library crates whose next versions are compatible, but export
// something of a sibling whose incompatible version they will require. Their users would get other
// types under the same names.
func (c *Checkout) findExportedBreaks(ctx context.Context, w *workspace.Workspace, next map[*plan.Base]version.Version, planned []*plan.Release) (breaks []plan.Break, err error) {
	breaking := make(map[*workspace.Package]*plan.Release)
	for _, r := range planned {
		if last := r.Base.LastFinal(); r.Base.Ecosystem == workspace.Cargo && !last.IsZero() && !compatible(last, r.New) {
			breaking[r.Base.Package.Package] = r
		}
	}
	type use struct{ sources, name string } // the folder of a library, and its name for a sibling
	signs := make(map[use]plan.Break)
	var pathspecs []string
	for b, v := range next {
		for _, d := range b.Dependencies {
			on := breaking[d.On]
			if on == nil || !d.MeansCheckout() || !compatible(b.LastFinal(), v) {
				continue
			}
			acceptsBoth := d.RangeAccepts(d.Range, on.NewVersion) && d.RangeAccepts(d.Range, on.Base.LastFinal().String())
			if root := libraryRoot(w, b); root != "" && (d.Range == "" || !acceptsBoth) {
				signs[use{path.Dir(root), crateName(w, d, on.Base)}] = plan.Break{Base: b, Sign: "exports a part of " + on.String()}
				pathspecs = append(pathspecs, path.Join(path.Dir(root), "*.rs"))
			}
		}
	}
	if pathspecs == nil || c.Repo == nil {
		return nil, nil
	}
	err = c.Repo.Grep(ctx, `pub[[:space:]]+(use|extern)`, pathspecs, func(file string, number int, line string) {
		found := crateExport.FindStringSubmatch(line)
		if found == nil || strings.HasPrefix(strings.TrimSpace(line), "//") || path.Base(file) == "main.rs" || strings.Contains(file, "src/bin/") {
			return
		}
		for _, name := range exportedCrate.FindAllStringSubmatch(found[1], -1) {
			for u, sign := range signs {
				if u.name == name[1] && (u.sources == "." || strings.HasPrefix(file, u.sources+"/")) {
					sign.Sign = fmt.Sprintf("%s:%d %s", file, number, sign.Sign)
					breaks = append(breaks, sign)
					delete(signs, u) // one place is enough
				}
			}
		}
	})
	return breaks, err
}

// libraryRoot returns the first source file of the library in a crate, or "" if it has none.
func libraryRoot(w *workspace.Workspace, b *plan.Base) string {
	if name := path.Join(b.Dir, cmp.Or(librarySetting(w, b, "path"), "src/lib.rs")); w.Read(name) != nil {
		return name
	}
	return ""
}

// crateName returns the name under which Rust code uses a dependency on a sibling.
func crateName(w *workspace.Workspace, d *workspace.Dependency, on *plan.Base) string {
	return strings.ReplaceAll(cmp.Or(d.Alias(), librarySetting(w, on, "name"), on.Name), "-", "_")
}

// librarySetting returns a key of the table [lib] in the manifest of a crate, or "".
func librarySetting(w *workspace.Workspace, b *plan.Base, key string) string {
	if f := w.Read(path.Join(b.Dir, "Cargo.toml")); f != nil && f.Parse() == nil {
		return f.Root.Str("lib", key)
	}
	return ""
}
