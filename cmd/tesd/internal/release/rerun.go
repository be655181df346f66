package release

import (
	"context"
	"errors"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/plan"
	"github.com/tesd/tesd/internal/version"
)

// A run is an earlier or concurrent "tesd publish" with the same source commit and command line.
type run struct {
	reservation uint64
	source      string
	versions    map[*plan.Package]version.Version
	released    bool
	from        map[string]string // the versions that its request counted from, by package
}

// findRun returns the run that a command line repeats on HEAD, which is its source or its release commit, or nil.
func (c *checkout) findRun(ctx context.Context, pr *plan.Project, command plan.Command) (*run, error) {
	head := pr.History.Get(pr.History.Head())
	if head == nil {
		return nil, nil
	}
	var found *run
	for _, p := range pr.Packages {
		for _, a := range p.Ledger {
			follows := head.Truncated || slices.Equal(head.Parents, []string{a.Ref})
			wrote := follows && a.Reservation == head.Reservation && pr.History.ReleaseCommit(p, a.Version) == head
			if a.Ref != head.ID && !wrote || a.Is(plan.Reverted) || a.Command != command {
				continue
			}
			if found == nil || a.Reservation > found.reservation {
				found = &run{a.Reservation, a.Ref, make(map[*plan.Package]version.Version), true, make(map[string]string)}
			}
			if a.Reservation == found.reservation {
				found.versions[p], found.released = a.Version, found.released && a.Is(plan.Released)
			}
		}
	}
	if found == nil {
		return nil, nil
	}
	// The ledger was read in several requests, so it may show only a part of a concurrent run.
	r, err := c.Client.Reservation(ctx, found.reservation)
	if found.released && errors.Is(err, client.ErrNotFound) { // it has expired
		return found, nil
	} else if err != nil {
		return nil, err
	}
	// A release commit is dated at its reservation. An amended one may have other content than was published so far.
	if !found.released && found.source != head.ID && head.Time != r.Since/1000 {
		return nil, nil
	}
	for _, change := range r.Reserved {
		if p := pr.Package(change.EntityID); p != nil {
			found.versions[p] = version.Adopt(p.Versioning, *change.NewVersion)
		}
		if change.OldVersion != nil {
			found.from[change.EntityID] = *change.OldVersion
		}
	}
	return found, nil
}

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
