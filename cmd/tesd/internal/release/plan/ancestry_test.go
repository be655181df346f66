package plan

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

// TestWalk checks that a single walk tells each of 70 packages which commits are new since its release. The judge is a
// plain search through the parents, on random histories with merges.
func TestWalk(t *testing.T) {
	const commits, packages = 40, 70
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		h := Ancestry{byID: make(map[string]*Commit)}
		for i := range commits {
			c := &Commit{ID: strconv.Itoa(i)}
			for range min(i, 1+random.IntN(2)) {
				c.Parents = append(c.Parents, strconv.Itoa(random.IntN(i)))
			}
			h.Commits, h.byID[c.ID] = slices.Insert(h.Commits, 0, c), c
		}

		// Each package was released at a random commit. got[c][p] says whether the walk finds c new to package p.
		var cutoffs []*cutoff
		got := make(map[*Commit][packages]bool)
		var released [packages]*Commit
		for p := range packages {
			released[p] = h.Commits[random.IntN(commits)]
			cutoffs = append(cutoffs, &cutoff{commits: []*Commit{released[p]}})
		}
		h.walk(cutoffs, func(c *Commit, isAfter func(*cutoff) bool) {
			var row [packages]bool
			for p := range row {
				row[p] = isAfter(cutoffs[p])
			}
			got[c] = row
		})

		// A commit is new if and only if the release does not contain it.
		var contains func(tip, c *Commit) bool
		contains = func(tip, c *Commit) bool {
			return tip == c || slices.ContainsFunc(tip.Parents, func(id string) bool { return contains(h.byID[id], c) })
		}
		for p, tip := range released {
			for _, c := range h.Commits {
				if want := !contains(tip, c); got[c][p] != want {
					t.Fatalf("seed %d: commit %s is new to a release at %s: %t", seed, c.ID, tip.ID, got[c][p])
				}
			}
		}
	}
}
