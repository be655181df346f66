package publish

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// fewRequests is up to how many ledgers or reservations are read one by one. The registry may have far more of them than
// the checkout needs.
const fewRequests = 16

// States of a reservation. The others are named like those of a [plan.Allocation].
const (
	stateOpen      = "open"
	stateCommitted = "committed"
)

// readEntities returns the entities of the registry by id. It returns nil without a cluster or a registry.
func (c *checkout) readEntities(ctx context.Context) (map[string]plan.Entity, error) {
	if c.Client == nil {
		return nil, nil
	}
	entities := make(map[string]plan.Entity)
	for e, err := range c.Client.Entities(ctx, client.RegistryOptions{}) {
		if hasCode(err, client.CodeRegistryNotFound) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		entities[e.ID] = newEntity(e)
	}
	return entities, nil
}

// readEntity is readEntities for one entity, which must exist.
func (c *checkout) readEntity(ctx context.Context, id string) (map[string]plan.Entity, error) {
	resp, err := c.Client.Entity(ctx, id)
	if err != nil {
		return nil, err
	}
	return map[string]plan.Entity{id: newEntity(resp.Entity)}, nil
}

func newEntity(e client.Entity) plan.Entity {
	entity := plan.Entity{Scheme: e.Scheme, CurrentVersion: e.CurrentVersion}
	if e.Group != nil {
		entity.Group = *e.Group
	}
	return entity
}

// readLedgers returns the allocated versions of the packages of a snapshot, by id.
func (c *checkout) readLedgers(ctx context.Context, s *plan.Snapshot) (map[string]plan.Ledger, error) {
	if s.Entities == nil {
		return nil, nil
	}
	ledgers, schemes := make(map[string]plan.Ledger), make(map[string]version.Scheme)
	var queries []string
	for _, p := range s.Workspace.Packages {
		scheme, err := s.SchemeOf(p)
		if err != nil {
			return nil, err
		}
		ledgers[p.ID], schemes[p.ID], queries = make(plan.Ledger), scheme, append(queries, p.ID)
	}
	if len(queries) > fewRequests {
		queries = []string{""}
	}
	for _, id := range queries {
		for info, err := range c.Client.Releases(ctx, client.ReleasesOptions{EntityID: id, State: "all"}) {
			if hasCode(err, client.CodeEntityNotFound) {
				break
			} else if err != nil {
				return nil, err
			}
			if scheme := schemes[info.EntityID]; scheme != nil {
				a := newAllocation(info, scheme)
				ledgers[info.EntityID][a.Version.Key()] = a
			}
		}
	}
	return ledgers, nil
}

// newAllocation counts a version that a failed release has uploaded as released, even before a later run records it.
func newAllocation(info client.ReleaseInfo, scheme version.Scheme) *plan.Allocation {
	a := &plan.Allocation{
		Version: version.Adopt(scheme, info.Version), State: info.State, Ref: info.Ref, Actor: info.Actor,
		Revision: info.Revision, Reservation: info.Reservation, Uploaded: info.Uploaded, Described: info.Commit != "",
	}
	a.Time, _ = time.Parse(time.RFC3339, info.ReleaseTimestamp) // zero if unknown
	if a.Uploaded && a.Is(plan.Abandoned) {
		a.State, a.Unrecorded = plan.Released, true
	}
	return a
}

func hasCode(err error, code client.Code) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && refused.Code == code
}

// addSources gives the allocations that can affect the plan the source and the command of their reservations.
func (c *checkout) addSources(ctx context.Context, pr *plan.Project) error {
	wanted := make(map[uint64][]*plan.Allocation)
	for _, p := range pr.Packages {
		for _, a := range recentAllocations(pr, p) {
			wanted[a.Reservation] = append(wanted[a.Reservation], a)
		}
	}
	if err := c.readReservations(ctx, slices.Sorted(maps.Keys(wanted))); err != nil {
		return err
	}
	for number, allocations := range wanted {
		r, err := c.reservation(ctx, number)
		if err != nil {
			return err
		}
		if r.Release == nil {
			if err := c.addLegacyCommand(ctx, r, allocations); err != nil {
				return err
			}
			continue
		}
		for _, a := range allocations {
			a.Ref, a.Branch, a.Command = r.Release.Source.Commit, r.Release.Source.Branch, plan.Command(r.Release.Arguments)
		}
	}
	return nil
}

// recentAllocations returns the reserved versions of a package, except those that are tagged and below the last final
// release of this branch.
func recentAllocations(pr *plan.Project, p *plan.Package) (recent []*plan.Allocation) {
	var last version.Version
	for _, tag := range p.Tags {
		if pr.History.Contains(tag.Commit) && !tag.Version.IsPrerelease() {
			last = tag.Version
		}
	}
	for _, a := range p.Ledger {
		lacksTag := a.Is(plan.Released) && !p.Tags.Has(a.Version)
		if a.HasReservation() && a.Ref != "" && (lacksTag || a.Version.Compare(last) >= 0) {
			recent = append(recent, a)
		}
	}
	return recent
}

// readReservations forgets the reservations of an earlier plan. If there are many numbers, which must be sorted, it reads
// their reservations page by page.
func (c *checkout) readReservations(ctx context.Context, numbers []uint64) error {
	c.reservations = make(map[uint64]*client.Reservation)
	if len(numbers) <= fewRequests {
		return nil
	}
	for r, err := range c.Client.Reservations(ctx, client.ReservationOptions{After: numbers[0] - 1, State: "all"}) {
		if err != nil {
			return err
		}
		if _, ok := slices.BinarySearch(numbers, r.Reservation); ok {
			c.reservations[r.Reservation] = &r
		}
	}
	return nil
}

// reservation reads a reservation once for each plan. If it has expired with the history, only its number is set.
func (c *checkout) reservation(ctx context.Context, number uint64) (*client.Reservation, error) {
	if r := c.reservations[number]; r != nil {
		return r, nil
	}
	r, err := c.Client.Reservation(ctx, number)
	if errors.Is(err, client.ErrNotFound) {
		r = &client.Reservation{Reservation: number}
	} else if err != nil {
		return nil, err
	}
	c.reservations[number] = r
	return r, nil
}
