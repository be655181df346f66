package plan

import (
	"slices"

	"github.com/tesd/tesd/internal/release/plan/intent"
)

// Work holds the commits that are new to at least one package. The caller completes it in this order:
//
//	FindWork
//	Diffs                     says whose files to read
//	Layout.SharedVersions     says which old files to read
//	Assign                    finds the packages of each commit
//	Comparisons               says which fingerprints to read for [Changes]
type Work struct {
	Layout *Layout

	bases    *Bases
	frontier *frontier
	merges   merges
	entries  []*entry // newest first
	byCommit map[*Commit]*entry
	titles   map[string][]*Commit // see [Work.titled]; nil until a revert needs them

	overlaps []*overlap
	namesake [][]*Commit // sets of unreleased commits on different branches that have the same title
}

// An entry is a commit with its packages.
type entry struct {
	*Commit
	touched  []*Package
	newTo    []novelty // the touched packages whose last release lacks it
	isEmpty  bool      // it changes no file
	newToAll bool
}

// A novelty says that a commit is new to a package.
type novelty struct {
	base  *Base
	stage int // see [frontier.stage]
}

// FindWork returns the commits since the last releases. forks has the fork of each commit that [Bases.StrayCommits] returns.
func (bs *Bases) FindWork(forks map[string]Fork) (w *Work, err error) {
	f := bs.frontier(forks)
	w = &Work{Layout: NewLayout(bs.Project), bases: bs, frontier: f, merges: bs.Ancestry.merges(), byCommit: make(map[*Commit]*entry)}
	f.tips = bs.Ancestry.walk(f.size, f.anchors, func(c *Commit, isNew func(int) bool) {
		if !c.Truncated {
			w.byCommit[c] = &entry{Commit: c}
			w.entries = append(w.entries, w.byCommit[c])
		}
		// A shallow clone cannot show that a release contains a root that it reaches through another branch.
		if !bs.Ancestry.Shallow || len(c.Parents) > 0 || bs.NamePackages() { // with arguments, commits give only notes
			return
		}
		if i := slices.IndexFunc(bs.List, func(b *Base) bool { return !b.Excluded && isNew(f.positions[b.index]) }); i >= 0 {
			err = ShallowError("commits of " + bs.List[i].ID)
		}
	})
	return w, err
}

// hasChanges reports whether a commit can stand for a change. A release commit cannot, nor can a merge without a
// conventional title.
func (c *Commit) hasChanges() bool {
	if c.Intent == nil || len(c.Parents) <= 1 {
		return c.Intent != nil
	}
	return slices.ContainsFunc(c.Intent.Changes, func(change intent.Change) bool { return change.Type != "" || change.StartsRelease() })
}

// Diffs returns the diffs whose files [Work.Assign] needs, with renames.
func (w *Work) Diffs() []Diff {
	diffs := make([]Diff, 0, len(w.entries))
	for _, e := range w.entries {
		if e.hasChanges() {
			diffs = append(diffs, e.Diff())
		}
	}
	return diffs
}

// Assign finds the packages of each commit, and the commits that may repeat others.
func (w *Work) Assign(files map[Diff][]FileChange, old OldFiles) error {
	bs, f := w.bases, w.frontier
	layouts := map[*Import]*Layout{nil: w.Layout}
	var moves []*Commit
	for _, e := range w.entries {
		if layouts[e.imported] == nil {
			layouts[e.imported] = importedLayout(bs.Project, e.imported)
		}
		if len(e.Parents) == 1 && layouts[e.imported].followMoves(e.Commit, files[e.Diff()]) {
			moves = append(moves, e.Commit)
		}
	}
	contains, whole := bs.Ancestry.descent(moves), bs.Whole()
	bs.Ancestry.walk(f.size, f.anchors, func(c *Commit, isNew func(int) bool) {
		e := w.byCommit[c]
		if e == nil {
			return
		}
		e.isEmpty = files[c.Diff()] == nil
		if c.hasChanges() && e.isEmpty {
			e.touched = w.packagesOfEmpty(c, whole)
		} else if c.hasChanges() {
			e.touched = layouts[c.imported].packages(c.Diff(), files[c.Diff()], old, func(move *Commit) bool { return !contains(c, move) })
		}
		e.touched = slices.DeleteFunc(e.touched, func(p *Package) bool { return bs.isUnrelated(c.ID, p) })
		for _, p := range e.touched {
			if isNew(f.positions[p.index]) {
				e.newTo = append(e.newTo, novelty{bs.Of(p), f.stage(bs.Of(p), isNew)})
			}
		}
		e.newToAll = len(e.touched) == 0 && !slices.ContainsFunc(f.positions, func(position int) bool { return !isNew(position) })
	})
	w.findNamesakes()
	return w.findOverlaps()
}

// packagesOfEmpty returns the packages of a commit without files. A revert has those of its original.
func (w *Work) packagesOfEmpty(c *Commit, whole []*Package) []*Package {
	if originals := w.undoneBy(c); len(originals) == 1 {
		if original := originals[0]; original != nil && original.Intent != nil {
			return w.packagesOfEmpty(original, whole)
		}
	}
	return w.Layout.packagesOfEmpty(c.Intent, whole)
}
