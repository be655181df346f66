package plan

import (
	"cmp"
	"math/big"
	"slices"
)

// A cutoff separates the commits that some releases have from those that they lack. A commit is after the cutoff if
// none of those releases contains it. That includes an older commit whose branch was merged after the releases.
type cutoff struct {
	commits []*Commit // at which the releases were made

	// [Ancestry.walk] sets these.
	tips []*Commit // those of the commits that no other one contains
	bit  int
}

// walk visits each commit that is after at least one of the cutoffs, children first.
//
// Each commit passes on to its parents a bit set of the cutoffs that contain it. So one pass serves thousands of
// packages, and only the sets of open branches are in memory.
func (a *Ancestry) walk(cutoffs []*cutoff, visit func(c *Commit, isAfter func(*cutoff) bool)) {
	cutoffsAt := make(map[*Commit][]*cutoff)
	all := new(big.Int)
	for bit, cut := range cutoffs {
		cut.bit, cut.tips = bit, nil
		all.SetBit(all, bit, 1)
		for _, c := range cut.commits {
			cutoffsAt[c] = append(cutoffsAt[c], cut)
		}
	}
	inherited := make(map[string]*big.Int)
	for _, c := range a.Commits {
		reached := inherited[c.ID]
		if reached == nil {
			reached = new(big.Int)
		}
		delete(inherited, c.ID)
		for _, cut := range cutoffsAt[c] {
			if reached.Bit(cut.bit) == 0 {
				cut.tips = append(cut.tips, c)
				reached.SetBit(reached, cut.bit, 1)
			}
		}
		if reached.Cmp(all) != 0 {
			visit(c, func(cut *cutoff) bool { return reached.Bit(cut.bit) == 0 })
		}
		for i, parent := range c.Parents {
			switch set := inherited[parent]; {
			case set != nil:
				set.Or(set, reached)
			case i == 0: // c no longer needs its set
				inherited[parent] = reached
			default:
				inherited[parent] = new(big.Int).Set(reached)
			}
		}
	}
}

// packageCutoffs say which commits the past releases of one package have.
type packageCutoffs struct {
	released  *cutoff          // only the commits after it can count
	unpushed  []unpushedCutoff // lowest first
	candidate *cutoff          // of the last pre-release if the run asks for another one; otherwise nil

	copies      map[string]bool // the ids of commits that were released as copies on another branch
	countsWhole bool            // neither a release nor a baseline says where commits start to count
}

// An unpushedCutoff is that of a release whose commit never reached this branch. The changelog lacks that release, so
// its commits are read again for their notes.
type unpushedCutoff struct {
	*cutoff
	release *PastRelease
}

// addCutoffs finds where the commits of a package start to count. That is after its releases, or after the commit of
// its baseline if no release has a known commit. The packages must come in the order of [Bases.List].
func (w *Work) addCutoffs(b *Base, forks map[string]Fork) {
	cuts := &packageCutoffs{released: w.newCutoff(), copies: make(map[string]bool)}
	for _, r := range b.countedReleases() {
		commit := r.Commit
		if tag, ok := w.bases.strayTag(b, r); ok { // commits count from where the tag's branch forked
			commit = cmp.Or(w.ancestry.Get(forks[tag.Commit].Point), commit)
			cuts.addCopies(forks[tag.Commit], r.Commit)
		}
		if r.unpushed != "" {
			cuts.unpushed = append(cuts.unpushed, unpushedCutoff{w.newCutoff(commit), r})
		} else if commit != nil {
			cuts.released.commits = append(cuts.released.commits, commit)
		}
	}
	if cuts.released.commits == nil && cuts.unpushed == nil {
		if b.baselineCommit != nil {
			cuts.released.commits = []*Commit{b.baselineCommit}
		}
		cuts.countsWhole = b.baselineCommit == nil
	}
	if w.bases.Preid != "" && b.Last.IsPrerelease() && b.lastCommit() != nil {
		cuts.candidate = w.newCutoff(b.lastCommit())
	}
	w.byPackage = append(w.byPackage, cuts)
}

// newCutoff returns a cutoff that takes part in the walks of the ancestry.
func (w *Work) newCutoff(commits ...*Commit) *cutoff {
	cut := &cutoff{commits: commits}
	w.cutoffs = append(w.cutoffs, cut)
	return cut
}

// addCopies notes the commits of HEAD that a release on another branch has too, such as a fix that was backported.
// releaseCopy is the squashed or rebased copy of its release commit, or nil.
func (cuts *packageCutoffs) addCopies(fork Fork, releaseCopy *Commit) {
	for id, isCopy := range fork.Copies {
		if isCopy {
			cuts.copies[id] = true
		}
	}
	if releaseCopy != nil {
		cuts.copies[releaseCopy.ID] = true
	}
}

// earliestRelease returns the first unpushed release that has the commit which isAfter is about. If none has it,
// inCandidate reports whether the last pre-release does.
func (cuts *packageCutoffs) earliestRelease(isAfter func(*cutoff) bool) (unpushed *PastRelease, inCandidate bool) {
	for _, u := range cuts.unpushed {
		if !isAfter(u.cutoff) {
			return u.release, false
		}
	}
	return nil, cuts.candidate != nil && !isAfter(cuts.candidate)
}

// countedReleases returns the releases after which the commits of a package count. Those are the final ones, because
// 1.2.0 repeats the notes of 1.2.0-rc.1. But if another tool made the last pre-release, and git shows no final release,
// the pre-releases are used too. Otherwise all commits of the repository would count.
func (b *Base) countedReleases() []*PastRelease {
	finals := slices.DeleteFunc(slices.Clone(b.Past), func(r *PastRelease) bool { return r.Version.IsPrerelease() })
	isInGit := func(r *PastRelease) bool { return r.Commit != nil || b.Tags.Has(r.Version) }
	if b.lastIsCandidate || slices.ContainsFunc(finals, isInGit) {
		return finals
	}
	return b.Past
}

// StrayCommits returns the tagged commits of the past releases that HEAD does not contain, as after a squash merge.
// [Bases.FindWork] needs to know where their branches forked.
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

// strayTag returns the tag of a past release if that tag is on another branch, and nothing in HEAD shows which commits
// the release has. A copy of the release commit does not show it: if a hotfix is squashed into main, the ancestors of
// the squash are commits of main that were never released.
func (bs *Bases) strayTag(b *Base, r *PastRelease) (ReleaseTag, bool) {
	tag, ok := b.Tags.Find(r.Version)
	if !ok || bs.Ancestry.Contains(tag.Commit) {
		return tag, false
	}
	return tag, r.Commit == nil || r.Commit == bs.Ancestry.ReleaseCommit(b.Package, r.Version)
}
