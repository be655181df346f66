package adopt

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// A publication is a version that was published although it has no tag of its own.
type publication struct {
	version  version.Version
	commit   *plan.Commit // nil if unknown
	evidence string
}

// findPublished looks for the published versions without tags. Each rule keeps what the earlier ones have found, unless
// it knows a later version.
func (in *inference) findPublished(ctx context.Context) error {
	in.published = make(map[string]publication)
	raised := make(map[*plan.Package]publication) // versions that may have been raised ahead of their release
	for _, rule := range []func(context.Context, map[*plan.Package]publication) error{in.findUntagged, in.findLapsed, in.findShipped, in.findForgotten} {
		if err := rule(ctx, raised); err != nil {
			return err
		}
	}
	return in.findSharedTags(ctx)
}

func (in *inference) isPublished(p *plan.Package) bool { return in.published[p.ID].evidence != "" }

// readRaises visits each change to the version of the packages in the commits of rev, newest first.
func (in *inference) readRaises(ctx context.Context, rev string, packages []*plan.Package, visit func(p *plan.Package, c *plan.Commit, from, to version.Version)) error {
	byFile := make(map[string][]*plan.Package)
	for _, p := range packages {
		name := p.Locations()[0].File.Path
		byFile[name] = append(byFile[name], p)
	}
	if len(byFile) == 0 {
		return nil
	}
	return in.repo.Patches(ctx, rev, slices.Sorted(maps.Keys(byFile)), func(commit, name, diff string) {
		for _, p := range byFile[name] {
			visit(p, in.History.Get(commit), declaredIn(p, diff, "-"), declaredIn(p, diff, "+"))
		}
	})
}

// findUntagged handles packages that the project publishes without tagging them. It presumes that the version which a
// package had at the latest release without tesd is published, and that the commit which raised it stands in for the tag.
//
// A package with older tags may instead have been raised ahead of its release. So it takes more evidence: the commit is
// itself a release, the previous version has no tag either, or a package that was released since needs the version.
func (in *inference) findUntagged(ctx context.Context, raised map[*plan.Package]publication) error {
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
	candidates = filter(candidates, func(p *plan.Package) bool {
		shipped[p] = files.version(p, latest.Commit)
		return shipped[p].Compare(declared(p)) <= 0 && in.mayBePublished(p, shipped[p], p.Tags.Highest().Version)
	})
	needed := in.neededSinceTags()
	return in.readRaises(ctx, latest.Commit, candidates, func(p *plan.Package, c *plan.Commit, from, to version.Version) {
		if in.isPublished(p) || to.Compare(shipped[p]) != 0 || from.Compare(to) == 0 {
			return
		}
		follows := func(id string) bool { return in.History.Get(id).Follows(c) }
		isNeeded := slices.ContainsFunc(needed[p], follows)
		isRelease := slices.ContainsFunc(in.outside, func(t plan.ReleaseTag) bool { return t.Commit == c.ID })
		found := publication{to, c, fmt.Sprintf("This version has no tag, but the package had it at the release %s.", latest.Name)}
		switch {
		case from.IsZero(): // the package still has its first version, which the next release published if it needed it
			since := filter(in.outside, func(t plan.ReleaseTag) bool { return follows(t.Commit) })
			if neverTagged := p.Tags == nil && !p.Private; neverTagged && isNeeded && since != nil {
				found.commit = in.History.Get(since[len(since)-1].Commit)
				in.published[p.ID] = found
			}
		case !p.Tags.Has(from) || isRelease || isNeeded:
			in.published[p.ID] = found
		case raised[p].commit == nil:
			raised[p] = found
		}
	})
}

// mayBePublished reports whether another tool could have published a version of p after the tagged one.
func (in *inference) mayBePublished(p *plan.Package, v, tagged version.Version) bool {
	return !v.IsZero() && v.Compare(tagged) > 0 && !plan.IsDevelopment(v) && in.ReleasedOutsideTesd(p, v)
}

// lapsedReleases is how many versions without tags show that a project has stopped tagging.
const lapsedReleases = 4

// findLapsed handles projects that have stopped tagging, until tesd first releases them. If the versions before the current
// one have no tags either, a missing tag means nothing, so the current one is presumed to be published.
func (in *inference) findLapsed(ctx context.Context, raised map[*plan.Package]publication) error {
	if len(in.outside) < precedents || in.Changesets != nil {
		return nil
	}
	candidates := filter(in.Packages, func(p *plan.Package) bool {
		known := version.Max(p.Tags.Highest().Version, in.published[p.ID].version).Compare(declared(p)) >= 0
		if known || p.Locations() == nil || plan.IsDevelopment(declared(p)) {
			return false
		}
		return !slices.ContainsFunc(slices.Collect(maps.Values(p.Ledger)), (*plan.Allocation).HasReservation)
	})
	raises := make(map[*plan.Package][]publication)
	err := in.readRaises(ctx, in.outside[0].Commit+"..HEAD", candidates, func(p *plan.Package, c *plan.Commit, _, to version.Version) {
		if in.mayBePublished(p, to, p.HighestFinal()) {
			raises[p] = append(raises[p], publication{to, c, "This version has no tag, but neither have the versions before it."})
		}
	})
	for p, list := range raises {
		newest, oldest := list[0], list[len(list)-1]
		if len(list) >= lapsedReleases && newest.version.Final().Compare(oldest.version.Final()) != 0 {
			in.published[p.ID] = newest
		} else {
			raised[p] = newest
		}
	}
	return err
}

