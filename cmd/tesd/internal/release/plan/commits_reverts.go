package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// firstOriginal follows a chain of reverts back to its start, and returns any other commit itself. The revert of an
// empty commit "feat(ui): x" has neither files nor a scope, so only that original shows its package.
func (w *Work) firstOriginal(c *Commit) *Commit {
	originals := w.ancestry.originalsOf(c)
	if len(originals) != 1 || originals[0] == nil || originals[0].Parsed() == nil {
		return c
	}
	return w.firstOriginal(originals[0])
}

// addRevert compares the files of a commit's pairs, and notes what the commit reverts. It must see children before
// their parents, because a revert that was reverted itself no longer undoes its originals.
//
// A doubt counts as reverted here, so that a copy which may bring the work back is released.
func (j *judge) addRevert(c *Commit, changes *Changes) {
	var best *pair
	for _, p := range j.pairs[c] {
		p.remainder = j.remainderOf(p, changes)
		if best == nil || len(p.remainder) < len(best.remainder) {
			best = p
		}
	}
	if _, isCompared := j.pairs[c]; !isCompared { // nothing unreleased leads to the commit, so only its message tells
		best = cmp.Or(j.ancestry.pairsOf(c)...)
	}
	if best != nil && j.revertedBy[c] == nil {
		for _, original := range j.merges.withBrought(best.originals()...) {
			j.revertedBy[original] = append(j.revertedBy[original], best)
		}
	}
}

// undoneBy returns the commits that a revert undoes in a package, with those that they have merged. If none of its
// pairs cancels there, it returns all commits that the revert may have undone in part.
func (j *judge) undoneBy(revert *Commit, pkg *Package) (undone []*Commit, cancels bool) {
	for _, p := range j.pairs[revert] {
		originals := j.merges.withBrought(p.originals()...)
		if !slices.Contains(p.remainder, pkg) {
			return originals, true
		}
		undone = append(undone, originals...)
	}
	return undone, false
}

// restoredChanges returns the changes that a commit brings back to a package by reverting a revert, or nil. They come
// from the first commits, because git repeats only a title and would lose a footer such as BREAKING CHANGE. If the
// commit may do more than that, its own changes are added.
func (j *judge) restoredChanges(c *Commit, pkg *Package) (changes []intent.Change) {
	if known, ok := j.restored[commitFor{c, pkg}]; ok || j.pairs[c] == nil {
		return known
	}
	reverts, onlyRestores := j.undoneBy(c, pkg)
	for _, revert := range reverts {
		firsts, cancels := j.undoneBy(revert, pkg)
		onlyRestores = onlyRestores && (cancels || revert.isMerge())
		for _, first := range firsts {
			if packages := j.packagesOf(first, j.files[first.Diff()]); len(packages) > 0 && !slices.Contains(packages, pkg) {
				continue
			}
			if restored := j.restoredChanges(first, pkg); restored != nil {
				changes = addChanges(changes, restored)
			} else if first.isUnderstood() {
				changes = addChanges(changes, first.Parsed().Changes)
			}
			if key := (commitFor{c, pkg}); first.Parsed() != nil {
				sign := cmp.Or(j.restoredSigns[commitFor{first, pkg}], first.Parsed().UncountedBreak, first.Parsed().CanceledBreak)
				j.restoredSigns[key] = cmp.Or(j.restoredSigns[key], sign)
			}
		}
	}
	own := c.Parsed().Changes
	if onlyRestores {
		own = c.besidesRevert()
	}
	if changes != nil {
		changes = addChanges(changes, own)
	}
	j.restored[commitFor{c, pkg}] = changes
	return changes
}

// reappliesMissing reports whether a commit reverts a revert whose original is not in the clone.
// [judge.restoredChanges] then cannot read the footers of that original.
func (w *Work) reappliesMissing(c *Commit) bool {
	undone := cmp.Or(w.ancestry.pairsOf(c)...)
	if undone == nil { // only the title tells whether the missing commit was a revert
		return c.saysRevert() && strings.HasPrefix(strings.ToLower(c.Parsed().RevertsTitle), "revert")
	}
	for _, revert := range w.merges.withBrought(undone.originals()...) {
		if !revert.saysRevert() || revert.isMerge() {
			continue
		}
		restored := cmp.Or(w.ancestry.pairsOf(revert)...)
		if restored == nil {
			return true
		}
		for _, first := range restored.originals() {
			mayBeCutMerge := first.Truncated && !first.isUnderstood()
			if mayBeCutMerge || w.reappliesMissing(first) {
				return true
			}
		}
	}
	return false
}

