package plan

import (
	"math/big"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// A Commit is what planning needs of a git commit.
type Commit struct {
	ID          string
	Parents     []string
	Time        int64          // of the committer, in Unix seconds; only for callers
	Intent      *intent.Commit // nil for a release commit
	Reservation uint64         // of a release commit
	Truncated   bool           // a shallow clone lacks its parents

	position int32   // in Ancestry.Commits
	imported *Import // set by [Ancestry.FindImports] if the commit belongs to unrelated history
}

// Follows reports whether c is other, or comes after other in the history.
func (c *Commit) Follows(other *Commit) bool { return c.position <= other.position }

// An Ancestry has the commits that HEAD contains. The zero value is that of a directory without git.
type Ancestry struct {
	Commits []*Commit // children before their parents
	Traces  []Trace   // of the release commits among them, in the same order
	Shallow bool

	byID    map[string]*Commit
	written map[string]*Commit // the release commits, by each "ID@VERSION" that they wrote
	merged  *merges            // see [Ancestry.merges]; nil until it is needed
}

// Add appends a commit, which must come after its children. A release commit has the list of what it wrote, each as
// "ID@VERSION".
func (h *Ancestry) Add(c *Commit, wrote ...string) {
	if h.byID == nil {
		h.byID, h.written = make(map[string]*Commit), make(map[string]*Commit)
	}
	h.merged = nil
	c.position = int32(len(h.Commits))
	h.Commits, h.byID[c.ID] = append(h.Commits, c), c
	for _, release := range wrote {
		h.written[release] = c
	}
}

// Get returns a commit, or nil if HEAD does not contain it.
func (h *Ancestry) Get(id string) *Commit { return h.byID[id] }

// Contains reports whether HEAD contains a commit.
func (h *Ancestry) Contains(id string) bool { return h.byID[id] != nil }

// Head returns the id of HEAD, or "" if there is no commit.
func (h *Ancestry) Head() string {
	if len(h.Commits) == 0 {
		return ""
	}
	return h.Commits[0].ID
}

// ReleaseCommit returns the commit in which tesd wrote a version of a package, or nil if HEAD contains none.
func (h *Ancestry) ReleaseCommit(p *Package, v version.Version) *Commit {
	return h.written[p.ID+"@"+v.String()]
}

// isReverted reports whether a later commit reverts c; see [Ancestry.isRevertedAfter].
func (h *Ancestry) isReverted(c *Commit) bool { return h.isRevertedAfter(c, c) }

// isRevertedAfter reports whether a commit after since reverts c, or a merge that brought c in. A revert that has been
// reverted itself does not count.
func (h *Ancestry) isRevertedAfter(c, since *Commit) bool {
	for ; c != nil; c = h.merges().of[c] {
		namesCommit := func(id string) bool { return strings.HasPrefix(c.ID, id) }
		for _, later := range h.Commits[:since.position] {
			reverts := later.Intent != nil && slices.ContainsFunc(later.Intent.Reverts, namesCommit)
			if reverts && !h.isRevertedAfter(later, later) {
				return true
			}
		}
	}
	return false
}

// find returns the commit whose id starts with a prefix, or nil.
func (h *Ancestry) find(prefix string) *Commit {
	if c := h.byID[prefix]; c != nil || len(prefix) >= len(h.Head()) {
		return c
	}
	if i := slices.IndexFunc(h.Commits, func(c *Commit) bool { return strings.HasPrefix(c.ID, prefix) }); i >= 0 {
		return h.Commits[i]
	}
	return nil
}

// walk visits the commits that are new to at least one of n packages, children first. anchors lists the packages that
// were released at a commit: for those packages, neither that commit nor its ancestors are new.
//
// Each commit passes a bit set on to its parents, so one pass serves all packages, and only the sets of open branches
// are in memory. The result has the tips of each package: its anchors that no other one contains.
func (h *Ancestry) walk(n int, anchors map[*Commit][]int, visit func(c *Commit, isNew func(pkg int) bool)) (tips [][]*Commit) {
	tips = make([][]*Commit, n)
	one := big.NewInt(1)
	all := new(big.Int).Sub(new(big.Int).Lsh(one, uint(n)), one)
	inherited := make(map[string]*big.Int)
	for _, c := range h.Commits {
		released := inherited[c.ID]
		if released == nil {
			released = new(big.Int)
		}
		delete(inherited, c.ID)
		for _, pkg := range anchors[c] {
			if released.Bit(pkg) == 0 {
				tips[pkg] = append(tips[pkg], c)
			}
			released.SetBit(released, pkg, 1)
		}
		if released.Cmp(all) != 0 {
			visit(c, func(pkg int) bool { return released.Bit(pkg) == 0 })
		}
		for i, parent := range c.Parents {
			switch set := inherited[parent]; {
			case set != nil:
				set.Or(set, released)
			case i == 0:
				inherited[parent] = released
			default:
				inherited[parent] = new(big.Int).Set(released)
			}
		}
	}
	return tips
}
