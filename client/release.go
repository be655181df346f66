package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Reserve allocates the versions of a bump without making them current; [Client.Commit] does that. The request needs an
// EntityID or Targets. The cluster remembers the idempotency key as long as the reservation.
func (c *Client) Reserve(ctx context.Context, req BumpRequest, options ...WriteOption) (*ReserveResponse, error) {
	if req.namesNoEntity() {
		return nil, errNoEntity()
	}
	replayed := func(r *ReserveResponse) *bool { return &r.Replayed }
	return write(ctx, c, http.MethodPost, "/reservations", req, req.DryRun, options, replayed)
}

// Commit makes the versions of a reservation current. Entities that have a higher version by now keep it. Repeating a
// commit is harmless and returns the first response.
func (c *Client) Commit(ctx context.Context, reservation uint64, req CommitRequest, options ...WriteOption) (*BumpResponse, error) {
	return c.endReservation(ctx, reservation, "/commit", req, options)
}

// Abandon records that a reservation's job has failed. Unless the request sets Reuse, the versions stay allocated and
// the reservation can still be committed.
func (c *Client) Abandon(ctx context.Context, reservation uint64, req AbandonRequest, options ...WriteOption) (*BumpResponse, error) {
	return c.endReservation(ctx, reservation, "/abandon", req, options)
}

const reservationIDHeader = "Tes-Reservation-Id"

// ReservationID makes [Client.Commit], [Client.Abandon] or [Client.SetContents] fail with [CodeReservationNotFound] unless the
// reservation has this TransactionID. Its number alone is ambiguous, because another registry or cluster can
// have the same one. An empty id has no effect.
func ReservationID(id string) WriteOption {
	return func(call *call) {
		if id != "" {
			call.header.Set(reservationIDHeader, id)
		}
	}
}

// endReservation commits or abandons.
func (c *Client) endReservation(ctx context.Context, number uint64, route string, req any, options []WriteOption) (*BumpResponse, error) {
	replayed := func(r *BumpResponse) *bool { return &r.Replayed }
	return write(ctx, c, http.MethodPost, reservationPath(number)+route, req, notDryRun, options, replayed)
}

// Revert restores the previous version of every entity that a transaction changed.
func (c *Client) Revert(ctx context.Context, req RevertRequest, options ...WriteOption) (*BumpResponse, error) {
	replayed := func(r *BumpResponse) *bool { return &r.Replayed }
	return write(ctx, c, http.MethodPost, "/revert", req, req.DryRun, options, replayed)
}

func reservationPath(number uint64) string { return "/reservations/" + strconv.FormatUint(number, 10) }

// Reservation reads one reservation.
func (c *Client) Reservation(ctx context.Context, number uint64, options ...ReadOption) (*Reservation, error) {
	return read[Reservation](ctx, c, c.path(reservationPath(number)), url.Values{}, options)
}

// VerifyReservation is [Client.Reservation] with the check of [ReservationID].
func (c *Client) VerifyReservation(ctx context.Context, number uint64, id string, options ...ReadOption) (*Reservation, error) {
	r, err := c.Reservation(ctx, number, options...)
	if err != nil || id == "" {
		return r, err
	}
	if r.TransactionID != id {
		message := fmt.Sprintf("reservation %d has the id %s, not %s: the cluster was restored, or this is another registry", number, r.TransactionID, id)
		return nil, &Error{Status: http.StatusNotFound, Code: CodeReservationNotFound, Message: message, Outcome: OutcomeRejected}
	}
	return r, nil
}

// ReservationOptions select the reservations that [Client.Reservations] returns.
type ReservationOptions struct {
	// After selects only reservations with a higher number.
	After uint64

	// Limit is the maximum number of reservations. Zero means no limit.
	Limit int

	// EntityID, if set, selects only reservations that have a version of this entity.
	EntityID string

	// State selects the reservations in this state, and may be [StateUnfinished] or [StateAll]. The
	// default is the open reservations.
	State string
}

// Reservations iterates over the reservations that o selects, oldest first, and reads them page by page. The sequence
// ends after the first error.
func (c *Client) Reservations(ctx context.Context, o ReservationOptions, options ...ReadOption) iter.Seq2[Reservation, error] {
	fetch := func(after uint64, limit int) (*ReservationsResponse, error) {
		q := url.Values{}
		set(q, "after", after)
		set(q, "limit", limit)
		set(q, "entityId", o.EntityID)
		set(q, "state", o.State)
		return read[ReservationsResponse](ctx, c, c.path("/reservations"), q, options)
	}
	contents := func(r *ReservationsResponse) ([]Reservation, uint64) { return r.Reservations, r.Next }
	return items(pages(o.After, o.Limit, fetch, contents), contents)
}

// DefaultPatience is how long [Client.Release] tries to commit.
const DefaultPatience = 10 * time.Minute

