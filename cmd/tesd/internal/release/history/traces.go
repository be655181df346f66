package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// addTraces adds the versions that only traces explain to the packages of pr. It returns the releases that only git
// shows, oldest first. If several traces list a version, as a release commit and its mark do, the first one decides.
func addTraces(pr *plan.Project, traces []plan.Trace, reservations map[uint64]Reservation) []*Release {
	var releases []*Release
	reader := traceReader{project: pr, reservations: reservations, lastTags: lastFinalTags(pr), lastTagged: pr.LastTaggedCommit()}
	for _, t := range traces {
		if r := reader.add(t); r != nil {
			releases = append(releases, r)
		}
	}
	slices.SortStableFunc(releases, func(a, b *Release) int { return a.Time.Compare(b.Time) })
	return releases
}

// A traceReader turns traces into what a cluster would know of their releases.
type traceReader struct {
	project      *plan.Project
	reservations map[uint64]Reservation
	lastTags     map[*plan.Package]version.Version // see [lastFinalTags]
	lastTagged   *plan.Commit                      // the latest commit with a release tag; can be nil
}

// add allocates the versions of a trace that neither a reservation nor an earlier trace has, so that no plan takes them
// again. It returns the release of the trace if a run can repeat it and only git shows it. Otherwise it returns nil.
func (tr traceReader) add(t plan.Trace) *Release {
	r := tracedRelease(tr.project, t)
	unexplained := r.unexplained(tr.lastTags)
	if r.Status == Committed && !tr.isOnBranch(t) {
		tr.addElsewhere(t, r)
		// Another branch adds nothing to the history, unless a squash has brought a pre-release into the manifests here.
		// That pre-release must end, even if its package gets no tags.
		unexplained = slices.DeleteFunc(unexplained, func(p *plan.Package) bool {
			v := r.Versions[p]
			return !v.IsPrerelease() || v.Compare(p.Parse(p.Version)) != 0
		})
	}
	if len(unexplained) == 0 {
		return nil
	}
	withdrawn := withdrawnInGit(tr.project, t, r)

	// If this cluster has made the reservation and lacks the versions, somebody has freed them. The trace must not use
	// them up again.
	stateInCluster := ""
	if r.Status == Failed {
		stateInCluster = tr.stateInCluster(t)
	}
	if stateInCluster == "" {
		hasEnded := r.Status == Committed || tr.precedesTag(t) || len(withdrawn) > 0
		for _, p := range unexplained {
			allocate(p, r, hasEnded, slices.Contains(withdrawn, p))
		}
	}

	switch {
	case len(withdrawn) > 0, r.Source == "": // no run repeats a withdrawn release, or one whose commit was rewritten
		return nil
	case r.hasReservedVersion(): // addReservations has already returned this release
		return nil
	case stateInCluster == "", stateInCluster == plan.Abandoned: // unknown or freed, so a rerun reserves anew
		return r
	}
	return nil
}

// addElsewhere lets the mark of another branch's release stand in for the tags that its uploads do not get. It leaves out
// the packages that --upload would skip, and the releases of this cluster, which may have freed their versions.
func (tr traceReader) addElsewhere(t plan.Trace, r *Release) {
	if !t.HasUploads || tr.stateInCluster(t) != "" {
		return
	}
	for p, v := range r.Versions {
		script := tr.project.Config.Packages[p.ID].Upload
		isUploaded := script != config.Off && (script != "" || p.IsDistributed())
		if p.Untagged && isUploaded {
			p.Elsewhere[v.Key()] = &plan.Allocation{Version: v, State: plan.Released, Ref: t.Commit, Command: r.Command}
		}
	}
}

// isOnBranch reports whether HEAD contains the commit of a trace, or is the source of a release commit.
func (tr traceReader) isOnBranch(t plan.Trace) bool {
	ancestry := &tr.project.Ancestry
	followsHead := !t.IsMark && t.Source == ancestry.Head()
	return followsHead || ancestry.Contains(t.Commit)
}

// precedesTag reports whether the commit of a trace, or a later one, has a release tag, so that its release has ended.
func (tr traceReader) precedesTag(t plan.Trace) bool {
	commit := tr.project.Ancestry.Get(t.Commit)
	return commit != nil && tr.lastTagged != nil && tr.lastTagged.Follows(commit)
}

