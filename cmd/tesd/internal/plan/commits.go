package plan

import (
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/config"
	"github.com/tesd/tesd/cmd/tesd/internal/intent"
	"github.com/tesd/tesd/cmd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/version"
)

// StrayCommits returns the tagged commits of the past releases that HEAD does not contain, as after a squash merge.
func (bs *Bases) StrayCommits() (commits []string) {
	for _, b := range bs.List {
		for _, r := range b.Past {
			if tag, ok := b.Tags.Find(r.Version); ok && r.Commit == nil {
				commits = append(commits, tag.Commit)
			}
		}
	}
	return commits
}

// A frontier has the commits at which each package was released. It tells the commits that are new to a package.
type frontier struct {
	// Each package has one position in the walk of the history, followed by one for each of its unpushed releases.
	size      int
	positions []int // by the index of the package
	anchors   map[*Commit][]int

	unpushed   map[*Base][]*PastRelease
	shipped    map[*Base]map[string]bool // the commits that a release on another branch has too
	unanchored map[*Base]bool            // the whole history counts
}

func (bs *Bases) frontier(forks map[string]Fork) *frontier {
	f := &frontier{
		positions: make([]int, len(bs.List)), anchors: make(map[*Commit][]int), unpushed: make(map[*Base][]*PastRelease),
		shipped: make(map[*Base]map[string]bool), unanchored: make(map[*Base]bool),
	}
	for i, b := range bs.List {
		f.positions[i] = f.size
		releases := b.anchors()
		anchored := false
		for _, r := range releases {
			commit, position := r.Commit, f.positions[i]
			if tag, ok := b.Tags.Find(r.Version); ok && commit == nil { // commits count from where the tag's branch forked
				commit, f.shipped[b] = bs.History.Get(forks[tag.Commit].Point), forks[tag.Commit].Copies
			}
			if r.unpushed != "" {
				f.size++
				position, f.unpushed[b] = f.size, append(f.unpushed[b], r)
			}
			if commit != nil {
				f.anchors[commit], anchored = append(f.anchors[commit], position), true
			}
		}
		if !anchored && b.start != nil {
			f.anchors[b.start] = append(f.anchors[b.start], f.positions[i])
		} else if !anchored {
			f.unanchored[b] = true
		}
		f.size++
	}
	return f
}

// anchors returns the releases whose commits no longer count for a package. A final release repeats the notes of its
// pre-releases, so pre-releases are left out, unless the package has nothing else and another tool made them.
func (b *Base) anchors() []*PastRelease {
	finals := slices.DeleteFunc(slices.Clone(b.Past), func(r *PastRelease) bool { return r.Version.IsPrerelease() })
	located := slices.ContainsFunc(finals, func(r *PastRelease) bool { return r.Commit != nil || b.Tags.Has(r.Version) })
	if located || b.candidate {
		return finals
	}
	return b.Past
}

// UnreleasedCommits returns the commits that ask for something and are new to at least one package.
func (bs *Bases) UnreleasedCommits(forks map[string]Fork) (commits []*Commit, err error) {
	f := bs.frontier(forks)
	listsAll := bs.NamePackages() || slices.ContainsFunc(bs.List, func(b *Base) bool { return b.byArgument })
	bs.History.walk(f.size, f.anchors, func(c *Commit, isNew func(int) bool) {
		if !c.Truncated {
			if c.Intent != nil && (listsAll || !c.Intent.NoteOnly) {
				commits = append(commits, c)
			}
			return
		}
		i := slices.IndexFunc(bs.List, func(b *Base) bool { return !b.Excluded && isNew(f.positions[b.index]) })
		if i >= 0 && !bs.NamePackages() { // with arguments, commits give only notes
			err = ShallowError("commits of " + bs.List[i].ID)
		}
	})
	return commits, err
}

// readCommits collects the intents of the commits since the last release of each package, newest first. The notes of the
// commits that an unpushed release covers go to that release.
func (p *planner) readCommits() {
	f, whole := p.frontier(p.changes.Forks), p.Whole()
	p.History.walk(f.size, f.anchors, func(c *Commit, isNew func(int) bool) {
		if c.Intent == nil || c.Truncated {
			return
		}
		touched := p.changes.Touched.packages(c.ID, whole)
		if len(touched) == 0 && c.Intent.Exact != "" {
			p.Warnings.add("commit %.7s: ignoring Release-As, because the commit touches no package", c.ID)
		}
		for _, pkg := range touched {
			b, position := p.Of(pkg), f.positions[pkg.index]
			if !isNew(position) || f.shipped[b][c.ID] || c.Intent.NoteOnly && !p.listsAllCommits(b) {
				continue
			}
			if r := firstContaining(f.unpushed[b], position+1, isNew); r != nil {
				p.unpushedNotes[r] = append(p.unpushedNotes[r], c.Intent.Note)
			} else {
				p.intents[b] = append(p.intents[b], p.intentOf(b, c))
			}
		}
	})
	p.warnOfWholeHistory(f)
}

// listsAllCommits reports whether the notes of a package include the commits that are not conventional.
func (p *planner) listsAllCommits(b *Base) bool {
	return b.Past != nil && (p.NamePackages() || b.byArgument)
}

// firstContaining returns the first of the releases to which the visited commit is not new, or nil. The releases have
// consecutive positions in the walk.
func firstContaining(releases []*PastRelease, position int, isNew func(int) bool) *PastRelease {
	for i, r := range releases {
		if !isNew(position + i) {
			return r
		}
	}
	return nil
}

// intentOf returns what a commit means for a package.
func (p *planner) intentOf(b *Base, c *Commit) intent.Intent {
	i := c.Intent.Intent
	if b.from.Part(0) == 0 {
		i.Level = c.Intent.LevelBelowOne
	}
	// A commit cannot be corrected, so a bad footer must not block all releases.
	if i.Exact != "" && !b.canReach(i.Exact) {
		p.Warnings.add("commit %.7s: ignoring \"Release-As: %s\", which is not a version above %s@%s", c.ID, i.Exact, b, version.Max(b.Last, b.Declared))
		i.Exact = ""
	}
	return i
}

// canReach reports whether a text is a version that the next release can have.
func (b *Base) canReach(text string) bool {
	v, err := b.Versioning.Parse(text)
	if err != nil || v.Compare(b.Last) <= 0 {
		return false
	}
	return v.Compare(b.from) >= 0 || !b.pending.IsZero() || b.TagsOnly
}

// warnOfWholeHistory names the packages without a release in a repository that has tags, because those may be theirs.
func (p *planner) warnOfWholeHistory(f *frontier) {
	if len(p.Tags.ByName) == 0 || p.NamePackages() {
		return
	}
	unreleased := slices.DeleteFunc(slices.Clone(p.List), func(b *Base) bool {
		return !f.unanchored[b] || p.intents[b] == nil || b.Excluded || b.candidate
	})
	if len(unreleased) > 0 {
		p.Warnings.add("found no release tag of %s, so the whole history counts. To change that, set tag, baseline or release under packages.%s in %s",
			phrase.List(unreleased), unreleased[0], config.FileName)
	}
}
