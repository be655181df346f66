package release

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"deps.dev/util/pypi"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// inferLockstep returns the packages that had the versions of the latest plain tags when these were created, and still
// share a version. It groups them, because one tag cannot stand for different versions.
func (c *checkout) inferLockstep(ctx context.Context, plain []versionTag, candidates []*pkg) ([]*pkg, error) {
	if len(plain) < precedents || len(c.packages) == 1 || c.changesets != nil {
		return nil, nil
	}
	latest := recent(plain)
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(p *pkg) bool {
		return p.TagsOnly || p.Parse(p.Version).Final().Compare(plain[0].version) < 0 ||
			slices.ContainsFunc(p.tags, func(own versionTag) bool { return own.version.Compare(plain[precedents-1].version) >= 0 })
	})
	files, err := c.readPast(ctx, candidates, func(*pkg) []versionTag { return latest })
	if err != nil {
		return nil, err
	}
	var leaders, sharers []*pkg
	groups := make(map[string]map[*group]bool) // by version
	for _, p := range candidates {
		if existed, matched := files.count(p, latest); matched >= min(existed, precedents) { // includes packages that were added since
			if matched > 0 {
				sharers = append(sharers, p)
			}
			if groups[canonical(p.Version)] == nil {
				groups[canonical(p.Version)] = make(map[*group]bool)
			}
			if groups[canonical(p.Version)][p.group] = true; matched >= precedents && !p.Private {
				leaders = append(leaders, p)
			}
		}
	}
	if leaders == nil {
		return nil, nil
	}
	if len(sharers) == 1 { // nothing has shared the tags, so a new package has the version by chance
		return sharers[0].group.members, nil
	}
	leader := slices.MaxFunc(leaders, func(a, b *pkg) int {
		return cmp.Or(len(groups[canonical(a.Version)])-len(groups[canonical(b.Version)]), a.Parse(a.Version).Compare(b.Parse(b.Version)))
	})
	members := c.mergeGroups(groups[canonical(leader.Version)])
	if len(groups[canonical(leader.Version)]) > 1 {
		last := members[len(members)-1]
		c.Logf("%s share one version, because they share tags such as %s. To release one separately, %s",
			enumerate(members), latest[0].Name, tagHint(last, last.ID+"@"))
	}
	return members, nil
}

// groupTwins groups the packages that have tags of their own, but have long been released together with equal versions.
// They must pin each other or be most of the active packages, because a few independent ones can move in step by chance.
func (c *checkout) groupTwins() {
	for _, ids := range partition(c.workspace.Packages, func(member *workspace.Package) string {
		p := c.byID[member.ID]
		if p.tags == nil || c.changesets != nil || c.config.Packages[p.ID].TagPrefix != nil {
			return ""
		} else if p.TagsOnly {
			return canonical(p.tags[len(p.tags)-1].version.String())
		}
		return canonical(p.Version)
	}) {
		leader := c.byID[slices.MaxFunc(ids, func(a, b string) int { return len(c.byID[a].tags) - len(c.byID[b].tags) })]
		groups, established, pinned := map[*group]bool{leader.group: true}, false, true
		for _, id := range ids {
			p := c.byID[id]
			shared := c.sharedReleases(leader, p)
			// A few equal patches of a few packages can be the result of a dependency.
			proven := len(shared) > 4*precedents || len(shared) > precedents+1 &&
				(len(ids) > 2*precedents || slices.ContainsFunc(shared[1:], func(t versionTag) bool { return t.version.Part(2) == 0 }))
			joined := len(shared) > 0 && shared[0].Name == p.tags[0].Name && !workspace.IsInitial(shared[0].version.String())
			groups[p.group] = groups[p.group] || proven || joined
			established = established || proven && p.group != leader.group
			pinned = pinned && (!groups[p.group] || p.group == leader.group || leader.pins(p) || p.pins(leader))
		}
		if tags := c.foreignTags(leader); established && (pinned || c.dominate(groups, tags[len(tags)-1].Time.AddDate(-1, 0, 0))) {
			members := c.mergeGroups(groups)
			last := members[len(members)-1]
			c.Logf("%s share one version, as in their latest releases. To release one separately, %s", enumerate(members), tagHint(last, last.tagPrefix))
		}
	}
}

// dominate reports whether the groups have three quarters of the public packages that were tagged since a time.
func (c *checkout) dominate(groups map[*group]bool, since time.Time) bool {
	inside, outside := 0, 0
	for _, p := range c.packages {
		switch {
		case p.Private, !slices.ContainsFunc(c.foreignTags(p), func(t versionTag) bool { return t.Time.After(since) }):
		case groups[p.group]:
			inside++
		default:
			outside++
		}
	}
	return inside >= 3*outside
}

// sharedReleases returns the latest tags of b before tesd, as far back as a got the same versions at about the same time.
// b may have skipped one of the earlier releases of a.
func (c *checkout) sharedReleases(a, b *pkg) []versionTag {
	x, y := c.foreignTags(a), c.foreignTags(b)
	n, skipped := 0, 0
	for n+skipped < len(x) && n < len(y) {
		s, t := x[len(x)-1-n-skipped], y[len(y)-1-n]
		if canonical(s.version.String()) == canonical(t.version.String()) && s.Time.Sub(t.Time).Abs() < 14*24*time.Hour {
			n++
		} else if skipped++; n <= precedents || skipped > 1 {
			break
		}
	}
	return y[len(y)-n:]
}

// foreignTags returns a tag for each version of p in which tesd had no part.
func (c *checkout) foreignTags(p *pkg) []versionTag {
	tags := slices.DeleteFunc(slices.Clone(p.tags), func(t versionTag) bool { return !c.isForeign(p, t.version) })
	return slices.CompactFunc(tags, func(a, b versionTag) bool { return a.version.Compare(b.version) == 0 })
}

// mergeGroups makes one group of several, and returns its members.
func (c *checkout) mergeGroups(groups map[*group]bool) []*pkg {
	merged := &group{}
	for _, p := range c.packages {
		if groups[p.group] {
			p.group, merged.members = merged, append(merged.members, p)
		}
	}
	return merged.members
}

// pins reports whether p requires an exact version of another crate or Python project.
func (p *pkg) pins(other *pkg) bool {
	return slices.ContainsFunc(p.Dependencies, func(d *workspace.Dependency) bool { return d.On == other.Package && strings.HasPrefix(d.Range, "=") })
}

// canonical returns one spelling for the same version in SemVer and PEP 440, such as 1.0.0-alpha.1 and 1.0.0a1.
func canonical(text string) string {
	if strings.Trim(text, "0123456789.") == "" {
		return text
	}
	return pypi.CanonVersion(text)
}
