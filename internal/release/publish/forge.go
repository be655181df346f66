package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/publish/forge"
)

// openForge returns the forge that hosts the remote, once it has accepted the token. The error can be [forge.ErrUnavailable].
func openForge(ctx context.Context, c *checkout.Checkout) (forge.Forge, error) {
	origin, err := c.Repo.Origin(ctx)
	if err != nil {
		return nil, err
	}
	f, err := forge.Open(forge.Options{
		Remote: origin.URL, RemoteName: c.Repo.RemoteName(), Repository: c.Config.Repository, Kind: c.Config.Forge,
		Getenv: c.Repo.Getenv, Logf: c.Logf,
	})
	if err != nil {
		return nil, err
	}
	if err := f.Check(ctx); err != nil {
		return nil, fmt.Errorf("checking the forge: %w", err)
	}
	return f, nil
}

// maxRefusals is after how many failed pages of one release the forge is not asked for the others.
const maxRefusals = 3

func (p *pushDelivery) wantsPages() bool {
	return p.checkout.Config.ForgeReleases != config.Off
}

// createPages creates the releases that the forge lacks for the tags of one commit. The remote must have the tags, because
// a forge would create them on its default branch.
func (p *pushDelivery) createPages(ctx context.Context, tags []checkout.TaggedVersion) (created bool, err error) {
	if p.forge == nil || !p.wantsPages() || len(tags) == 0 {
		return false, nil
	}
	messages, err := p.checkout.Repo.TagMessages(ctx, tags[0].Commit)
	if err != nil {
		return false, err
	}
	var refusals []error
	for _, group := range groupTags(tags) {
		r := forgeRelease(group, messages)
		exists, err := p.forge.HasRelease(ctx, r.Tag)
		if err == nil && !exists {
			err = p.forge.CreateRelease(ctx, r)
		}
		if err != nil {
			refusals = append(refusals, fmt.Errorf("%s is released and pushed, but the forge lacks its release; run the command again: %w", r.Tag, err))
		} else if !exists {
			created = true
			p.checkout.Logf("created the release %s on the forge", r.Tag)
		}
		if len(refusals) == maxRefusals {
			break
		}
	}
	return created, errors.Join(refusals...)
}

// groupTags returns one list of tags for each group of packages. The first tag of a list gets the page of the group, and
// is that of the member that is closest to the root.
func groupTags(tags []checkout.TaggedVersion) (groups [][]checkout.TaggedVersion) {
	sorted := slices.SortedFunc(slices.Values(tags), func(a, b checkout.TaggedVersion) int {
		return cmp.Or(len(a.Package.Dir)-len(b.Package.Dir), strings.Compare(a.Tag, b.Tag))
	})
	for _, t := range slices.CompactFunc(sorted, func(a, b checkout.TaggedVersion) bool { return a.Tag == b.Tag }) {
		peers := t.Package.Peers
		i := slices.IndexFunc(groups, func(g []checkout.TaggedVersion) bool {
			return g[0].Package.Peers == peers && !peers.Linked && g[0].Version == t.Version
		})
		if i >= 0 {
			groups[i] = append(groups[i], t)
		} else {
			groups = append(groups, []checkout.TaggedVersion{t})
		}
	}
	return groups
}

// forgeRelease describes the release of a group with the notes in its tags, which are the same for all runs.
func forgeRelease(group []checkout.TaggedVersion, messages map[string]git.TagMessage) forge.Release {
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
