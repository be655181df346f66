package release

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/phrase"
	"github.com/tesd/tesd/cmd/tesd/internal/plan"
)

// errFreed means that another run freed the versions after this run had planned to share them.
var errFreed = errors.New("another run of this commit has freed the versions")

// lostRace reports whether a reservation was refused because of a change that the plan did not know.
func lostRace(err error) bool {
	for _, code := range []client.Code{client.CodeVersionTaken, client.CodeIdempotencyKeyReused, client.CodeReverted} {
		if hasCode(err, code) {
			return true
		}
	}
	return errors.Is(err, errFreed)
}

// request returns the request that reserves the plan, and the idempotency key that all its runs derive.
//
// A rerun repeats the request of the first run exactly, even if another release has changed the old versions since.
// The cluster notes that a reservation is shared only when it replays the request.
func (p *Plan) request(ctx context.Context) (req client.BumpRequest, key string, err error) {
	registry, err := p.checkout.Client.Registry(ctx, client.RegistryOptions{Limit: 1}) // keys are cluster-wide
	if err != nil {
		return req, "", err
	}
	releases := slices.SortedFunc(slices.Values(p.Releases), func(a, b *plan.Release) int { return strings.Compare(a.EntityID, b.EntityID) })
	var targets []client.Target
	for _, r := range releases {
		from := startOf(r).String()
		if p.rerun != nil {
			from = cmp.Or(p.rerun.from[r.EntityID], from)
		}
		targets = append(targets, client.Target{EntityID: r.EntityID, Version: r.NewVersion, From: from})
	}
	req = client.BumpRequest{Targets: &targets, Cascade: new(false), Ref: p.source, Reason: string(p.command)}
	return req, "publish-" + digest(fmt.Appendln(nil, registry.RegistryID, p.source, p.command, releases)), nil
}

// reserve reserves the versions of the plan, or joins the run that has. The cluster repeats a refusal for the same key, so
// only the first attempt makes a reservation with the derived one.
func (p *publisher) reserve(ctx context.Context, first bool) error {
	c := p.checkout
	if p.rerun != nil && p.rerun.released {
		p.released = true
		return p.join(ctx, p.rerun.reservation)
	}
	if p.rerun == nil {
		if err := p.register(ctx); err != nil {
			return err
		}
	}
	req, key, err := p.request(ctx)
	if err != nil {
		return err
	}
	if !first && p.rerun == nil {
		key = ""
	}
	freed, err := p.wasFreed(ctx)
	if err != nil {
		return err
	}
	reserved, err := c.Client.Reserve(ctx, req, client.IdempotencyKey(key))
	switch {
	case p.rerun != nil && lostRace(err):
		return p.join(ctx, p.rerun.reservation)
	case err != nil:
		return err
	case reserved.Replayed:
		return p.join(ctx, reserved.Reservation)
	}
	reserved.Replayed, reserved.Reserved = freed, p.changes()
	p.reserved, p.key = reserved, key
	c.Logf("reservation %d has %s", reserved.Reservation, phrase.List(p.Releases))
	return nil
}

// wasFreed reports whether an earlier run failed and freed its versions, which leaves no trace in the ledger.
func (p *publisher) wasFreed(ctx context.Context) (bool, error) {
	for r, err := range p.checkout.Client.Reservations(ctx, client.ReservationOptions{EntityID: p.Releases[0].EntityID, State: plan.Abandoned}) {
		if err != nil || r.Ref == p.source && r.Reason == string(p.command) {
			return true, err
		}
	}
	return false, nil
}

// join continues with the reservation of another run.
func (p *publisher) join(ctx context.Context, number uint64) error {
	c := p.checkout
	r, err := c.Client.Reservation(ctx, number)
	if p.released && errors.Is(err, client.ErrNotFound) { // it has expired
		r = &client.Reservation{Since: c.Now.UnixMilli()}
	} else if err != nil {
		return err
	}
	if r.State == plan.Reverted {
		return errFreed
	}
	p.reserved = &client.ReserveResponse{Reservation: number, TransactionID: r.TransactionID, Timestamp: r.Since, Reserved: p.changes(), Replayed: true}
	if p.released = p.released || r.State == "committed"; p.released {
		c.Logf("reservation %d is already released; restoring its commit and tags without running the command", number)
	} else {
		c.Logf("continuing reservation %d, which has %s", number, phrase.List(p.Releases))
	}
	return nil
}

// changes returns the releases as the command sees them: dependencies first, and with the old versions of this branch.
func (p *Plan) changes() (changes []client.Change) {
	for _, r := range p.Releases {
		changes = append(changes, client.Change{EntityID: r.EntityID, DisplayName: r.EntityID, OldVersion: &r.OldVersion, NewVersion: &r.NewVersion, Cause: r.Cause})
	}
	return changes
}
