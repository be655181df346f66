package plan

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/tesd/tesd/internal/text/lazyregexp"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// maintenanceName matches branches such as 1.x, 1.x.x and 1.2.x. Its groups are the major and the minor version.
var maintenanceName = lazyregexp.New(`^(\d+)(?:\.(\d+)|\.x)?\.x$`)

// IsMaintenanceBranch reports whether the name of a branch is a range of versions, such as 1.x or 1.2.x.
func IsMaintenanceBranch(name string) bool { return maintenanceName.MatchString(name) }

// warnOfLeavingRange reports the final versions outside the range that the name of the branch stands for. In a workspace,
// that name is only about the packages that are inside the range so far.
func (p *planner) warnOfLeavingRange() {
	numbers := maintenanceName.FindStringSubmatch(p.Branch.Name)
	if numbers == nil || p.Pinned != nil {
		return
	}
	isInside := func(v version.Version) bool {
		major := strconv.FormatUint(v.Part(0), 10)
		minor := strconv.FormatUint(v.Part(1), 10)
		return !v.IsZero() && major == numbers[1] && (numbers[2] == "" || minor == numbers[2])
	}
	whole := p.Whole()
	var leaving []*Release
	for _, r := range p.Releases {
		isMeant := slices.Contains(whole, r.Base.Package) || isInside(r.Base.LastFinal())
		if isMeant && !r.New.IsPrerelease() && !isInside(r.New) {
			leaving = append(leaving, r)
		}
	}
	if leaving != nil {
		p.Warnings.add("the branch %s is named after a range that does not contain %s. For a patch, %s", p.Branch.Name, phrase.List(leaving), p.patchAdvice(leaving[0].Base))
	}
}

// patchAdvice says how to give a package a patch, although its changes ask for more.
func (bs *Bases) patchAdvice(b *Base) string {
	if bs.Changesets != nil && !bs.NamePackages() {
		return "lower the changesets of " + b.ID
	}
	return "pass " + phrase.ShellQuote(b.ID+"=patch")
}

// releasedAdvice returns the way out if a step leads to a version that another branch has released, or "" for the usual one.
// Pulling would bring the newer line into a maintenance branch, and the next free version would lack the features of that line.
func (bs *Bases) releasedAdvice(b *Base, step version.Step) string {
	isOtherBranch := bs.Branch.Name != "" && !bs.Branch.IsDefault
	opensLine := step.Scope == version.Minor || step.Scope == version.Major
	if !isOtherBranch || !opensLine || bs.Preid != "" {
		return ""
	}
	return fmt.Sprintf("If this branch maintains an older line, release a patch: %s. Otherwise merge the default branch", bs.patchAdvice(b))
}
