package publish

import (
	"context"
	"maps"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
)

// RecordTags records the release tags of all branches that the ledger lacks, and returns their versions. It creates the
// entities that are missing, and stores the details of the versions that have none.
func RecordTags(ctx context.Context, o Options, dryRun bool) ([]client.RecordedVersion, error) {
	c, err := checkout.OpenRepository(ctx, o.Options)
	if err != nil {
		return nil, err
	}
	alloc, err := newClusterAllocator(ctx, c, o)
	if err != nil {
		return nil, err
	}
	h, err := newPlanner(c, o, alloc).readHistory(ctx, nil)
	if err != nil {
		return nil, err
	}
	pr := h.Project
	if pr.Ancestry.Shallow {
		return nil, plan.ShallowError("release tags")
	}
	warnOfOtherTags(c, pr)
	all := func(*plan.Package, plan.ReleaseTag) bool { return true }
	versions := unrecordedTags(pr.Packages, all)
	if err := alloc.owners.check(ctx, pr, entitiesOf(versions)); err != nil || dryRun {
		return versions, err
	}
	defer c.Progress.Start("recording the tags")()
	if err := alloc.createEntities(ctx, pr.Packages, versions, nil); err != nil {
		return nil, err
	}
	if err := alloc.record(ctx, versions, alloc.owners.source(pr)); err != nil {
		return nil, err
	}
	return versions, alloc.storeTagDetails(ctx, pr)
}

// warnOfOtherTags names the tags that belong to no package, because a wrong tag format would otherwise go unnoticed.
func warnOfOtherTags(c *checkout.Checkout, pr *plan.Project) {
	others := maps.Clone(pr.Tags.ByName)
	for _, p := range pr.Packages {
		for _, tag := range p.Tags {
			delete(others, tag.Name)
		}
	}
	if len(others) > 0 {
		c.Logf("skipping tags that are not releases of a package: %s", phrase.List(slices.Sorted(maps.Keys(others))))
	}
}
