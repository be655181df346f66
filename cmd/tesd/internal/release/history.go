package release

import (
	"context"
	"math/big"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/git"
)

// A commit is what planning needs of a git commit.
type commit struct {
	id          string
	position    int // in history.commits
	parents     []string
	time        time.Time
	intent      *intent // see [checkout.parseCommit]
	reservation uint64  // of a release commit
	truncated   bool    // a shallow clone lacks its parents
}

// A history has the commits that HEAD contains. The zero value is that of a directory without git.
type history struct {
	commits []*commit // children before their parents
	byID    map[string]*commit
	written map[string]*commit // the release commits, by each "ID@VERSION" that they wrote
	shallow bool
}

// readHistory reads the history of HEAD. parse returns the intent of a commit.
func readHistory(ctx context.Context, repo *git.Repo, parse func(git.Commit) *intent) (history, error) {
	h := history{byID: make(map[string]*commit), written: make(map[string]*commit)}
	err := repo.Log(ctx, "HEAD", -1, func(g git.Commit) {
		c := &commit{id: g.ID, position: len(h.commits), parents: g.Parents, time: g.Time}
		var versions []string
		c.reservation, versions = parseCommitMessage(g.Message)
		for _, v := range versions {
			h.written[v] = c
		}
		if c.reservation == 0 || !strings.HasPrefix(g.Message, releaseSubject) {
			c.intent = parse(g)
		}
		h.commits, h.byID[c.id] = append(h.commits, c), c
	})
	if err != nil {
		return h, err
	}
	boundary, err := repo.Shallow()
	for _, id := range boundary {
		if c := h.byID[id]; c != nil {
			c.truncated, h.shallow = true, true
		}
	}
	return h, err
}

// head returns the id of HEAD, or "" if there is no commit.
func (h *history) head() string {
	if len(h.commits) == 0 {
		return ""
	}
	return h.commits[0].id
}

// before returns where the branch was a while before HEAD, or nil.
func (h *history) before(d time.Duration) *commit {
	c := h.byID[h.head()]
	for c != nil && h.commits[0].time.Sub(c.time) < d {
		if len(c.parents) == 0 {
			return nil
		}
		c = h.byID[c.parents[0]]
	}
	return c
}

// walk visits the commits that are new to at least one of n packages, children first. anchors lists the packages that
// were released at a commit: to them, neither that commit nor its ancestors are new.
//
// Each commit passes a bit set on to its parents, so one pass serves all packages, and only the sets of open branches
// are in memory.
func (h *history) walk(n int, anchors map[*commit][]int, visit func(c *commit, isNew func(pkg int) bool)) {
	one := big.NewInt(1)
	all := new(big.Int).Sub(new(big.Int).Lsh(one, uint(n)), one)
	inherited := make(map[string]*big.Int)
	for _, c := range h.commits {
		released := inherited[c.id]
		if released == nil {
			released = new(big.Int)
		}
		delete(inherited, c.id)
		for _, pkg := range anchors[c] {
			released.SetBit(released, pkg, 1)
		}
		if released.Cmp(all) != 0 {
			visit(c, func(pkg int) bool { return released.Bit(pkg) == 0 })
		}
		for i, parent := range c.parents {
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
}