// ErrMaybePublished, wrapped in the error of a publish function, overrides [ReleaseOptions.Reuse].
var ErrMaybePublished = errors.New("it may have published")

// ReleaseOptions configure [Client.Release]. The zero value is ready for use.
type ReleaseOptions struct {
	// Key is the idempotency key of the reservation. Derive it from the job, so that a rerun gets the same version.
	// Without a key, each call gets a new version.
	Key string

	// Reuse asserts that the function has published nothing if it fails, so that the next release can get the same
	// version. It is ignored if the function was canceled or timed out, or if another run with the same Key may have the
	// version.
	Reuse bool

	// Patience is how long to retry the commit while the cluster is unavailable. Zero means [DefaultPatience].
	Patience time.Duration

	// AlwaysRun calls the function even if a run with the same Key has committed the version.
	AlwaysRun bool
}

// Release reserves the versions of a bump, calls publish, and commits the versions if publish returns nil. Otherwise it
// abandons the reservation and returns a [*ReleaseError].
//
// While publish runs, Release holds a lease, so that nobody else can free the versions. It calls
// publish even if it cannot get a lease, as during an outage. If the process dies, the lease
// expires after [DefaultLease], and the reservation stays open.
//
// If r.Replayed is true, an earlier run with the same key had the version and may have published it. If that run also
// committed it, Release returns its response and does not call publish. If that run failed and the registry is frozen,
// Release fails with [CodeRegistryFrozen].
//
// The contents of the request replace those of an earlier run with the same key, unless they were committed or corrected. If
// [Client.Record] has released the version, they do so only after publish has succeeded. If the cluster refuses them then, the
// version is still committed, so use [Client.SetContents] afterwards to confirm them.
func (c *Client) Release(ctx context.Context, req BumpRequest, o ReleaseOptions, publish func(ctx context.Context, r *ReserveResponse) error) (*BumpResponse, error) {
	if req.DryRun {
		return nil, invalid("a release cannot be a dry run; use Reserve")
	}
	r, err := c.Reserve(ctx, req, IdempotencyKey(o.Key))
	if err != nil {
		return nil, err
	}
	r.Replayed = r.Replayed && o.Key != "" // with a random key, only a retry within this call can have been replayed
	committed := false
	if r.Replayed {
		earlier, err := c.VerifyReservation(ctx, r.Reservation, r.TransactionID)
		if err != nil {
			return nil, err
		}
		if earlier.State == StateAbandoned || earlier.JobStatus == StatusFailed {
			if err := c.checkNotFrozen(ctx, req); err != nil {
				return nil, err
			}
		}
		committed = earlier.State == StateCommitted
		if !committed && req.Contents != nil {
			if err := c.setUnreleasedContents(ctx, reservedContents(req, r)); err != nil {
				return nil, err
			}
		}
	}
	if !committed || o.AlwaysRun {
		job, err := c.startJob(ctx, r)
		if err != nil {
			return nil, err
		}
		defer job.stop()
		if failed := publish(ctx, r); failed != nil {
			return nil, job.abandonJob(ctx, o, failed)
		}
	}
	var contents *ContentsRequest
	if !committed && o.Key != "" && req.Contents != nil { // the version may have the contents of another run
		contents = new(reservedContents(req, r))
	}
	done, err := c.commitRelease(ctx, r, contents, CommitRequest{Ref: req.Ref, Reason: req.Reason}, o.Patience)
	if refused, ok := errors.AsType[*Error](err); ok && committed && refused.Code == CodeReservationEnded {
		// An earlier run committed the version, but the history no longer has that commit to replay.
		return &BumpResponse{Success: true, RegistryID: r.RegistryID, Reserved: r.Reserved, Replayed: true}, nil
	}
	return done, err
}

// checkNotFrozen returns an error if the registry is frozen. It asks with a dry run, because a reservation that is
// replayed by its key succeeds even in a frozen registry.
func (c *Client) checkNotFrozen(ctx context.Context, req BumpRequest) error {
	req.DryRun = true
	_, err := c.Reserve(ctx, req)
	if refused, ok := errors.AsType[*Error](err); ok && refused.Code == CodeRegistryFrozen {
		return err
	}
	return nil
}

// FinishRelease is the last step of [Client.Release], for callers that reserve on their own with o.Key. It commits r if
// failed is nil, and abandons it otherwise. Its error is a [*ReleaseError].
//
// Canceling ctx does not undo what was published, so FinishRelease then continues for up to the client's timeout.
func (c *Client) FinishRelease(ctx context.Context, r *ReserveResponse, req CommitRequest, o ReleaseOptions, failed error) (*BumpResponse, error) {
	if failed == nil {
		return c.commitRelease(ctx, r, nil, req, o.Patience)
	}
	return nil, c.abandonRelease(ctx, r, AbandonRequest{}, o, failed)
}

