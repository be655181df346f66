package plan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/tesd/tesd/internal/release/plan/intent"
)

// This file finds work that arrives twice, through a cherry-pick, a rebase or a squash. Only commits on parallel branches
// are compared. A commit that changes files although it contains its twin restores something that was undone in between.

// A Fingerprint identifies the content of a [Diff].
type Fingerprint struct {
	Exact uint64 // of the changed lines and their neighbors
	Sum   uint64 // of the changed lines alone; the sums of consecutive commits add up to that of their squash
}

// key is the same for two diffs that change the same lines. The sum of a diff that only reorders lines is zero, so its
// neighbors must match too. The key of an empty diff is zero.
func (f Fingerprint) key() uint64 { return cmp.Or(f.Sum, f.Exact) }

// An overlap is a release together with the branches that forked before it and were merged after it.
type overlap struct {
	tip      *Commit
	side     []*Commit           // the commits of those branches, children first
	released []*Commit           // the commits of the release that some of them lack, children first
	base     map[*Commit]*Commit // for each commit of side, the newest commit of the release that it contains
}

// findOverlaps finds the overlaps of the last releases. A linear history has none.
func (w *Work) findOverlaps() error {
	h, f := &w.bases.Ancestry, w.frontier
	var tips []*Commit
	for _, position := range f.positions {
		tips = append(tips, f.tips[position]...)
	}
	contains, late := h.descent(tips), make(map[*Commit][]*Commit)
	for _, e := range w.entries {
		for _, n := range e.newTo {
			for _, tip := range f.tips[f.positions[n.base.index]] {
				if !contains(e.Commit, tip) && e.imported == nil {
					late[tip] = append(late[tip], e.Commit)
				}
			}
		}
	}
	for _, tip := range slices.SortedFunc(maps.Keys(late), newestFirst) {
		o := h.overlap(tip, late[tip])
		if !w.bases.NamePackages() && slices.ContainsFunc(o.released, func(c *Commit) bool { return c.Truncated }) {
			return ShallowError("whether a release already has the commits of a merged branch")
		}
		w.overlaps = append(w.overlaps, o)
	}
	return nil
}

func newestFirst(a, b *Commit) int { return int(a.position - b.position) }

// overlap returns the overlap of a release with commits that do not contain it.
func (h *Ancestry) overlap(tip *Commit, late []*Commit) *overlap {
	o := &overlap{tip: tip, side: h.between(late, tip), base: make(map[*Commit]*Commit)}
	forks := make(map[*Commit]bool)
	for _, c := range slices.Backward(o.side) {
		o.base[c] = nil
		for _, id := range c.Parents {
			base, onSide := o.base[h.byID[id]]
			if !onSide {
				base, forks[h.byID[id]] = h.byID[id], true
			}
			if base != nil && (o.base[c] == nil || base.Follows(o.base[c])) {
				o.base[c] = base
			}
		}
	}
	for fork := range forks {
		o.released = append(o.released, h.between([]*Commit{tip}, fork)...)
	}
	slices.SortFunc(o.released, newestFirst)
	o.released = slices.Compact(o.released)
	return o
}

