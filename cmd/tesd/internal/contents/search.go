package contents

import (
	"maps"
	"slices"

	"github.com/tesd/tesd/client"
)

// A Component says which versions of an entity a [Search] looks for.
type Component struct {
	ID      string
	Matches func(version string) bool

	// IsFinal reports whether a version is no pre-release. Constraints exclude most pre-releases, even between their bounds.
	IsFinal func(version string) bool
}

// A Search finds the versions that contain any of some components, and remembers those that it cannot judge.
type Search struct {
	wanted   []Component
	products map[string]bool     // the entities that have had contents, and the one that the user has named
	doubts   map[string][]string // versions, by entity
}

// NewSearch returns a search among the versions of a product, or of all entities if product is empty.
func NewSearch(product string, wanted []Component) *Search {
	return &Search{wanted, map[string]bool{product: true}, make(map[string][]string)}
}

// Observe learns from a version whether its entity is a product. Call it also for the versions that other filters exclude.
func (s *Search) Observe(v client.ReleaseInfo) {
	if len(Of(v.Details)) > 0 {
		s.products[v.EntityID] = true
	}
}

// Selects reports whether a version is known to contain a wanted component.
func (s *Search) Selects(v client.ReleaseInfo) bool {
	list := Of(v.Details)
	inDoubt := len(list) == 0
	for _, component := range s.wanted {
		pinned, contained := list[component.ID]
		if contained && component.Matches(pinned) {
			return true
		}
		inDoubt = inDoubt || contained && !component.IsFinal(pinned)
	}
	if inDoubt {
		s.doubts[v.EntityID] = append(s.doubts[v.EntityID], v.Version)
	}
	return false
}

// A Doubt lists the versions of a product that may contain a wanted component.
type Doubt struct {
	Product  string
	Versions []string
}

// Doubts returns the versions that have no contents, or that have an unmatched pre-release of a wanted component.
func (s *Search) Doubts() (doubts []Doubt) {
	for _, id := range slices.Sorted(maps.Keys(s.doubts)) {
		if s.products[id] {
			doubts = append(doubts, Doubt{id, s.doubts[id]})
		}
	}
	return doubts
}
