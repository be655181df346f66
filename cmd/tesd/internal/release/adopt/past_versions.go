package adopt

import (
	"context"
	"slices"
	"strings"

	"deps.dev/util/pypi"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// precedents is the number of releases that establish a convention. One can be a coincidence.
const precedents = 2

// sampledTags is how many of the latest tags of a series serve as evidence. One of them may be on the wrong commit.
const sampledTags = precedents + 1

// versionFile returns the git name of the file that has the version of p, at a commit.
func versionFile(p *plan.Package, commit string) string {
	if at := p.Locations(); at != nil {
		return commit + ":" + at[0].File.Path
	}
	return commit + ":" + p.Manifest
}

// DeclaredIn returns the version of p in an old copy of its version file, or in the lines of a diff
// that start with mark. It looks for the first line that starts like today's line of at[0], which
// works for every format. If that line is `version = "1.2.0"` and mark is "-", `-version = "1.1.0"`
// gives 1.1.0.
func DeclaredIn(p *plan.Package, at []manifest.Span, text, mark string) (v version.Version) {
	if at == nil {
		return v
	}
	before, after := at[0].File.Text[:at[0].Start], at[0].File.Text[at[0].End:]+"\n"
	if _, rest, ok := strings.Cut("\n"+text, "\n"+mark+before[strings.LastIndex(before, "\n")+1:]); ok {
		rest, _, _ = strings.Cut(rest, after[:1])
		v, _ = p.ParseDeclared(p.Versioning, strings.TrimSpace(rest))
	}
	return v
}

// declared returns the version of p in the checkout.
func declared(p *plan.Package) version.Version { return p.Parse(p.Version) }

// isTagged reports whether the version of p in the checkout has a tag.
func isTagged(p *plan.Package) bool { return p.Tags.Has(declared(p)) }

// pastFiles holds version files by their git names.
type pastFiles map[string][]byte

// readPast reads the version file of each package at the given tags, with at most one git process.
func (in *inference) readPast(ctx context.Context, packages []*plan.Package, tags func(*plan.Package) []plan.ReleaseTag) (pastFiles, error) {
	var names []string
	for _, p := range packages {
		for _, tag := range tags(p) {
			names = append(names, versionFile(p, tag.Commit))
		}
	}
	slices.Sort(names)
	return in.repo.Blobs(ctx, slices.Compact(names))
}

// readPastAt is like [inference.readPast], with the same tags for all packages.
func (in *inference) readPastAt(ctx context.Context, packages []*plan.Package, tags ...plan.ReleaseTag) (pastFiles, error) {
	return in.readPast(ctx, packages, func(*plan.Package) []plan.ReleaseTag { return tags })
}

// version returns the version that p had at a commit, if any.
func (files pastFiles) version(p *plan.Package, commit string) version.Version {
	return DeclaredIn(p, p.Locations(), string(files[versionFile(p, commit)]), "")
}

// existed returns at how many of the tags p existed.
func (files pastFiles) existed(p *plan.Package, tags ...plan.ReleaseTag) int {
	return len(filter(tags, func(tag plan.ReleaseTag) bool { return files[versionFile(p, tag.Commit)] != nil }))
}

// matched returns at how many of the tags p had the version of the tag.
func (files pastFiles) matched(p *plan.Package, tags ...plan.ReleaseTag) int {
	return len(filter(tags, func(tag plan.ReleaseTag) bool {
		had, want := files.version(p, tag.Commit), tag.Version.String()
		return had.Compare(version.Adopt(p.Versioning, want)) == 0 || canonical(had.String()) == canonical(want)
	}))
}

// canonical returns one spelling for the same version in SemVer and PEP 440, such as 1.0.0-alpha.1 and 1.0.0a1.
func canonical(text string) string {
	if strings.Trim(text, "0123456789.") == "" {
		return text
	}
	return pypi.CanonVersion(text)
}

// isPatch reports whether the last number of a version is above zero.
func isPatch(v version.Version) bool { return v.Part(2) > 0 }

// outsideTags returns one tag for each version of p in which tesd had no part, lowest first.
func outsideTags(pr *plan.Project, p *plan.Package) plan.ReleaseTags {
	tags := filter(p.Tags, func(t plan.ReleaseTag) bool { return pr.ReleasedOutsideTesd(p, t.Version) })
	return slices.CompactFunc(tags, func(a, b plan.ReleaseTag) bool { return a.Version.Compare(b.Version) == 0 })
}

// findOutsideReleases tells the commits that were released without tesd from those that tesd has tagged.
func (in *inference) findOutsideReleases(context.Context) error {
	byCommit := make(map[string]plan.ReleaseTag)
	for _, tag := range in.plainTags { // these count even if they belong to no package
		byCommit[tag.Commit] = tag
	}
	in.ownReleases = make(map[string]bool)
	for _, p := range in.Packages {
		for _, tag := range p.Tags {
			if in.ReleasedOutsideTesd(p, tag.Version) {
				byCommit[tag.Commit] = tag
			} else {
				in.ownReleases[tag.Commit] = true
			}
		}
	}
	for _, commit := range in.Ancestry.Commits {
		if tag, ok := byCommit[commit.ID]; ok && !in.ownReleases[commit.ID] {
			in.outside = append(in.outside, tag)
		}
	}
	return nil
}

// releasedWithout reports whether tesd released a commit, but not the version of p. In that case, the tags on this commit
// belong to other packages.
func (in *inference) releasedWithout(p *plan.Package, commit string) bool {
	return in.ownReleases[commit] && in.ReleasedOutsideTesd(p, declared(p))
}
