package publish

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// fewRequests is the most entities or reservations that are read one by one. Beyond that, one list of all is faster,
// although the registry may have far more of them than the checkout needs.
const fewRequests = 16

// A clusterReader is the part of an [allocator] that a plan reads.
type clusterReader interface {
	checkout.Registry

	// reservations reads those that the history needs in order to understand a project and its traces, by number.
	reservations(ctx context.Context, pr *plan.Project, traces []plan.Trace) (map[uint64]history.Reservation, error)
}

// readerOf returns the reader for a command that only plans. c is nil without a cluster.
func readerOf(c *client.Client) clusterReader {
	if c == nil {
		return noCluster{}
	}
	return &registry{c}
}

// noCluster is the [clusterReader] without a cluster.
type noCluster struct{ checkout.NoRegistry }

func (noCluster) reservations(context.Context, *plan.Project, []plan.Trace) (map[uint64]history.Reservation, error) {
	return nil, nil
}

// A registry is the [clusterReader] for the registry of a cluster.
type registry struct {
	client *client.Client
}

// Entities returns all entities by id. A registry that does not exist yet, as before the first release, has none.
func (reg *registry) Entities(ctx context.Context) (map[string]plan.Entity, error) {
	entities := make(map[string]plan.Entity)
	for e, err := range reg.client.Entities(ctx, client.RegistryOptions{}) {
		if wire.HasCode(err, client.CodeRegistryNotFound) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		entities[e.ID] = newEntity(e)
	}
	return entities, nil
}

// entity is [registry.Entities] for one entity, which must exist.
func (reg *registry) entity(ctx context.Context, id string) (map[string]plan.Entity, error) {
	resp, err := reg.client.Entity(ctx, id)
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

// readAgain returns the current entities and allocations of the packages of some releases. A run calls it before each
// upload, so for a single package it avoids listing the whole registry.
func (reg *registry) readAgain(ctx context.Context, releases []*plan.Release) (now *plan.Facts, err error) {
	now = &plan.Facts{Workspace: &workspace.Workspace{}}
	for _, r := range releases {
		now.Workspace.Packages = append(now.Workspace.Packages, r.Base.Package.Package)
	}
	if len(releases) > 1 {
		now.Entities, err = reg.Entities(ctx)
	} else {
		now.Entities, err = reg.entity(ctx, releases[0].EntityID)
	}
	if err != nil {
		return nil, err
	}
	now.Histories, err = reg.Histories(ctx, now)
	return now, err
}

// Histories returns the allocations of each package of the workspace, by id, as the ledger has them.
func (reg *registry) Histories(ctx context.Context, s *plan.Facts) (map[string]plan.VersionHistory, error) {
	if s.Entities == nil { // the registry does not exist yet
		return nil, nil
	}
	histories := make(map[string]plan.VersionHistory)
	schemes := make(map[string]version.Scheme)
	var queries []string
	for _, p := range s.Workspace.Packages {
		scheme, err := s.SchemeOf(p)
		if err != nil {
			return nil, err
		}
		histories[p.ID] = make(plan.VersionHistory)
		schemes[p.ID] = scheme
		queries = append(queries, p.ID)
	}
	if len(queries) > fewRequests {
		queries = []string{""} // the whole ledger
	}
	latest := make(map[string]string) // for the ids that no entity has
	for _, id := range queries {
		for info, err := range reg.client.Releases(ctx, client.ReleasesOptions{EntityID: id, State: client.StateAll}) {
			if wire.HasCode(err, client.CodeEntityNotFound) { // a new package
				break
			} else if err != nil {
				return nil, err
			}
			if _, exists := s.Entities[info.EntityID]; !exists {
				info, err = reg.underLatestID(ctx, info, latest)
				if err != nil {
					return nil, err
				}
			}
			if scheme := schemes[info.EntityID]; scheme != nil { // the whole ledger also has other entities
				a := history.AllocationOf(info, scheme)
				histories[info.EntityID][a.Version.Key()] = a
			}
		}
	}
	return histories, nil
}

// underLatestID gives a version of a former id to the renamed entity. The version loses its reservation, because a run must not
// continue or tag a release that was made under another name. latest caches the ids.
func (reg *registry) underLatestID(ctx context.Context, info client.ReleaseInfo, latest map[string]string) (client.ReleaseInfo, error) {
	if latest[info.EntityID] == "" {
		_, err := reg.client.Entity(ctx, info.EntityID)
		if err != nil && !wire.HasCode(err, client.CodeEntityNotFound) {
			return info, err
		}
		latest[info.EntityID] = cmp.Or(client.RenamedTo(err), info.EntityID)
	}
	if id := latest[info.EntityID]; id != info.EntityID {
		info.EntityID = id
		info.Reservation = 0
	}
	return info, nil
}

// reservations reads what [history.Reserved] and [history.Traced] ask for, by number.
func (reg *registry) reservations(ctx context.Context, pr *plan.Project, traces []plan.Trace) (map[uint64]history.Reservation, error) {
	numbers := history.Reserved(pr)
	listed, err := reg.listReservations(ctx, numbers)
	if err != nil {
		return nil, err
	}
	byNumber := make(map[uint64]history.Reservation)
	for _, number := range numbers {
		found := history.Reservation{Reservation: listed[number]}
		if found.Reservation == nil {
			if found.Reservation, err = reg.reservation(ctx, number); err != nil {
				return nil, err
			}
		}
		if found.Release == nil { // a rerun finds its release by the command, which a legacy reservation lacks
			if found.LegacyCommand, found.IsCompacted, err = reg.legacyCommand(ctx, found.Reservation); err != nil {
				return nil, err
			}
		}
		byNumber[number] = found
	}
	for _, number := range history.Traced(pr, traces) {
		if _, isRead := byNumber[number]; isRead {
			continue
		}
		reservation, err := reg.reservation(ctx, number)
		if err != nil {
			return nil, err
		}
		byNumber[number] = history.Reservation{Reservation: reservation}
	}
	return byNumber, nil
}

// listReservations reads the reservations with sorted numbers in one listing, unless [fewRequests] suffice without it.
func (reg *registry) listReservations(ctx context.Context, numbers []uint64) (map[uint64]*client.Reservation, error) {
	if len(numbers) <= fewRequests {
		return nil, nil
	}
	listed := make(map[uint64]*client.Reservation)
	for r, err := range reg.client.Reservations(ctx, client.ReservationOptions{After: numbers[0] - 1, State: client.StateAll}) {
		if err != nil {
			return nil, err
		}
		if _, isWanted := slices.BinarySearch(numbers, r.Reservation); isWanted {
			listed[r.Reservation] = &r
		}
	}
	return listed, nil
}

// reservation reads a reservation. If it does not exist, or has expired with the history, only its number is set.
func (reg *registry) reservation(ctx context.Context, number uint64) (*client.Reservation, error) {
	r, err := reg.client.Reservation(ctx, number)
	if errors.Is(err, client.ErrNotFound) {
		return &client.Reservation{Reservation: number}, nil
	}
	return r, err
}
