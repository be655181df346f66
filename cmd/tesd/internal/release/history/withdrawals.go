package history

import (
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// A version is withdrawn if it was released and then taken back. Its allocation then has the state [plan.Reverted], so
// no plan gives it out again, and no run repeats or uploads its release. The cluster learns of a withdrawal from
// "tesd revert". The steps that a withdrawal takes in git leave two signs, so that a plan is the same without a cluster:
//
//   - "ignore-tags" names the tag of a release that tesd has made, and the files have gone back to another version.
//   - The commit of the release is reverted, and the version has no tag.
//
// With the second sign, git cannot tell a deleted tag from a release that has failed. The version counts as withdrawn,
// because the failed job may have uploaded it. If the cluster has reserved the version, its state decides instead.

// IsWithdrawn reports whether somebody has withdrawn one of the versions of the release.
func (r *Release) IsWithdrawn() bool {
	for p, v := range r.Versions {
		if p.History.Get(v).Is(plan.Reverted) {
			return true
		}
	}
	return false
}

// isWithdrawnBySettings reports whether the settings take back a version that the cluster has reserved and released.
func isWithdrawnBySettings(p *plan.Package, a *plan.Allocation) bool {
	return a.HasReservation() && a.Is(plan.Released) && p.Disowns(a.Version)
}

// withdrawnInGit returns the packages of a traced release whose versions are withdrawn: "ignore-tags" disowns the tag,
// or the tag is missing and the release commit is reverted. A package without tags can show neither sign, so it is
// withdrawn together with the others if its files have gone back to a lower version.
func withdrawnInGit(pr *plan.Project, t plan.Trace, r *Release) []*plan.Package {
	var withdrawn, untagged []*plan.Package
	for p, v := range r.Versions {
		switch {
		case p.Untagged:
			if hasGoneBack(p, v) {
				untagged = append(untagged, p)
			}
		case p.Tags.Has(v): // the tag still counts
		case p.Disowns(v):
			withdrawn = append(withdrawn, p)
		case p.History.Get(v).IsRecorded(): // a person has said that it is released
		case pr.Ancestry.HasReverted(t.Commit):
			withdrawn = append(withdrawn, p)
		}
	}
	if len(withdrawn) == 0 {
		return nil
	}
	return append(withdrawn, untagged...)
}

// hasGoneBack reports whether the manifest of a package has a lower version than v, or keeps no version at all.
func hasGoneBack(p *plan.Package, v version.Version) bool {
	return p.TagsOnly || p.Parse(p.Version).Compare(v) < 0
}
