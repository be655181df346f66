package client

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A job is the [Run] of [Client.Release]. Its reservation has no claim, and it cannot pause between
// steps, so it keeps trying to get a lease while it works without one.

// firstJoinTime limits how long a job waits for its lease before it begins.
const firstJoinTime = 5 * time.Second

// startJob takes a lease on a reservation if it can, and keeps it until the run is stopped. It
// fails only if the cluster says that the versions must not be published.
func (c *Client) startJob(ctx context.Context, reserved *ReserveResponse) (*Run, error) {
	r := &Run{Reserved: *reserved, client: c, lease: JoinRequest{}.withDefaults()}
	joining, cancel := context.WithTimeout(ctx, firstJoinTime)
	defer cancel()
	_, err := r.join(joining, c)
	if refused, ok := errors.AsType[*Error](err); ok {
		switch refused.Code {
		case CodeReservationEnded, CodeReservationNotFound, CodeReverted, CodeRegistryFrozen:
			return nil, fmt.Errorf("version %s was reserved, but its job cannot begin: %w", reserved.Version(), err)
		}
	}
	r.startRenewing(ctx, r.renewOrJoin, err)
	return r, nil
}

func (r *Run) renewOrJoin(ctx context.Context) error {
	err := r.renew(ctx)
	if refused, ok := errors.AsType[*Error](err); ok && refused.Code == CodeLeaseLost {
		_, err = r.join(ctx, r.client)
	}
	return err
}

// abandonJob ends a job whose function has failed.
func (r *Run) abandonJob(ctx context.Context, o ReleaseOptions, failed error) error {
	r.stop() // a later join would reopen the reservation
	abandon := AbandonRequest{Run: r.lease.Run, Failure: &Failure{Step: "publish"}}
	e := r.client.abandonRelease(ctx, &r.Reserved, abandon, o, failed)

	// The cluster takes a resent reserve for a second run. Without a key, there can be none.
	wasKept := !e.Reusable && e.AbandonErr == nil
	mayStillFree := wasKept && o.Reuse && o.Key == "" && !maybePublished(ctx, &r.Reserved, failed)
	if mayStillFree {
		return r.client.abandonRelease(ctx, &r.Reserved, AbandonRequest{}, o, failed)
	}
	return e
}
