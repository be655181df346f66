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

// findPlainTags gives the tags without a name, such as v1.2.3, to the free packages that they belong to. If the Go module
// in the root has these tags, it can share them, for example with a wrapper for npm.
func (s *tagSearch) findPlainTags(ctx context.Context) error {
	taken := s.taken["v"] || s.taken[""]
	modules := filter(s.Packages, func(p *plan.Package) bool { return p.TagPrefix == "v" && p.Dir == "." })
	if taken && modules == nil || s.given.Tag != "" {
		return nil
	}
	configured := groupsOf(s.Packages)
	owners, err := s.findLockstep(ctx)
	if err == nil && owners == nil && !taken {
		owners, err = s.ownersOfPlainTags(ctx)
	}
	if err != nil || owners == nil {
		return err
	}
	partners := filter(s.free, func(p *plan.Package) bool {
		pythonRoot := p.Dir == "." && p.Ecosystem == workspace.Python
		return pythonRoot && p.TagsOnly && !hasTags(p)
	})
	if taken {
		partners = filter(modules[:1], func(p *plan.Package) bool { return p.CheckVersion(owners[0].Version) == nil })
	}
	if partners != nil && s.plainTags != nil {
		owners = mergeGroups(s.Project, append(slices.Clone(owners), partners[0]))
	}
	if g := owners[0].VersionGroup; !configured[g] {
		s.groups = append(s.groups, groupSetting(s.Project, g.Members, fmt.Sprintf("These packages share tags such as %s.", s.plainTags[0].Name)))
	}
	for _, p := range owners {
		if p.TagPrefix == "" {
			s.addTags(p, s.plainPrefixes...)
		}
	}
	return nil
}

// ownersOfPlainTags returns the package or the group that the plain tags belong to, or nil.
func (s *tagSearch) ownersOfPlainTags(ctx context.Context) (owners []*plan.Package, err error) {
	var (
		matching []*plan.Package
		highest  plan.ReleaseTag
		split    bool // the repository was split into packages with tags of their own after the last plain tag
	)
	if s.plainTags != nil {
		highest = s.plainTags[0]
		if matching, err = s.matchPlainTag(ctx, highest); err != nil {
			return nil, err
		}
		split = slices.ContainsFunc(s.Packages, func(p *plan.Package) bool { return p.Tags.Highest().Time.After(highest.Time) })
	}
	root := filter(s.free, func(p *plan.Package) bool {
		tookOverRoot := split && mayBeEnvironment(p) && p.Version != highest.Version.String()
		return p.Dir == "." && !tookOverRoot
	})
	tagsOnly := filter(s.free, func(p *plan.Package) bool { return p.TagsOnly && p.Tags == nil })
	whole, isMatching := s.Whole(), func(p *plan.Package) bool { return slices.Contains(matching, p) }
	if slices.ContainsFunc(root, isMatching) && !slices.ContainsFunc(whole, func(p *plan.Package) bool { return p.TagsOnly || isMatching(p) }) {
		whole = nil // a private package in the root had the version of the tag, and the public ones did not
	}
	for _, candidates := range [][]*plan.Package{filter(root, isPublic), whole, filter(matching, isPublic), root, tagsOnly, matching} {
		if owners = plan.SoleGroup(candidates); owners != nil {
			return owners, nil
		}
	}
	if shared := slices.Concat(matching, tagsOnly); highest.Name != "" && len(shared) > 1 {
		evidence := fmt.Sprintf("The tag %s names no package. If it stands for all of these, they need this group and the tag format %q.",
			highest.Name, highest.Prefix+config.WholeVersion)
		s.suggest(groupSetting(s.Project, shared, evidence))
	}
	return nil, nil
}

func isPublic(p *plan.Package) bool { return !p.Private }

// mayBeEnvironment reports whether a package in the root may only describe the tools for the other packages.
func mayBeEnvironment(p *plan.Package) bool {
	neverReleased := p.Tags == nil && !p.TagsOnly
	return p.Dir == "." && neverReleased && (p.Private || workspace.IsInitial(p.Version))
}

// matchPlainTag returns the free packages without tags that had the version of a plain tag when it was created. If there
// are none, or if a package with later tags had that version too, it returns the packages that have the version now. It
// returns nil if the tag belongs to a package that has since got tags of its own from tesd.
func (s *tagSearch) matchPlainTag(ctx context.Context, tag plan.ReleaseTag) ([]*plan.Package, error) {
	candidates := filter(s.free, func(p *plan.Package) bool {
		return p.Tags == nil || !p.Private && p.Tags[0].Version.Compare(tag.Version) > 0
	})
	files, err := s.readPastAt(ctx, candidates, tag)
	then := filter(candidates, func(p *plan.Package) bool { return files.matched(p, tag) > 0 })
	tagged := filter(then, func(p *plan.Package) bool { return p.Tags != nil })
	switch {
	case slices.ContainsFunc(tagged, func(p *plan.Package) bool { return !s.ReleasedOutsideTesd(p, p.Tags[0].Version) }):
		return nil, err
	case then != nil && tagged == nil:
		return then, err
	}
	return filter(candidates, func(p *plan.Package) bool { return p.Tags == nil && p.Version == tag.Version.String() }), err
}

// findLockstep returns the packages that had the versions of the latest plain tags when these were created, and that still
// share a version. It groups them, because one tag cannot stand for different versions.
func (s *tagSearch) findLockstep(ctx context.Context) ([]*plan.Package, error) {
	if len(s.plainTags) < precedents || len(s.Packages) == 1 || s.Changesets != nil {
		return nil, nil
	}
	latest := first(s.plainTags, sampledTags)
	candidates := filter(s.free, func(p *plan.Package) bool {
		behind := declared(p).Final().Compare(latest[0].Version) < 0
		hasOwnTags := p.Tags.Highest().Version.Compare(latest[precedents-1].Version) >= 0
		return !p.TagsOnly && !behind && !hasOwnTags
	})
	files, err := s.readPastAt(ctx, candidates, latest...)
	if err != nil {
		return nil, err
	}
	var leaders, sharers []*plan.Package
	byVersion := make(map[string][]*plan.Package)
	for _, p := range candidates {
		matched := files.matched(p, latest...)
		if matched < min(files.existed(p, latest...), precedents) { // a package that was added since passes
			continue
		}
		byVersion[canonical(p.Version)] = append(byVersion[canonical(p.Version)], p)
		if matched > 0 {
			sharers = append(sharers, p)
		}
		if matched >= precedents && !p.Private {
			leaders = append(leaders, p)
		}
	}
	if leaders == nil {
		return nil, nil
	}
	if len(sharers) == 1 { // nothing has shared the tags, so a new package has the version by chance
		return sharers[0].VersionGroup.Members, nil
	}
	leader := slices.MaxFunc(leaders, func(a, b *plan.Package) int {
		return cmp.Or(len(byVersion[canonical(a.Version)])-len(byVersion[canonical(b.Version)]), declared(a).Compare(declared(b)))
	})
	return mergeGroups(s.Project, byVersion[canonical(leader.Version)]), nil
}
