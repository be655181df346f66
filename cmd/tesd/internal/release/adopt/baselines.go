package adopt

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// findSharedTags finds the packages whose version is tagged only under another name: by a plain tag at which the package
// already had that version, or by the tag of another package that seems to be released together with it.
func (in *inference) findSharedTags(ctx context.Context) error {
	in.sharedTags = make(map[string]plan.ReleaseTag)
	files, err := in.readPast(ctx, in.Packages, in.plainTagOf)
	for _, p := range in.Packages {
		if tags := in.plainTagOf(p); files.matched(p, tags...) > 0 {
			in.sharedTags[p.ID] = tags[0]
		}
	}
	for _, equal := range plan.Partition(in.Packages, func(p *plan.Package) string {
		if p.TagsOnly || p.Private || workspace.IsInitial(p.Version) {
			return ""
		}
		return p.Version
	}) {
		in.shareTagAmong(equal)
	}
	return err
}

// plainTagOf returns the plain tag with the version of a package that has no tag for it, if there is one.
func (in *inference) plainTagOf(p *plan.Package) []plan.ReleaseTag {
	if p.TagsOnly || isTagged(p) {
		return nil
	}
	for _, name := range []string{"v" + p.Version, p.Version} {
		if tag, ok := in.Tags.ByName[name]; ok && !in.releasedWithout(p, tag.Commit) {
			return []plan.ReleaseTag{{Tag: tag, Version: declared(p)}}
		}
	}
	return nil
}

// shareTagAmong handles repositories that release several packages with one version, but tag only one of them. For a
// package with tags of its own, an equal version can be chance, so it takes a group.
func (in *inference) shareTagAmong(equal []*plan.Package) {
	var (
		leader *plan.Package
		shared plan.ReleaseTag
	)
	for _, p := range equal {
		if tag, ok := p.Tags.Find(declared(p)); ok && in.Ancestry.Contains(tag.Commit) {
			leader, shared = p, tag
		}
	}
	if leader == nil {
		return
	}
	followers := filter(equal, func(p *plan.Package) bool { return !isTagged(p) && !in.releasedWithout(p, shared.Commit) })
	doubtful := false
	for _, p := range followers {
		if _, ok := in.sharedTags[p.ID]; !ok && (p.Tags == nil || p.VersionGroup == leader.VersionGroup) {
			in.sharedTags[p.ID] = shared
		}
		isExplained := in.isPublished(p)
		if p.Tags == nil {
			isExplained = in.Changesets != nil // a changeset may never have named it
		}
		if p.VersionGroup != leader.VersionGroup && !isExplained {
			doubtful = true
		}
	}
	if doubtful {
		evidence := fmt.Sprintf("Only %s has a tag for the version of these packages. They may be released together.", leader)
		in.suggest(groupSetting(in.Project, append(followers, leader), evidence))
	}
}

// inferBaselines proposes a baseline for each package whose last release has no tag of its own.
func (in *inference) inferBaselines(context.Context) error {
	var settings []config.Setting
	for _, p := range in.Packages {
		found := in.lastPublication(p)
		baseline := config.Baseline{Version: found.version.String()}
		if found.commit != nil {
			baseline.Commit = found.commit.ID
		}
		hasLaterTag := slices.ContainsFunc(p.Tags, func(t plan.ReleaseTag) bool {
			return in.Ancestry.Contains(t.Commit) && t.Version.Compare(found.version) >= 0
		})
		if baseline != (config.Baseline{}) && !hasLaterTag && !p.Excluded {
			settings = append(settings, config.Setting{Key: keyOfPackage(p.ID, "baseline"), Value: baseline, Evidence: found.evidence})
		}
	}
	return in.presume(settings...)
}

// lastPublication returns the last release of a package that has no tag of its own. If nothing shows that the package was
// ever published, the result can still have the commit from which its changes count.
func (in *inference) lastPublication(p *plan.Package) publication {
	found := in.published[p.ID]
	tag, shares := in.sharedTags[p.ID]
	wasPublished := p.Tags != nil || in.isPublished(p)
	if shares && wasPublished && p.History.Get(declared(p)) == nil {
		return publication{declared(p), in.Ancestry.Get(tag.Commit), fmt.Sprintf("This version was released with the tag %s.", tag.Name)}
	}
	if in.isPublished(p) || in.Changesets != nil {
		return found
	}
	candidates := []plan.Tag{in.unclaimedTag(p, "v"+p.Version)}
	if !workspace.IsInitial(p.Version) {
		candidates = append(candidates, in.unclaimedTag(p, p.Version), tag.Tag)
	}
	start := cmp.Or(candidates...)
	if start.Name == "" || in.releasedWithout(p, start.Commit) {
		return found
	}
	return publication{commit: in.Ancestry.Get(start.Commit), evidence: fmt.Sprintf("The package has no tag of its own, but %s has its version.", start.Name)}
}

// unclaimedTag returns the tag of a name, unless it is a release of a package outside the group of
// p.
func (in *inference) unclaimedTag(p *plan.Package, name string) plan.Tag {
	hasName := func(tag plan.ReleaseTag) bool { return tag.Name == name }
	for _, other := range in.Packages {
		if other.VersionGroup != p.VersionGroup && slices.ContainsFunc(other.Tags, hasName) {
			return plan.Tag{}
		}
	}
	return in.Tags.ByName[name]
}
