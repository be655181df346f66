package history

import (
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// Evidence is what a command has read about earlier releases.
type Evidence struct {
	// Project has the commits, the tags, the marks and the settings. Its packages have only the versions that the cluster
	// has allocated, each as [AllocationOf] returns it.
	Project *plan.Project

	// Reservations has the reservations that [Reserved] and [Traced] ask for, by number. It is empty without a cluster.
	Reservations map[uint64]Reservation

	// Traces has those of the release commits, newest first, and then those of the marks.
	Traces []plan.Trace

	// HeadTree is git's hash of the files of HEAD.
	HeadTree string

	// Canceled is the commit from which HEAD would be uploaded, if the remote branch has since reverted it, or else "".
	Canceled string

	// ReleasedWithoutUpload is the last commit that this clone has released with neither an upload nor a command, or "".
	ReleasedWithoutUpload string
}

// A Reservation is what a command has read about one reservation.
type Reservation struct {
	*client.Reservation // only its number is set if the cluster does not have it

	// SourceIsLost is set if the release is of this branch and has uploaded something, but a force-push has since removed
	// its source from the branch.
	SourceIsLost bool

	// Copy is set if the source is lost, but a commit of HEAD has the files that were uploaded, as after a rebase.
	Copy string

	// A legacy reservation does not store its command, which the reader takes from the transaction that has made the
	// reservation. If the cluster no longer has that transaction, LegacyCommand is empty and IsCompacted is set.
	LegacyCommand plan.Command
	IsCompacted   bool
}

// The states that only a reservation can have. Its other states are named like those of a [plan.Allocation].
const (
	ReservationOpen      = client.StateOpen
	ReservationCommitted = client.StateCommitted
)

// AllocationOf returns the allocation for a row of the cluster's ledger. A version that a failed release has uploaded
// counts as released, because the index has it. A later run records that in the cluster.
func AllocationOf(row client.ReleaseInfo, scheme version.Scheme) *plan.Allocation {
	a := &plan.Allocation{
		Version: version.Adopt(scheme, row.Version), State: row.State, LedgerState: row.State,
		Ref: row.Ref, Actor: row.Actor, Reason: row.Reason, Revision: row.Revision, Reservation: row.Reservation,
		Uploaded: row.Uploaded, Described: row.Commit != "",
	}
	a.Time, _ = time.Parse(time.RFC3339, row.ReleaseTimestamp) // zero if unknown
	if a.Uploaded && a.Is(plan.Abandoned) {
		a.State = plan.Released
	}
	return a
}

// Reserved returns the sorted numbers of the reservations that can affect the next release. A reader can skip all others,
// which are most of them if the packages get tags.
func Reserved(pr *plan.Project) []uint64 {
	return slices.Sorted(maps.Keys(recentAllocations(pr)))
}

// Traced returns the reservation numbers of the traces that look like failed releases, but have versions that the
// cluster lacks. Only the reservation shows whether somebody has freed those versions, or the cluster never had them.
func Traced(pr *plan.Project, traces []plan.Trace) []uint64 {
	var numbers []uint64
	lastTags := lastFinalTags(pr)
	for _, t := range traces {
		r := tracedRelease(pr, t)
		if r.Status == Failed && len(r.unexplained(lastTags)) > 0 {
			numbers = append(numbers, t.Reservation)
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}
