package history

import (
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// A Status says what became of a release.
type Status int

// The statuses of a release. One that only git shows is either failed or committed.
const (
	Running    Status = iota // a run holds a lease
	Failed                   // no run holds a lease, but a rerun can continue it
	Freed                    // it has failed, and somebody has freed its versions
	Superseded               // it has failed, and a later release of the branch has taken its place
	Committed                // all its versions are released, although tags can still be missing
)

// A Release is an earlier release that the cluster or git shows.
type Release struct {
	Status   Status
	Source   string       // the commit from which it was planned
	Command  plan.Command // together with Source, it identifies the release
	Branch   string       // empty if unknown
	Time     time.Time    // of the reservation; zero if unknown
	Versions map[*plan.Package]version.Version

	// Commit gets the tags, and all uploads come from Tree. Both are empty until a run fixes them. A mark gives only the
	// tree, so a rerun builds the commit itself and compares.
	Commit, Tree string

	// Digests identifies the command that has uploaded each package, by id. Only the cluster knows these.
	Digests map[string]string

	// Reservation is nil if only git shows the release.
	Reservation *client.Reservation

	// Marks has what its runs have written into marks.
	Marks []plan.Trace

	// EndIsUnknown is set if the release gets no tags, and git shows nothing but its commit. It then counts as committed,
	// although its uploads may have failed.
	EndIsUnknown bool

	isNotedWithoutUpload bool // see [Evidence.ReleasedWithoutUpload]
}

// IsReserved reports whether the cluster has a reservation for the release. r can be nil.
func (r *Release) IsReserved() bool { return r != nil && r.Reservation != nil }

// IsOnlyInGit reports whether the release exists, but has no reservation in the cluster. r can be nil.
func (r *Release) IsOnlyInGit() bool { return r != nil && r.Reservation == nil }

// HasClaim reports whether the cluster keeps the leases, the tree and the uploads of the release.
func (r *Release) HasClaim() bool { return r.IsReserved() && r.Reservation.Release != nil }

// IsLegacy reports whether the release has a reservation without a claim. Only older releases made those.
func (r *Release) IsLegacy() bool { return r.IsReserved() && !r.HasClaim() }

// Number returns the number of the reservation, or 0 if there is none.
func (r *Release) Number() uint64 {
	if r.Reservation == nil {
		return 0
	}
	return r.Reservation.Reservation
}

// Names returns each version as "ID@VERSION", sorted.
func (r *Release) Names() []string {
	var names []string
	for p, v := range r.Versions {
		names = append(names, p.ID+"@"+v.String())
	}
	slices.Sort(names)
	return names
}

// Overlaps reports whether the release has one of the packages of a plan.
func (r *Release) Overlaps(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Releases, func(planned *plan.Release) bool {
		return !r.Versions[planned.Base.Package].IsZero()
	})
}

// CommitIn returns the commit of an ancestry that has written the versions of the release, or nil. One commit writes
// all of them, so any version finds it. After a rebase, the result differs from [Release.Commit].
func (r *Release) CommitIn(ancestry *plan.Ancestry) *plan.Commit {
	for p, v := range r.Versions {
		if written := ancestry.ReleaseCommit(p, v); written != nil {
			return written
		}
	}
	return nil
}

func (r *Release) String() string {
	if r.Reservation == nil {
		return fmt.Sprintf("the release of commit %.7s", r.Source)
	}
	return fmt.Sprintf("reservation %d", r.Number())
}
