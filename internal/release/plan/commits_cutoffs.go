package plan

import (
	"cmp"
	"slices"
)

// StrayCommits returns the tagged commits of the past releases that HEAD does not contain, as after a squash merge.
func (bs *Bases) StrayCommits() (commits []string) {
	for _, b := range bs.List {
		for _, r := range b.Past {
			if tag, ok := bs.strayTag(b, r); ok {
				commits = append(commits, tag.Commit)
			}
		}
	}
	return commits
}

// strayTag returns the tag of a past release, if only that tag shows which commits the release has. A squashed or rebased
// copy of the release commit does not, because its new ancestors were not released.
func (bs *Bases) strayTag(b *Base, r *PastRelease) (ReleaseTag, bool) {
	tag, ok := b.Tags.Find(r.Version)
	located := r.Commit != nil && r.Commit != bs.Ancestry.ReleaseCommit(b.Package, r.Version)
	return tag, ok && !located && !bs.Ancestry.Contains(tag.Commit)
}

// A frontier has the commits at which each package was released. It tells the commits that are new to a package.
type frontier struct {
	// Each package has one position in the walk of the history, followed by one for each of its stages.
	size      int
	positions []int // by the index of the package
	anchors   map[*Commit][]int

	tips [][]*Commit // by position; see [Ancestry.walk]

	hasCandidate map[*Base]bool // the next release follows another pre-release
	unpushed     map[*Base][]*PastRelease
	shipped      map[*Base]map[string]bool // the commits that a release on another branch has too
	unanchored   map[*Base]bool            // the whole history counts
}

func (bs *Bases) frontier(forks map[string]Fork) *frontier {
	f := &frontier{
		positions: make([]int, len(bs.List)), anchors: make(map[*Commit][]int), unpushed: make(map[*Base][]*PastRelease),
		shipped: make(map[*Base]map[string]bool), unanchored: make(map[*Base]bool), hasCandidate: make(map[*Base]bool),
	}
	for i, b := range bs.List {
		f.positions[i] = f.size
		releases := b.anchors()
		anchored := false
		for _, r := range releases {
			commit, position := r.Commit, f.positions[i]
			if tag, ok := bs.strayTag(b, r); ok { // commits count from where the tag's branch forked
				commit = cmp.Or(bs.Ancestry.Get(forks[tag.Commit].Point), commit)
				f.addShipped(b, forks[tag.Commit], r.Commit)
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
		if bs.Preid != "" && b.Last.IsPrerelease() && b.Past[len(b.Past)-1].Commit != nil {
			f.size++
			commit := b.Past[len(b.Past)-1].Commit
			f.anchors[commit], f.hasCandidate[b] = append(f.anchors[commit], f.size), true
		}
		f.size++
	}
	return f
}

// addShipped notes the copies of the commits on a branch that was released. squash can be nil.
func (f *frontier) addShipped(b *Base, fork Fork, squash *Commit) {
	if f.shipped[b] == nil {
		f.shipped[b] = make(map[string]bool)
	}
	for id, isCopy := range fork.Copies {
		f.shipped[b][id] = f.shipped[b][id] || isCopy
	}
	if squash != nil {
		f.shipped[b][squash.ID] = true
	}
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

// stage returns the index of the first unpushed release of a package that has the visited commit. After those comes the
// stage of the commits that the last release candidate has, and then that of the remaining ones.
func (f *frontier) stage(b *Base, isNew func(int) bool) (stage int) {
	first, stages := f.positions[b.index]+1, len(f.unpushed[b])
	if f.hasCandidate[b] {
		stages++
	}
	for stage < stages && isNew(first+stage) {
		stage++
	}
	return stage
}
