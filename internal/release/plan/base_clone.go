package plan

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tesd/tesd/internal/release/config"
)

// checkClone returns an error if the settings count the tags of all branches, but the clone may lack those.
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

// checkBase returns an error if the clone may hide the last release of a package, because it is shallow or has no tags.
func (bs *Bases) checkBase(b *Base) error {
	tagless := bs.Clone.NoTags && len(bs.Tags.ByName) == 0
	if b.Excluded || !bs.Ancestry.Shallow && !tagless {
		return nil
	}
	if len(b.Past) > 0 && b.Past[len(b.Past)-1].Commit != nil && (!tagless || b.Baseline == nil) {
		return nil
	}
	// The ledger, or a tag whose commit is hidden, can confirm that the version of the files is the last release. Commits
	// still need the commit of that release. A shallow clone reports them where its history ends.
	confirmed := !b.TagsOnly && b.Last.Compare(b.Declared) == 0 && (!tagless || bs.Changesets != nil)
	if (confirmed || b.Untagged) && b.HighestFinal().Compare(b.Declared) <= 0 {
		return nil
	}
	if !bs.Ancestry.Shallow {
		return errors.New(`this clone was made without tags, so it may hide the last release of ` + b.ID + `; run "git fetch --tags"`)
	}
	return ShallowError("the last release of " + b.ID)
}
