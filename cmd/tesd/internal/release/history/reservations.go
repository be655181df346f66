package history

import (
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// reservedVersions has the allocations that the ledger shows for one reservation.
type reservedVersions map[*plan.Package]*plan.Allocation

// recentAllocations returns the reserved versions that can affect the next release, by the number of their reservation.
// These are the versions from the last final tag on, and older ones that are released but lack their tags.
func recentAllocations(pr *plan.Project) map[uint64]reservedVersions {
	recent := make(map[uint64]reservedVersions)
	lastTags := lastFinalTags(pr)
	for _, p := range pr.Packages {
		for _, a := range p.History {
			if !a.HasReservation() || a.Ref == "" { // without a commit, it does not come from "tesd publish"
				continue
			}
			isOld := a.Version.Compare(lastTags[p]) < 0
			lacksTag := a.Is(plan.Released) && !p.HasTag(a.Version) && !p.Disowns(a.Version)
			if isOld && !lacksTag {
				continue
			}
			if recent[a.Reservation] == nil {
				recent[a.Reservation] = make(reservedVersions)
			}
			recent[a.Reservation][p] = a
		}
	}
	return recent
}

// addReservations returns a release for each recent reservation, oldest first. The ledger's rows say little about their
// release, so it also copies the source, the branch and the command into the allocations of pr. It leaves out a release
// whose versions are all withdrawn, so that no run repeats it.
func addReservations(pr *plan.Project, reservations map[uint64]Reservation) []*Release {
	var releases []*Release
	recent := recentAllocations(pr)
	for _, number := range slices.Sorted(maps.Keys(recent)) {
		allocations, found := recent[number], reservations[number]
		r := reservedRelease(pr, found, allocations)
		for _, a := range allocations {
			a.Ref = r.Source
			a.Branch = r.Branch
			a.Command = r.Command
		}
		switch {
		case r.Status == Failed && wasFinishedOffline(pr, r):
			r.Status = Committed
			for _, a := range allocations {
				a.State = plan.Released
			}
		case r.Status == Failed && (found.Freed || found.Closed): // the ledger still has what was uploaded
			r.Status = Freed
		}
		if found.SourceIsLost && r.Status != Running && r.Status != Committed {
			orphanUploads(r, found.Copy)
		}
		if allocations.countInState(plan.Reverted) < len(allocations) {
			releases = append(releases, r)
		}
	}
	return releases
}

// reservedRelease returns the release of a reservation, as far as the cluster knows it.
func reservedRelease(pr *plan.Project, found Reservation, allocations reservedVersions) *Release {
	r := &Release{
		Status:      statusInCluster(found.Reservation, allocations),
		Reservation: found.Reservation,
		Versions:    make(map[*plan.Package]version.Version),
	}
	if found.Since != 0 {
		r.Time = time.UnixMilli(found.Since)
	}
	for p, a := range allocations {
		r.Source = a.Ref
		r.Versions[p] = a.Version
	}
	// The ledger was read in several requests, and may show only some versions of a concurrent run. Add the others.
	for _, change := range found.Reserved {
		if p := pr.Package(change.EntityID); p != nil {
			r.Versions[p] = version.Adopt(p.Versioning, *change.NewVersion)
		}
	}
	switch claim := found.Release; {
	case claim != nil:
		r.Source = claim.Source.Commit
		r.Branch = claim.Source.Branch
		r.Command = plan.Command(claim.Arguments)
		r.Commit = claim.Commit
		r.Tree = claim.Tree
		r.Digests = DigestsOf(claim)
	case found.IsCompacted && r.Status == Committed:
		r.Command = plan.BareCommand // the command is lost; with this guess, a plain rerun releases nothing again
	default:
		r.Command = found.LegacyCommand
	}
	return r
}

// statusInCluster returns the status that the cluster shows for a reservation. It counts a [Freed]
// one as [Failed].
func statusInCluster(reservation *client.Reservation, allocations reservedVersions) Status {
	claim := reservation.Release
	switch {
	// The ledger was read before the reservation. If the release has ended in between, the plan is still based on its
	// reserved versions. So it counts as running, and a run that meets it plans again.
	case allocations.countInState(plan.Reserved) > 0, reservation.State == ReservationOpen:
		return Running
	// The cluster forgets a legacy reservation when it drops old transactions, so its versions have to show the status.
	case claim == nil && allocations.countInState(plan.Released) == len(allocations):
		return Committed
	case claim == nil:
		return Failed
	case reservation.State == ReservationCommitted:
		return Committed
	case claim.SupersededBy != 0:
		return Superseded
	}
	return Failed
}

// wasFinishedOffline reports whether a rerun without the cluster has finished a release that the cluster has as failed.
// Only the mark of that rerun shows it. Tags do not, because a user's command can create them and then fail.
func wasFinishedOffline(pr *plan.Project, r *Release) bool {
	for p, v := range r.Versions {
		if !pr.IsMarkedFinished(p, v, r.Source) || p.History.Get(v).Is(plan.Reverted) {
			return false
		}
	}
	return !r.IsLegacy()
}

// orphanUploads sets [plan.Allocation.Orphaned] in the uploaded versions of a failed release whose source the branch
// has lost. No pull would bring these versions into the branch, so the next release has to skip them, unless HEAD
// has a copy of the uploaded commit.
func orphanUploads(r *Release, copied string) {
	for p, v := range r.Versions {
		if a := p.History.Get(v); a.Is(plan.Released) {
			a.Orphaned = true
			a.Copy = copied
		}
	}
}

func (versions reservedVersions) countInState(state string) (n int) {
	for _, a := range versions {
		if a.Is(state) {
			n++
		}
	}
	return n
}

// DigestsOf returns the digests of the commands that have uploaded the packages of a release, by id.
func DigestsOf(claim *client.ReleaseState) map[string]string {
	digests := make(map[string]string)
	for _, upload := range claim.Uploads {
		digests[upload.EntityID] = upload.Command
	}
	return digests
}
