package plan

import (
	"math/big"
	"slices"
)

// parent returns the first parent of a commit, or nil.
func (h *Ancestry) parent(c *Commit) *Commit {
	if len(c.Parents) == 0 {
		return nil
	}
	return h.byID[c.Parents[0]]
}

// between returns the commits that one of the tips contains and none of the excluded commits does, children first.
func (h *Ancestry) between(tips []*Commit, excluded ...*Commit) (commits []*Commit) {
	wanted, open, position := make(map[*Commit]bool), 0, int32(len(h.Commits))
	mark := func(c *Commit, want bool) {
		was, seen := wanted[c]
		switch {
		case !seen && want:
			open++
		case was && !want:
			open--
		}
		wanted[c], position = want && (was || !seen), min(position, c.position)
	}
	for _, c := range excluded {
		mark(c, false)
	}
	for _, c := range tips {
		mark(c, true)
	}
	for ; open > 0; position++ {
		c := h.Commits[position]
		want, seen := wanted[c]
		if !seen {
			continue
		}
		if want {
			commits, open = append(commits, c), open-1
		}
		for _, id := range c.Parents {
			mark(h.byID[id], want)
		}
	}
	return commits
}

// descent returns a function that reports whether a commit contains one of the marks. It takes one pass for all marks.
func (h *Ancestry) descent(marks []*Commit) (contains func(c, mark *Commit) bool) {
	bits, oldest := make(map[*Commit]int), int32(-1)
	for _, c := range marks {
		if _, ok := bits[c]; !ok {
			bits[c], oldest = len(bits), max(oldest, c.position)
		}
	}
	sets, empty := make([]*big.Int, oldest+1), new(big.Int)
	setOf := func(c *Commit) *big.Int {
		if c.position > oldest {
			return empty
		}
		return sets[c.position]
	}
	for _, c := range slices.Backward(h.Commits[:oldest+1]) {
		set := empty // most commits share the set of their only parent
		for _, id := range c.Parents {
			if inherited := setOf(h.byID[id]); set == empty {
				set = inherited
			} else if inherited != set {
				set = new(big.Int).Or(set, inherited)
			}
		}
		if bit, ok := bits[c]; ok {
			set = new(big.Int).SetBit(set, bit, 1)
		}
		sets[c.position] = set
	}
	return func(c, mark *Commit) bool { return setOf(c).Bit(bits[mark]) == 1 }
}

// merges says which merge brought each commit into its branch. The first parents of HEAD came with none.
type merges struct {
	of      map[*Commit]*Commit
	brought map[*Commit][]*Commit // the inverse
}

// merges returns the merges of the history, which it finds only once.
func (h *Ancestry) merges() merges {
	if h.merged != nil {
		return *h.merged
	}
	m := merges{make(map[*Commit]*Commit), make(map[*Commit][]*Commit)}
	seen := make([]bool, len(h.Commits))
	var visit func(tip, merge *Commit)
	visit = func(tip, merge *Commit) {
		var branch []*Commit
		for c := tip; c != nil && !seen[c.position]; c = h.parent(c) {
			seen[c.position], branch = true, append(branch, c)
		}
		for _, c := range slices.Backward(branch) {
			if merge != nil {
				m.of[c], m.brought[merge] = merge, append(m.brought[merge], c)
			}
			for _, id := range c.Parents[min(1, len(c.Parents)):] {
				visit(h.byID[id], c)
			}
		}
	}
	visit(h.Get(h.Head()), nil)
	h.merged = &m
	return m
}

// withBrought returns a commit, followed by all commits that it merged.
func (m merges) withBrought(c *Commit) []*Commit {
	all := []*Commit{c}
	for i := 0; i < len(all); i++ {
		all = append(all, m.brought[all[i]]...)
	}
	return all
}
