package workspace

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// The fields of the ranges that apply to a whole workspace. The name of a catalog follows catalogField.
const (
	overridesField = "overrides"
	catalogField   = "catalog:"
	defaultCatalog = "default"
)

// addSettings adds the overrides and catalogs of a workspace to a member without a name, so that
// they release nothing.
//
//	overrides: {core: 1.2.0}
//	catalog: {core: ^1.2.0}
//	catalogs: {legacy: {core: ^0.9.0}}
func (n npm) addSettings(m *member, root, pnpm, yarn *manifest.Value) {
	for _, settings := range []*manifest.Value{root, root.Get("pnpm"), root.Get("workspaces"), pnpm, yarn} {
		for _, v := range slices.Concat(settings.All("overrides"), settings.All("resolutions")) {
			n.addOverride(m, v)
		}
		for _, v := range settings.All("catalog") {
			n.require(m, v, catalogField+defaultCatalog, Dev)
		}
		for _, catalog := range settings.All("catalogs") {
			for _, v := range catalog.All() {
				n.require(m, v, catalogField+catalog.Key.Text, Dev)
			}
		}
	}
}

// A catalogIndex holds entries of the catalogs of pnpm, Yarn and Bun.
type catalogIndex map[catalogKey]*Dependency

type catalogKey struct{ root, catalog, name string }

// add records the dependencies of m that are entries of a catalog.
func (c catalogIndex) add(m *member, dependencies []*Dependency) {
	for _, d := range dependencies {
		if catalog, ok := strings.CutPrefix(d.field, catalogField); ok {
			c[catalogKey{m.root, catalog, d.key}] = d
		}
	}
}

// entryFor returns the entry from which a dependency of m takes its range, or nil.
func (c catalogIndex) entryFor(m *member, d *Dependency) *Dependency {
	if catalog, ok := d.catalogName(); ok {
		return c[catalogKey{m.root, catalog, d.key}]
	}
	return nil
}

// locateCatalogs records the entries of catalogs that m uses. The settings can be nil.
func (m *member) locateCatalogs(settings ...*manifest.Value) {
	for _, d := range m.requires {
		catalog, ok := d.catalogName()
		if !ok {
			continue
		}
		places := [][]string{{"catalogs", catalog, d.key}, {"workspaces", "catalogs", catalog, d.key}}
		if catalog == defaultCatalog {
			places = append(places, []string{"catalog", d.key}, []string{"workspaces", "catalog", d.key})
		}
		for _, root := range settings {
			for _, keys := range places {
				if root.Get(keys...) != nil {
					m.inherits = append(m.inherits, declaration{root.File.Path, keys})
				}
			}
		}
	}
}

// catalogName returns the catalog from which a dependency takes its range, if it does.
// "catalog:legacy" names the catalog legacy, and "catalog:" the default one.
func (d *Dependency) catalogName() (string, bool) {
	name, ok := strings.CutPrefix(d.at.Text, catalogField)
	return cmp.Or(name, defaultCatalog), ok
}

// parentSeparator matches the end of a parent in the key of an override: pnpm's "b>a" or Yarn's "b/a". A > after a
// space, | or @ belongs to a range, and the first slash of "@scope/a" to a name.
var parentSeparator = lazyregexp.New(`^(?:@[^/]+/)?[^@/>]+?(?:@[^/]*?[^ |@/])??[>/]`)

// parseSelector parses the key of an override. "ui>core@^1" has the parent ui and the name core,
// and is restricted to a range.
func parseSelector(key string) *override {
	o := &override{}
	for end := parentSeparator.FindStringIndex(key); end != nil; end = parentSeparator.FindStringIndex(key) {
		o.parent, _ = cutRange(key[:end[1]-1])
		key = key[end[1]:]
	}
	o.name, o.restricted = cutRange(key)
	return o
}

// cutRange returns the name in "name@range", and whether there is a range.
func cutRange(selector string) (name string, found bool) {
	if i := strings.LastIndexByte(selector, '@'); i > 0 {
		return selector[:i], true
	}
	return selector, false
}

// addOverride adds an override, and those that npm nests below it. In
// `"ui": {".": "2.0.0", "core": "1.2.0"}`, the key "." stands for ui itself.
func (n npm) addOverride(m *member, v *manifest.Value) {
	o := parseSelector(v.Key.Text)
	if own := cmp.Or(v.Get("."), v); own.Kind == manifest.Scalar {
		d := n.require(m, own, overridesField, Dev)
		if d.override = o; d.name == d.key { // not an alias
			d.name = o.name
		}
	}
	for _, nested := range v.All() {
		if nested.Key.Text != "." {
			n.addOverride(m, nested)
		}
	}
}

// An override says which dependencies an override of npm, pnpm or Yarn replaces.
type override struct {
	name       string
	parent     string // the package whose dependency it replaces, or empty for all
	restricted bool   // to the dependencies with certain ranges
}