// findShipped handles dependents whose latest release is tagged on another branch. A version that they needed there is
// presumed to be published.
func (in *inference) findShipped(ctx context.Context, raised map[*plan.Package]publication) error {
	users := make(map[*plan.Package][]plan.ReleaseTag)
	for _, p := range filter(in.Packages, isPublic) {
		tag, ok := p.Tags.Find(p.HighestFinal())
		if !ok || in.History.Contains(tag.Commit) || !in.ReleasedOutsideTesd(p, tag.Version) {
			continue
		}
		for _, d := range p.Dependencies {
			if on := in.Package(d.On.ID); raised[on].commit != nil && needsUntagged(d, on) {
				users[on] = append(users[on], tag)
			}
		}
	}
	files, err := in.readPast(ctx, in.Packages, func(p *plan.Package) []plan.ReleaseTag { return users[p] })
	for p, tags := range users {
		found := raised[p]
		if i := slices.IndexFunc(tags, func(t plan.ReleaseTag) bool { return files.version(p, t.Commit).Compare(found.version) == 0 }); i >= 0 {
			found.evidence = fmt.Sprintf("This version has no tag, but the release %s needs it.", tags[i].Name)
			in.published[p.ID] = found
		}
	}
	return err
}

const (
	forgottenAfter = 14 * 24 * time.Hour // after which a patch without a tag counts as published
	shortlyBefore  = "~3"                // names the commit at which a project must not have raised its version yet
)

// findForgotten handles patch releases whose tag was never pushed. If a project raises its version only just before a
// release, a patch that the branch has had for two weeks is presumed to be published.
func (in *inference) findForgotten(ctx context.Context, raised map[*plan.Package]publication) error {
	earlier := in.branchBefore(forgottenAfter)
	if earlier == nil {
		return nil
	}
	candidates := filter(in.Packages, func(p *plan.Package) bool {
		if v := raised[p].version; !isPatch(v) || v.IsPrerelease() {
			return false
		}
		return len(p.Tags) >= precedents && in.ReleasedOutsideTesd(p, p.Tags.Highest().Version)
	})
	beforeReleases := func(p *plan.Package) []plan.ReleaseTag {
		tags := slices.Clone(last(p.Tags, precedents))
		for i := range tags {
			tags[i].Commit += shortlyBefore
		}
		return tags
	}
	files, err := in.readPast(ctx, candidates, func(p *plan.Package) []plan.ReleaseTag {
		return append(beforeReleases(p), plan.ReleaseTag{Tag: plan.Tag{Commit: earlier.ID}})
	})
	for _, p := range candidates {
		raisesLate := files.existed(p, beforeReleases(p)...) == precedents && files.matched(p, beforeReleases(p)...) == 0
		if found := raised[p]; raisesLate && files.version(p, earlier.ID).Compare(found.version) == 0 {
			found.evidence = "This version has no tag, but the branch has had it for more than two weeks."
			in.published[p.ID] = found
		}
	}
	return err
}

// branchBefore returns where the branch was a while before HEAD, or nil.
func (in *inference) branchBefore(d time.Duration) *plan.Commit {
	head := in.History.Get(in.History.Head())
	c := head
	for c != nil && head.Time-c.Time < int64(d.Seconds()) {
		if len(c.Parents) == 0 {
			return nil
		}
		c = in.History.Get(c.Parents[0])
	}
	return c
}

// needsUntagged reports whether a dependency requires more than the highest tag of a package.
func needsUntagged(d *workspace.Dependency, on *plan.Package) bool {
	if d.Kind == workspace.Dev || !d.Tied() {
		return false
	}
	return on.Tags == nil || !d.Accepts(on.Tags.Highest().Version.String())
}

// neededSinceTags returns, for each package, the latest release commits of the dependents that need more than its highest tag.
func (in *inference) neededSinceTags() map[*plan.Package][]string {
	needed := make(map[*plan.Package][]string)
	for _, p := range in.Packages {
		tag, _ := p.Tags.Find(declared(p))
		if !in.History.Contains(tag.Commit) || !in.ReleasedOutsideTesd(p, tag.Version) {
			continue
		}
		for _, d := range p.Dependencies {
			if on := in.Package(d.On.ID); needsUntagged(d, on) {
				needed[on] = append(needed[on], tag.Commit)
			}
		}
	}
	return needed
}
