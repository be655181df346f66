package release

import (
	"context"
	"path"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// ignoreScaffolding ignores the internal packages that the project does not tag, unless something asks for them.
// A package is internal if it looks like a test, or if the latest releases skipped it and it is private or a tool.
// Go modules cannot be marked private, so being skipped is enough for them.
func (c *checkout) ignoreScaffolding(ctx context.Context, releases []versionTag) error {
	if c.changesets != nil || len(c.tags) == 0 || len(c.packages) == 1 {
		return nil
	}
	for _, p := range c.packages { // for a project that tags its releases on other branches
		if i := slices.IndexFunc(p.tags, func(t versionTag) bool { return t.version.Compare(p.sideRelease) == 0 }); i >= 0 && p.Dir == "." {
			releases = slices.Clone(p.tags[:i+1])
			slices.Reverse(releases)
		}
	}
	wanted, private, tagged := make(map[string]bool), 0, 0
	for _, arg := range c.Args {
		if p, _, err := c.splitArgument(arg); err == nil { // argumentIntents reports the error
			wanted[p.ID] = true
		}
	}
	for _, p := range c.packages {
		if p.Private && len(p.group.members) == 1 {
			private, tagged = private+1, tagged+min(len(p.tags), 1)
		}
		for _, d := range p.Dependencies {
			wanted[d.On.ID] = wanted[d.On.ID] || p.tags != nil && d.Tied() && // its users need it
				(p.Ecosystem == workspace.Go || !p.Private && !d.On.Private && !d.On.InAuxiliaryDir() && d.Kind != workspace.Dev)
		}
	}
	dormant, err := c.findDormant(ctx, releases)
	if err != nil {
		return err
	}
	candidates := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool {
		_, configured := c.config.Packages[p.ID]
		rarelyTagged := p.Private && 2*tagged < private
		unversioned := p.Version == "0.0.0" && !p.TagsOnly
		tool := (p.LooksAuxiliary() || p.mayBeEnvironment()) && (p.presumed == nil || workspace.IsInitial(p.Version))
		nestedModule := p.Ecosystem == workspace.Go && p.TagsOnly && path.Dir(p.TagPrefix) != "."
		internal := p.IsScaffolding() || p.HasRetractions() || rarelyTagged || unversioned || tool || nestedModule || dormant[p]
		retired := p.tags != nil && (p.IsScaffolding() || p.Private && p.LooksAuxiliary()) && len(releases) > precedents && p.tags[len(p.tags)-1].Time.Before(releases[precedents].Time)
		return !internal || configured || wanted[p.ID] || p.tags != nil && !retired || len(p.group.members) > 1
	})
	latest := releases[:min(len(releases), precedents)]
	files, err := c.readPast(ctx, candidates, func(*pkg) []versionTag { return latest })
	if err != nil {
		return err
	}
	var ignored []*pkg
	for _, p := range candidates {
		obvious := p.IsScaffolding() || len(latest) == precedents && (p.InAuxiliaryDir() || p.Private && p.Ecosystem == workspace.Cargo && private > 1)
		if skipped, _ := files.count(p, latest); skipped < precedents && !obvious {
			continue
		}
		if planned, err := c.plannedVersion(p); err == nil && planned == "" {
			p.ignored, ignored = true, append(ignored, p)
		}
	}
	if ignored != nil {
		c.Logf("leaving out internal packages without tags: %s. To release one, add to tesd.yaml: packages: {%q: {dir: %s}}",
			enumerate(ignored), ignored[0].ID, ignored[0].Dir)
	}
	return nil
}

// mayBeEnvironment reports whether a package in the root may only describe the tools for the others.
func (p *pkg) mayBeEnvironment() bool {
	return p.Dir == "." && p.tags == nil && !p.TagsOnly && (p.Private || workspace.IsInitial(p.Version))
}

// findDormant returns the packages without any sign of a release that have kept their version through a year of releases.
func (c *checkout) findDormant(ctx context.Context, releases []versionTag) (map[*pkg]bool, error) {
	i := slices.IndexFunc(releases, func(t versionTag) bool { return t.Time.Before(releases[0].Time.AddDate(-1, 0, 0)) })
	if i < precedents {
		return nil, nil
	}
	candidates := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool {
		return p.tags != nil || p.presumed != nil || p.sharedTag.Name != "" || p.TagsOnly || p.Dir == "."
	})
	files, err := c.readPast(ctx, candidates, func(*pkg) []versionTag { return releases[i : i+1] })
	dormant := make(map[*pkg]bool)
	for _, p := range candidates {
		dormant[p] = files.version(p, releases[i].Commit).String() == p.Version
	}
	return dormant, err
}
