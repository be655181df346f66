package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/forge"
)

// openForge returns the forge that hosts origin, once it has accepted the token. The error can be [forge.ErrUnavailable].
func (c *checkout) openForge(ctx context.Context) (forge.Forge, error) {
	origin, err := c.repo.Origin(ctx)
	if err != nil {
		return nil, err
	}
	f, err := forge.Open(forge.Options{Remote: origin.URL, Repository: c.config.Repository, Kind: c.config.Forge, Getenv: c.repo.Getenv, Logf: c.Logf})
	if err != nil {
		return nil, err
	}
	if err := f.Check(ctx); err != nil {
		return nil, fmt.Errorf("checking the forge: %w", err)
	}
	return f, nil
}

func (c *checkout) wantsForgeReleases() bool {
	return c.Push && (c.config.ForgeReleases == nil || *c.config.ForgeReleases)
}

// checkForge finds the forge for the releases. A repository that has none can still be pushed.
func (p *publisher) checkForge(ctx context.Context) (err error) {
	c := p.checkout
	if p.forge != nil || !c.wantsForgeReleases() {
		return nil
	}
	if p.forge, err = c.openForge(ctx); errors.Is(err, forge.ErrUnavailable) {
		c.Logf("creating no releases on a forge, because %v", err)
		return nil
	}
	return err
}

// catchUpOnForge creates the missing releases of the commit that was tagged last, and of the tags that catchUp has pushed.
// Each run does that before it reserves, so no earlier release can be missing.
func (p *publisher) catchUpOnForge(ctx context.Context) error {
	var commits []string
	if last := lastTaggedCommit(p.project); last != nil {
		commits = append(commits, last.ID)
	}
	for _, t := range p.tagged {
		commits = append(commits, t.Commit)
	}
	for i, commit := range commits {
		if slices.Index(commits, commit) < i {
			continue
		}
		if err := p.createForgeReleases(ctx, commit); err != nil {
			return fmt.Errorf("creating the releases of commit %.7s on the forge: %w", commit, err)
		}
	}
	return nil
}

// releaseOnForge creates the releases of the release commit.
func (p *publisher) releaseOnForge(ctx context.Context) error {
	if err := p.createForgeReleases(ctx, p.releaseCommit); err != nil {
		return fmt.Errorf("the versions are released and pushed, but the forge lacks their releases; run the command again: %w", err)
	}
	return nil
}

// lastTaggedCommit returns the latest commit of HEAD that has a release tag, or nil.
func lastTaggedCommit(pr *plan.Project) (last *plan.Commit) {
	for _, pkg := range pr.Packages {
		for _, tag := range pkg.Tags {
			if commit := pr.History.Get(tag.Commit); commit != nil && (last == nil || commit.Follows(last)) {
				last = commit
			}
		}
	}
	return last
}

func (p *publisher) createForgeReleases(ctx context.Context, commit string) error {
	if p.forge == nil || !p.checkout.wantsForgeReleases() {
		return nil
	}
	messages, err := p.checkout.repo.TagMessages(ctx, commit)
	if err != nil {
		return err
	}
	for _, group := range p.pushedGroups(commit, messages) {
		r := forgeRelease(group, messages)
		if exists, err := p.forge.HasRelease(ctx, r.Tag); err != nil {
			return err
		} else if exists {
			continue
		}
		if err := p.forge.CreateRelease(ctx, r); err != nil {
			return err
		}
		p.checkout.Logf("created the release %s on the forge", r.Tag)
	}
	return nil
}

// pushedGroups returns the versions that tesd has tagged at a commit, with one list for each group of packages. It leaves
// out the tags that the remote lacks, because a forge would create them on its default branch.
func (p *publisher) pushedGroups(commit string, messages map[string]git.TagMessage) (groups [][]taggedRelease) {
	all := slices.Concat(p.tagged, p.ownTags(commit, messages))
	all = slices.DeleteFunc(all, func(t taggedRelease) bool { return t.Commit != commit || p.remote.Tags[t.Tag] != commit })
	// The release of a group belongs to the tag of the member that is closest to the root.
	slices.SortFunc(all, func(a, b taggedRelease) int {
		return cmp.Or(len(a.Package.Dir)-len(b.Package.Dir), strings.Compare(a.Tag, b.Tag))
	})
	for _, t := range slices.CompactFunc(all, func(a, b taggedRelease) bool { return a.Tag == b.Tag }) {
		peers := p.project.Package(t.Package.ID).Peers
		i := slices.IndexFunc(groups, func(g []taggedRelease) bool {
			return p.project.Package(g[0].Package.ID).Peers == peers && !peers.Linked && g[0].Version == t.Version
		})
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], t)
	}
	return groups
}

// forgeRelease describes the release of a group with the notes in its tags, which are the same for all runs.
func forgeRelease(group []taggedRelease, messages map[string]git.TagMessage) forge.Release {
	first := group[0]
	v := first.Package.Parse(first.Version)
	r := forge.Release{
		Tag: first.Tag, Title: first.Tag, Notes: messages[first.Tag].Body,
		Prerelease: v.IsPrerelease(), Backport: v.Compare(first.Package.HighestFinal()) < 0,
	}
	if len(group) == 1 {
		return r
	}
	var sections []string
	for _, t := range group {
		sections = append(sections, strings.TrimSpace(fmt.Sprintf("## `%s`\n\n%s", t.Tag, messages[t.Tag].Body)))
	}
	r.Notes = strings.Join(sections, "\n\n")
	return r
}
