package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"sync/atomic"
	"time"
)

// DefaultLease is how long the lease of a [Run] lasts without a renewal, unless the caller chooses another duration.
const DefaultLease = 2 * time.Minute

// renewalsPerLease leaves time to repeat a renewal that fails.
const renewalsPerLease = 4

// maxRenewalPause limits how long a run waits after a failed renewal.
const maxRenewalPause = time.Second

// A Run is one process that works on a release. It renews its lease in the background until [Run.Finish] is called. If
// the process dies, the cluster abandons the release once no run has a lease. A Run is safe for concurrent use.
type Run struct {
	// Reserved describes the reservation. Replayed is set if the run has joined it.
	Reserved ReserveResponse

	client   *Client
	lease    JoinRequest
	stop     func() // returns when the renewals have ended
	rejoined atomic.Bool
}

// StartRun reserves the versions of a bump as a release. The claim's Run defaults to a random name, and its LeaseMillis
// to [DefaultLease].
//
// It fails with [CodeBranchBusy] while another release has one of the entities on the same branch, with
// [CodePlanOutdated] if one has changed them since the claim's Basis, and with [CodeOtherRepository].
func (c *Client) StartRun(ctx context.Context, req BumpRequest, claim Claim) (*Run, error) {
	if req.DryRun {
		return nil, invalid("a run cannot be a dry run; use Reserve")
	}
	lease := JoinRequest{Run: claim.Run, LeaseMillis: claim.LeaseMillis, URL: claim.URL}.withDefaults()
	claim.Run = lease.Run
	claim.LeaseMillis = lease.LeaseMillis
	replayed := func(r *ReserveResponse) *bool { return &r.Replayed }
	reserved, err := write(ctx, c, http.MethodPost, "/reservations", ReserveRequest{BumpRequest: req, Claim: &claim}, notDryRun, nil, replayed)
	if rejectsField(err, "claim.url") {
		claim.URL = ""
		reserved, err = write(ctx, c, http.MethodPost, "/reservations", ReserveRequest{BumpRequest: req, Claim: &claim}, notDryRun, nil, replayed)
	}
	if err != nil {
		return nil, err
	}
	reserved.Replayed = false // only an attempt of this call can have had the key
	r := &Run{Reserved: *reserved, client: c, lease: lease}
	r.startRenewing(ctx, r.renew, nil)
	return r, nil
}

// JoinRun continues a release that another run has started. The fields of lease have the defaults of [Client.StartRun].
// It fails with [CodeReservationEnded] if the release was committed, freed or superseded, and with
// [CodeRegistryFrozen] if it has failed and the registry is frozen.
func (c *Client) JoinRun(ctx context.Context, reservation *Reservation, lease JoinRequest) (*Run, error) {
	r := &Run{client: c, lease: lease.withDefaults(), Reserved: ReserveResponse{
		Success: true, Reservation: reservation.Reservation, Revision: reservation.Reservation, Reserved: reservation.Reserved,
		TransactionID: reservation.TransactionID, Timestamp: reservation.Since, Replayed: true,
	}}
	joined, err := r.join(ctx, c)
	if err != nil {
		return nil, err
	}
	r.Reserved.RegistryID = joined.RegistryID
	r.startRenewing(ctx, r.renew, nil)
	return r, nil
}

func (lease JoinRequest) withDefaults() JoinRequest {
	lease.Run = cmp.Or(lease.Run, rand.Text())
	lease.LeaseMillis = cmp.Or(lease.LeaseMillis, uint64(DefaultLease.Milliseconds()))
	return lease
}

// rejectsField reports whether a request was invalid because of a field, such as a URL that is too
// long. The URL of a job only informs people, so the run repeats its request without it.
func rejectsField(err error, path string) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || !errors.Is(e, ErrInvalid) {
		return false
	}
	return slices.ContainsFunc(e.Details, func(d Detail) bool { return d.Path == path })
}

// join acquires the run's lease through c. It omits the job's URL if the cluster rejects it.
func (r *Run) join(ctx context.Context, c *Client) (*BumpResponse, error) {
	lease := r.lease
	joined, err := r.post(ctx, c, "/join", lease)
	if rejectsField(err, "url") {
		lease.URL = ""
		return r.post(ctx, c, "/join", lease)
	}
	return joined, err
}

