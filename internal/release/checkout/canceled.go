package checkout

import (
	"context"

	"github.com/tesd/tesd/internal/release/adopt"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/version"
)

// CanceledCommit returns the commit from which HEAD would be uploaded, if the remote branch has since taken that commit
// back. Otherwise it returns "". That commit is HEAD, or the release commit that an earlier run has pushed on top of HEAD.
//
// Either of two signs is enough. A later commit says that it reverts the commit, and is not reverted itself. Or the files
// at tip have gone back from a version of the commit, as after a revert by hand, whose message can say anything.
func (c *Checkout) CanceledCommit(ctx context.Context, pr *plan.Project, tip string) (string, error) {
	commit := pr.Ancestry.Head()
	if isBehind := tip != "" && tip != commit && c.Repo.Contains(ctx, tip, commit); !isBehind {
		return "", nil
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
	if remote.HasReverted(commit) {
		return commit, nil
	}
	raised, err := c.RaisedVersions(ctx, pr, tip, commit)
	for p, v := range raised {
		tag, isTagged := p.Tags.Find(v)
		if isOfOtherRelease := isTagged && tag.Commit != commit; !isOfOtherRelease {
			return commit, nil
		}
	}
	return "", err
}

// RaisedVersions returns the versions that the files have at the commit to, if they are higher than at the commit from.
// A package whose manifest cannot be read at from is left out, because it may only have moved.
func (c *Checkout) RaisedVersions(ctx context.Context, pr *plan.Project, from, to string) (map[*plan.Package]version.Version, error) {
	var names []string
	for _, p := range pr.Packages {
		if path := fileWithVersion(p); path != "" {
			names = append(names, from+":"+path, to+":"+path)
		}
	}
	files, err := c.Repo.Blobs(ctx, names)
	if err != nil {
		return nil, err
	}
	raised := make(map[*plan.Package]version.Version)
	for _, p := range pr.Packages {
		path := fileWithVersion(p)
		before, after := versionIn(p, files[from+":"+path]), versionIn(p, files[to+":"+path])
		isComparable := !before.IsZero() || p.TagsOnly // the first release creates the changelog
		if isComparable && after.Compare(before) > 0 {
			raised[p] = after
		}
	}
	return raised, nil
}

// fileWithVersion returns the path of the file into which a release writes the version of a package, or "". That is
// the changelog if only tags have the version.
func fileWithVersion(p *plan.Package) string {
	if at := p.Locations(); at != nil && !p.TagsOnly {
		return at[0].File.Path
	}
	return p.Changelog.Path
}

// versionIn returns the version in the content of [fileWithVersion] at some commit, or zero if it has none.
func versionIn(p *plan.Package, content []byte) version.Version {
	if !p.TagsOnly {
		return adopt.DeclaredIn(p, string(content), "")
	}
	v, _ := p.Versioning.Parse(changelog.Parse(p.Changelog.Path, string(content)).For(p.Changelog.Label).Latest())
	return v
}
