package adopt

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// A publication is a version that was published although it has no tag of its own.
type publication struct {
	version  version.Version
	commit   *plan.Commit // nil if unknown
	evidence string
}

func (in *inference) isPublished(p *plan.Package) bool { return in.published[p.ID].evidence != "" }

// findUntagged handles packages that the project publishes without tagging them. It presumes that the version which a
// package had at the latest release without tesd is published, and that the commit which raised it stands in for the tag.
//
// A package with older tags may instead have been raised ahead of its release. So it takes more evidence: the commit is
// itself a release, the previous version has no tag either, or a package that was released since needs the version.
func (in *inference) findUntagged(ctx context.Context) error {
	in.published = make(map[string]publication)
	if len(in.outside) < precedents {
		return nil
	}
	candidates := filter(in.Packages, func(p *plan.Package) bool {
		changesetsDecide := in.Changesets != nil && (p.Tags == nil || p.Untagged)
		return !isTagged(p) && !p.TagsOnly && !changesetsDecide
	})
	latest := in.outside[0]
	files, err := in.readPastAt(ctx, candidates, latest)
	if err != nil {
		return err
	}
	shipped := make(map[*plan.Package]version.Version)
	byFile := make(map[string][]*plan.Package)
	for _, p := range candidates {
		v := files.version(p, latest.Commit)
		isAfterLastTag := v.Compare(p.Tags.Highest().Version) > 0 && v.Compare(declared(p)) <= 0
		if !v.IsZero() && isAfterLastTag && !plan.IsDevelopment(v) && in.ReleasedOutsideTesd(p, v) {
			shipped[p] = v
			name := p.Locations()[0].File.Path
			byFile[name] = append(byFile[name], p)
		}
	}
	if len(byFile) == 0 {
		return nil
	}
	needed := in.neededSinceTags()
	judgeChange := func(p *plan.Package, c *plan.Commit, diff string) {
		from, to := DeclaredIn(p, p.Locations(), diff, "-"), DeclaredIn(p, p.Locations(), diff, "+")
		if in.isPublished(p) || to.Compare(shipped[p]) != 0 || from.Compare(to) == 0 {
			return
		}
		follows := func(id string) bool { return in.Ancestry.Get(id).Follows(c) }
		isNeeded := slices.ContainsFunc(needed[p], follows)
		isRelease := slices.ContainsFunc(in.outside, func(t plan.ReleaseTag) bool { return t.Commit == c.ID })
		found := publication{to, c, fmt.Sprintf("This version has no tag, but the package had it at the release %s.", latest.Name)}
		switch {
		case from.IsZero(): // the package still has its first version, which the next release published if it needed it
			since := filter(in.outside, func(t plan.ReleaseTag) bool { return follows(t.Commit) })
			if neverTagged := p.Tags == nil && !p.Private; neverTagged && isNeeded && since != nil {
				found.commit = in.Ancestry.Get(since[len(since)-1].Commit)
				in.published[p.ID] = found
			}
		case !p.Tags.Has(from) || isRelease || isNeeded:
			in.published[p.ID] = found
		}
	}
	return in.repo.Patches(ctx, latest.Commit, slices.Sorted(maps.Keys(byFile)), func(commit, name, diff string) {
		for _, p := range byFile[name] {
			judgeChange(p, in.Ancestry.Get(commit), diff)
		}
	})
}

// neededSinceTags returns, for each package, the latest release commits of the dependents that need more than its highest tag.
func (in *inference) neededSinceTags() map[*plan.Package][]string {
	needed := make(map[*plan.Package][]string)
	for _, p := range in.Packages {
		tag, _ := p.Tags.Find(declared(p))
		if !in.Ancestry.Contains(tag.Commit) || !in.ReleasedOutsideTesd(p, tag.Version) {
			continue
		}
		for _, d := range p.Dependencies {
			on := in.Package(d.On.ID)
			usersNeedIt := d.Kind != workspace.Dev && d.Tied()
			if usersNeedIt && (on.Tags == nil || !d.Accepts(on.Tags.Highest().Version.String())) {
				needed[on] = append(needed[on], tag.Commit)
			}
		}
	}
	return needed
}