func (r *Run) post(ctx context.Context, c *Client, route string, req any) (*BumpResponse, error) {
	options := []WriteOption{ReservationID(r.Reserved.TransactionID)}
	replayed := func(r *BumpResponse) *bool { return &r.Replayed }
	return write(ctx, c, http.MethodPost, reservationPath(r.Reserved.Reservation)+route, req, notDryRun, options, replayed)
}

// renew extends the lease. A lost lease is left to [Run.Confirm], which joins again.
func (r *Run) renew(ctx context.Context) error {
	_, err := r.post(ctx, r.client, "/renew", RenewRequest{Run: r.lease.Run})
	return err
}

// startRenewing calls renew in the background until r.stop is called. err is the result of the last
// attempt to get the lease. startRenewing ignores the cancellation of ctx, because a canceled job
// still needs its lease while it stops.
func (r *Run) startRenewing(ctx context.Context, renew func(context.Context) error, err error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	r.stop = func() { cancel(); <-done }
	interval := time.Duration(r.lease.LeaseMillis) * time.Millisecond / renewalsPerLease
	go func() {
		defer close(done)
		for {
			pause := interval
			if errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUnknownOutcome) {
				pause = min(interval, maxRenewalPause)
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
			err = renew(ctx)
		}
	}()
}

// Confirm renews the lease now. Call it before each step that another release of the branch must not overtake. If the
// lease has expired, the run joins again. The error has [CodeReservationEnded] if that is no longer possible, or
// [CodeRegistryFrozen].
//
// While the cluster is unavailable, it tries for [DefaultPatience].
func (r *Run) Confirm(ctx context.Context) error {
	patient := r.client.patient(DefaultPatience)
	for {
		_, err := r.post(ctx, patient, "/renew", RenewRequest{Run: r.lease.Run})
		if e, ok := errors.AsType[*Error](err); !ok || e.Code != CodeLeaseLost {
			return err
		}
		if _, err := r.join(ctx, patient); err != nil {
			return err
		}
		r.rejoined.Store(true)
	}
}

// Rejoined reports whether [Run.Confirm] has had to join again. Another run may have worked on the release meanwhile, and
// may now be the first.
func (r *Run) Rejoined() bool { return r.rejoined.Load() }

// IsFirst reports whether this run has the oldest lease on its release. Runs that must not work at the same time can leave
// the work to the first one.
func (r *Run) IsFirst(ctx context.Context) (bool, error) {
	v, err := r.client.patient(DefaultPatience).Reservation(ctx, r.Reserved.Reservation)
	if err != nil || v.Release == nil {
		return false, err
	}
	return slices.Index(v.Release.Runs, r.lease.Run) == 0, nil
}

// Report records progress: the tree before the first upload, and each upload after it has succeeded. It fails with
// [CodeTreeMismatch] if another run has reported another tree. An upload is also recorded if
// the release was superseded or committed meanwhile.
//
// Like [Client.FinishRelease], it keeps retrying, and continues for a while after ctx is canceled, because an unreported
// upload would be repeated.
func (r *Run) Report(ctx context.Context, req ProgressRequest) error {
	graceCtx, cancel := r.client.withGracePeriod(ctx)
	defer cancel()
	_, err := r.post(graceCtx, r.client.patient(DefaultPatience), "/progress", req)
	return err
}

// ReportUploads is [Run.Report] for a release that is already committed, and so has no runs.
func (c *Client) ReportUploads(ctx context.Context, reservation *Reservation, req ProgressRequest) error {
	r := &Run{client: c, Reserved: ReserveResponse{Reservation: reservation.Reservation, TransactionID: reservation.TransactionID}}
	return r.Report(ctx, req)
}

// Finish ends the run as [Client.FinishRelease] does. If the run has failed, the release stays open for the other runs
// that have a lease. [ReleaseOptions.Reuse] frees the versions only if no other run has joined and nothing was reported.
//
// If failed wraps a [*StepError], the cluster records where the run failed.
func (r *Run) Finish(ctx context.Context, req CommitRequest, o ReleaseOptions, failed error) (*BumpResponse, error) {
	defer r.stop()
	if failed == nil {
		return r.client.commitRelease(ctx, &r.Reserved, nil, req, o.Patience)
	}
	abandon := AbandonRequest{Run: r.lease.Run}
	if step, ok := errors.AsType[*StepError](failed); ok {
		abandon.Failure = step.failure()
		abandon.URL = r.lease.URL
		abandon.Reason = abandon.Failure.String() // for the history
	}
	return nil, r.client.abandonRelease(ctx, &r.Reserved, abandon, o, failed)
}