// findNamesakes finds the unreleased commits that ask for the same thing on different branches.
func (w *Work) findNamesakes() {
	if len(w.merges.of) == 0 {
		return
	}
	byKey := make(map[string][]*Commit)
	for _, e := range w.entries {
		if e.newTo != nil && len(e.Parents) == 1 && e.Intent.Changes[0].Heading != "" {
			key := e.Intent.Changes[0].Key()
			byKey[key] = append(byKey[key], e.Commit)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		if set := byKey[key]; slices.ContainsFunc(set, func(c *Commit) bool { return w.merges.of[c] != w.merges.of[set[0]] }) {
			w.namesake = append(w.namesake, set)
		}
	}
}

// Comparisons returns the diffs whose fingerprints the plan needs.
func (w *Work) Comparisons() (diffs []Diff) {
	seen := make(map[Diff]bool)
	add := func(d Diff) {
		if !seen[d] {
			seen[d], diffs = true, append(diffs, d)
		}
	}
	for _, o := range w.overlaps {
		for _, c := range slices.Concat(o.side, o.released) {
			if len(c.Parents) > 0 {
				add(c.Diff())
			}
			if o.changesBase(c, &w.bases.Ancestry) {
				add(Diff{o.base[c].ID, c.ID})
			}
		}
	}
	for _, c := range slices.Concat(w.namesake...) {
		add(c.Diff())
	}
	for _, e := range w.entries {
		for _, d := range w.doubtfulRevert(e.Commit) {
			add(d)
		}
	}
	return diffs
}

// changesBase reports whether a commit merges a newer part of the release into its branch.
func (o *overlap) changesBase(c *Commit, h *Ancestry) bool {
	base, parent := o.base[c], h.parent(c)
	return base != nil && base != parent && base != o.base[parent]
}

// A match says that the work of a commit is also in another one.
type match struct {
	commit, other *Commit
	withAncestors bool // other is a squash of the whole branch up to commit
}

// repeats returns the commits of an overlap whose work its release has, each with the released commit that has it.
func (w *Work) repeats(o *overlap, prints map[Diff]Fingerprint, reverted map[*Commit][]*Commit) map[*Commit]*Commit {
	h, matches := &w.bases.Ancestry, w.matches(o, prints, reverted)
	var others []*Commit
	for _, m := range matches {
		others = append(others, m.other)
	}
	contains, repeats := h.descent(others), make(map[*Commit]*Commit)
	for _, m := range slices.Backward(matches) { // children first
		if contains(m.commit, m.other) || repeats[m.commit] != nil {
			continue
		}
		commits := w.merges.withBrought(m.commit)
		if m.withAncestors {
			commits = h.between([]*Commit{m.commit}, o.tip)
		}
		for _, c := range commits {
			repeats[c] = m.other
		}
	}
	return repeats
}

// matches compares the commits on both sides of an overlap, parents first. It skips released work that was reverted.
func (w *Work) matches(o *overlap, prints map[Diff]Fingerprint, reverted map[*Commit][]*Commit) (matches []match) {
	h := &w.bases.Ancestry
	byKey, byID := make(map[uint64]*Commit), make(map[string]*Commit)
	for _, c := range slices.Backward(o.released) {
		if c.Intent == nil || reverted[c] != nil {
			continue
		}
		key := prints[c.Diff()].key()
		delete(byKey, -key) // c undoes that commit
		if key != 0 && (byKey[key] == nil || len(c.Parents) == 1) {
			byKey[key] = c
		}
		for _, id := range append([]string{c.ID}, c.Intent.Copies...) {
			byID[id] = c
		}
	}
	sinceBase := make(map[*Commit]uint64) // the sum of the diff between a commit and its base
	for _, c := range slices.Backward(o.side) {
		own := prints[c.Diff()]
		sinceBase[c] = sinceBase[h.parent(c)] + own.Sum
		if o.changesBase(c, h) {
			sinceBase[c] = prints[Diff{o.base[c].ID, c.ID}].Sum
		}
		if squash := byKey[sinceBase[c]]; squash != nil && sinceBase[c] != own.Sum {
			matches = append(matches, match{c, squash, true})
		} else if twin := byKey[own.key()]; twin != nil && (own == prints[twin.Diff()] || sameTitle(c, twin)) {
			matches = append(matches, match{c, twin, false})
		} else if twin := cmp.Or(byID[c.ID], byID[c.pickedFrom()]); twin != nil {
			matches = append(matches, match{c, twin, false})
		}
	}
	return matches
}

func sameTitle(a, b *Commit) bool {
	return a.Intent != nil && slices.ContainsFunc(a.Intent.Changes, func(c intent.Change) bool {
		return slices.ContainsFunc(b.Intent.Changes, func(other intent.Change) bool { return c.Key() == other.Key() })
	})
}

// pickedFrom returns the id of the commit that a cherry-pick names as its original, or "".
func (c *Commit) pickedFrom() string {
	if c.Intent == nil || c.Intent.IsSquash || len(c.Intent.Copies) == 0 {
		return ""
	}
	return c.Intent.Copies[0]
}

// twins returns the unreleased commits that repeat an older unreleased one, each with that one. Two copies are separate
// changes if one of them was reverted before the other was merged.
func (w *Work) twins(prints map[Diff]Fingerprint, reverted map[*Commit][]*Commit) map[*Commit]*Commit {
	var (
		matches []match
		copies  []*Commit
	)
	for _, set := range w.namesake {
		byKey, byID := make(map[uint64]*Commit), make(map[string]*Commit)
		for _, c := range slices.Backward(set) {
			key := prints[c.Diff()].key()
			twin := byID[c.pickedFrom()]
			if twin == nil && key != 0 {
				twin = byKey[key]
			}
			if twin != nil {
				matches, copies = append(matches, match{commit: c, other: twin}), append(copies, c, twin)
			} else {
				byKey[key], byID[c.ID] = c, c
			}
		}
	}
	contains, twins := w.bases.Ancestry.descent(copies), make(map[*Commit]*Commit)
	outlives := func(c, other *Commit) bool {
		undoesBoth := func(revert *Commit) bool { return contains(revert, c) }
		return reverted[other] != nil && reverted[c] == nil && !slices.ContainsFunc(reverted[other], undoesBoth)
	}
	for _, m := range matches {
		separate := contains(m.commit, m.other) || outlives(m.commit, m.other) || outlives(m.other, m.commit)
		if !separate {
			twins[m.commit] = m.other
		}
	}
	return twins
}
