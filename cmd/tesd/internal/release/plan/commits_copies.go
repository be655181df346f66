package plan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// Two commits are copies if they have the same work, as after a cherry-pick, a rebase or a squash. Only commits on
// parallel branches can be copies. A commit that repeats its own ancestor restores something that was undone.

// A Fingerprint identifies the content of a [Diff].
type Fingerprint struct {
	Exact uint64 // of the changed lines and their neighbors
	Sum   uint64 // of the changed lines alone; consecutive commits add up to their squash, and a revert is negative
}

// key is the same for two diffs that change the same lines. The sum of a diff that only reorders lines is zero, so its
// neighbors must match too. The key of an empty diff is zero.
func (f Fingerprint) key() uint64 { return cmp.Or(f.Sum, f.Exact) }

// lateBranches are the branches that forked before a release and were merged after it. Their commits look new, but the
// release may have copies of them, for example if an urgent fix was cherry-picked from such a branch.
type lateBranches struct {
	release   *Commit
	commits   []*Commit           // of the branches, children first
	parallel  []*Commit           // the commits of the release that one of the branches lacks, children first
	forkPoint map[*Commit]*Commit // for each of commits, the newest commit of the release that it contains, or nil
}

// findLateBranches finds the late branches of the last releases. There are none without merges. It returns an error if
// a shallow clone lacks commits with which they must be compared.
func (w *Work) findLateBranches() error {
	var releases []*Commit
	for _, cuts := range w.byPackage {
		releases = append(releases, cuts.released.tips...)
	}
	contains := w.ancestry.containment(releases)
	lacking := make(map[*Commit][]*Commit) // by release, the new commits that do not contain it
	for _, c := range w.commits {
		for _, v := range c.newTo {
			for _, release := range w.byPackage[v.base.index].released.tips {
				if !contains(c.Commit, release) && c.imported == nil {
					lacking[release] = append(lacking[release], c.Commit)
				}
			}
		}
	}
	for _, release := range slices.SortedFunc(maps.Keys(lacking), newestFirst) {
		late := newLateBranches(w.ancestry, release, lacking[release])
		if !w.bases.NamePackages() && slices.ContainsFunc(late.parallel, func(c *Commit) bool { return c.Truncated }) {
			return ShallowError("whether a release already has the commits of a merged branch")
		}
		w.lateBranches = append(w.lateBranches, late)
	}
	return nil
}

// newLateBranches follows commits that do not contain a release back to where their branches forked from that release.
// It also collects what the release has gained since then, because only those commits can be copies.
func newLateBranches(a *Ancestry, release *Commit, tips []*Commit) *lateBranches {
	late := &lateBranches{release: release, commits: a.between(tips, release), forkPoint: make(map[*Commit]*Commit)}
	points := make(map[*Commit]bool)
	for _, c := range slices.Backward(late.commits) {
		var newest *Commit
		for _, id := range c.Parents {
			point, onBranch := late.forkPoint[a.Get(id)]
			if !onBranch { // the parent belongs to the release
				point = a.Get(id)
				points[point] = true
			}
			if point != nil && (newest == nil || point.Follows(newest)) {
				newest = point
			}
		}
		late.forkPoint[c] = newest
	}
	for point := range points {
		late.parallel = append(late.parallel, a.between([]*Commit{release}, point)...)
	}
	slices.SortFunc(late.parallel, newestFirst)
	late.parallel = slices.Compact(late.parallel)
	return late
}

// catchUpDiff returns the diff that a squash of a late branch up to c would have, if c is a merge such as "git merge
// main". The diffs of the commits then no longer add up to the squash, because the merge brings in released work. ok is
// false for any other commit, which leaves the fork point where it was.
func (late *lateBranches) catchUpDiff(a *Ancestry, c *Commit) (d Diff, ok bool) {
	point, parent := late.forkPoint[c], a.firstParent(c)
	if point == nil || point == parent || point == late.forkPoint[parent] {
		return Diff{}, false
	}
	return Diff{point.ID, c.ID}, true
}

