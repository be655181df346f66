package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
)

// A VersionHistory says what became of the versions of a package, by their [version.Version.Key]. At first it has those
// that the cluster has allocated. Package history then adds what git shows.
type VersionHistory map[string]*Allocation

// Get returns the allocation of a version, or nil if the version is free.
func (h VersionHistory) Get(v version.Version) *Allocation { return h[v.Key()] }

// The states of an [Allocation].
const (
	Released  = "released"
	Reserved  = "reserved"  // its release is running
	Abandoned = "abandoned" // its release has failed
	Reverted  = "reverted"  // it is withdrawn
)

// An Allocation is one version in a [VersionHistory].
type Allocation struct {
	Version version.Version

	// State is what all the evidence shows, and LedgerState what the cluster has. LedgerState is empty if only a
	// [Trace] shows the version. The two also differ while the cluster has not yet heard of an upload or a withdrawal.
	State, LedgerState string

	Ref         string // the source commit
	Actor       string
	Reason      string // of the transaction that has released it, or else reserved it
	Branch      string // of the source; empty if unknown
	Revision    uint64
	Reservation uint64    // zero if the version was bumped or recorded
	Command     Command   // of the "tesd publish" that reserved it; otherwise empty
	Time        time.Time // of the release; zero if unknown
	Described   bool      // the cluster has its details
	Uploaded    bool      // its release has reported the upload
	Orphaned    bool      // a failed release of this branch has uploaded it, from a commit that the branch has lost
	Copy        string    // of an orphaned version: the commit of HEAD that has the same files, and gets the tag; can be empty
}

// WithHistories returns a copy of the project whose packages have other histories, which are given by id. The packages
// and their groups are copied too, because they point to each other, and the original must not change.
func (pr *Project) WithHistories(histories map[string]VersionHistory) *Project {
	facts, project := *pr.Facts, *pr
	facts.Histories = histories
	project.Facts = &facts
	project.Packages = make([]*Package, len(pr.Packages))
	project.byID = make(map[string]*Package, len(pr.Packages))
	project.imported = make(map[*Import]map[*Package]string)
	for i, original := range pr.Packages {
		p := *original
		p.History = histories[p.ID]
		p.Elsewhere = make(VersionHistory)
		project.Packages[i] = &p
		project.byID[p.ID] = &p
	}
	groups := make(map[*Group]*Group) // the copies, by their originals
	for _, p := range project.Packages {
		if groups[p.VersionGroup] == nil {
			group := &Group{Linked: p.VersionGroup.Linked}
			for _, member := range p.VersionGroup.Members {
				group.Members = append(group.Members, project.byID[member.ID])
			}
			groups[p.VersionGroup] = group
		}
		p.VersionGroup = groups[p.VersionGroup]
	}
	return &project
}

// Allocation returns the allocation of a version on any branch, or nil if there is none.
func (p *Package) Allocation(v version.Version) *Allocation {
	return cmp.Or(p.History.Get(v), p.Elsewhere.Get(v))
}

// LacksTag reports whether the releases of the package get tags, but [Package.HasTag] finds none for a version.
func (p *Package) LacksTag(v version.Version) bool { return !p.Untagged && !p.HasTag(v) }

// Is reports whether the version is allocated and has a state.
func (a *Allocation) Is(state string) bool { return a != nil && a.State == state }

// HasReservation reports whether the version was allocated by a reservation.
func (a *Allocation) HasReservation() bool { return a != nil && a.Reservation != 0 }

// IsByTesd reports whether a reservation or a [Trace] shows that tesd has chosen the version. Otherwise it was bumped
// or recorded.
func (a *Allocation) IsByTesd() bool { return a.HasReservation() || a.command() != "" }

// IsInCluster reports whether the cluster has allocated the version.
func (a *Allocation) IsInCluster() bool { return a != nil && a.LedgerState != "" }

// NeedsRecording reports whether the cluster still has the version as abandoned, although a run has uploaded it.
func (a *Allocation) NeedsRecording() bool { return a.LedgerState == Abandoned && a.State != Abandoned }

// isWithdrawnOnlyInGit reports whether git shows a withdrawal of which the cluster has not heard.
func (a *Allocation) isWithdrawnOnlyInGit() bool {
	return a.Is(Reverted) && a.IsInCluster() && a.LedgerState != Reverted
}

// IsRecorded reports whether the cluster has the version as released without a reservation.
func (a *Allocation) IsRecorded() bool {
	return a.IsInCluster() && a.Is(Released) && !a.HasReservation()
}

// origin says where an allocation comes from.
func (a *Allocation) origin() string {
	if !a.IsInCluster() {
		return "commit " + cmp.Or(a.Ref, "unknown")
	}
	origin := fmt.Sprintf("revision %d", a.Revision)
	if a.HasReservation() {
		origin = fmt.Sprintf("reservation %d", a.Reservation)
	}
	if a.Ref != "" {
		origin += ", commit " + a.Ref
	}
	if a.Actor != "" && a.Actor != fsm.Anonymous {
		origin += ", by " + a.Actor
	}
	return origin
}

func (a *Allocation) command() Command {
	if a == nil {
		return ""
	}
	return a.Command
}

// missedRelease reports whether a failed release has uploaded a version for other members of the package's group, but
// not for the package. The tag that the group shares then does not stand for this package.
func (p *Package) missedRelease(v version.Version) bool {
	own := p.History.Get(v)
	if own == nil || own.Uploaded || own.Is(Released) || !own.HasReservation() {
		return false
	}
	return slices.ContainsFunc(p.VersionGroup.Members, func(member *Package) bool {
		other := member.History.Get(v)
		return other != nil && other.Uploaded && other.Reservation == own.Reservation
	})
}
