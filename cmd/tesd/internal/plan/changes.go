package plan

import (
	"path"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
	"github.com/tesd/tesd/cmd/tesd/internal/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/intent"
)

// Changes holds what has happened since the last releases. The comment of each field says what the caller must read.
type Changes struct {
	// Forks has the fork of each commit that [Bases.StrayCommits] returns.
	Forks map[string]Fork

	// Touched has the files of each commit that [Bases.UnreleasedCommits] returns.
	Touched *Touched

	// Changesets has all changesets if [Bases.NeedChangesets] holds. OtherFiles counts what else their folder has.
	Changesets []*intent.Changeset
	OtherFiles int

	// OldChangesets has the files that [Bases.OldChangesets] names, as far as they exist.
	OldChangesets map[string][]byte

	// Superseded has the notes that the changelog of a package lists under [Base.Superseded].
	Superseded map[*Package][]changelog.Note

	// Announced has the least scope of a package, if anything asks for its release.
	Announced map[*Package]intent.Level

	// News has the fragments of each package whose changelog towncrier maintains.
	News map[*Package]News
}

// A Fork relates a commit on another branch to HEAD.
type Fork struct {
	Point  string          // the commit of HEAD with the same files, or else the newest common ancestor, or ""
	Copies map[string]bool // the commits of HEAD that the other branch has too, as a cherry-pick or a rebased copy
}

// News holds the news fragments of a package.
type News struct {
	Settings  *intent.Towncrier
	Fragments []intent.Fragment
	Alone     bool // the first folder of the settings has fragments, and nothing else
}

// Touched says which packages each commit changes. A file belongs to the innermost package around it, unless the setting
// "paths" says otherwise.
type Touched struct {
	project  *Project
	byDir    map[string][]*Package
	withOwn  []*Package // the packages whose paths can include files outside their folder
	byCommit map[string][]*Package
	last     []string // the commit that last touched each package, by its index
}

// NewTouched returns an empty [Touched].
func NewTouched(pr *Project) *Touched {
	t := &Touched{project: pr, byDir: map[string][]*Package{".": {}}, byCommit: make(map[string][]*Package), last: make([]string, len(pr.Packages))}
	for _, dir := range pr.Workspace.SkippedDirs {
		t.byDir[dir] = []*Package{}
	}
	for _, p := range pr.Packages {
		for _, dir := range p.Dirs {
			t.byDir[dir] = append(t.byDir[dir], p)
		}
		if len(pr.Config.Packages[p.ID].Paths) > 0 {
			t.withOwn = append(t.withOwn, p)
		}
	}
	return t
}

// Add notes that a commit changes a file. All files of one commit must be added together.
func (t *Touched) Add(commit, name string) {
	list := t.byCommit[commit]
	for _, p := range t.Owners(name) {
		if t.last[p.index] != commit {
			list, t.last[p.index] = append(list, p), commit
		}
	}
	t.byCommit[commit] = list
}

// Owners returns the packages for which a file counts. The caller must not change the result.
func (t *Touched) Owners(name string) []*Package {
	dir := name
	for t.byDir[dir] == nil {
		dir = path.Dir(dir)
	}
	owners := t.byDir[dir]
	if counts, decided := lastMatch(t.project.Config.Paths, name); decided && counts {
		owners = t.project.Packages
	} else if decided {
		owners = nil
	}
	for _, p := range t.withOwn {
		if counts, decided := lastMatch(t.project.Config.Packages[p.ID].Paths, name); decided {
			if owners = slices.DeleteFunc(slices.Clone(owners), func(other *Package) bool { return other == p }); counts {
				owners = append(owners, p)
			}
		}
	}
	return owners
}

// lastMatch reports whether any pattern matches a file or a folder above it, and whether the last such pattern includes it.
func lastMatch(patterns []string, name string) (included, matched bool) {
	for _, pattern := range slices.Backward(patterns) {
		pattern, negated := strings.CutPrefix(pattern, "!")
		if pattern = path.Clean(strings.TrimPrefix(pattern, "/")); doublestar.MatchUnvalidated(pattern, name) || doublestar.MatchUnvalidated(pattern+"/**", name) {
			return !negated, true
		}
	}
	return false, false
}

// packages returns the packages of a commit. A commit without files counts for those that stand for the repository.
func (t *Touched) packages(commit string, whole []*Package) []*Package {
	list, hasFiles := t.byCommit[commit]
	switch {
	case hasFiles:
		return list
	case whole != nil:
		return whole
	}
	return t.byDir["."]
}
