package contents

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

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
	standIns map[pair][]string   // the versions, as ENTITY@VERSION, that would match if the other component were the wanted one
}

type pair struct{ wanted, other string }

// NewSearch returns a search among the versions of a product, or of all entities if product is empty.
func NewSearch(product string, wanted []Component) *Search {
	return &Search{wanted, map[string]bool{product: true}, make(map[string][]string), make(map[pair][]string)}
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
	for _, component := range s.wanted {
		for id, pinned := range list {
			if list[component.ID] == "" && component.Matches(pinned) {
				p := pair{component.ID, id}
				s.standIns[p] = append(s.standIns[p], v.EntityID+"@"+v.Version)
			}
		}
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

// Renames returns a warning for each wanted component that versions may contain under an earlier or a later id.
func (s *Search) Renames(ctx context.Context, c *client.Client, options ...client.ReadOption) (warnings []string, _ error) {
	ledgers := make(map[string]ledger) // so that each is read once
	for p, versions := range s.standIns {
		for _, id := range []string{p.wanted, p.other} {
			if ledgers[id] != nil {
				continue
			}
			read, err := readLedger(ctx, c, id, options)
			if err != nil && !errors.Is(err, client.ErrNotFound) {
				return nil, err
			}
			ledgers[id] = read
		}
		if ledgers[p.other].hasCopyIn(ledgers[p.wanted]) {
			warnings = append(warnings, fmt.Sprintf("%s may contain %s as %s, because one seems to have copied the other's versions. "+
				"Repeat --contains for %[3]s.", strings.Join(slices.Compact(versions), ", "), p.wanted, p.other))
		}
	}
	slices.Sort(warnings)
	return warnings, nil
}

// A ledger has the revision that has entered each dated version of an entity.
type ledger map[release]uint64

// A release has the fields of a version that a copy keeps.
type release struct{ version, date, ref string }

func readLedger(ctx context.Context, c *client.Client, id string, options []client.ReadOption) (ledger, error) {
	l := make(ledger)
	for v, err := range c.Releases(ctx, client.ReleasesOptions{EntityID: id, State: "all"}, options...) {
		if err != nil {
			return l, err
		}
		if v.ReleaseTimestamp != "" {
			l[release{v.Version, v.ReleaseTimestamp, v.Ref}] = v.Revision
		}
	}
	return l, nil
}

// hasCopyIn reports whether another transaction has entered one of the releases into the other ledger.
func (l ledger) hasCopyIn(other ledger) bool {
	for r, revision := range l {
		if otherRevision, ok := other[r]; ok && otherRevision != revision {
			return true
		}
	}
	return false
}
