package plan

import (
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// CheckFresh returns an error if the default branch would release a version below the highest one, such as 1.0.1 when
// 2.0.0 exists. Hotfixes come from other branches, so either the clone is out of date, or 2.0.0 was bumped by mistake.
func (p *Plan) CheckFresh() error {
	i := slices.IndexFunc(p.Releases, func(r *Release) bool { return r.Backport })
	if i < 0 || !p.Bases.Branch.IsDefault {
		return nil
	}
	r := p.Releases[i]
	highest := r.Base.HighestFinal()
	if a := r.Base.History.Get(highest); a != nil && !a.IsByTesd() && !r.Base.Tags.Has(highest) {
		return Conflictf("%s is below the released version %s (%s).\n%s.", r, highest, a.origin(), p.Bases.recordedAdvice(a))
	}
	return Conflictf("%s is below the released version %s.\n%s. For a hotfix, release from another branch.",
		r, highest, p.Bases.catchUpAdvice(r.Base, highest))
}

// CheckBranch returns an error if the plan has a final version, but the setting "branches" does not list this branch.
// It also does if the branch is unknown and "publish.preid" is set, because that may call for a pre-release instead.
func (p *Plan) CheckBranch() error {
	i := slices.IndexFunc(p.Releases, func(r *Release) bool { return !r.New.IsPrerelease() })
	if i < 0 {
		return nil
	}
	settings, name := p.Bases.Config, p.Bases.Branch.Name
	if name == "" && len(settings.Publish.Preid) > 0 {
		return Conflictf("%s: the branch decides whether %s is a pre-release, but HEAD is detached from any branch.\n%s.",
			settings.Position("publish", "preid"), p.Releases[i].EntityID, p.orPreid("Switch to the branch"))
	}
	isListed := name != "" && matchesAny(settings.Branches, name)
	if settings.Branches == nil || isListed {
		return nil
	}
	here := "this is the branch " + name
	if name == "" {
		here = "HEAD is detached from any branch"
	}
	return Conflictf("%s: only %s may publish a final version such as %s, but %s.\n%s.",
		settings.Position("branches"), phrase.AnyOf(settings.Branches), p.Releases[i], here, p.orPreid("Switch to such a branch"))
}

// WarnOfFinal returns a warning if the plan makes a candidate on a branch whose jobs release final versions. The push of
// 1.1.0-rc.0 starts such a job, which releases 1.1.0 at once. With "pull-request", that job only proposes 1.1.0.
func (p *Plan) WarnOfFinal() (w Warnings) {
	settings, branch := p.Bases.Config, p.Bases.Branch
	usuallyReleases := branch.IsDefault || IsMaintenanceBranch(branch.Name)
	mayReleaseFinals := matchesAny(settings.Branches, branch.Name) || (settings.Branches == nil && usuallyReleases)
	jobsReleaseFinals := mayReleaseFinals && settings.PreidOf(branch.Name) == "" && !settings.Publish.PullRequest
	i := slices.IndexFunc(p.Releases, func(r *Release) bool { return r.New.IsPrerelease() })
	if jobsReleaseFinals && p.Bases.Preid != "" && i >= 0 {
		w.add("once %s is pushed, the next job of %s releases the final version %s. "+
			"To keep a candidate, release it from a branch in publish.preid", p.Releases[i], branch.Name, p.Releases[i].New.Final())
	}
	return w
}

// maintenanceName matches branches such as 1.x, 1.x.x and 1.2.x.
var maintenanceName = lazyregexp.New(`^\d+(\.\d+|\.x)?\.x$`)

// IsMaintenanceBranch reports whether the name of a branch is a range of versions, such as 1.x or 1.2.x.
func IsMaintenanceBranch(name string) bool { return maintenanceName.MatchString(name) }

// lineOfBranch returns the line that a branch such as 5.9.0.x or release/2025.11.x names.
func lineOfBranch(name string) (version.Line, bool) { return version.ParseLine(path.Base(name)) }

// maintainsBuilds reports whether the branch names the first three numbers of the last numeric
// release of a package. A patch would lead from 5.9.0.1003 to 5.9.1.0, and so out of 5.9.0.x.
func (bs *Bases) maintainsBuilds(b *Base) bool {
	line, ok := lineOfBranch(bs.Branch.Name)
	return ok && b.Versioning == version.Numeric{} && line.Len() == 3 && line.Contains(b.Last)
}

// checkLeavingRange refuses a final version outside the range that the name of the branch stands
// for, such as 1.1.0 on 1.0.x, unless somebody has asked for it. In a workspace, a package that is
// already at 3.0.0 is not what that branch maintains.
func (ch *checker) checkLeavingRange() {
	line, ok := lineOfBranch(ch.Branch.Name)
	if !ok {
		return
	}
	var whole []*Package
	if !strings.Contains(ch.Branch.Name, "/") { // a branch such as upgrade/2.x may be about another product
		whole = ch.Whole()
	}
	var leaving []*Release
	for _, r := range ch.run.Releases {
		isMaintained := slices.Contains(whole, r.Base.Package) || line.Contains(r.Base.LastFinal())
		isAskedFor := r.isStated || ch.isNamed(r.Base)
		if isMaintained && !isAskedFor && !r.New.IsPrerelease() && !line.Contains(r.New) {
			leaving = append(leaving, r)
		}
	}
	if leaving == nil {
		return
	}
	advice := "For a patch, " + ch.patchAdvice(leaving[0].Base)
	if first := leaving[0]; !first.New.HasLines() || first.level == intent.Patch { // a patch would be no other version
		advice = "To stay inside it, name a version with " + phrase.ShellQuote(first.EntityID+"=VERSION")
	}
	var arguments []string
	for _, r := range leaving {
		how := r.NewVersion
		if ch.hidesBreak(r.Base) {
			how = r.Base.breakingLevel().String()
		}
		arguments = append(arguments, r.EntityID+"="+how)
	}
	ch.refuse("the branch %s is named after a range that does not contain %s.\n%s. If it should leave that range, pass %s.",
		ch.Branch.Name, phrase.List(leaving), advice, phrase.ShellCommand(arguments...))
}

// patchAdvice says how to give a package a patch, although its changes ask for more. That must not
// hide a break.
func (p *Plan) patchAdvice(b *Base) string {
	if p.Bases.Changesets != nil && !p.Bases.NamePackages() {
		return "lower the changesets of " + b.ID
	}
	if breaking, err := p.findBreaking([]*Base{b}); err != nil || len(breaking) > 0 {
		return "first revert what breaks the users of " + b.ID
	}
	return "pass " + phrase.ShellQuote(b.ID+"=patch")
}
