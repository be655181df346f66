package plan

import (
	"slices"

	"github.com/tesd/tesd/internal/release/plan/intent"
)

// undoneBy returns the commits that a commit says it reverts. A commit that HEAD does not contain is nil. A rebase changes
// the id of the original, so its title is the fallback.
func (w *Work) undoneBy(c *Commit) (originals []*Commit) {
	if c.Intent == nil {
		return nil
	}
	for _, id := range c.Intent.Reverts {
		original := w.bases.Ancestry.find(id)
		if original != nil && original.Follows(c) {
			original = nil
		}
		originals = append(originals, original)
	}
	found := len(originals) > 1 || len(originals) == 1 && originals[0] != nil
	if found || c.Intent.RevertsTitle == "" {
		return originals
	}
	candidates := w.titled(c.Intent.RevertsTitle)
	if i := slices.IndexFunc(candidates, func(other *Commit) bool { return !other.Follows(c) }); i >= 0 {
		return candidates[i : i+1]
	}
	return originals
}

// titled returns the commits with a title, newest first. A merge also has the title of its pull request, which a forge
// puts into the body, and quotes when it reverts that pull request.
func (w *Work) titled(title string) []*Commit {
	if w.titles == nil {
		w.titles = make(map[string][]*Commit)
		for _, c := range w.bases.Ancestry.Commits {
			if c.Intent == nil {
				continue
			}
			key := intent.TitleKey(c.Intent.Title)
			w.titles[key] = append(w.titles[key], c)
			if len(c.Parents) > 1 && c.Intent.Pull != "" && len(c.Intent.Sources) == 1 {
				key = intent.TitleKey(c.Intent.Sources[0])
				w.titles[key] = append(w.titles[key], c)
			}
		}
	}
	return w.titles[intent.TitleKey(title)]
}

// doubtfulRevert returns the diffs of an unreleased commit and of its originals if only its body calls it a revert, while
// its title asks for a release. The commit is a mere revert only if these diffs add up to nothing.
func (w *Work) doubtfulRevert(c *Commit) []Diff {
	if c.Intent == nil || c.Intent.Reverts == nil || w.byCommit[c] == nil {
		return nil
	}
	own := c.Intent.Changes[0]
	hasOwnType := own.Source == "" && own.Type != "" && own.Type != "revert"
	if !hasOwnType || !own.StartsRelease() || c.Intent.RevertsTitle != "" {
		return nil
	}
	diffs := []Diff{c.Diff()}
	for _, original := range w.undoneBy(c) {
		if original != nil {
			diffs = append(diffs, original.Diff())
		}
	}
	return diffs
}
