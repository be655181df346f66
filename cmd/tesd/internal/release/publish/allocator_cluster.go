package publish

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

// A clusterAllocator is the [allocator] for a cluster that keeps the state of a release.
type clusterAllocator struct {
	*registry
	checkout *checkout.Checkout
	owners   *owners // as of begin
	lease    time.Duration
	now      time.Time
	jobURL   string // of the CI job; empty if unknown

	isTemporary bool // the registry is that of an [offlineAllocator]
}

func newClusterAllocator(ctx context.Context, c *checkout.Checkout, o Options) (*clusterAllocator, error) {
	owners, err := newOwners(ctx, c, o.TakeOver)
	if err != nil {
		return nil, err
	}
	alloc := &clusterAllocator{registry: &registry{o.Client}, checkout: c, owners: owners, lease: o.Lease, now: o.Now, jobURL: runURL(c.Repo.Getenv)}
	return alloc, alloc.begin(ctx)
}

// begin reads the owners, and with them the revision of the registry. A reservation names that revision, and is refused
// if a release of its packages has changed since. So begin must come before the reads for the plan.
//
// A failure keeps the earlier owners, because the job may still propose the next release.
func (alloc *clusterAllocator) begin(ctx context.Context) error {
	resp, err := alloc.client.Owners(ctx)
	if err != nil {
		return err
	}
	alloc.owners.OwnersResponse = resp
	return nil
}

func (alloc *clusterAllocator) checkOwners(ctx context.Context, pr *plan.Project, ids []string) error {
	return alloc.owners.check(ctx, pr, ids)
}

func (alloc *clusterAllocator) isOpen(ctx context.Context, r *history.Release) (bool, error) {
	now, err := alloc.client.Reservation(ctx, r.Number())
	return err == nil && now.State == history.ReservationOpen, err
}

func (alloc *clusterAllocator) hasChanged(ctx context.Context) bool {
	now, err := alloc.client.Owners(ctx)
	return err == nil && now.Revision != alloc.owners.Revision
}

func (alloc *clusterAllocator) isDurable() bool { return true }

// reserve joins the reservation of the release that the run repeats, or else makes a new one.
func (alloc *clusterAllocator) reserve(ctx context.Context, d *decision) (*reservation, error) {
	if d.earlier.IsReserved() {
		return alloc.join(ctx, d)
	}
	isRerun, err := alloc.prepareStart(ctx, d)
	if err != nil {
		return nil, err
	}
	return alloc.start(ctx, d, isRerun)
}

// prepareStart registers the packages for a new reservation. It reports whether an earlier run has had the same source
// and command, so that the command gets TESD_RERUN.
func (alloc *clusterAllocator) prepareStart(ctx context.Context, d *decision) (isRerun bool, err error) {
	if err := alloc.register(ctx, d); err != nil || d.mayHaveUploaded() {
		return true, err
	}
	// The history lacks a run whose versions were freed, but the cluster still lists its reservation.
	// The same source and command give the same packages, so one of them finds the reservation.
	abandoned := client.ReservationOptions{EntityID: d.Releases[0].EntityID, State: plan.Abandoned}
	for r, err := range alloc.client.Reservations(ctx, abandoned) {
		if err != nil {
			return false, err
		}
		command := r.Reason // of a legacy reservation
		if r.Release != nil {
			command = r.Release.Arguments
		}
		if r.Ref == d.source() && command == string(d.arguments.Command) {
			return true, nil
		}
	}
	return false, nil
}

// start makes a new reservation. A release that only git shows gets one too when a run continues it.
func (alloc *clusterAllocator) start(ctx context.Context, d *decision, isRerun bool) (*reservation, error) {
	source := alloc.owners.source(d.project)
	if source == nil {
		return nil, errors.New("the branch has no commit to release")
	}
	source.Commit = d.source() // HEAD may already be the release commit
	claim := client.Claim{
		Source: *source, Arguments: string(d.arguments.Command), Basis: alloc.owners.Revision,
		LeaseMillis: uint64(alloc.lease.Milliseconds()), URL: alloc.jobURL,
	}
	run, err := alloc.client.StartRun(ctx, d.bump(), claim)
	if err != nil {
		return nil, err
	}
	r := alloc.hold(d, run)
	r.response.Replayed = isRerun
	return r, nil
}

// join takes a lease in the reservation of an earlier run.
func (alloc *clusterAllocator) join(ctx context.Context, d *decision) (*reservation, error) {
	run, err := alloc.client.JoinRun(ctx, d.earlier.Reservation, client.JoinRequest{LeaseMillis: uint64(alloc.lease.Milliseconds()), URL: alloc.jobURL})
	if err != nil {
		return nil, err
	}
	return alloc.hold(d, run), nil
}

