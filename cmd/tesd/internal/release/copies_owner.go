package release

import (
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// An ownerIndex tells apart the packages that have the same version.
type ownerIndex struct {
	byName, byDir map[string][]trace
	first         []trace
	diverge       bool // they get different new versions
}

func (o *ownerIndex) add(traces []trace, next map[*pkg]version.Version) {
	p := traces[0].pkg
	for _, name := range p.tagNames() {
		if key := foldName(name); o.byName[key] == nil || name == p.ID {
			o.byName[key] = traces
		}
	}
	if o.byDir[p.Dir] = traces; o.first == nil {
		o.first = traces
	}
	o.diverge = o.diverge || next[p].Compare(next[o.first[0].pkg]) != 0
}

// exclude keeps the copies of a package without traces from being taken for those of another.
func (o *ownerIndex) exclude(p *pkg) {
	if key := foldName(p.ID); o.byName[key] == nil {
		o.byName[key] = []trace{}
	}
	if o.byDir[p.Dir] == nil {
		o.byDir[p.Dir] = []trace{}
	}
}

// find returns the traces of the package that a line names last, or else of the one around the file.
func (o *ownerIndex) find(file, line string) (traces []trace, named bool) {
	for _, name := range slices.Backward(nameText.FindAllString(line, -1)) {
		parts := append([]string{name}, strings.Split(name, "/")...)
		for i := len(name) - 1; i > 0; i-- { // the package of a companion such as db-cli-linux
			if name[i] == '-' || name[i] == '_' {
				parts = append(parts, name[:i])
			}
		}
		for _, part := range parts {
			if traces := o.byName[foldName(part)]; traces != nil {
				return traces, true
			}
		}
	}
	if traces, ok := innermost(o.byDir, file); ok {
		return traces, false
	}
	if o.diverge {
		return nil, false
	}
	return o.first, false
}
