package plan

import (
	"cmp"
	"maps"
	"slices"
)

// maxPairs limits the candidates whose files are read for one revert. A bot can give one title to thousands of commits.
const maxPairs = 32

// A pair is a revert with the originals that its message may mean. Only their files show whether they cancel.
type pair struct {
	commits   []*Commit        // the originals, oldest first, and then the revert
	trails    map[string]trail // of the files that are not known to cancel; see [Work.narrow]
	remainder []*Package       // in which the changes do not cancel; see [Work.remainderOf]
}

func (p *pair) originals() []*Commit { return p.commits[:len(p.commits)-1] }
func (p *pair) revert() *Commit      { return p.commits[len(p.commits)-1] }
func (p *pair) span() Diff           { return Diff{p.commits[0].Diff().From, p.revert().ID} }

// pairsOf returns the pairs that the message of a commit proposes, the likeliest first: by ids, by numbers of pull
// requests, and by a title. A merge only repeats what its commits say, if any of them is a revert.
func (a *Ancestry) pairsOf(c *Commit) (pairs []*pair) {
	if !c.saysRevert() || slices.ContainsFunc(a.merges().brought[c], (*Commit).saysRevert) {
		return nil
	}
	propose := func(originals ...*Commit) {
		originals = slices.DeleteFunc(originals, func(o *Commit) bool { return o == nil || o.Follows(c) })
		slices.SortFunc(originals, func(a, b *Commit) int { return newestFirst(b, a) })
		if len(originals) > 0 {
			pairs = append(pairs, &pair{commits: append(slices.Compact(originals), c)})
		}
	}
	var byID, byNumber []*Commit
	for _, id := range c.Parsed().Reverts {
		byID = append(byID, a.find(id))
	}
	propose(byID...)
	if pairs != nil {
		return pairs
	}
	for _, number := range c.Parsed().RevertsPulls {
		byNumber = append(byNumber, cmp.Or(a.named("#"+number)...))
	}
	propose(byNumber...)
	for _, original := range a.named(c.Parsed().RevertsTitle) {
		propose(original)
	}
	return pairs
}

// saysRevert reports whether the message of a commit names something that the commit reverts.
func (c *Commit) saysRevert() bool {
	mayRevert := c.Message != nil && c.Message.MayRevert()
	return mayRevert && (c.Parsed().Reverts != nil || c.Parsed().RevertsPulls != nil || c.Parsed().RevertsTitle != "")
}

// addPairs adds the pairs of a commit. It goes on with the originals, even released ones, which can be reverts too.
func (w *Work) addPairs(c *Commit) {
	if w.pairs[c] != nil {
		return
	}
	for _, p := range w.ancestry.pairsOf(c) {
		w.pairs[c] = append(w.pairs[c], p)
		for _, original := range w.merges.withBrought(p.originals()...) {
			w.isOriginal[original] = true
			w.addPairs(original)
		}
	}
}

// narrow finds the trails of one revert's pairs, and returns the pairs that are worth comparing. If all trails of a pair
// are closed, no other is needed. Otherwise the commits must share a file, except for the best match of an id or a title.
func (w *Work) narrow(revert *Commit) (kept []*pair) {
	for i, p := range w.pairs[revert] {
		p.trails = w.trails(p)
		sharesFile := slices.ContainsFunc(w.files[revert.Diff()], func(f FileChange) bool {
			changes := len(p.trails[f.Path]) / 2
			return changes > 1
		})
		maps.DeleteFunc(p.trails, func(_ string, t trail) bool { return t.isClosed() })
		if len(p.trails) == 0 {
			return []*pair{p}
		}
		isBest := i == 0 && (revert.Parsed().Reverts != nil || revert.Parsed().RevertsTitle != "")
		if isBest || sharesFile && len(kept) < maxPairs {
			kept = append(kept, p)
		}
	}
	return kept
}

// comparesSpan reports whether a file cancels if it is the same before and after a pair, whichever commit has restored it. A
// file can also be as it was before some older commit with the same title, so that only holds for the likeliest pair.
func (w *Work) comparesSpan(p *pair) bool {
	return p == w.pairs[p.revert()][0] && p.span().From != ""
}

// Spans returns the diffs from before an original to after its revert, for the pairs that may not cancel.
// It adds the [Work.sinceRelease] of each package that has a revert.
func (w *Work) Spans() (diffs []Diff) {
	for _, p := range w.allPairs() {
		if len(p.trails) > 0 && w.comparesSpan(p) {
			diffs = append(diffs, p.span())
		}
	}
	for _, c := range w.commits {
		for _, v := range c.newTo {
			d, ok := w.sinceRelease(v.base)
			if ok && w.pairs[c.Commit] != nil && !slices.Contains(diffs, d) {
				diffs = append(diffs, d)
			}
		}
	}
	return diffs
}

// sinceRelease returns the diff from the last release of a package to HEAD, if one release
// contains all the others.
func (w *Work) sinceRelease(b *Base) (Diff, bool) {
	tips := w.byPackage[b.index].released.tips
	if len(tips) != 1 {
		return Diff{}, false
	}
	return Diff{tips[0].ID, w.ancestry.Head()}, true
}

func (w *Work) allPairs() []*pair { return slices.Concat(slices.Collect(maps.Values(w.pairs))...) }

// unrestored returns the trails of a pair, without those that cancel by [Work.comparesSpan].
func (w *Work) unrestored(p *pair, changes *Changes) map[string]trail {
	trails := maps.Clone(p.trails)
	if !w.comparesSpan(p) {
		return trails
	}
	differs := make(map[string]bool)
	for _, f := range changes.Spans[p.span()] {
		differs[f.Path] = true
	}
	maps.DeleteFunc(trails, func(_ string, t trail) bool {
		return !slices.ContainsFunc(t, func(f fileAt) bool { return differs[f.path] })
	})
	return trails
}

// filesOfPairs returns the names of the [OldFiles] that [Work.remainderOf] needs. A partial clone fetches each of them
// separately. w is nil if changesets decide.
func (w *Work) filesOfPairs(changes *Changes) (names []string) {
	if w == nil {
		return nil
	}
	for _, p := range w.allPairs() {
		for _, t := range w.unrestored(p, changes) {
			for _, f := range t {
				if t.mayCancel() && f.Mode != submoduleMode {
					names = append(names, f.name())
				}
			}
		}
	}
	return names
}

// remainderOf removes the trails of a pair that cancel, and returns the packages of the other files.
func (w *Work) remainderOf(p *pair, changes *Changes) (packages []*Package) {
	p.trails = w.unrestored(p, changes)
	maps.DeleteFunc(p.trails, func(_ string, t trail) bool { return t.mayCancel() && t.cancels(changes.Old) })
	commits := p.commits
	if len(p.revert().besidesRevert()) > 0 { // those changes account for the files that only the revert has
		commits = p.originals()
	}
	for _, c := range commits {
		cancels := func(f FileChange) bool { return p.trails[w.pathAtRevert(p, c, f.Path)] == nil }
		packages = append(packages, w.packagesOf(c, slices.DeleteFunc(slices.Clone(w.files[c.Diff()]), cancels))...)
	}
	return packages
}
