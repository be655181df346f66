// This file reads an older stored format: legacy reservations, which releases before 0.3.0 made, as
// did later ones on a cluster below feature level 7. A rerun must still finish them. They have no
// claim, and so neither leases nor progress. Their ref is the source commit, and their reason the
// command.

package publish

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/wire"
)

// legacyCommand returns the command of a legacy reservation, or "" unless "tesd publish" has made it. isCompacted is set
// if the cluster no longer has the transaction that would tell.
func (reg *registry) legacyCommand(ctx context.Context, r *client.Reservation) (_ plan.Command, isCompacted bool, _ error) {
	if command, _, _ := strings.Cut(r.Reason, summarySeparator); history.IsPublishCommand(command) {
		return plan.Command(command), false, nil
	}
	// Whoever has ended the reservation may have given another reason, so look at the transaction that has made it.
	page, err := reg.client.History(ctx, client.HistoryOptions{After: r.Reservation - 1, Limit: 1, All: true})
	switch {
	case wire.HasCode(err, client.CodeRevisionCompacted):
		return "", true, nil
	case err != nil:
		return "", false, err
	case len(page.Events) == 0 || !history.IsPublishCommand(page.Events[0].Reason):
		return "", false, nil
	}
	return plan.Command(page.Events[0].Reason), false, nil
}

// legacyRequest returns the request that reserves the plan, and the idempotency key that all its runs derive.
func (reg *registry) legacyRequest(ctx context.Context, d *decision) (req client.BumpRequest, key string, err error) {
	registry, err := reg.client.Registry(ctx, client.RegistryOptions{Limit: 1}) // all registries share the keys
	if err != nil {
		return req, "", err
	}
	req = d.bump()
	req.Reason = string(d.arguments.Command)
	identity := fmt.Appendln(nil, registry.RegistryID, d.source(), d.arguments.Command, d.releasesByID())
	return req, fmt.Sprintf("publish-%x", sha256.Sum256(identity)), nil
}

// joinLegacy joins a reservation that has no leases, by replaying the request that has made it. Only a replay tells the
// cluster that two runs share the versions, so that a failure of the first no longer frees them. The request must be
// identical, so it takes the old versions from the reservation and not from the plan.
func (alloc *clusterAllocator) joinLegacy(ctx context.Context, d *decision) (*reservation, error) {
	req, key, err := alloc.legacyRequest(ctx, d)
	if err != nil {
		return nil, err
	}
	from := make(map[string]*string)
	for _, change := range d.earlier.Reservation.Reserved {
		from[change.EntityID] = change.OldVersion
	}
	for i, target := range *req.Targets {
		if old := from[target.EntityID]; old != nil {
			(*req.Targets)[i].From = *old
		}
	}
	number := d.earlier.Number()
	if response, err := alloc.client.Reserve(ctx, req, client.IdempotencyKey(key)); err == nil {
		number = response.Reservation // a new one if the first run has just freed the versions
	} else if !lostRace(err) {
		return nil, err
	}
	r, err := alloc.client.Reservation(ctx, number)
	switch {
	case err != nil:
		return nil, err
	case r.State == plan.Reverted: // withdrawn since the plan was made
		return nil, errPlanAgain
	case r.State == history.ReservationCommitted:
		return alloc.restore(d), nil
	}
	response := client.ReserveResponse{Reservation: number, TransactionID: r.TransactionID, Timestamp: r.Since, Reserved: r.Reserved, Replayed: true}
	return alloc.hold(d, legacyLease{alloc.client, response}, response), nil
}

// A legacyLease stands in for the [lease] that a legacy reservation lacks.
type legacyLease struct {
	client   *client.Client
	reserved client.ReserveResponse
}

func (legacyLease) Confirm(context.Context) error                        { return nil }
func (legacyLease) Rejoined() bool                                       { return false }
func (legacyLease) IsFirst(context.Context) (bool, error)                { return true, nil }
func (legacyLease) Report(context.Context, client.ProgressRequest) error { return nil }

func (legacy legacyLease) Finish(ctx context.Context, req client.CommitRequest, o client.ReleaseOptions, failed error) (*client.BumpResponse, error) {
	o.Key, o.Reuse = "", false // the cluster cannot tell whether another run shares the versions
	return legacy.client.FinishRelease(ctx, &legacy.reserved, req, o, failed)
}
