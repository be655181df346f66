package release

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

// TestWalk compares the single pass with a search for each package, on random histories with merges.
func TestWalk(t *testing.T) {
	const commits, packages = 40, 70
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		h := history{byID: make(map[string]*commit)}
		for i := range commits {
			c := &commit{id: strconv.Itoa(i)}
			for range min(i, 1+random.IntN(2)) {
				c.parents = append(c.parents, strconv.Itoa(random.IntN(i)))
			}
			h.commits, h.byID[c.id] = slices.Insert(h.commits, 0, c), c
		}
		anchors, got := make(map[*commit][]int), make(map[*commit][packages]bool)
		var released [packages]*commit
		for p := range packages {
			released[p] = h.commits[random.IntN(commits)]
			anchors[released[p]] = append(anchors[released[p]], p)
		}
		h.walk(packages, anchors, func(c *commit, isNew func(int) bool) {
			var row [packages]bool
			for p := range row {
				row[p] = isNew(p)
			}
			got[c] = row
		})
		var contains func(tip, c *commit) bool
		contains = func(tip, c *commit) bool {
			return tip == c || slices.ContainsFunc(tip.parents, func(id string) bool { return contains(h.byID[id], c) })
		}
		for p, tip := range released {
			for _, c := range h.commits {
				if got[c][p] == contains(tip, c) {
					t.Fatalf("seed %d: commit %s is new to a release at %s: %t", seed, c.id, tip.id, got[c][p])
				}
			}
		}
	}
}
