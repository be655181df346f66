package plan

import (
	"cmp"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// This file believes messages, because a release that may have been reverted must count as reverted. Levels and notes
// need proof instead; see [pair].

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
	if !c.saysRevert() {
		return nil
	}
	for _, id := range c.Parsed().Reverts {
		original := a.find(id)
		if original != nil && original.Follows(c) { // a commit cannot revert a later one
			original = nil
		}
		originals = append(originals, original)
	}
	titleCanHelp := c.Parsed().RevertsTitle != "" && len(originals) <= 1 // a title names only one commit
	if !titleCanHelp || cmp.Or(originals...) != nil {
		return originals
	}
	for _, other := range a.named(c.Parsed().RevertsTitle) {
		if !other.Follows(c) && slices.Contains(other.titles(other.Parsed()), intent.TitleKey(c.Parsed().RevertsTitle)) {
			return []*Commit{other}
		}
	}
	return originals
}

// titles returns the key of a commit's title. A merge also has the conventional title of its pull request, which a
// forge puts into the body, and quotes when it reverts that pull request.
func (c *Commit) titles(head *intent.Commit) []string {
	mergesPull := c.isMerge() && head.Pull != ""
	if mergesPull && len(head.Sources) == 1 {
		return []string{intent.TitleKey(head.Title), intent.TitleKey(head.Sources[0])}
	}
	return []string{intent.TitleKey(head.Title)}
}

// named returns the commits that have a title, or whose pull request has that title or a number such as "#12", newest first.
func (a *Ancestry) named(name string) []*Commit {
	if a.byName == nil {
		a.byName = make(map[string][]*Commit)
		for _, c := range a.Commits {
			if c.Message == nil {
				continue
			}
			head := c.Message.Head()
			for _, key := range slices.Compact(append(c.titles(head), intent.TitleKey(head.PullTitle), "#"+head.Pull)) {
				if key != "" && key != "#" {
					a.byName[key] = append(a.byName[key], c)
				}
			}
		}
	}
	return a.byName[intent.TitleKey(name)]
}
