package details

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// maxPastCommits limits the earlier release commits whose manifests are read for requirements, because each takes a
// moment. The current versions get their requirements in any case.
const maxPastCommits = 100

// A Filter selects released versions. isCurrent says whether the version is the current one of its entity.
type Filter func(a *plan.Allocation, isCurrent bool) bool

// Missing returns the wanted versions that are released and lack details, newest first. It leaves out a version whose
// commit is unknown. now has the entities and their histories as the cluster has them after the release, and created
// has the tags that are newer than the project.
func Missing(pr *plan.Project, now *plan.Facts, created []checkout.TaggedVersion, wanted Filter) []Version {
	newTags := make(map[string]checkout.TaggedVersion)
	for _, t := range created {
		newTags[Version{TaggedVersion: t}.String()] = t
	}
	var found []Version
	times := make(map[string]int64) // of the releases, by commit
	for _, p := range pr.Packages {
		for _, a := range now.Histories[p.ID] {
			isCurrent := a.Version.String() == now.Entities[p.ID].CurrentVersion
			isReleased := a.Is(plan.Released) && !a.NeedsRecording()
			if !isReleased || a.Described || !wanted(a, isCurrent) {
				continue
			}
			v := Version{skipRequirements: !isCurrent}
			v.Package, v.Version = p, a.Version.String()
			if t, ok := newTags[v.String()]; ok {
				v.Tag, v.Commit, v.Notes, v.HasLateNotes = t.Tag, t.Commit, t.Notes, t.HasLateNotes
			} else if tag, ok := p.Tags.Find(a.Version); ok {
				v.Tag, v.Commit = tag.Name, tag.Commit
			} else if commit := pr.Ancestry.ReleaseCommit(p, a.Version); commit != nil && p.Untagged {
				v.Commit = commit.ID
			} else {
				continue
			}
			found = append(found, v)
			times[v.Commit] = max(times[v.Commit], a.Time.Unix())
		}
	}
	newestFirst := func(a, b string) int { return cmp.Or(cmp.Compare(times[b], times[a]), strings.Compare(a, b)) }
	slices.SortFunc(found, func(a, b Version) int {
		return cmp.Or(
			newestFirst(a.Commit, b.Commit),
			strings.Compare(a.Package.ID, b.Package.ID),
			strings.Compare(a.Version, b.Version),
		)
	})
	// Versions that are neither current nor recent get no requirements; see maxPastCommits.
	recent := slices.SortedFunc(maps.Keys(times), newestFirst)
	recent = recent[:min(len(recent), maxPastCommits)]
	for i, v := range found {
		found[i].skipRequirements = v.skipRequirements && !slices.Contains(recent, v.Commit)
	}
	return found
}
