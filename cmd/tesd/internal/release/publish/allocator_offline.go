package publish

import (
	"context"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// An offlineAllocator knows nothing, so a plan depends on git alone. It reserves in a temporary registry, because the
// commands of a release may call tesd to read their versions.
type offlineAllocator struct {
	noCluster
	temporary *clusterAllocator
}

func (offlineAllocator) begin(context.Context) error                                { return nil }
func (offlineAllocator) checkOwners(context.Context, *plan.Project, []string) error { return nil }
func (offlineAllocator) isOpen(context.Context, *history.Release) (bool, error)     { return false, nil }
func (offlineAllocator) hasChanged(context.Context) bool                            { return false }
func (offlineAllocator) isDurable() bool                                            { return false }
func (offlineAllocator) recordUploads(context.Context, *situation) error            { return nil }

func (offlineAllocator) addUpload(context.Context, *history.Release, *plan.Release, string) error {
	return nil
}

func (offlineAllocator) storeDetails(_ context.Context, _ *decision, _, _ []checkout.TaggedVersion) {}

// reservations refuses a shallow clone, because only a cluster could make up for the tags that it hides.
func (offlineAllocator) reservations(_ context.Context, pr *plan.Project, _ []plan.Trace) (map[uint64]history.Reservation, error) {
	if pr.Ancestry.Shallow {
		return nil, plan.ShallowError("release tags")
	}
	return nil, nil
}

// reserve fills the temporary registry, and reserves there. That registry gets the tags of all branches, so that the command
// of a hotfix learns the current version. The tags of the run's own release are left out, because it reserves those versions.
func (alloc offlineAllocator) reserve(ctx context.Context, d *decision) (*reservation, error) {
	isOfOtherRelease := func(p *plan.Package, tag plan.ReleaseTag) bool { return !d.repeats(p, tag.Version) }
	tagged := unrecordedTags(d.project.Packages, isOfOtherRelease)
	if err := alloc.temporary.createEntities(ctx, d.project.Packages, tagged, d.Releases); err != nil {
		return nil, err
	}
	if err := alloc.temporary.record(ctx, tagged, nil); err != nil {
		return nil, err
	}
	if err := alloc.temporary.begin(ctx); err != nil {
		return nil, err
	}
	return alloc.temporary.start(ctx, d, d.mayHaveUploaded())
}

func (alloc offlineAllocator) restore(d *decision) *reservation { return alloc.temporary.restore(d) }
