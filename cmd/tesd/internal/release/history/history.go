package history

import (
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// A History says what became of the versions and the releases of a checkout. Nobody changes it.
type History struct {
	// Project is a copy of that of the evidence. The history of each package also has what git shows of its versions.
	Project *plan.Project

	// Releases has those that can affect the next one. The releases that only git shows come first, and then those with
	// a reservation. Each part is sorted from the oldest.
	Releases []*Release

	// Finished is the last release of HEAD that is committed and tagged, with whatever arguments, or nil.
	Finished *Release

	// HasOldMark is set if tesd 0.3 has started to upload HEAD. Its marks do not say which versions.
	HasOldMark bool

	// Canceled is that of the [Evidence]. If it is set, no run on HEAD uploads anything.
	Canceled string

	headTree string
}

// Reconcile returns the history that the evidence shows. It changes nothing in the evidence.
func Reconcile(e Evidence) *History {
	pr := e.Project.WithHistories(allocatedVersions(e.Project))
	reserved := addReservations(pr, e.Reservations)
	traced := addTraces(pr, e.Traces, e.Reservations) // the cluster knows more than git, so it comes first

	h := &History{Project: pr, Releases: slices.Concat(traced, reserved), Canceled: e.Canceled, headTree: e.HeadTree}
	for _, r := range h.Releases {
		r.Marks = marksOf(r, pr.Marks)
		r.isNotedWithoutUpload = r.Commit != "" && r.Commit == e.ReleasedWithoutUpload
		if r.Status == Committed && h.isOfHead(r) && !h.isAmended(r) && h.isWrittenAndTagged(r) {
			h.Finished = r
		}
	}
	h.HasOldMark = slices.ContainsFunc(e.Traces, func(t plan.Trace) bool {
		return t.Commit == pr.Ancestry.Head() && t.Versions == nil
	})
	return h
}

// allocatedVersions returns copies of the allocations for [Reconcile] to change. The settings can withdraw some.
func allocatedVersions(pr *plan.Project) map[string]plan.VersionHistory {
	histories := make(map[string]plan.VersionHistory, len(pr.Packages))
	for _, p := range pr.Packages {
		versions := make(plan.VersionHistory, len(p.History))
		for key, a := range p.History {
			copied := *a
			if isWithdrawnBySettings(p, a) {
				copied.State = plan.Reverted
			}
			versions[key] = &copied
		}
		histories[p.ID] = versions
	}
	return histories
}

// lastFinalTags returns the highest final version of each package whose tag HEAD contains. What became of lower versions
// no longer affects a plan.
func lastFinalTags(pr *plan.Project) map[*plan.Package]version.Version {
	last := make(map[*plan.Package]version.Version, len(pr.Packages))
	for _, p := range pr.Packages {
		for _, tag := range slices.Backward(p.Tags) {
			if !tag.Version.IsPrerelease() && pr.Ancestry.Contains(tag.Commit) {
				last[p] = tag.Version
				break
			}
		}
	}
	return last
}

// HasPublished reports whether a job has nothing left to do for the merge of a release pull request. That is so if the
// release of the merge has ended, or if a later commit has been released.
func (h *History) HasPublished(merge *plan.Commit) bool {
	lastTagged := h.Project.LastTaggedCommit()
	if lastTagged != nil && lastTagged != merge && lastTagged.Follows(merge) {
		return true
	}
	hasRelease := lastTagged == merge
	for _, p := range h.Project.Packages {
		for _, a := range p.History {
			if a.Ref != merge.ID || !a.IsByTesd() {
				continue
			}
			// A missing tag needs a run on the merge, because only the plan of the merge has all the notes.
			isUnfinished := a.Is(plan.Reserved) || a.Is(plan.Abandoned)
			lacksTag := a.Is(plan.Released) && p.LacksTag(a.Version)
			if isUnfinished || lacksTag {
				return false
			}
			hasRelease = true
		}
	}
	return hasRelease
}
