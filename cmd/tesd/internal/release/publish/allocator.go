package publish

import (
	"context"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// An allocator decides who gets a version, and remembers what git cannot. It is a [clusterAllocator] or an
// [offlineAllocator].
type allocator interface {
	clusterReader

	// begin starts an attempt. A reservation is refused if a release of its packages has changed since.
	begin(ctx context.Context) error

	// checkOwners returns an error if one of the packages belongs to another repository.
	checkOwners(ctx context.Context, pr *plan.Project, ids []string) error

	// isOpen asks whether a release that was running still is.
	isOpen(ctx context.Context, r *history.Release) (bool, error)

	// hasChanged reports whether the registry has changed since begin.
	hasChanged(ctx context.Context) bool

	// isDurable reports whether a later run will find the reservation of this one.
	isDurable() bool

	// recordUploads records as released the versions that earlier releases have uploaded before they failed.
	recordUploads(ctx context.Context, s *situation) error

	// addUpload notes that a command has uploaded a package of a release that was committed without that upload.
	addUpload(ctx context.Context, r *history.Release, uploaded *plan.Release, command string) error

	// reserve returns the reservation for a new or continued release. restore returns one for a release that is over.
	reserve(ctx context.Context, d *decision) (*reservation, error)
	restore(d *decision) *reservation

	// storeDetails sends the commit, tag, notes and requirements of released versions to the cluster.
	storeDetails(ctx context.Context, d *decision, own, created []checkout.TaggedVersion)
}

// openAllocator chooses the allocator of a run.
func openAllocator(ctx context.Context, c *checkout.Checkout, o Options) (allocator, error) {
	alloc, err := newClusterAllocator(ctx, c, o)
	switch {
	case err != nil:
		return nil, err
	case o.Offline:
		alloc.isTemporary = true
		return offlineAllocator{temporary: alloc}, nil
	}
	return alloc, nil
}