// findSameTitles finds the sets of unreleased commits that have the same title on different branches. They may be
// copies, which would give the same note twice. Comparing only these spares the fingerprints of all other commits.
func (w *Work) findSameTitles() {
	if len(w.merges.mergeOf) == 0 { // without merges, there is only one branch
		return
	}
	byTitle := make(map[string][]*Commit)
	for _, c := range w.commits {
		if c.newTo == nil || len(c.Parents) != 1 {
			continue
		}
		if title := c.Parsed().Changes[0]; title.Heading != "" { // otherwise it gives no note
			byTitle[title.Key()] = append(byTitle[title.Key()], c.Commit)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(byTitle)) {
		set := byTitle[key]
		isOnOtherBranch := func(c *Commit) bool { return w.merges.mergeOf[c] != w.merges.mergeOf[set[0]] }
		if slices.ContainsFunc(set, isOnOtherBranch) {
			w.sameTitles = append(w.sameTitles, set)
		}
	}
}

// Comparisons returns the diffs whose fingerprints the plan needs, each once. Reading the content of a diff is slow, so
// these are only the diffs of possible copies.
func (w *Work) Comparisons() (diffs []Diff) {
	seen := make(map[Diff]bool)
	add := func(d Diff) {
		if !seen[d] {
			seen[d] = true
			diffs = append(diffs, d)
		}
	}
	for _, late := range w.lateBranches {
		for _, c := range slices.Concat(late.commits, late.parallel) {
			if len(c.Parents) > 0 {
				add(c.Diff())
			}
			if d, ok := late.catchUpDiff(w.ancestry, c); ok {
				add(d)
			}
		}
	}
	for _, c := range slices.Concat(w.sameTitles...) {
		add(c.Diff())
	}
	return diffs
}

// A match says that a commit seems to be a copy of another one. Whether it is one depends on their ancestry.
type match struct {
	commit, other *Commit
	wholeBranch   bool // other is a squash of the whole branch up to commit
}

// releasedCopies returns the commits of late branches whose work their release already has, each with the released
// commit that has it. If a branch was squashed, released and then merged, all of its commits map to the squash.
func (j *judge) releasedCopies(late *lateBranches) map[*Commit]*Commit {
	matches := j.matchReleased(late)
	var released []*Commit
	for _, m := range matches {
		released = append(released, m.other)
	}
	contains := j.ancestry.containment(released)
	releasedAs := make(map[*Commit]*Commit)
	for _, m := range slices.Backward(matches) { // children first
		restores := contains(m.commit, m.other) // it repeats its own ancestor, so it brings back what was undone
		if restores || releasedAs[m.commit] != nil {
			continue
		}
		covered := j.merges.withBrought(m.commit)
		if m.wholeBranch {
			covered = j.ancestry.between([]*Commit{m.commit}, late.release)
		}
		for _, c := range covered {
			releasedAs[c] = m.other
		}
	}
	return releasedAs
}

// matchReleased pairs the commits of late branches with released commits that seem to have the same work, parents
// first. It tries three signs in turn. A released squash changes the same lines as the whole branch up to the commit. A
// released commit changes the same lines as the commit alone. Or the message of one names the other as its original.
func (j *judge) matchReleased(late *lateBranches) (matches []match) {
	byLines, byID := j.indexReleased(late.parallel)
	branchSum := make(map[*Commit]uint64) // the Fingerprint.Sum from the fork point up to a commit
	for _, c := range slices.Backward(late.commits) {
		own := j.fingerprints[c.Diff()]
		branchSum[c] = branchSum[j.ancestry.firstParent(c)] + own.Sum
		if d, ok := late.catchUpDiff(j.ancestry, c); ok {
			branchSum[c] = j.fingerprints[d].Sum
		}
		if squash := byLines[branchSum[c]]; squash != nil && branchSum[c] != own.Sum {
			matches = append(matches, match{commit: c, other: squash, wholeBranch: true})
		} else if other := byLines[own.key()]; other != nil && j.confirmsCopy(c, other) {
			matches = append(matches, match{commit: c, other: other})
		} else if other := cmp.Or(byID[c.ID], byID[c.pickedFrom()]); other != nil {
			matches = append(matches, match{commit: c, other: other})
		}
	}
	return matches
}

// indexReleased returns released commits by their [Fingerprint.key], and by their ids and those that they were copied
// from. It leaves out work that was undone, because a copy that brings such work back is new to users.
func (j *judge) indexReleased(commits []*Commit) (byLines map[uint64]*Commit, byID map[string]*Commit) {
	byLines, byID = make(map[uint64]*Commit), make(map[string]*Commit)
	for _, c := range slices.Backward(commits) {
		if c.Parsed() == nil || j.revertedBy[c] != nil {
			continue
		}
		key := j.fingerprints[c.Diff()].key()
		delete(byLines, -key) // c undoes that commit, even if it does not say so

		// A merge has the same lines as its only commit, which is the better one to name.
		if key != 0 && (byLines[key] == nil || len(c.Parents) == 1) {
			byLines[key] = c
		}
		byID[c.ID] = c
		for _, id := range c.Parsed().Copies {
			byID[id] = c
		}
	}
	return byLines, byID
}

// confirmsCopy reports whether two commits that change the same lines also have the same neighboring lines, or share a
// title. The lines alone are not enough, because two fixes can each add "return nil" in different places of a file.
func (j *judge) confirmsCopy(c, other *Commit) bool {
	if j.fingerprints[c.Diff()] == j.fingerprints[other.Diff()] {
		return true
	}
	return c.Parsed() != nil && slices.ContainsFunc(c.Parsed().Changes, func(change intent.Change) bool {
		return slices.ContainsFunc(other.Parsed().Changes, change.HasSameTitle)
	})
}

// pickedFrom returns the id of the original that "git cherry-pick -x" has named in a commit, or "". A squash has none,
// because such a line describes only one of its commits.
func (c *Commit) pickedFrom() string {
	if c.Parsed() == nil || c.Parsed().IsSquash || len(c.Parsed().Copies) == 0 {
		return ""
	}
	return c.Parsed().Copies[0]
}

// unreleasedCopies returns the unreleased commits that are copies of an older unreleased one, each with that one. For
// example, a fix is cherry-picked to main, and its branch is merged before the next release.
func (j *judge) unreleasedCopies() map[*Commit]*Commit {
	var matches []match
	for _, set := range j.sameTitles {
		matches = append(matches, j.matchWithin(set)...)
	}
	var matched []*Commit
	for _, m := range matches {
		matched = append(matched, m.commit, m.other)
	}
	contains := j.ancestry.containment(matched)

	// If one of the two was reverted before the other was merged, the survivor is a change of its own. So is a commit
	// that the branch had before a reverted merge, because that merge did not add the change.
	survives := func(c, other *Commit) bool {
		isUndone := func(c *Commit) bool {
			return slices.ContainsFunc(j.revertedBy[other], func(p *pair) bool {
				before := j.ancestry.firstParent(p.commits[0])
				return contains(p.revert(), c) && (before == nil || !contains(before, c))
			})
		}
		return isUndone(c) != isUndone(other)
	}
	copyOf := make(map[*Commit]*Commit)
	for _, m := range matches {
		isRepeated := func(older match) bool { // an older copy is its ancestor
			return older.other == m.other && copyOf[older.commit] != nil && contains(m.commit, older.commit)
		}
		restores := contains(m.commit, m.other) || slices.ContainsFunc(matches, isRepeated)
		areSeparate := restores || survives(m.commit, m.other) || survives(m.other, m.commit)
		revertSame := slices.Equal(j.ancestry.originalsOf(m.commit), j.ancestry.originalsOf(m.other))
		if !areSeparate && revertSame { // otherwise each has an original of its own to cancel
			copyOf[m.commit] = m.other
		}
	}
	return copyOf
}

// matchWithin compares commits that have the same title. It matches a commit with the older one that it was picked
// from, or that changes the same lines. The title alone is not enough, because "fix: typo" can be two different fixes.
func (j *judge) matchWithin(commits []*Commit) (matches []match) {
	byLines, byID := make(map[uint64]*Commit), make(map[string]*Commit)
	for _, c := range slices.Backward(commits) {
		key := j.fingerprints[c.Diff()].key()
		if original := cmp.Or(byID[c.pickedFrom()], byLines[key]); original != nil {
			matches = append(matches, match{commit: c, other: original})
			continue
		}
		byID[c.ID] = c
		if key != 0 {
			byLines[key] = c
		}
	}
	return matches
}
