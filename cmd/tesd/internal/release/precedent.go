package release

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/version"
)

// precedents is the number of releases that establish a convention. One can be a coincidence.
const precedents = 2

// followPrecedent infers from the releases that were made without tesd what the tags of a package do not say.
func (c *checkout) followPrecedent(ctx context.Context) error {
	var releases []versionTag
	releases, c.ownReleases = c.splitReleases()
	raised := make(map[*pkg]*pastRelease)
	err := cmp.Or(c.adoptPlainTags(ctx), c.findUntagged(ctx, releases, raised), c.findLapsed(ctx, releases, raised))
	if err := cmp.Or(err, c.findShipped(ctx, raised), c.findForgotten(ctx, raised), c.findSideReleases(ctx, releases)); err != nil {
		return err
	}
	c.shareTags()
	return c.ignoreScaffolding(ctx, releases)
}

// versionFile returns the git name of the file that has the version of p, at a commit.
func (p *pkg) versionFile(commit string) string {
	if at := p.Locations(); at != nil {
		return commit + ":" + at[0].File.Path
	}
	return commit + ":" + p.Manifest
}

// declared returns the version of p in an old copy of its version file, or in the lines of a diff that start with mark.
// It looks for the first line that is like today's, which works for every format.
func (p *pkg) declared(text, mark string) (v version.Version) {
	at := p.Locations()
	if at == nil {
		return v
	}
	before, after := at[0].File.Text[:at[0].Start], at[0].File.Text[at[0].End:]+"\n"
	if _, rest, ok := strings.Cut("\n"+text, "\n"+mark+before[strings.LastIndex(before, "\n")+1:]); ok {
		rest, _, _ = strings.Cut(rest, after[:1])
		v, _ = p.scheme.Parse(strings.TrimSpace(rest))
	}
	return v
}

// pastFiles holds version files by their git names.
type pastFiles map[string][]byte

// readPast reads the version file of each package at the given tags, with at most one git process.
func (c *checkout) readPast(ctx context.Context, packages []*pkg, tags func(*pkg) []versionTag) (pastFiles, error) {
	var names []string
	for _, p := range packages {
		for _, tag := range tags(p) {
			names = append(names, p.versionFile(tag.Commit))
		}
	}
	slices.Sort(names)
	return c.repo.Blobs(ctx, slices.Compact(names))
}

// version returns the version that p had at a commit, if any.
func (files pastFiles) version(p *pkg, commit string) version.Version {
	return p.declared(string(files[p.versionFile(commit)]), "")
}

// count returns at how many of the tags p existed, and at how many it had the version of the tag.
func (files pastFiles) count(p *pkg, tags []versionTag) (existed, matched int) {
	for _, tag := range tags {
		if _, ok := files[p.versionFile(tag.Commit)]; ok {
			existed++
		}
		if v, want := files.version(p, tag.Commit), tag.version.String(); v.Compare(version.Adopt(p.scheme, want)) == 0 || canonical(v.String()) == canonical(want) {
			matched++
		}
	}
	return existed, matched
}

// splitReleases returns a tag for each commit that was released without tesd, newest first, and the other tagged commits.
func (c *checkout) splitReleases() (latest []versionTag, own map[string]bool) {
	byCommit, own := make(map[string]versionTag), make(map[string]bool)
	for _, tag := range c.plainTags { // also those that belong to no package
		byCommit[tag.Commit] = tag
	}
	for _, p := range c.packages {
		for _, tag := range p.tags {
			if c.isForeign(p, tag.version) {
				byCommit[tag.Commit] = tag
			} else {
				own[tag.Commit] = true
			}
		}
	}
	for _, commit := range c.history.commits {
		if tag, ok := byCommit[commit.id]; ok && !own[commit.id] {
			latest = append(latest, tag)
		}
	}
	return latest, own
}

// releasedWithout reports whether tesd released a commit, but not the version of p. Then no tag there stands for p.
func (c *checkout) releasedWithout(p *pkg, commit string) bool {
	return c.ownReleases[commit] && c.isForeign(p, p.Parse(p.Version))
}

// isForeign reports whether tesd had no part in a version.
func (c *checkout) isForeign(p *pkg, v version.Version) bool {
	return !p.ledger[v.Key()].reserved() && c.written(p, v) == nil
}
