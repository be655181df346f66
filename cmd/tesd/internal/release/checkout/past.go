package checkout

import (
	"context"

	"github.com/tesd/tesd/cmd/tesd/internal/release/adopt"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/version"
)

// pastFiles has [filesWithVersions] as other commits have them, by "COMMIT:PATH".
type pastFiles map[string][]byte

// readPast reads the [filesWithVersions] of some packages at a commit, and at its first parent.
func (c *Checkout) readPast(ctx context.Context, packages []*plan.Package, commit string) (pastFiles, error) {
	var names []string
	for _, path := range filesWithVersions(packages) {
		names = append(names, commit+":"+path, parentOf(commit)+":"+path)
	}
	return c.Repo.Blobs(ctx, names)
}

// parentOf returns git's name for the first parent of a commit.
func parentOf(commit string) string { return commit + "^" }

// filesWithVersions returns the files into which a release writes the versions of packages.
func filesWithVersions(packages []*plan.Package) []string {
	paths := []string{plan.ProposalFile}
	for _, p := range packages {
		if at := p.Declaration(); at != nil {
			paths = append(paths, at[0].File.Path)
		}
		if p.Changelog.Path != "" {
			paths = append(paths, p.Changelog.Path)
		}
	}
	return paths
}

// version returns the version in the manifest of a package at a commit, or zero if it cannot be read. If only tags have the
// version, or the manifest splits it into numbers, it returns the latest one in the changelog,
// or the proposed one if that gets no section.
func (f pastFiles) version(p *plan.Package, commit string) version.Version {
	if at := p.Declaration(); len(at) == 1 && !p.TagsOnly {
		return adopt.DeclaredIn(p, at, string(f[commit+":"+at[0].File.Path]), "")
	}
	latest, entry := p.Parse(f.changelog(p, commit).Latest()), f.proposed(p, commit)
	getsNoSection := p.Changelog.Path == "" || p.Changelog.MarkersOnly
	if getsNoSection && latest.Compare(p.Parse(entry.From)) <= 0 {
		return p.Parse(entry.To)
	}
	return latest
}

func (f pastFiles) proposed(p *plan.Package, commit string) plan.Proposed {
	proposal, _ := plan.ParseProposal(f[commit+":"+plan.ProposalFile]) // a damaged one has no entries
	return proposal[p.ID]
}

func (f pastFiles) changelog(p *plan.Package, commit string) changelog.Log {
	return changelog.ParseFile(p.Changelog.Path, f[commit+":"+p.Changelog.Path]).For(p.Changelog.Label)
}

func (f pastFiles) hasChangelog(p *plan.Package, commit string) bool {
	_, ok := f[commit+":"+p.Changelog.Path]
	return ok
}

// RaisedVersions returns the versions that a commit has raised. A package whose manifest cannot be read before that commit
// is left out, because it may only have moved.
func (c *Checkout) RaisedVersions(ctx context.Context, pr *plan.Project, commit string) (map[*plan.Package]version.Version, error) {
	files, err := c.readPast(ctx, pr.Packages, commit)
	if err != nil {
		return nil, err
	}
	raised := make(map[*plan.Package]version.Version)
	for _, p := range pr.Packages {
		before, after := files.version(p, parentOf(commit)), files.version(p, commit)
		isComparable := !before.IsZero() || p.TagsOnly // the first release creates the changelog
		if isComparable && after.Compare(before) > 0 {
			raised[p] = after
		}
	}
	return raised, nil
}
