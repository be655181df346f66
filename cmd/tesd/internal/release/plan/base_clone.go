package plan

import (
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
)

// mayHideTags reports whether the clone can lack release tags of its own branch.
func (pr *Project) mayHideTags() bool { return pr.Ancestry.Shallow || pr.Clone.NoTags }

// checkClone returns an error if the settings count the tags of all branches, but the clone may lack those. Without the
// v2.0.0 of a release branch, the plan would continue with 1.0.1 and report no problem.
func (pr *Project) checkClone() error {
	if pr.Config.CountTags != config.AllTags {
		return nil
	}
	if pr.Ancestry.Shallow {
		return ShallowError("release tags on other branches")
	}
	if !pr.Clone.SingleBranch && !pr.Clone.NoTags {
		return nil
	}
	for _, p := range pr.Packages { // one such tag shows that somebody has fetched them
		if slices.ContainsFunc(p.Tags, func(t ReleaseTag) bool { return !pr.Ancestry.Contains(t.Commit) }) {
			return nil
		}
	}
	return fmt.Errorf(`%s: releases are tagged on other branches, and this clone lacks those tags; run "git fetch --tags"`, pr.Config.Position("count-tags"))
}

// checkBases returns an error if the clone may hide the last release of a package that the plan depends on. The plan
// would then count from too low a version. A rerun has its versions already.
func (p *planner) checkBases() error {
	lacksTags := p.Clone.NoTags && len(p.Tags.ByName) == 0
	isComplete := !p.Ancestry.Shallow && !lacksTags
	if isComplete || p.Pinned != nil {
		return nil
	}
	for _, b := range p.List {
		mayBeReleased := !p.NamePackages() || p.Arguments.intents[b.Package] != nil || p.moves[b] != nil
		if !mayBeReleased || b.Excluded || p.held[b] || p.isLastReleaseCertain(b, lacksTags) {
			continue
		}
		if p.Ancestry.Shallow {
			return ShallowError("the last release of " + b.ID)
		}
		return fmt.Errorf(`this clone was made without tags, so it may hide the last release of %s; run "git fetch --tags"`, b)
	}
	return nil
}

// isLastReleaseCertain reports whether a plan can trust the last release of a package, although the clone is shallow or
// lacks all tags. It can if the clone has the commit of that release. It also can if no branch has a release above the
// declared version, and that version is known as released or would have no tag anyway.
func (bs *Bases) isLastReleaseCertain(b *Base, lacksTags bool) bool {
	mayHideNewerTag := lacksTags && b.Baseline != nil // the setting can stay after later releases
	if b.lastCommit() != nil && !mayHideNewerTag {
		return true
	}
	commitsNeedTag := lacksTags && bs.Changesets == nil // only the tag shows where commits start to count
	isConfirmed := !b.TagsOnly && b.Last.Compare(b.Declared) == 0 && !commitsNeedTag
	return (isConfirmed || b.Untagged) && b.HighestFinal().Compare(b.Declared) <= 0
}
