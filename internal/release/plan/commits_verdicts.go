package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tesd/tesd/internal/release/plan/intent"
)

// A verdict says what a commit means for one package.
type verdict struct {
	*entry
	novelty
	changes []intent.Change // those that count
	reason  string          // why the commit does not count; empty if it does
}

// A judge decides which commits count.
type judge struct {
	*Work
	undone   map[*Commit][]*Commit           // the originals of each revert; see [Work.undoneBy]
	reverted map[*Commit][]*Commit           // the reverts of each original, unless they were reverted too
	repeats  map[*Commit]map[*Commit]*Commit // by the tip of a release; see [Work.repeats]
	twins    map[*Commit]*Commit
	squashes map[string][]*Commit // by the first of their sources
}

// judge returns the verdicts for each commit that is new to one of its packages, in the order of the packages.
func (w *Work) judge(prints map[Diff]Fingerprint) map[*entry][]*verdict {
	j := judge{
		Work: w, undone: make(map[*Commit][]*Commit), reverted: make(map[*Commit][]*Commit),
		repeats: make(map[*Commit]map[*Commit]*Commit), squashes: make(map[string][]*Commit),
	}
	for _, c := range w.bases.Ancestry.Commits {
		if c.isSquash() {
			j.squashes[c.Intent.Sources[0]] = append(j.squashes[c.Intent.Sources[0]], c)
		}
		j.addRevert(c, prints)
	}
	j.twins = w.twins(prints, j.reverted)
	for _, o := range w.overlaps {
		j.repeats[o.tip] = w.repeats(o, prints, j.reverted)
	}
	byEntry, byBase := make(map[*entry][]*verdict, len(w.entries)), make([][]*verdict, len(w.bases.List))
	for _, e := range w.entries {
		for _, n := range e.newTo {
			v := &verdict{entry: e, novelty: n, changes: j.changesOf(e.Commit)}
			v.reason = j.whyReleased(v)
			if len(v.changes) == 0 {
				v.reason = "lists only what an earlier squash has"
			}
			byEntry[e], byBase[n.base.index] = append(byEntry[e], v), append(byBase[n.base.index], v)
		}
	}
	for _, verdicts := range byBase {
		counting := make(map[*Commit]*verdict)
		for _, v := range verdicts {
			if v.reason == "" {
				counting[v.Commit] = v
			}
		}
		j.cancelTwins(verdicts, counting)
		j.cancelReverts(verdicts, counting)
		j.reduceMerges(verdicts, counting)
	}
	return byEntry
}

// addRevert notes what a commit reverts. It must see children before their parents.
func (j *judge) addRevert(c *Commit, prints map[Diff]Fingerprint) {
	originals := j.undoneBy(c)
	if originals == nil {
		return
	}
	var remainder uint64
	for _, d := range j.doubtfulRevert(c) {
		remainder += prints[d].Sum
	}
	if remainder != 0 { // the commit does more than revert, so both it and its originals count
		return
	}
	j.undone[c] = originals
	if j.reverted[c] == nil {
		for _, original := range j.withBrought(originals) {
			j.reverted[original] = append(j.reverted[original], c)
		}
	}
}

// withBrought returns commits together with those that they merged. A nil commit stays.
func (j *judge) withBrought(commits []*Commit) (all []*Commit) {
	for _, c := range commits {
		all = append(all, j.merges.withBrought(c)...)
	}
	return all
}

// changesOf returns what a commit asks for. The revert of a revert asks for what the original did, footers included.
func (j *judge) changesOf(c *Commit) (changes []intent.Change) {
	if reverts := j.undone[c]; len(reverts) == 1 {
		for _, original := range j.withBrought(j.undone[reverts[0]]) {
			if original != nil && original.hasChanges() && original.Intent.Understood {
				changes = append(changes, original.Intent.Changes...)
			}
		}
	}
	if changes == nil {
		return j.withoutSquashedBefore(c)
	}
	seen := make(map[string]bool)
	return slices.DeleteFunc(changes, func(change intent.Change) bool {
		repeated := seen[change.Key()]
		seen[change.Key()] = true
		return repeated
	})
}

func (c *Commit) isSquash() bool {
	return c.Intent != nil && len(c.Parents) == 1 && c.Intent.Sources != nil
}

// withoutSquashedBefore returns the changes of a commit, except those that it repeats. If a branch is squashed a second
// time, the new list of titles starts with the whole old one. A single title without an id may be the same by chance, and
// the titles of a reverted squash count again.
func (j *judge) withoutSquashedBefore(c *Commit) []intent.Change {
	if !c.isSquash() {
		return c.Intent.Changes
	}
	sources := c.Intent.Sources
	for _, earlier := range j.squashes[sources[0]] { // newest first, so the longest list comes first
		old := earlier.Intent.Sources
		certain := earlier.Intent.Copies != nil || len(old) > 1 && len(old) < len(sources)
		stands := !earlier.Follows(c) && j.reverted[earlier] == nil
		if certain && stands && slices.Equal(old, sources[:min(len(old), len(sources))]) {
			return slices.DeleteFunc(slices.Clone(c.Intent.Changes), func(change intent.Change) bool {
				return slices.Contains(old, change.Source) && !slices.Contains(sources[len(old):], change.Source)
			})
		}
	}
	return c.Intent.Changes
}

