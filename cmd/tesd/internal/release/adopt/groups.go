package adopt

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// mergeGroups makes one group of the groups of some packages, and returns its members.
func mergeGroups(pr *plan.Project, packages []*plan.Package) []*plan.Package {
	groups := groupsOf(packages)
	if len(groups) == 1 {
		return packages[0].VersionGroup.Members
	}
	merged := &plan.Group{Members: filter(pr.Packages, func(p *plan.Package) bool { return groups[p.VersionGroup] })}
	for _, p := range merged.Members {
		p.VersionGroup = merged
	}
	return merged.Members
}

func groupsOf(packages []*plan.Package) map[*plan.Group]bool {
	groups := make(map[*plan.Group]bool)
	for _, p := range packages {
		groups[p.VersionGroup] = true
	}
	return groups
}

// maxListedMembers is up to how many members are listed by name if a group has all packages.
const maxListedMembers = 3

// groupSetting returns the setting that puts packages into one group.
func groupSetting(pr *plan.Project, members []*plan.Package, evidence string) config.Setting {
	var names []string
	for _, p := range members {
		names = append(names, p.ID)
	}
	if slices.Sort(names); len(members) == len(pr.Packages) && len(members) > maxListedMembers {
		names = []string{"**"}
	}
	return config.Setting{Key: []string{"groups"}, Item: true, Value: names, Evidence: evidence}
}

// The evidence that packages with tags of their own form a group. A few equal patches of a few packages can be the result
// of a dependency.
const (
	conclusiveReleases = 9                   // equal releases that are enough by themselves
	suggestiveReleases = 4                   // enough if one is not a patch, or if there are many packages
	manyPackages       = 5                   // with the same version
	releaseWindow      = 14 * 24 * time.Hour // within which two tags belong to the same release
	dominance          = 3                   // how many times larger than the rest a group must be, unless its members pin each other
)

// inferTwins groups the packages that have tags of their own, but have long been released together with equal versions.
// They must pin each other or be most of the active packages, because a few independent ones can move in step by chance.
// Once the file is complete, releases follow it, so equal versions are only chance.
func (in *inference) inferTwins(context.Context) error {
	if in.Changesets != nil || !in.given.Infers() {
		return nil
	}
	var settings []config.Setting
	for _, equal := range plan.Partition(in.Packages, func(p *plan.Package) string {
		switch {
		case p.Tags == nil, in.given.Packages[p.ID].Tag != "":
			return ""
		case p.TagsOnly:
			return canonical(p.Tags.Highest().Version.String())
		}
		return canonical(p.Version)
	}) {
		if twins := in.twinsAmong(equal); twins != nil {
			settings = append(settings, groupSetting(in.Project, twins, "The latest releases of these packages had the same versions."))
		}
	}
	return in.propose(settings...)
}

// twinsAmong returns the members of the group that some packages with the same version should form, or nil.
func (in *inference) twinsAmong(equal []*plan.Package) []*plan.Package {
	leader := slices.MaxFunc(equal, func(a, b *plan.Package) int { return len(a.Tags) - len(b.Tags) })
	groups := map[*plan.Group]bool{leader.VersionGroup: true}
	anyIsProven, allArePinned := false, true
	for _, p := range equal {
		if p.VersionGroup == leader.VersionGroup {
			continue
		}
		shared := in.sharedReleases(leader, p)
		isProven := provesGroup(shared, len(equal))
		// A newcomer whose first version was 4.2.0, like that of the others, has joined them on purpose.
		startedInStep := len(shared) > 0 && shared[0].Name == p.Tags[0].Name
		hasJoined := startedInStep && !workspace.IsInitial(shared[0].Version.String())
		if isProven || hasJoined || groups[p.VersionGroup] {
			groups[p.VersionGroup] = true
			anyIsProven = anyIsProven || isProven
			allArePinned = allArePinned && (pins(leader, p) || pins(p, leader))
		}
	}
	if !anyIsProven {
		return nil
	}
	yearBefore := outsideTags(in.Project, leader).Highest().Time.AddDate(-1, 0, 0)
	if !allArePinned && !in.dominate(groups, yearBefore) {
		return nil
	}
	return filter(in.Packages, func(p *plan.Package) bool { return groups[p.VersionGroup] })
}

// provesGroup reports whether the releases that two of n packages with the same version share are no coincidence.
func provesGroup(shared []plan.ReleaseTag, n int) bool {
	if len(shared) < suggestiveReleases {
		return false
	}
	hasMinor := slices.ContainsFunc(shared[1:], func(t plan.ReleaseTag) bool { return !isPatch(t.Version) })
	return hasMinor || len(shared) >= conclusiveReleases || n >= manyPackages
}

// dominate reports whether the groups have most of the public packages that were tagged since a time.
func (in *inference) dominate(groups map[*plan.Group]bool, since time.Time) bool {
	active := filter(in.Packages, func(p *plan.Package) bool {
		return !p.Private && slices.ContainsFunc(outsideTags(in.Project, p), func(t plan.ReleaseTag) bool { return t.Time.After(since) })
	})
	inside := len(filter(active, func(p *plan.Package) bool { return groups[p.VersionGroup] }))
	return inside >= dominance*(len(active)-inside)
}

// sharedReleases returns the latest tags of b before tesd, as far back as a got the same versions at about the same time.
// b may have skipped one of the earlier releases of a.
func (in *inference) sharedReleases(a, b *plan.Package) []plan.ReleaseTag {
	ofA, ofB := outsideTags(in.Project, a), outsideTags(in.Project, b)
	n, skipped := 0, 0
	for n+skipped < len(ofA) && n < len(ofB) {
		s, t := ofA[len(ofA)-1-n-skipped], ofB[len(ofB)-1-n]
		if canonical(s.Version.String()) == canonical(t.Version.String()) && s.Time.Sub(t.Time).Abs() < releaseWindow {
			n++
		} else if skipped++; n < sampledTags || skipped > 1 {
			break
		}
	}
	return last(ofB, n)
}

// pins reports whether p requires an exact version of another crate or Python project.
func pins(p, other *plan.Package) bool {
	return slices.ContainsFunc(p.Dependencies, func(d *workspace.Dependency) bool { return d.On == other.Package && strings.HasPrefix(d.Range, "=") })
}

// CheckDepth returns an error if a shallow clone may hide that a released package shares its version with others. With
// "infer: false", the settings say so.
func CheckDepth(p *plan.Plan) error {
	pr := p.Bases.Project
	if !pr.Ancestry.Shallow || pr.Changesets != nil {
		return nil
	}
	for _, r := range p.Releases {
		own := r.Base.Package
		hasPlainTag := pr.Tags.ByName["v"+own.Version].Name != "" || pr.Tags.ByName[own.Version].Name != ""
		byChance := workspace.IsInitial(own.Version) && !hasPlainTag
		hasWrittenTag := pr.Config.Line("packages", own.ID, "tag") > 0
		if own.TagsOnly || hasWrittenTag || byChance {
			continue
		}
		for _, other := range pr.Packages {
			if other.Version == own.Version && other.VersionGroup != own.VersionGroup && !other.Excluded {
				return fmt.Errorf(`%w, or run "tesd init" in a full clone`, plan.ShallowError(fmt.Sprintf("that %s and %s share their version", own, other)))
			}
		}
	}
	return nil
}
