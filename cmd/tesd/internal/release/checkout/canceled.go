package checkout

import (
	"context"
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// CanceledCommit returns the commit from which HEAD would be uploaded, if the remote branch has since reverted that commit.
// Otherwise it returns "". That commit is HEAD, or the release commit that an earlier run has pushed on top of HEAD.
func (c *Checkout) CanceledCommit(ctx context.Context, pr *plan.Project, tip string) (string, error) {
	commit := pr.Ancestry.Head()
	if tip == "" || tip == commit {
		return "", nil
	}
	if isBehind, err := c.Repo.Contains(ctx, tip, commit); err != nil || !isBehind {
		return "", err
	}
	var remote plan.Ancestry
	if err := c.addCommits(ctx, &remote, tip); err != nil {
		return "", err
	}
	for _, t := range remote.Traces {
		if t.Source == pr.Ancestry.Head() {
			commit = t.Commit
		}
	}
	if isCanceled, err := c.IsCanceled(ctx, pr, &remote, commit); err != nil || !isCanceled {
		return "", err
	}
	return commit, nil
}

// IsCanceled reports whether a later commit of a branch has reverted the commit of a release, and is not reverted itself.
//
// A revert by hand can have any message, so a commit also counts if it takes one of the versions out of the files. The
// tip of the branch alone does not tell: after a revert of 2.0.0, somebody may have raised the version again, for other code.
func (c *Checkout) IsCanceled(ctx context.Context, pr *plan.Project, branch *plan.Ancestry, release string) (bool, error) {
	if branch.HasReverted(release) {
		return true, nil
	}
	files, err := c.readPast(ctx, pr.Packages, release)
	if err != nil {
		return false, err
	}
	versions := make(map[*plan.Package]version.Version)
	for _, p := range pr.Packages {
		v := files.version(p, release)
		tag, isTagged := p.Tags.Find(v)
		if isOfOtherRelease := isTagged && tag.Commit != release; !v.IsZero() && !isOfOtherRelease {
			versions[p] = v
		}
	}
	packages := slices.Collect(maps.Keys(versions))
	changes, err := c.Repo.CommitsThatChange(ctx, release, branch.Head(), filesWithVersions(packages))
	if err != nil {
		return false, err
	}
	for _, later := range slices.DeleteFunc(changes, branch.HasReverted) {
		laterFiles, err := c.readPast(ctx, packages, later)
		if err != nil {
			return false, err
		}
		maps.Copy(laterFiles, files)
		for p, v := range versions {
			if laterFiles.hasLost(p, v, release, later) && !laterFiles.hasLost(p, v, release, parentOf(later)) {
				return true, nil
			}
		}
	}
	return false, nil
}

// hasLost reports whether the files at a later commit lack the version v, which the package has at the commit of a release.
//
// The manifest decides if the release has raised it, and it can still be read. Otherwise the section in the changelog
// does, as for a Go module, or for a first release whose version the manifest already had. A missing changelog may only have
// moved, so it counts only if the release has created it. Without a section, the
// proposal decides.
//
// A lower manifest says nothing if the package has no part in the release, as when a new package goes from 1.0.0 to 0.1.0.
func (f pastFiles) hasLost(p *plan.Package, v version.Version, release, later string) bool {
	hasSection := func(commit string) bool { return f.changelog(p, commit).Has(v.String()) }
	wasAdded := hasSection(release) && (p.TagsOnly || !hasSection(parentOf(release)))
	if declared := f.version(p, later); !p.TagsOnly && !declared.IsZero() {
		wasRaised := f.version(p, parentOf(release)).Compare(v) != 0
		if isLower := declared.Compare(v) < 0; isLower || wasRaised {
			wasPending := p.Tags != nil && !p.Excluded // an earlier commit may have raised it
			return isLower && (wasRaised || wasAdded || wasPending)
		}
	}
	if !hasSection(release) {
		isProposed := func(commit string) bool { return p.Parse(f.proposed(p, commit).To).Compare(v) >= 0 }
		mayBeDropped := p.WasReleased(v.String()) // by the next pull request
		return isProposed(release) && !isProposed(later) && !mayBeDropped
	}
	mayHaveMoved := !f.hasChangelog(p, later) && f.hasChangelog(p, parentOf(release))
	return wasAdded && !hasSection(later) && !mayHaveMoved
}