// stateInCluster returns the state of the reservation that has left a trace, or "" if this cluster has not made it. The
// number alone does not tell, because each offline run has a registry of its own that counts from one.
func (tr traceReader) stateInCluster(t plan.Trace) string {
	found, ok := tr.reservations[t.Reservation]
	if !ok {
		return ""
	}
	hasSameSource := t.Source == "" || t.Source == found.Ref
	hasSameDate := time.UnixMilli(found.Since).Unix() == t.Time
	if !hasSameSource || !hasSameDate {
		return ""
	}
	return found.State
}

// tracedRelease returns the release of a trace, as far as its packages still exist.
//
// A run creates its tags last, so a release that lacks one has failed, unless a person has recorded that version. A
// release that gets no tags has failed if its mark says that the uploads have started but not finished. Without the mark,
// git cannot tell.
func tracedRelease(pr *plan.Project, t plan.Trace) *Release {
	r := &Release{
		Status: Committed, Source: t.Source, Command: t.Command, Tree: t.Tree, Time: time.Unix(t.Time, 0),
		Versions: tracedVersions(pr, t),
	}
	if !t.IsMark {
		r.Commit = t.Commit
	}
	getsTags := false
	for p, v := range r.Versions {
		getsTags = getsTags || !p.Untagged
		if p.LacksTag(v) && !p.History.Get(v).IsRecorded() {
			r.Status = Failed
		}
	}
	if t.Outcome == plan.Started {
		r.Status = Failed
	}
	isReleaseCommit := t.Reservation != 0 // otherwise [plan.TraceAt] has made up the trace, for a release that has ended
	hasMark := t.Tree != ""               // only a mark gives the tree
	r.EndIsUnknown = isReleaseCommit && !hasMark && !getsTags
	return r
}

// tracedVersions parses the "ID@VERSION" entries of a trace, except for packages that are gone or have another scheme.
func tracedVersions(pr *plan.Project, t plan.Trace) map[*plan.Package]version.Version {
	versions := make(map[*plan.Package]version.Version, len(t.Versions))
	for _, name := range t.Versions {
		id, text, _ := wire.SplitRelease(name)
		p := pr.Package(id)
		if p == nil {
			continue
		}
		if v, err := p.Versioning.Parse(text); err == nil {
			versions[p] = v
		}
	}
	return versions
}

// unexplained returns the packages for which a traced release adds something to the history. It leaves out a version
// that a reservation or an earlier trace has, a withdrawn one, and one below the last tag, which affects no plan.
func (r *Release) unexplained(lastTags map[*plan.Package]version.Version) []*plan.Package {
	var packages []*plan.Package
	for p, v := range r.Versions {
		a := p.History.Get(v)
		isExplained := a.IsByTesd() || a.Is(plan.Reverted)
		if !isExplained && v.Compare(lastTags[p]) >= 0 {
			packages = append(packages, p)
		}
	}
	return packages
}

// hasReservedVersion reports whether a reservation has one of the versions of the release.
func (r *Release) hasReservedVersion() bool {
	for p, v := range r.Versions {
		if p.History.Get(v).HasReservation() {
			return true
		}
	}
	return false
}

// allocate adds the version that a traced release has for a package to the history of that package.
//
// The version is released if it has its tag. A package without tags is released together with the others, so its version
// is released if the release has ended. Any other version is abandoned: it may be in the index, so nobody else gets it.
func allocate(p *plan.Package, r *Release, hasEnded, isWithdrawn bool) {
	v := r.Versions[p]
	a := p.History.Get(v) // somebody may have recorded it
	if a == nil {
		a = &plan.Allocation{Version: v, State: plan.Abandoned, Time: r.Time}
		if p.HasTag(v) || (p.Untagged && hasEnded) {
			a.State = plan.Released
		}
		p.History[v.Key()] = a
	}
	a.Command = r.Command
	a.Ref = cmp.Or(r.Source, a.Ref)
	if isWithdrawn {
		a.State = plan.Reverted
	}
}
