package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/details"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
)

// storeDetails stores the details of the run's own versions, and then those that earlier versions lack. created has the
// tags that this run has made. The versions are released by now, so a failure is only a warning.
func (alloc *clusterAllocator) storeDetails(ctx context.Context, d *decision, own, created []checkout.TaggedVersion) {
	err := alloc.storeOwnDetails(ctx, d, own)
	if err == nil {
		err = alloc.storeEarlierDetails(ctx, d.project, created)
	}
	if err != nil {
		alloc.checkout.Warnf("the cluster lacks the details of some versions; the next run will add them: %v", err)
	}
}

// storeOwnDetails stores the details of the run's own versions. They name this CI job only if it has published them.
func (alloc *clusterAllocator) storeOwnDetails(ctx context.Context, d *decision, own []checkout.TaggedVersion) error {
	url := alloc.jobURL
	if d.state.IsOver() { // another run has published the versions
		if d.earlier.IsOnlyInGit() { // the cluster may not have these versions
			return nil
		}
		url = ""
	}
	versions := mapSlice(own, func(t checkout.TaggedVersion) details.Version { return details.Version{TaggedVersion: t, JobURL: url} })
	return details.Store(ctx, alloc.client, alloc.checkout, d.project, versions)
}

// storeEarlierDetails stores the details that earlier versions lack, as when a job has died before that step. It takes
// only current versions and those of tesd. Other old tags would hold up the job, and are left to [RecordTags].
func (alloc *clusterAllocator) storeEarlierDetails(ctx context.Context, pr *plan.Project, created []checkout.TaggedVersion) error {
	wanted := func(a *plan.Allocation, isCurrent bool) bool { return isCurrent || a.HasReservation() }
	versions, err := alloc.findMissingDetails(ctx, pr, created, wanted)
	if err != nil {
		return err
	}
	err = alloc.owners.check(ctx, pr, packageIDsOf(versions))
	if _, ok := errors.AsType[*plan.ConflictError](err); ok {
		return nil // another repository owns packages with these ids, so this one's tags do not describe their versions
	} else if err != nil {
		return err
	}
	err = details.Store(ctx, alloc.client, alloc.checkout, pr, versions)
	if errors.Is(err, client.ErrNotAllowed) { // a token may be limited to the packages that it releases
		return nil
	}
	return err
}

// storeTagDetails stores the details of all tagged versions that have none.
func (alloc *clusterAllocator) storeTagDetails(ctx context.Context, pr *plan.Project) error {
	versions, err := alloc.findMissingDetails(ctx, pr, nil, func(*plan.Allocation, bool) bool { return true })
	if err != nil || len(versions) == 0 {
		return err
	}
	if err := alloc.owners.check(ctx, pr, packageIDsOf(versions)); err != nil {
		return err
	}
	if err := details.Store(ctx, alloc.client, alloc.checkout, pr, versions); err != nil {
		return fmt.Errorf("the tags are recorded, but some of their details are missing: %w", err)
	}
	alloc.checkout.Logf(`"tesd show" now has the commits and the notes of %s`, phrase.List(versions))
	return nil
}

// findMissingDetails returns the wanted versions that lack details. It rereads the registry, which is newer than pr.
func (alloc *clusterAllocator) findMissingDetails(ctx context.Context, pr *plan.Project, created []checkout.TaggedVersion, wanted details.Filter) (_ []details.Version, err error) {
	now := &plan.Facts{Workspace: pr.Workspace}
	if now.Entities, err = alloc.Entities(ctx); err != nil {
		return nil, err
	}
	if now.Histories, err = alloc.Histories(ctx, now); err != nil {
		return nil, err
	}
	return details.Missing(pr, now, created, wanted), nil
}

func packageIDsOf(versions []details.Version) []string {
	return mapSlice(versions, func(v details.Version) string { return v.Package.ID })
}

// runURL returns the address of the CI run that the environment belongs to, or "".
func runURL(getenv func(string) string) string {
	run := getenv("GITHUB_RUN_ID")
	if getenv("GITEA_ACTIONS") == "true" { // Gitea sets the variables of GitHub, but its addresses have the run's number
		run = cmp.Or(getenv("GITHUB_RUN_NUMBER"), run)
	}
	if parts := []string{getenv("GITHUB_SERVER_URL"), getenv("GITHUB_REPOSITORY"), "actions/runs", run}; !slices.Contains(parts, "") {
		return strings.Join(parts, "/")
	}
	return cmp.Or(getenv("CI_JOB_URL"), getenv("CI_PIPELINE_URL"), getenv("CIRCLE_BUILD_URL"), getenv("BUILDKITE_BUILD_URL"), getenv("BUILD_URL"))
}