// hold tells the user of a reservation in which the run has got a lease, and returns it as the steps need it.
func (alloc *clusterAllocator) hold(d *decision, run *client.Run) *reservation {
	response := run.Reserved
	switch {
	case alloc.isTemporary: // the number of the reservation would mean nothing to the user
		alloc.checkout.Logf("releasing %s", phrase.List(d.Releases))
	case response.Replayed:
		alloc.checkout.Logf("continuing reservation %d, which has %s", response.Reservation, phrase.List(d.Releases))
	default:
		alloc.checkout.Logf("reservation %d has %s", response.Reservation, phrase.List(d.Releases))
	}
	response.Reserved = changesOf(d.Plan) // commands get the plan's order and old versions, not the cluster's
	if d.earlier.IsOnlyInGit() {          // changelogs have the date, so the same files need that of the earlier run
		response.Timestamp = d.earlier.Time.UnixMilli()
	}
	return &reservation{registry: alloc.registry, logf: alloc.checkout.Logf, response: response, lease: run, hasClaim: true}
}

// restore returns a stand-in reservation for a release whose uploads are over. It counts as committed, so that the
// steps skip the build and the uploads. With the earlier number and date, the run recreates the same commit and tags.
func (alloc *clusterAllocator) restore(d *decision) *reservation {
	earlier := d.earlier
	outcome := "is already released"
	if d.state == history.StateSuperseded {
		outcome = "was superseded after some of its uploads"
	}
	alloc.checkout.Logf("%s %s; restoring its commit and tags without running the command", earlier, outcome)
	r := &reservation{registry: alloc.registry, logf: alloc.checkout.Logf}
	r.response = client.ReserveResponse{
		Reservation: earlier.Number(), Timestamp: cmp.Or(earlier.Time, alloc.now).UnixMilli(),
		Reserved: changesOf(d.Plan), Replayed: true,
	}
	if earlier.IsReserved() {
		r.response.TransactionID = earlier.Reservation.TransactionID
		wasFinishedOffline := d.state == history.StateRestoring && earlier.Reservation.State != history.ReservationCommitted
		r.hasClaim = earlier.HasClaim() && !wasFinishedOffline // the cluster does not know the uploads of an offline run
	}
	r.committedByOther.Store(true)
	return r
}

// lostRace reports whether the cluster has refused a request because of a change that the plan did not know.
func lostRace(err error) bool {
	codes := []client.Code{
		client.CodeVersionTaken, client.CodeBranchBusy, client.CodePlanOutdated, client.CodeOtherRepository,
		client.CodeReservationEnded, client.CodeReverted,
	}
	return slices.ContainsFunc(codes, func(code client.Code) bool { return wire.HasCode(err, code) })
}

// bump returns the request that reserves the plan. If the run continues a release that only git shows, a person may have
// recorded some of its versions. The cluster would refuse to reserve those, so they are left out.
func (d *decision) bump() client.BumpRequest {
	var targets []client.Target
	byID := func(a, b *plan.Release) int { return strings.Compare(a.EntityID, b.EntityID) }
	for _, r := range slices.SortedFunc(slices.Values(d.Releases), byID) {
		if !r.Base.History.Get(r.New).IsRecorded() {
			targets = append(targets, client.Target{EntityID: r.EntityID, Version: r.NewVersion, From: startOf(r).String()})
		}
	}
	return client.BumpRequest{Targets: &targets, Cascade: new(false), Ref: d.source()}
}

// changesOf returns the releases as the user's command gets them: dependencies first, and with the old versions of this
// branch, which can differ from the current ones in the cluster.
func changesOf(p *plan.Plan) (changes []client.Change) {
	for _, r := range p.Releases {
		changes = append(changes, client.Change{EntityID: r.EntityID, DisplayName: r.EntityID, OldVersion: &r.OldVersion, NewVersion: &r.NewVersion, Cause: r.Cause})
	}
	return changes
}

// recordUploads records as released what failed releases have uploaded, because the index has those versions.
func (alloc *clusterAllocator) recordUploads(ctx context.Context, s *situation) error {
	versions := s.unrecordedUploads()
	if len(versions) == 0 {
		return nil
	}
	if err := alloc.record(ctx, versions, alloc.owners.source(s.project)); err != nil {
		return err
	}
	alloc.checkout.Logf("recorded %s, which an unfinished release has uploaded", listVersions(versions))
	return nil
}

// addUpload reports a late upload, so that no later run repeats it. The cluster keeps uploads only for a claim.
func (alloc *clusterAllocator) addUpload(ctx context.Context, r *history.Release, uploaded *plan.Release, command string) error {
	if !r.HasClaim() {
		return nil
	}
	digest := commandDigest(r.Reservation.TransactionID, command)
	report := client.Upload{EntityID: uploaded.EntityID, Version: uploaded.NewVersion, Command: digest}
	progress := client.ProgressRequest{Commit: r.Commit, Tree: r.Tree, Uploads: []client.Upload{report}}
	return alloc.client.ReportUploads(ctx, r.Reservation, progress)
}
