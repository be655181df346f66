package publish

import (
	"context"
	"errors"
	"fmt"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/plan"
)

// storeDetails stores the details of this release, and those that earlier ones lack. The versions are released by now,
// so a failure is only a warning.
func (p *publisher) storeDetails(ctx context.Context) error {
	if !p.owners.Available || p.checkout.Offline {
		return nil
	}
	err := p.describeOwn(ctx)
	if err == nil {
		err = p.describeEarlier(ctx)
	}
	if err != nil {
		p.checkout.Logf("the cluster lacks the details of some versions; the next run will add them: %v", err)
	}
	return nil
}

// catchUpDetails takes the place of storeDetails in a run that has nothing to release, and so does not get that far.
func (p *publisher) catchUpDetails(ctx context.Context) error {
	if len(p.Releases) > 0 {
		return nil
	}
	return p.storeDetails(ctx)
}

func (p *publisher) describeOwn(ctx context.Context) error {
	url := runURL(p.checkout.Environ)
	if p.onlyRestores() { // another run has published the versions
		url = ""
	}
	var own []undescribedVersion
	for _, r := range p.Releases {
		own = append(own, undescribedVersion{
			pkg: r.Base.Package, version: r.NewVersion, tag: r.Tag(), commit: p.releaseCommit,
			entry: r.Entry, hasLateNotes: p.keepsLateNotes(), url: url,
		})
	}
	return p.checkout.describe(ctx, p.project, own)
}

// describeEarlier covers the current versions and those that tesd has released. The others are left to [RecordTags],
// because a long history would hold up the job.
func (p *publisher) describeEarlier(ctx context.Context) error {
	wanted := func(a *plan.Allocation, isCurrent bool) bool { return isCurrent || a.HasReservation() }
	versions, err := p.checkout.findUndescribed(ctx, p.project, p.tagged, wanted)
	if err != nil {
		return err
	}
	if p.owners.check(ctx, p.project, entitiesOfUndescribed(versions)) != nil { // the tags are those of namesakes
		return nil
	}
	if err := p.checkout.describe(ctx, p.project, versions); !errors.Is(err, client.ErrNotAllowed) { // a token may be limited to the packages that it releases
		return err
	}
	return nil
}

// describeTags stores the details of all tagged versions that have none.
func (c *checkout) describeTags(ctx context.Context, pr *plan.Project, owners *owners) error {
	if !owners.Available {
		return nil
	}
	versions, err := c.findUndescribed(ctx, pr, nil, func(*plan.Allocation, bool) bool { return true })
	if err != nil || len(versions) == 0 {
		return err
	}
	if err := owners.check(ctx, pr, entitiesOfUndescribed(versions)); err != nil {
		return err
	}
	if err := c.describe(ctx, pr, versions); err != nil {
		return fmt.Errorf("the tags are recorded, but some of their details are missing: %w", err)
	}
	c.Logf("stored the details of %s", phrase.List(versions))
	return nil
}

func entitiesOfUndescribed(versions []undescribedVersion) (ids []string) {
	for _, v := range versions {
		ids = append(ids, v.pkg.ID)
	}
	return ids
}
