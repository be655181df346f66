package publish

import (
	"context"
	"errors"
	"fmt"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
)

func (l *clusterAllocator) storeDetails(ctx context.Context, d *decision, own, created []checkout.TaggedVersion) {
	err := l.describeOwn(ctx, d, own)
	if err == nil {
		err = l.describeEarlier(ctx, d.project, created)
	}
	if err != nil {
		l.checkout.Logf("the cluster lacks the details of some versions; the next run will add them: %v", err)
	}
}

func (l *clusterAllocator) describeOwn(ctx context.Context, d *decision, own []checkout.TaggedVersion) error {
	url := l.jobURL
	if d.state.isOver() { // another run has published the versions
		if d.earlier.reservation == nil { // and the cluster may not know them
			return nil
		}
		url = ""
	}
	var versions []undescribedVersion
	for _, t := range own {
		versions = append(versions, undescribedVersion{
			pkg: t.Package, version: t.Version, tag: t.Tag, commit: t.Commit,
			entry: t.Notes, hasLateNotes: t.HasLateNotes, url: url,
		})
	}
	return l.describe(ctx, d.project, versions)
}

// describeEarlier covers the current versions and those that tesd has released. The others are left to [RecordTags],
// because a long history would hold up the job.
func (l *clusterAllocator) describeEarlier(ctx context.Context, pr *plan.Project, created []checkout.TaggedVersion) error {
	wanted := func(a *plan.Allocation, isCurrent bool) bool { return isCurrent || a.HasReservation() }
	versions, err := l.findUndescribed(ctx, pr, created, wanted)
	if err != nil {
		return err
	}
	if l.owners.check(ctx, pr, entitiesOfUndescribed(versions)) != nil { // the tags are those of namesakes
		return nil
	}
	if err := l.describe(ctx, pr, versions); !errors.Is(err, client.ErrNotAllowed) { // a token may be limited to the packages that it releases
		return err
	}
	return nil
}

// describeTags stores the details of all tagged versions that have none.
func (l *clusterAllocator) describeTags(ctx context.Context, pr *plan.Project) error {
	if !l.owners.Available {
		return nil
	}
	versions, err := l.findUndescribed(ctx, pr, nil, func(*plan.Allocation, bool) bool { return true })
	if err != nil || len(versions) == 0 {
		return err
	}
	if err := l.owners.check(ctx, pr, entitiesOfUndescribed(versions)); err != nil {
		return err
	}
	if err := l.describe(ctx, pr, versions); err != nil {
		return fmt.Errorf("the tags are recorded, but some of their details are missing: %w", err)
	}
	l.checkout.Logf("stored the details of %s", phrase.List(versions))
	return nil
}

func entitiesOfUndescribed(versions []undescribedVersion) (ids []string) {
	for _, v := range versions {
		ids = append(ids, v.pkg.ID)
	}
	return ids
}
