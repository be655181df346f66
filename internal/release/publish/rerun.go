package publish

import (
	"context"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// A run is an earlier or concurrent "tesd publish" with the same source commit and arguments.
type run struct {
	*client.Reservation
	source   string
	versions map[*plan.Package]version.Version
	released bool // nothing is left to upload: it is committed, or superseded
}

// findRun returns the run that a command repeats on HEAD, which is its source or its release commit. It returns nil if
// there is none, or if that run cannot be continued.
func (c *checkout) findRun(ctx context.Context, pr *plan.Project, command plan.Command) *run {
	found := c.latestRun(pr, command)
	if found == nil {
		return nil
	}
	// The ledger was read in several requests, so it may show only a part of a concurrent run.
	for _, change := range found.Reserved {
		if p := pr.Package(change.EntityID); p != nil {
			found.versions[p] = version.Adopt(p.Versioning, *change.NewVersion)
		}
	}
	head, state := pr.History.Get(pr.History.Head()), found.Release
	if state == nil {
		if found.isAmendedLegacy(head) {
			return nil
		}
		return found
	}
	if head.ID != found.source && state.Tree != "" && c.repo.Tree(ctx, head.ID) != state.Tree { // it was amended
		return nil
	}
	if found.isSuperseded() && !found.lacksTags(pr) {
		return nil
	}
	found.released = found.State == stateCommitted || found.isSuperseded()
	return found
}

func (r *run) isSuperseded() bool { return r.Release != nil && r.Release.SupersededBy != 0 }

// lacksTags reports whether the run has uploaded a version that has no tag.
func (r *run) lacksTags(pr *plan.Project) bool {
	return slices.ContainsFunc(r.Release.Uploads, func(u client.Upload) bool {
		p := pr.Package(u.EntityID)
		return p != nil && !p.Untagged && !p.Tags.Has(r.versions[p])
	})
}

// latestRun returns what the ledger shows of the last run of a command on HEAD, or nil.
func (c *checkout) latestRun(pr *plan.Project, command plan.Command) (found *run) {
	head := pr.History.Get(pr.History.Head())
	if head == nil {
		return nil
	}
	for _, p := range pr.Packages {
		for _, a := range p.Ledger {
			if a.Command != command || a.Is(plan.Reverted) {
				continue
			}
			follows := head.Truncated || slices.Equal(head.Parents, []string{a.Ref})
			wrote := follows && c.isReservation(head.Reservation, a.Reservation) && pr.History.ReleaseCommit(p, a.Version) == head
			if a.Ref != head.ID && !wrote {
				continue
			}
			if found == nil || a.Reservation > found.number() {
				found = &run{c.reservations[a.Reservation], a.Ref, make(map[*plan.Package]version.Version), true}
			}
			if a.Reservation == found.number() {
				found.versions[p], found.released = a.Version, found.released && a.Is(plan.Released)
			}
		}
	}
	return found
}

func (r *run) number() uint64 { return r.Reservation.Reservation }

// isFinished reports whether the cluster, the files and the tags all have the versions of the run.
func (r *run) isFinished(pr *plan.Project) bool {
	for p, v := range r.versions {
		tag, _ := p.Tags.Find(v)
		tagged := p.Untagged || pr.History.Contains(tag.Commit)
		written := p.TagsOnly || version.Adopt(p.Versioning, p.Version).Compare(v) == 0
		if !tagged || !written {
			return false
		}
	}
	return r.released
}
