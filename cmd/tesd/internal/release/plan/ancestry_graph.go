package plan

import (
	"math/big"
	"slices"
)

// firstParent returns the commit that c was made on top of, or nil for a root.
func (a *Ancestry) firstParent(c *Commit) *Commit {
	if len(c.Parents) == 0 {
		return nil
	}
	return a.byID[c.Parents[0]]
}

// between returns the commits that one of the tips contains and none of the excluded commits does, children first, as
// "git rev-list TIP ^EXCLUDED" does. It stops after the last of them, so a long ancestry costs nothing.
func (a *Ancestry) between(tips []*Commit, excluded ...*Commit) (commits []*Commit) {
	included := make(map[*Commit]bool) // false for an excluded commit, and missing for one that nothing has reached
	waiting := 0                       // the included commits that are not in the result yet
	include := func(c *Commit) {
		if _, reached := included[c]; !reached {
			included[c] = true
			waiting++
		}
	}
	exclude := func(c *Commit) {
		if included[c] {
			waiting--
		}
		included[c] = false
	}
	for _, c := range excluded {
		exclude(c)
	}
	for _, c := range tips {
		include(c)
	}
	newest := slices.MinFunc(slices.Concat(tips, excluded), newestFirst)
	for position := newest.position; waiting > 0; position++ {
		c := a.Commits[position]
		isIncluded, reached := included[c]
		if !reached {
			continue
		}
		passOn := exclude
		if isIncluded {
			commits = append(commits, c)
			waiting--
			passOn = include
		}
		for _, id := range c.Parents {
			passOn(a.byID[id])
		}
	}
	return commits
}

// containment returns a function that reports whether a commit contains one of the given targets. To make many such
// questions cheap, one pass from the oldest target to HEAD gives each commit a bit set of the targets that it contains.
func (a *Ancestry) containment(targets []*Commit) (contains func(c, target *Commit) bool) {
	bits := make(map[*Commit]int)
	oldest := int32(-1)
	for _, c := range targets {
		if _, ok := bits[c]; !ok {
			bits[c] = len(bits)
			oldest = max(oldest, c.position)
		}
	}
	sets := make([]*big.Int, oldest+1) // by position
	empty := new(big.Int)
	setOf := func(c *Commit) *big.Int {
		if c.position > oldest {
			return empty
		}
		return sets[c.position]
	}
	for _, c := range slices.Backward(a.Commits[:oldest+1]) {
		set := empty // most commits share the set of their only parent
		for _, id := range c.Parents {
			if inherited := setOf(a.byID[id]); set == empty {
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
	return func(c, target *Commit) bool { return setOf(c).Bit(bits[target]) == 1 }
}

// merges says which merge brought each commit into its branch. The first parents of HEAD came with none.
type merges struct {
	mergeOf map[*Commit]*Commit
	brought map[*Commit][]*Commit // the inverse
}

// merges returns the merges of the ancestry, which it finds only once. If a branch is merged twice, each commit belongs
// to the first merge that contains it.
func (a *Ancestry) merges() merges {
	if a.merged != nil {
		return *a.merged
	}
	m := merges{make(map[*Commit]*Commit), make(map[*Commit][]*Commit)}
	seen := make([]bool, len(a.Commits))
	var visit func(tip, merge *Commit)
	visit = func(tip, merge *Commit) {
		var branch []*Commit
		for c := tip; c != nil && !seen[c.position]; c = a.firstParent(c) {
			seen[c.position] = true
			branch = append(branch, c)
		}
		for _, c := range slices.Backward(branch) {
			if merge != nil {
				m.mergeOf[c] = merge
				m.brought[merge] = append(m.brought[merge], c)
			}
			for _, id := range c.Parents[min(1, len(c.Parents)):] { // all but the first
				visit(a.byID[id], c)
			}
		}
	}
	visit(a.Get(a.Head()), nil)
	a.merged = &m
	return m
}

// withBrought returns each of the commits, followed by all that it has brought in as a merge, also through nested
// merges. That is the work which a revert of the commit undoes. A nil commit stays in the list.
func (m merges) withBrought(commits ...*Commit) (all []*Commit) {
	for _, c := range commits {
		all = append(all, c)
		for i := len(all) - 1; i < len(all); i++ {
			all = append(all, m.brought[all[i]]...)
		}
	}
	return all
}
