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

func (g *registry) releases(ctx context.Context, pr *plan.Project) (releases []*knownRelease, err error) {
	allocations := make(map[uint64]map[*plan.Package]*plan.Allocation) // by reservation
	for _, p := range pr.Packages {
		for _, a := range recentAllocations(pr, p) {
			if allocations[a.Reservation] == nil {
				allocations[a.Reservation] = make(map[*plan.Package]*plan.Allocation)
			}
			allocations[a.Reservation][p] = a
		}
	}
	reservations, err := g.reservations(ctx, slices.Sorted(maps.Keys(allocations)))
	if err != nil {
		return nil, err
	}
	for _, reservation := range reservations {
		own := allocations[reservation.Reservation]
		r := reservedRelease(pr, reservation, own)
		if r.isLegacy() {
			if r.command, err = g.legacyCommand(ctx, r); err != nil {
				return nil, err
			}
		}
		if r.status == statusFailed && r.wasFinishedOffline(pr) {
			r.status = statusCommitted
			for _, a := range own {
				a.Unrecorded = a.Unrecorded || a.Is(plan.Abandoned)
				a.State = plan.Released
			}
		}
		if r.status == statusFailed && g.refused[r.number()] {
			r.status = statusFreed
		}
		stands := false
		for _, a := range own {
			a.Ref = r.source
			a.Branch = r.branch
			a.Command = r.command
			stands = stands || !a.Is(plan.Reverted)
		}
		if stands {
			releases = append(releases, r)
		}
	}
	return releases, nil
}

// recentAllocations returns the reserved versions of a package, except those that are tagged and below the last final
// release of this branch.
func recentAllocations(pr *plan.Project, p *plan.Package) (recent []*plan.Allocation) {
	last := lastFinalTag(pr, p)
	for _, a := range p.History {
		lacksTag := a.Is(plan.Released) && !p.Tags.Has(a.Version)
		if a.HasReservation() && a.Ref != "" && (lacksTag || a.Version.Compare(last) >= 0) {
			recent = append(recent, a)
		}
	}
	return recent
}

// reservedRelease returns the release of a reservation, of which the ledgers have shown some allocations.
func reservedRelease(pr *plan.Project, reservation *client.Reservation, allocations map[*plan.Package]*plan.Allocation) *knownRelease {
	r := &knownRelease{reservation: reservation, versions: make(map[*plan.Package]version.Version)}
	if reservation.Since != 0 {
		r.time = time.UnixMilli(reservation.Since)
	}
	wasOpen, allReleased := false, true
	for p, a := range allocations {
		r.source = a.Ref
		r.versions[p] = a.Version
		wasOpen = wasOpen || a.Is(plan.Reserved)
		allReleased = allReleased && a.Is(plan.Released)
	}
	// The ledgers were read in several requests, so they may show only a part of a concurrent run.
	for _, change := range reservation.Reserved {
		if p := pr.Package(change.EntityID); p != nil {
			r.versions[p] = version.Adopt(p.Versioning, *change.NewVersion)
		}
	}
	claimed := reservation.Release
	if claimed != nil {
		r.source = claimed.Source.Commit
		r.branch = claimed.Source.Branch
		r.command = plan.Command(claimed.Arguments)
		r.commit = claimed.Commit
		r.tree = claimed.Tree
		r.uploads = uploadsOf(claimed)
	}
	switch {
	case wasOpen, reservation.State == reservationOpen: // if it has ended since, the run finds out and plans again
		r.status = statusRunning
	case claimed == nil && allReleased, claimed != nil && reservation.State == reservationCommitted:
		r.status = statusCommitted
	case claimed != nil && claimed.SupersededBy != 0:
		r.status = statusSuperseded
	default:
		r.status = statusFailed
	}
	return r
}

// wasFinishedOffline reports whether a rerun without the cluster has uploaded all of a release. Tags would not
// show that, because a command can create them before it fails.
func (r *knownRelease) wasFinishedOffline(pr *plan.Project) bool {
	for p, v := range r.versions {
		if !pr.IsMarkedFinished(p, v, r.source) || p.History.Get(v).Is(plan.Reverted) {
			return false
		}
	}
	return !r.isLegacy()
}

// uploadsOf returns the digests of the commands that have uploaded the packages of a release, by id.
func uploadsOf(state *client.ReleaseState) map[string]string {
	uploads := make(map[string]string)
	for _, upload := range state.Uploads {
		uploads[upload.EntityID] = upload.Command
	}
	return uploads
}

// reservations reads the reservations with some numbers, which must be sorted. If there are many, it reads page by page.
func (g *registry) reservations(ctx context.Context, numbers []uint64) ([]*client.Reservation, error) {
	found := make([]*client.Reservation, len(numbers))
	if len(numbers) > fewRequests {
		for r, err := range g.client.Reservations(ctx, client.ReservationOptions{After: numbers[0] - 1, State: "all"}) {
			if err != nil {
				return nil, err
			}
			if i, ok := slices.BinarySearch(numbers, r.Reservation); ok {
				found[i] = &r
			}
		}
	}
	for i, number := range numbers {
		if found[i] != nil {
			continue
		}
		var err error
		if found[i], err = g.reservation(ctx, number); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// reservation reads a reservation. If it does not exist, or has expired with the history, only its number is set.
func (g *registry) reservation(ctx context.Context, number uint64) (*client.Reservation, error) {
	r, err := g.client.Reservation(ctx, number)
	if errors.Is(err, client.ErrNotFound) {
		return &client.Reservation{Reservation: number}, nil
	}
	return r, err
}

// stateOf also compares the date, because each offline run has a registry of its own that counts from one.
func (g *registry) stateOf(ctx context.Context, t plan.Trace) (string, error) {
	r, err := g.reservation(ctx, t.Reservation)
	if err != nil {
		return "", err
	}
	sameSource := t.Source == "" || t.Source == r.Ref
	if !sameSource || time.UnixMilli(r.Since).Unix() != t.Time {
		return "", nil
	}
	return r.State, nil
}
