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
	for u := range r.registry.ledger.usages("") {
		names = append(names, u.Name)
	}
	return slices.Compact(names)
}

// ProvidedNames returns the names for which [Registry.Provider] may return an entity: its id, and
// the packages that details have given to it. Without an id, it returns those of all entities.
func (r Registry) ProvidedNames(id string) []string {
	if !r.state.has(versionsHaveDetails) {
		return nil
	}
	names := []string{id}
	if id == "" {
		names = r.registry.slots.Keys()
	}
	for key, provider := range r.registry.ledger.records.Scan(tableProviders, "") {
		if id == "" || r.registry.latest(string(provider)) == id {
			name, _, _ := strings.Cut(key, separator)
			names = append(names, name)
		}
	}
	return names
}
