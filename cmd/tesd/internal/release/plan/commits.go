package plan

import (
	"cmp"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// Work holds the commits that are new to at least one package, as far as they can affect a release.
// The caller completes it in this order:
//
//	FindWork
//	Diffs                     says whose files to read
//	Layout.OldSharedFiles     says which old files to read
//	Assign                    finds the packages of each commit
//	Comparisons               says which fingerprints to read for [Changes]
//	Spans                     says whose files to read for [Changes]
type Work struct {
	Layout *Layout

	bases     *Bases
	ancestry  *Ancestry
	merges    merges
	cutoffs   []*cutoff
	byPackage []*packageCutoffs // in the order of Bases.List

	commits  []*workCommit // newest first
	byCommit map[*Commit]*workCommit
	missed   map[*Commit]bool // see [Work.findMissed]

	pairs      map[*Commit][]*pair // by their revert, the likeliest first
	isOriginal map[*Commit]bool    // a pair has the commit as an original, or a merge that brought it in

	// [Work.Assign] sets these.
	files      map[Diff][]FileChange
	renames    []rename                               // newest first
	hasRename  func(c, renaming *Commit) bool         // reports whether c contains the commit of a rename
	packagesOf func(*Commit, []FileChange) []*Package // returns the packages of some files of a commit

	// Only these commits can be copies of each other.
	lateBranches []*lateBranches
	sameTitles   [][]*Commit // see [Work.findSameTitles]
}

// A workCommit is a commit of [Work] with its packages.
type workCommit struct {
	*Commit
	packages     []*Package // those that it changes
	newTo        []verdict  // for each of those whose releases lack it; see [judge.verdicts] for the final ones
	isEmpty      bool       // it changes no file
	lacksPackage bool       // it changes no package, and is newer than the last release of each
}

// FindWork returns the commits since the last releases. forks has the fork of each of [Bases.StrayCommits].
func (bs *Bases) FindWork(forks map[string]Fork) (w *Work, err error) {
	w = &Work{
		Layout: NewLayout(bs.Project), bases: bs, ancestry: &bs.Ancestry, merges: bs.Ancestry.merges(),
		byCommit: make(map[*Commit]*workCommit),
		pairs:    make(map[*Commit][]*pair), isOriginal: make(map[*Commit]bool),
	}
	var releasable []*cutoff
	for _, b := range bs.List {
		first := len(w.cutoffs)
		w.addCutoffs(b, forks)
		if slices.ContainsFunc(b.VersionGroup.Members, func(p *Package) bool { return !p.Excluded }) {
			releasable = append(releasable, w.cutoffs[first:]...)
		}
	}
	w.ancestry.walk(releasable, func(c *Commit, isAfter func(*cutoff) bool) {
		w.add(c)
		if len(c.Parents) == 0 {
			err = cmp.Or(w.checkRoot(isAfter), err)
		}
	})
	if len(releasable) < len(w.cutoffs) {
		w.addCommitsOfExcluded()
	}
	w.findMissed()
	return w, err
}

// findMissed finds the released commits that an unreleased one lacks, because its branch forked
// before them. They count for nothing, but one of them can have moved the folder that it changes.
// The two commits must come from the same import, or from none. An imported commit lacks the whole
// history of this repository, whose moves do not concern it.
func (w *Work) findMissed() {
	var forks []*cutoff
	byImport := make(map[*Import][]*cutoff)
	for _, c := range w.commits {
		if parent := w.ancestry.firstParent(c.Commit); parent != nil && w.byCommit[parent] == nil {
			fork := &cutoff{commits: []*Commit{parent}}
			forks = append(forks, fork)
			byImport[c.imported] = append(byImport[c.imported], fork)
		}
	}
	w.missed = make(map[*Commit]bool)
	w.ancestry.walk(forks, func(c *Commit, isAfter func(*cutoff) bool) {
		isReleasedChange := w.byCommit[c] == nil && len(c.Parents) == 1 && !c.Truncated
		if isReleasedChange && slices.ContainsFunc(byImport[c.imported], isAfter) {
			w.missed[c] = true
		}
	})
}

func (w *Work) add(c *Commit) {
	if !c.Truncated && w.byCommit[c] == nil {
		w.byCommit[c] = &workCommit{Commit: c}
		w.commits = append(w.commits, w.byCommit[c])
		w.addPairs(c)
	}
}

// addCommitsOfExcluded adds commits that are new only to packages which are never released. Those
// pile up forever, so it goes back only to where the other commits forked, and to what they revert.
// A commit in between can have moved their files.
func (w *Work) addCommitsOfExcluded() {
	var starts []*cutoff
	for _, c := range w.ancestry.Commits {
		parent := w.ancestry.firstParent(c)
		if (w.byCommit[c] != nil || w.isOriginal[c]) && w.byCommit[parent] == nil {
			starts = append(starts, &cutoff{commits: []*Commit{parent}})
		}
	}
	w.ancestry.walk(slices.Concat(starts, w.cutoffs), func(c *Commit, isAfter func(*cutoff) bool) {
		if slices.ContainsFunc(starts, isAfter) && slices.ContainsFunc(w.cutoffs, isAfter) {
			w.add(c)
		}
	})
	slices.SortFunc(w.commits, func(a, b *workCommit) int { return newestFirst(a.Commit, b.Commit) })
}

// checkRoot returns an error if a shallow clone ends at a commit that is still new to a package, because its missing
// parents may be unreleased too. isAfter is about that commit. If arguments decide, commits only give notes.
func (w *Work) checkRoot(isAfter func(*cutoff) bool) error {
	if !w.ancestry.Shallow || w.bases.NamePackages() {
		return nil
	}
	for _, b := range w.bases.List {
		if !b.Excluded && isAfter(w.byPackage[b.index].released) {
			return ShallowError("commits of " + b.ID)
		}
	}
	return nil
}

// hasChanges reports whether a commit can stand for a change. A release commit cannot. Nor can a merge with a title
// such as "Merge branch 'topic'", because the commits that it brings in count by themselves,
// unless its own message announces a break.
func (c *Commit) hasChanges() bool {
	if c.Message == nil {
		return false
	}
	describesChange := func(change intent.Change) bool { return change.Type != "" || change.StartsRelease() }
	return !c.isMerge() || slices.ContainsFunc(c.Parsed().Changes, describesChange) || c.Parsed().UncountedBreak != ""
}

// isUnderstood reports whether a commit stands for a change, and its message says what kind of change that is.
func (c *Commit) isUnderstood() bool { return c.hasChanges() && c.Parsed().Understood }

// Diffs returns the diffs whose files [Work.Assign] needs, with renames.
func (w *Work) Diffs() []Diff {
	diffs := make([]Diff, 0, len(w.commits))
	for _, c := range w.ancestry.Commits {
		isChange := w.byCommit[c] != nil && c.hasChanges()
		if isChange || w.missed[c] || w.isOriginal[c] && !c.Truncated {
			diffs = append(diffs, c.Diff())
		}
	}
	return diffs
}

// Assign finds the packages that each commit changes, and those of them whose releases lack the commit. It then finds
// the commits that may be copies of others, for which [Work.Comparisons] asks.
func (w *Work) Assign(files map[Diff][]FileChange, old OldFiles) error {
	w.files = files
	w.findPackages(files, old)
	w.findRenames()
	for revert := range w.pairs {
		w.pairs[revert] = w.narrow(revert)
	}
	w.ancestry.walk(w.cutoffs, func(commit *Commit, isAfter func(*cutoff) bool) {
		c := w.byCommit[commit]
		if c == nil { // it is truncated
			return
		}
		for _, p := range c.packages {
			if cuts := w.byPackage[p.index]; isAfter(cuts.released) {
				v := verdict{workCommit: c, base: w.bases.Of(p)}
				v.unpushed, v.inCandidate = cuts.earliestRelease(isAfter)
				c.newTo = append(c.newTo, v)
			}
		}
		hasReleased := func(cuts *packageCutoffs) bool {
			unpushed, _ := cuts.earliestRelease(isAfter)
			return unpushed != nil || !isAfter(cuts.released)
		}
		c.lacksPackage = len(c.packages) == 0 && !slices.ContainsFunc(w.byPackage, hasReleased)
	})
	w.findSameTitles()
	return w.findLateBranches()
}

// findPackages finds the packages that each commit changes. A path means what it meant at the time of the commit. So a
// fix in old/ui counts for ui even if a later commit has moved that folder, or has imported it from another repository.
func (w *Work) findPackages(files map[Diff][]FileChange, old OldFiles) {
	layouts := map[*Import]*Layout{nil: w.Layout}
	var moves []*Commit
	for _, c := range w.ancestry.Commits {
		if w.byCommit[c] == nil && !w.missed[c] {
			continue
		}
		if layouts[c.imported] == nil {
			layouts[c.imported] = importedLayout(w.bases.Project, c.imported)
		}
		if len(c.Parents) == 1 && layouts[c.imported].followMoves(c, files[c.Diff()]) {
			moves = append(moves, c)
		}
	}
	contains := w.ancestry.containment(moves)
	w.packagesOf = func(c *Commit, files []FileChange) []*Package {
		precedes := func(move *Commit) bool { return !contains(c, move) }
		return cmp.Or(layouts[c.imported], w.Layout).packages(c.Diff(), files, old, precedes)
	}
	whole := w.bases.Whole()
	for _, c := range w.commits {
		c.isEmpty = files[c.Diff()] == nil
		if !c.hasChanges() {
			continue
		}
		if c.isEmpty {
			c.packages = w.Layout.packagesOfEmpty(w.firstOriginal(c.Commit).Parsed(), whole)
		} else {
			c.packages = w.packagesOf(c.Commit, files[c.Diff()])
		}
		c.packages = slices.DeleteFunc(c.packages, func(p *Package) bool { return w.bases.isUnrelated(c.ID, p) })
	}
}