// withGracePeriod returns a context that ends c.timeout after ctx does, so that a canceled job can still report its result.
func (c *Client) withGracePeriod(ctx context.Context) (context.Context, context.CancelFunc) {
	graceCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(c.timeout, cancel) })
	return graceCtx, func() { stop(); cancel() }
}

// patient returns a client whose calls are retried for as long as [ReleaseOptions.Patience] says.
func (c *Client) patient(patience time.Duration) *Client {
	p := &Client{endpoints: c.endpoints, registry: c.registry, http: c.http, token: c.token, timeout: cmp.Or(max(patience, 0), DefaultPatience)}
	p.preferred.Store(c.preferred.Load())
	p.reached.Store(true) // the cluster made the reservation, so a refused connection means an outage
	p.clusterID.Store(c.clusterID.Load())
	return p
}

// abandonRelease abandons r, and frees its versions if o.Reuse is set and that is safe. abandon
// names the run that has failed, if there is one.
func (c *Client) abandonRelease(ctx context.Context, r *ReserveResponse, abandon AbandonRequest, o ReleaseOptions, failed error) *ReleaseError {
	graceCtx, cancel := c.withGracePeriod(ctx)
	defer cancel()
	e := &ReleaseError{Reservation: r.Reservation, Version: r.Version(), Err: failed}
	if o.Reuse && !maybePublished(ctx, r, failed) {
		free := abandon
		free.Reuse = true
		free.Exclusive = o.Key != "" || abandon.Run != "" // another run may share the versions, which only the cluster knows
		e.Reusable = c.abandonWithFallback(graceCtx, r, free) == nil
	}
	if !e.Reusable { // freeing may have been refused, because another run shares the versions
		e.AbandonErr = c.abandonWithFallback(graceCtx, r, abandon)
	}
	return e
}

// maybePublished reports whether a failed release must keep its versions. An earlier run may have
// published a replayed reservation, and an interrupted upload may have succeeded.
func maybePublished(ctx context.Context, r *ReserveResponse, failed error) bool {
	interrupted := ctx.Err() != nil || errors.Is(failed, context.Canceled) || errors.Is(failed, context.DeadlineExceeded)
	return r.Replayed || interrupted || errors.Is(failed, ErrMaybePublished)
}

// commitRelease stores the contents of a published release, unless they are nil, and commits r. Both steps share one time limit.
func (c *Client) commitRelease(ctx context.Context, r *ReserveResponse, contents *ContentsRequest, req CommitRequest, patience time.Duration) (done *BumpResponse, err error) {
	patient := c.patient(patience)
	ctx, cancelGrace := c.withGracePeriod(ctx)
	defer cancelGrace()
	ctx, cancel := context.WithTimeout(ctx, patient.timeout)
	defer cancel()
	if contents != nil {
		err = patient.setPublishedContents(ctx, *contents, r.TransactionID)
	}
	if err == nil {
		done, err = patient.Commit(ctx, r.Reservation, req, ReservationID(r.TransactionID))
	}
	if err != nil {
		return nil, &ReleaseError{Reservation: r.Reservation, Version: r.Version(), Published: true, Err: err}
	}
	return done, nil
}

// abandonWithFallback abandons a reservation, without the URL if the cluster rejects it.
func (c *Client) abandonWithFallback(ctx context.Context, r *ReserveResponse, req AbandonRequest) error {
	id := ReservationID(r.TransactionID)
	_, err := c.Abandon(ctx, r.Reservation, req, id)
	if rejectsField(err, "url") {
		req.URL = ""
		_, err = c.Abandon(ctx, r.Reservation, req, id)
	}
	return err
}

// A ReleaseError reports that a release reserved a version but did not commit it. [Client.Commit] can still finish the release,
// unless the version is Reusable.
type ReleaseError struct {
	Reservation uint64
	Version     string // Version is the version of the first reserved entity.
	Published   bool   // Published reports that only the commit failed.
	Reusable    bool   // Reusable reports that the next release can get the version.

	// Err is the error from the caller's function, or from the commit.
	Err error

	// AbandonErr says why the reservation could not be abandoned after the function failed.
	AbandonErr error
}

// Error says what failed and what to do.
func (e *ReleaseError) Error() string {
	switch {
	case e.Published && errors.Is(e.Err, ErrNotFound):
		return fmt.Sprintf("version %s is published but its reservation is lost: record the version: %v", e.Version, e.Err)
	case e.Published:
		return fmt.Sprintf("version %s is published but not current: commit reservation %d: %v", e.Version, e.Reservation, e.Err)
	case e.Reusable:
		return fmt.Sprintf("releasing version %s: %v", e.Version, e.Err)
	}
	return fmt.Sprintf("releasing version %s: %v; if it was published, commit reservation %d", e.Version, e.Err, e.Reservation)
}

// Unwrap returns the error of the function or of the commit.
func (e *ReleaseError) Unwrap() error { return e.Err }
