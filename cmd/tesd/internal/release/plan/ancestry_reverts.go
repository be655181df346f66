package plan

import (
	"cmp"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// HasReverted reports whether the ancestry has a commit, and a later commit that reverts it.
func (a *Ancestry) HasReverted(id string) bool {
	commit := a.Get(id)
	return commit != nil && a.isReverted(commit)
}

// isReverted reports whether a later commit reverts c; see [Ancestry.isRevertedAfter].
func (a *Ancestry) isReverted(c *Commit) bool { return a.isRevertedAfter(c, c) }

// isRevertedAfter reports whether a commit after since reverts c, or a merge that brought c in. A revert that has been
// reverted itself does not count, because the work is then back.
func (a *Ancestry) isRevertedAfter(c, since *Commit) bool {
	for ; c != nil; c = a.merges().mergeOf[c] {
		for _, later := range a.Commits[:since.position] {
			if slices.Contains(a.originalsOf(later), c) && !a.isReverted(later) {
				return true
			}
		}
	}
	return false
}

// originalsOf returns the commits that a commit says it reverts, as in "This reverts commit ID". An id that names no
// older commit of HEAD gives nil in the list. A rebase changes ids, so the title in `Revert "TITLE"` is the fallback.
func (a *Ancestry) originalsOf(c *Commit) (originals []*Commit) {
	if c.Intent == nil {
		return nil
	}
	for _, id := range c.Intent.Reverts {
		original := a.find(id)
		if original != nil && original.Follows(c) { // a commit cannot revert a later one
			original = nil
		}
		originals = append(originals, original)
	}
	titleCanHelp := c.Intent.RevertsTitle != "" && len(originals) <= 1 // a title names only one commit
	if !titleCanHelp || cmp.Or(originals...) != nil {
		return originals
	}
	for _, other := range a.titled(c.Intent.RevertsTitle) {
		if !other.Follows(c) {
			return []*Commit{other}
		}
	}
	return originals
}

// titled returns the commits with a title, newest first. A merge also has the title of its pull request, which a forge
// puts into the body, and quotes when it reverts that pull request.
func (a *Ancestry) titled(title string) []*Commit {
	if a.byTitle == nil {
		a.byTitle = make(map[string][]*Commit)
		for _, c := range a.Commits {
			if c.Intent == nil {
				continue
			}
			key := intent.TitleKey(c.Intent.Title)
			a.byTitle[key] = append(a.byTitle[key], c)
			if mergesPull := c.isMerge() && c.Intent.Pull != ""; mergesPull && len(c.Intent.Sources) == 1 {
				key = intent.TitleKey(c.Intent.Sources[0])
				a.byTitle[key] = append(a.byTitle[key], c)
			}
		}
	}
	return a.byTitle[intent.TitleKey(title)]
}
