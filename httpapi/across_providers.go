package httpapi

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// A providerFilter selects requirements by the entity that provides their package. The zero filter
// selects all, including those that no entity provides.
type providerFilter struct {
	anyEntity bool
	entities  map[string][]string // their ids by registry
}

// providers reads the parameter provider.
func (in *input) providers() (f providerFilter, given bool) {
	list, given := in.param("provider", "string", "In place of name, all packages that an entity provides: "+
		"REGISTRY/ENTITY, or up to 100 of them separated by commas. * stands for any entity.")
	if !given || list == "*" {
		return providerFilter{anyEntity: given}, given
	}
	if n := strings.Count(list, ",") + 1; n > maxDependentNames {
		in.Add("?provider", "has %d entities, the limit is %d", n, maxDependentNames)
		return f, true
	}
	f.entities = make(map[string][]string)
	for entity := range strings.SplitSeq(list, ",") {
		registryID, id, _ := strings.Cut(entity, "/")
		in.check("?provider", cmp.Or(fsm.CheckRegistryID(registryID), fsm.CheckEntityID(id)))
		f.entities[registryID] = append(f.entities[registryID], id)
	}
	return f, true
}

// candidates returns the names of the packages that the filter's entities may provide.
func (f providerFilter) candidates(registries []fsm.Registry) (names []string) {
	for _, r := range registries {
		ids := f.entities[r.ID()]
		if f.anyEntity {
			names = append(names, r.RequiredNames()...)
		} else if len(ids) > 0 {
			names = slices.Concat(names, ids, r.ProvidedNames(ids))
		}
	}
	return names
}

// selects reports whether the filter selects a requirement with these providers.
func (f providerFilter) selects(providers []client.Provider) bool {
	if !f.anyEntity && f.entities == nil {
		return true
	}
	return slices.ContainsFunc(providers, func(p client.Provider) bool {
		return f.anyEntity || slices.Contains(f.entities[p.RegistryID], p.EntityID)
	})
}
