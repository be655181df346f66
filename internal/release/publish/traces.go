package publish

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// This file turns the traces in git into the facts that a cluster would have. It does so with and without a cluster, for
// each version that no reservation has. So a team can switch between the two, and a restored cluster loses no release.

// addTraces adds the versions of traces to the ledgers of a project. It returns the releases that only git shows, oldest
// first. stateOf returns the state of a trace's reservation, or "" if the cluster has not made that reservation.
func addTraces(pr *plan.Project, traces []plan.Trace, stateOf func(plan.Trace) (string, error)) (releases []*knownRelease, err error) {
	oldest := make(map[*plan.Package]version.Version) // lower versions do not affect the plan
	for _, p := range pr.Packages {
		oldest[p] = lastFinalTag(pr, p)
	}
	lastTagged := pr.LastTaggedCommit()
	for _, t := range traces {
		r := tracedRelease(pr, t)
		isOnBranch := pr.Ancestry.Contains(t.Commit) || !t.IsMark && t.Source == pr.Ancestry.Head()
		if r.status == statusCommitted && !isOnBranch { // its tags say all that other branches need to know
			continue
		}
		unknown, reserved := r.unknownPackages(oldest)
		if len(unknown) == 0 {
			continue
		}
		state := ""
		if r.status == statusFailed {
			if state, err = stateOf(t); err != nil {
				return nil, err
			}
		}
		// If the cluster has made the reservation, somebody has freed or reverted the versions that it lacks.
		withdrawn := pr.Withdrawn(t, r.versions)
		if state == "" {
			commit := pr.Ancestry.Get(t.Commit)
			isPast := commit != nil && lastTagged != nil && lastTagged.Follows(commit)
			for _, p := range unknown {
				allocate(pr, p, r, isPast || withdrawn != nil)
				if slices.Contains(withdrawn, p) {
					p.History.Get(r.versions[p]).Withdraw()
				}
			}
		}
		leftToGit := !reserved && (state == "" || state == plan.Abandoned)
		if leftToGit && withdrawn == nil && r.source != "" {
			releases = append(releases, r)
		}
	}
	slices.SortStableFunc(releases, func(a, b *knownRelease) int { return a.time.Compare(b.time) })
	return releases, nil
}

// tracedRelease returns the release of a trace, as far as its packages still exist. Tags are created last, so a release
// that lacks one counts as failed, unless a person has recorded that version. If a release gets no tags, its mark tells.
func tracedRelease(pr *plan.Project, t plan.Trace) *knownRelease {
	r := &knownRelease{
		status: statusCommitted, source: t.Source, command: t.Command, tree: t.Tree, time: time.Unix(t.Time, 0),
		versions: make(map[*plan.Package]version.Version),
	}
	if !t.IsMark {
		r.commit = t.Commit
	}
	hasMark := t.Tree != ""
	r.endIsUnknown = t.Reservation != 0 && !hasMark
	if t.Outcome == plan.Started {
		r.status = statusFailed
	}
	for _, name := range t.Versions {
		at := strings.LastIndexByte(name, '@')
		p := pr.Package(name[:max(at, 0)])
		if p == nil {
			continue
		}
		v, err := p.Versioning.Parse(name[at+1:])
		if err != nil {
			continue
		}
		r.versions[p] = v
		r.endIsUnknown = r.endIsUnknown && p.Untagged
		if !p.Untagged && !p.Tags.Has(v) && !p.History.Get(v).IsRecorded() {
			r.status = statusFailed
		}
	}
	return r
}

// unknownPackages returns the packages whose version in the release matters, and is not yet known to come from tesd.
// reserved is set if a reservation has one of the other versions.
func (r *knownRelease) unknownPackages(oldest map[*plan.Package]version.Version) (unknown []*plan.Package, reserved bool) {
	for p, v := range r.versions {
		switch a := p.History.Get(v); {
		case a.HasReservation():
			reserved = true
		case !a.IsByTesd() && !a.Is(plan.Reverted) && v.Compare(oldest[p]) >= 0:
			unknown = append(unknown, p)
		}
	}
	return unknown, reserved
}

// allocate adds the version that a traced release has for a package to its ledger. isPast is set if that release or a
// later one has tags.
func allocate(pr *plan.Project, p *plan.Package, r *knownRelease, isPast bool) {
	v := r.versions[p]
	if recorded := p.History.Get(v); recorded != nil {
		recorded.Command = r.command
		recorded.Ref = cmp.Or(r.source, recorded.Ref)
		return
	}
	a := &plan.Allocation{Version: v, State: plan.Abandoned, Ref: r.source, Command: r.command, Time: r.time, OnlyInGit: true}
	// A package without tags is released together with the others.
	if p.Tags.Has(v) || p.Untagged && (r.status == statusCommitted || isPast) {
		a.State = plan.Released
	}
	if pr.Histories == nil {
		pr.Histories = make(map[string]plan.VersionHistory)
	}
	if p.History == nil {
		p.History = make(plan.VersionHistory)
		pr.Histories[p.ID] = p.History
	}
	p.History[v.Key()] = a
}

// lastFinalTag returns the highest final version of a package whose tag HEAD contains.
func lastFinalTag(pr *plan.Project, p *plan.Package) (last version.Version) {
	for _, tag := range p.Tags {
		if pr.Ancestry.Contains(tag.Commit) && !tag.Version.IsPrerelease() {
			last = tag.Version
		}
	}
	return last
}