// A commitFor is a commit as one package sees it.
type commitFor struct {
	commit *Commit
	pkg    *Package
}

// addChanges adds changes to a list that has each title once.
func addChanges(list, changes []intent.Change) []intent.Change {
	for _, change := range changes {
		if i := slices.IndexFunc(list, change.HasSameTitle); i < 0 {
			list = append(list, change)
		} else if asksForMore(change, list[i]) {
			list[i] = change
		}
	}
	return list
}

// cancelRevert drops the unreleased commits that a revert undoes, because users will never see them. It then drops the
// revert too, unless that still changes something for users.
//
// Reverts come newest first. isSettled has the commits that newer reverts have undone or brought back, which an older
// revert must therefore not cancel.
func (j *judge) cancelRevert(revert *verdict, set counted, isSettled map[*Commit]bool) {
	// If a release has copies of a commit and of its revert, only the revert is known as released. It must still
	// cancel the commit.
	if !revert.counts() && j.whyReleased(revert) == "" {
		return
	}
	undone, cancels := j.undoneBy(revert.Commit, revert.base.Package)
	var settled []*Commit
	doesMore := false
	for _, original := range undone {
		v := cmp.Or(set[original], set[j.copyOf[original]])
		switch {
		case isSettled[cmp.Or(j.copyOf[original], original)]:
			doesMore = true
		case v == nil || !v.isInSameRelease(revert):
			doesMore = doesMore || j.wasReleasedBefore(original, revert)
		case cancels:
			set.drop(v, fmt.Sprintf("reverted by %.7s", revert.ID))
			restored, _ := j.undoneBy(original, revert.base.Package)
			settled = append(append(settled, original), restored...)
		default:
			v.remark = fmt.Sprintf("not exactly reverted by %.7s", revert.ID)
			revert.remark = fmt.Sprintf("not an exact revert of %.7s", undone[0].ID)
		}
	}
	for _, c := range settled {
		isSettled[cmp.Or(j.copyOf[c], c)] = true
	}
	if settled == nil || doesMore || j.whyReleased(revert) != "" {
		return
	}
	if others := revert.besidesRevert(); len(others) > 0 {
		revert.changes = others
		return
	}
	set.drop(revert, fmt.Sprintf("reverts %.7s, which was not released", settled[0].ID))
}

// keepRemaining lets the files correct the dropped verdicts of one package. A merge can apply a
// picked revert again, although the revert's own branch has undone it. So a dropped commit counts
// if HEAD differs from the last release by its change to a file, which no other commit explains.
func (j *judge) keepRemaining(verdicts []*verdict, set counted) {
	if len(set) == len(verdicts) {
		return
	}
	b := verdicts[0].base
	since, _ := j.sinceRelease(b)
	unexplained := make(map[string]FileChange)
	for _, f := range j.spans[since] {
		unexplained[f.Path] = f
	}
	explain := func(v *verdict) {
		for _, f := range j.files[v.Diff()] {
			delete(unexplained, f.Path)
			delete(unexplained, f.OldPath)
		}
	}
	for _, v := range verdicts {
		if !v.isMerge() && (v.counts() || len(v.changes) == 0 || j.byPackage[b.index].copies[v.ID]) {
			explain(v)
		}
	}
	for _, v := range verdicts {
		i := slices.IndexFunc(j.files[v.Diff()], func(f FileChange) bool {
			return f == unexplained[f.Path] && slices.Contains(j.packagesOf(v.Commit, []FileChange{f}), b.Package)
		})
		if i >= 0 && !v.isMerge() {
			v.reason, v.remark = "", "its change to "+j.files[v.Diff()][i].Path+" remains"
			set[v.Commit] = v
			explain(v)
		}
	}
}

// besidesRevert returns the changes that a squash lists in addition to a revert.
func (c *Commit) besidesRevert() []intent.Change {
	return slices.DeleteFunc(slices.Clone(c.Parsed().Changes), describesRevert)
}

// describesRevert reports whether a change of a revert is about the revert itself, as its title is, which has no source.
func describesRevert(c intent.Change) bool { return c.Source == "" || c.Type == "revert" }

// wasReleasedBefore reports whether users of the revert's package got the work of an original before the revert. The
// revert is then a change for them, and needs a release.
func (j *judge) wasReleasedBefore(original *Commit, revert *verdict) bool {
	c := j.byCommit[original]
	if c == nil { // it is unknown, or older than all releases
		return true
	}
	for _, v := range c.newTo {
		if v.base == revert.base {
			return !v.isInSameRelease(revert) || j.whyReleased(&v) != ""
		}
	}
	return slices.Contains(c.packages, revert.base.Package) // it is not new, so it is released if it changed the package
}