// whyReleased returns how a release of the package already has the work of a commit, or "" if none does.
func (j *judge) whyReleased(v *verdict) string {
	if j.frontier.shipped[v.base][v.ID] {
		return "already released from another branch"
	}
	var twin *Commit
	for _, tip := range j.frontier.tips[j.frontier.positions[v.base.index]] {
		twin = cmp.Or(twin, j.repeats[tip][v.Commit])
	}
	if twin != nil {
		return fmt.Sprintf("already released as %.7s", twin.ID)
	}
	if original := j.bases.Ancestry.Get(v.pickedFrom()); original != nil && v.isEmpty {
		return fmt.Sprintf("an empty copy of %.7s", original.ID)
	}
	return ""
}

func (j *judge) cancelTwins(verdicts []*verdict, counting map[*Commit]*verdict) {
	for _, v := range verdicts {
		if twin := j.twins[v.Commit]; v.reason == "" && counting[twin] != nil {
			v.reason = fmt.Sprintf("the same change as %.7s", twin.ID)
			delete(counting, v.Commit)
		}
	}
}

// cancelReverts cancels each revert against the commits that it undoes. A revert that also undoes released work counts.
func (j *judge) cancelReverts(verdicts []*verdict, counting map[*Commit]*verdict) {
	for _, revert := range verdicts {
		// If a release has copies of both commits, only that of the revert is recognized, because the other one is undone.
		isCopy := j.undone[revert.Commit] != nil && j.whyReleased(revert) != ""
		if revert.reason != "" && !isCopy {
			continue
		}
		var cancelled *Commit
		undoesReleased := false
		for _, c := range j.withBrought(j.undone[revert.Commit]) {
			v, e := cmp.Or(counting[c], counting[j.twins[c]]), j.byCommit[c]
			if v == nil || v.stage != revert.stage {
				undoesReleased = undoesReleased || e == nil || j.wasReleased(e, revert)
				continue
			}
			v.reason, cancelled = fmt.Sprintf("reverted by %.7s", revert.ID), cmp.Or(cancelled, c)
			delete(counting, v.Commit)
		}
		if cancelled == nil || undoesReleased || isCopy {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(revert.changes), func(c intent.Change) bool { return c.Source == "" || c.Type == "revert" })
		if len(others) > 0 { // a squash has more than the revert
			revert.changes = others
			continue
		}
		revert.reason = fmt.Sprintf("reverts %.7s, which was not released", cancelled.ID)
		delete(counting, revert.Commit)
	}
}

// wasReleased reports whether users have got the work of a commit for the package of a later revert.
func (j *judge) wasReleased(e *entry, revert *verdict) bool {
	for _, n := range e.newTo {
		if n.base == revert.base {
			return n.stage != revert.stage || j.whyReleased(&verdict{entry: e, novelty: n}) != ""
		}
	}
	return slices.Contains(e.touched, revert.base.Package)
}

// reduceMerges removes what the titles of merges repeat of the commits that they bring in.
func (j *judge) reduceMerges(verdicts []*verdict, counting map[*Commit]*verdict) {
	for _, v := range slices.Backward(verdicts) { // inner merges first
		if len(v.Parents) < 2 || v.reason != "" {
			continue
		}
		brought := j.merges.withBrought(v.Commit)[1:]
		if !slices.ContainsFunc(brought, func(c *Commit) bool { return counting[c] != nil || c.imported != nil }) {
			v.reason = "merges nothing new"
			delete(counting, v.Commit)
			continue
		}
		for _, c := range brought {
			if c.hasChanges() {
				v.absorb(c, counting[c])
			}
		}
	}
}

// absorb removes the changes that a merge shares with one of its commits from whichever of the two says less. own is the
// verdict on that commit, or nil if it does not count for the package.
func (merge *verdict) absorb(c *Commit, own *verdict) {
	for _, change := range c.Intent.Changes {
		key := change.Key()
		i := slices.IndexFunc(merge.changes, func(other intent.Change) bool { return other.Key() == key })
		if i < 0 {
			continue
		}
		loser, winner := merge, c
		if other := merge.changes[i]; other.Breaking && !change.Breaking || other.Exact != "" && change.Exact == "" {
			loser, winner = own, merge.Commit
		}
		if loser == nil {
			continue
		}
		loser.changes = slices.DeleteFunc(slices.Clone(loser.changes), func(other intent.Change) bool { return other.Key() == key })
		if len(loser.changes) == 0 {
			loser.reason = fmt.Sprintf("the same change as %.7s", winner.ID)
		}
	}
}
