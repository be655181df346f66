package fsm

import (
	"slices"
	"strings"
)

// RequiredNames returns the names of the packages that any version has ever required, in order.
func (r Registry) RequiredNames() (names []string) {
	if !r.state.has(versionsHaveDetails) {
		return nil
	}
	for key := range r.registry.ledger.records.Scan(tableDependents, "") {
		name, _, _ := strings.Cut(key, separator)
		if len(names) == 0 || names[len(names)-1] != name {
			names = append(names, name)
		}
	}
	return names
}

// ProvidedNames returns the names of the packages whose provider is one of the entities, according
// to the details of their versions; see [Registry.Provider].
func (r Registry) ProvidedNames(ids []string) (names []string) {
	if !r.state.has(versionsHaveDetails) {
		return nil
	}
	for key, id := range r.registry.ledger.records.Scan(tableProviders, "") {
		if slices.Contains(ids, r.registry.latest(string(id))) {
			name, _, _ := strings.Cut(key, separator)
			names = append(names, name)
		}
	}
	return names
}
