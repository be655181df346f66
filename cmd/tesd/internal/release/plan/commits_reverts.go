package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// firstOriginal follows a chain of reverts back to its start, and returns any other commit itself. The revert of an
// empty commit "feat(ui): x" has neither files nor a scope, so only that original shows its package.
func (w *Work) firstOriginal(c *Commit) *Commit {
	originals := w.ancestry.originalsOf(c)
	if len(originals) != 1 || originals[0] == nil || originals[0].Intent == nil {
		return c
	}
	return w.firstOriginal(originals[0])
}

// doubtfulRevertDiffs returns the diffs that show whether a commit does more than revert: its own, and those of its
// originals. If they cancel out, [judge.addRevert] treats the commit as a mere revert.
//
// Reading diffs is slow, so the result is nil unless the message leaves a doubt that can change a version. That is so
// if the body says "This reverts commit ID", but the title asks for a release, as "feat: a better parser" does.
func (w *Work) doubtfulRevertDiffs(c *Commit) []Diff {
	claimsRevert := c.Intent != nil && c.Intent.Reverts != nil
	isUnreleased := w.byCommit[c] != nil
	if !claimsRevert || !isUnreleased {
		return nil
	}
	change := c.Intent.Changes[0]
	isFromTitle := change.Source == "" // and not from the list of commits in the body of a squash
	titleAsksForRelease := isFromTitle && change.Type != "" && change.StartsRelease()
	titleSaysRevert := change.Type == "revert" || c.Intent.RevertsTitle != ""
	if !titleAsksForRelease || titleSaysRevert {
		return nil
	}
	diffs := []Diff{c.Diff()}
	for _, original := range w.ancestry.originalsOf(c) {
		if original != nil {
			diffs = append(diffs, original.Diff())
		}
	}
	return diffs
}

// addRevert notes what a commit reverts, if anything. It must see children before their parents, because a revert that
// was reverted itself no longer undoes its originals.
func (j *judge) addRevert(c *Commit) {
	originals := j.ancestry.originalsOf(c)
	if originals == nil {
		return
	}
	var remainder uint64 // a mere revert and its originals add up to nothing
	for _, d := range j.doubtfulRevertDiffs(c) {
		remainder += j.fingerprints[d].Sum
	}
	if remainder != 0 { // the commit does more than revert, so both it and its originals count
		return
	}
	j.originals[c] = originals
	if j.revertedBy[c] == nil {
		for _, original := range j.merges.withBrought(originals...) {
			j.revertedBy[original] = append(j.revertedBy[original], c)
		}
	}
}

// restoredChanges returns the changes that a commit brings back by reverting a revert, each title once, or nil. They
// come from the first commits, because git repeats only a title and would lose a footer such as BREAKING CHANGE.
func (j *judge) restoredChanges(c *Commit) (changes []intent.Change) {
	if len(j.originals[c]) != 1 {
		return nil
	}
	revert := j.originals[c][0]
	seen := make(map[string]bool)
	for _, restored := range j.merges.withBrought(j.originals[revert]...) {
		if restored == nil || !restored.isUnderstood() {
			continue
		}
		for _, change := range restored.Intent.Changes {
			if !seen[change.Key()] {
				seen[change.Key()] = true
				changes = append(changes, change)
			}
		}
	}
	return changes
}

// cancelRevert drops the unreleased commits that a revert undoes, because users will never see them. It then drops the
// revert too, unless that still changes something for users.
func (j *judge) cancelRevert(revert *verdict, set counted) {
	// If a release has copies of a commit and of its revert, only the revert is known as released. It must still
	// cancel the commit.
	if !revert.counts() && j.whyReleased(revert) == "" {
		return
	}
	var cancelled *Commit // the first one
	undoesReleased := false
	for _, original := range j.merges.withBrought(j.originals[revert.Commit]...) {
		v := cmp.Or(set[original], set[j.copyOf[original]])
		if v != nil && v.isInSameRelease(revert) {
			set.drop(v, fmt.Sprintf("reverted by %.7s", revert.ID))
			cancelled = cmp.Or(cancelled, original)
		} else if j.wasReleasedBefore(original, revert) {
			undoesReleased = true
		}
	}
	if cancelled == nil || undoesReleased || j.whyReleased(revert) != "" {
		return
	}
	if others := slices.DeleteFunc(slices.Clone(revert.changes), describesRevert); len(others) > 0 {
		revert.changes = others // a squash lists more than the revert
		return
	}
	set.drop(revert, fmt.Sprintf("reverts %.7s, which was not released", cancelled.ID))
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
