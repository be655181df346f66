package plan

import (
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/version"
)

// A Commit is what planning needs of a git commit. A commit contains itself and its ancestors.
type Commit struct {
	ID          string
	Parents     []string
	Time        int64        // of the committer, in Unix seconds; only for callers
	Message     *intent.Text // nil for a release commit
	Reservation uint64       // of a release commit
	Truncated   bool         // a shallow clone lacks its parents

	position int32   // in Ancestry.Commits
	imported *Import // set by [Ancestry.FindImports] if the commit comes from another repository
}

// Parsed returns what the message of a commit says, or nil for a release commit.
func (c *Commit) Parsed() *intent.Commit {
	if c.Message == nil {
		return nil
	}
	return c.Message.Parse()
}

// Follows reports whether c is other, or is newer by the order of [Ancestry.Commits], even on a parallel branch.
func (c *Commit) Follows(other *Commit) bool { return c.position <= other.position }

// newestFirst orders commits as [Ancestry.Commits] does.
func newestFirst(a, b *Commit) int { return int(a.position - b.position) }

func (c *Commit) isMerge() bool { return len(c.Parents) > 1 }

// An Ancestry has the commits that HEAD contains. The zero value is that of a directory without git.
type Ancestry struct {
	Commits []*Commit // children before their parents
	Traces  []Trace   // of the release commits among them, in the same order
	Shallow bool

	byID    map[string]*Commit
	written map[string]*Commit   // the release commits, by each "ID@VERSION" that they wrote
	byName  map[string][]*Commit // see [Ancestry.named]; nil until a revert needs it
	merged  *merges              // see [Ancestry.merges]; nil until it is needed
}

// Add appends a commit, which must come after its children. A release commit has the list of what it wrote, each as
// "ID@VERSION".
func (a *Ancestry) Add(c *Commit, wrote ...string) {
	if a.byID == nil {
		a.byID, a.written = make(map[string]*Commit), make(map[string]*Commit)
	}
	a.byName, a.merged = nil, nil
	c.position = int32(len(a.Commits))
	a.Commits = append(a.Commits, c)
	a.byID[c.ID] = c
	for _, release := range wrote {
		a.written[release] = c
	}
}

// Get returns a commit, or nil if HEAD does not contain it.
func (a *Ancestry) Get(id string) *Commit { return a.byID[id] }

// Contains reports whether HEAD contains a commit.
func (a *Ancestry) Contains(id string) bool { return a.byID[id] != nil }

// Head returns the id of HEAD, or "" if there is no commit.
func (a *Ancestry) Head() string {
	if len(a.Commits) == 0 {
		return ""
	}
	return a.Commits[0].ID
}

// ReleaseCommit returns the commit in which tesd wrote a version of a package, or nil if HEAD contains none.
func (a *Ancestry) ReleaseCommit(p *Package, v version.Version) *Commit {
	return a.written[p.ID+"@"+v.String()]
}

// find is like Get, but also accepts an abbreviated id, as people write it in messages and settings.
func (a *Ancestry) find(id string) *Commit {
	if isFullID := len(id) >= len(a.Head()); isFullID {
		return a.byID[id]
	}
	for _, c := range a.Commits {
		if strings.HasPrefix(c.ID, id) {
			return c
		}
	}
	return nil
}
