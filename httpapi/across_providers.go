package httpapi

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// A providerFilter selects requirements by the entities that provide their packages. Each element
// is REGISTRY/ENTITY or anyProvider. An empty filter also selects those that no entity provides.
type providerFilter []string

const anyProvider = "*"

func checkProvider(text string) error {
	if text == anyProvider {
		return nil
	}
	registryID, id, _ := strings.Cut(text, "/")
	return cmp.Or(fsm.CheckRegistryID(registryID), fsm.CheckEntityID(id))
}

// candidates returns the names of the packages that the filter's entities may provide.
func (f providerFilter) candidates(registries []fsm.Registry) (names []string) {
	if slices.Contains(f, anyProvider) {
		return providedAndRequired(registries)
	}
	for _, r := range registries {
		for _, provider := range f {
			if id, ok := strings.CutPrefix(provider, r.ID()+"/"); ok {
				names = append(names, r.ProvidedNames(id)...)
			}
		}
	}
	return names
}

// providedAndRequired leaves out third-party packages and unused entities. They are the large
// majority, and each name costs a lookup in every registry.
func providedAndRequired(registries []fsm.Registry) (names []string) {
	provided := make(map[string]bool)
	for _, r := range registries {
		names = append(names, r.RequiredNames()...)
		for _, name := range r.ProvidedNames("") {
			provided[name] = true
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !provided[name] })
}

// selects reports whether the filter selects a requirement with these providers.
func (f providerFilter) selects(providers []client.Provider) bool {
	return len(f) == 0 || slices.ContainsFunc(providers, func(p client.Provider) bool {
		return slices.Contains(f, anyProvider) || slices.Contains(f, p.RegistryID+"/"+p.EntityID)
	})
}
