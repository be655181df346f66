package convert

import (
	"slices"

	"github.com/tesd/tesd/internal/version"
)

// A layeredFile is a file of another tool in which each package can override the options for all packages.
type layeredFile struct {
	*converter
	defaults toolOption
	ids      []string     // of the packages
	entries  []toolOption // the options of each package, which need not exist
}

// option returns an option of the package with an index.
func (f *layeredFile) option(i int, name string) toolOption {
	o, fallback := f.take(f.entries[i], name), f.take(f.defaults, name)
	if o.exists() {
		return o
	}
	fallback.inherited = true
	return fallback
}

// unanimous returns an option that tesd has only for the whole repository. If it differs between the released packages,
// unanimous lists it as unconverted and returns the zero option.
func (f *layeredFile) unanimous(name string) toolOption {
	var all []toolOption
	for i, id := range f.ids {
		if o := f.option(i, name); !f.project.Package(id).Excluded {
			all = append(all, o)
		}
	}
	if all == nil {
		return f.take(f.defaults, name)
	}
	if !slices.ContainsFunc(all, func(o toolOption) bool { return !o.Equal(all[0].Value) }) {
		return all[0]
	}
	for _, o := range all {
		f.reject(o, "it differs between packages, and tesd has one such setting for all")
	}
	return toolOption{}
}

// offBelowOne returns an option for versions below 1.0 that is false by default, and reports whether it is false. The
// default counts only if a released package has such a version, so that other repositories get no needless setting.
func (f *layeredFile) offBelowOne(name string) (o toolOption, off bool) {
	if o = f.unanimous(name); o.exists() || o == (toolOption{}) {
		return o, o.is("false")
	}
	return o, slices.ContainsFunc(f.ids, func(id string) bool {
		p := f.project.Package(id)
		return !p.Excluded && version.Max(p.Parse(p.Version), p.HighestFinal()).Part(0) == 0
	})
}
