package publish

import (
	"context"
	"fmt"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/plan"
)

// This file handles legacy reservations, which have no claim: those of an older tesd, and those on a cluster below
// feature level 7. They have neither leases nor progress. Their ref is the source commit, and their reason the command.

// isLegacy reports whether the reservation of the run has no claim.
func (p *publisher) isLegacy() bool {
	if p.rerun != nil {
		return p.rerun.Release == nil
	}
	return !p.owners.Available
}

// addLegacyCommand gives the allocations of a reservation its command, if "tesd publish" has made it.
func (c *checkout) addLegacyCommand(ctx context.Context, r *client.Reservation, allocations []*plan.Allocation) error {
	command, _, _ := strings.Cut(r.Reason, summarySeparator)
	if !isPublish(command) { // whoever has ended the reservation may have given another reason
		page, err := c.Client.History(ctx, client.HistoryOptions{After: r.Reservation - 1, Limit: 1, All: true})
		switch {
		case hasCode(err, client.CodeRevisionCompacted) && allocations[0].Is(plan.Released):
			command = string(plan.BareCommand) // the guess that releases nothing twice
		case hasCode(err, client.CodeRevisionCompacted):
		case err != nil:
			return err
		case len(page.Events) > 0:
			command = page.Events[0].Reason
		}
	}
	if isPublish(command) {
		for _, a := range allocations {
			a.Command = plan.Command(command)
		}
	}
	return nil
}

func isPublish(reason string) bool { return strings.HasPrefix(reason, string(plan.BareCommand)) }

// isAmendedLegacy reports whether head is the release commit of an unfinished run, but lacks the date of the reservation.
// It may then have other content than was published so far.
func (r *run) isAmendedLegacy(head *plan.Commit) bool {
	return !r.released && r.source != head.ID && head.Time != r.Since/1000
}

// legacyRequest returns the request that reserves the plan, and the idempotency key that all its runs derive.
func (p *publisher) legacyRequest(ctx context.Context) (req client.BumpRequest, key string, err error) {
	registry, err := p.checkout.Client.Registry(ctx, client.RegistryOptions{Limit: 1}) // keys are cluster-wide
	if err != nil {
		return req, "", err
	}
	req = p.bump()
	req.Reason = string(p.command)
	return req, "publish-" + digest(fmt.Appendln(nil, registry.RegistryID, p.source, p.command, p.releasesByID())), nil
}

// startLegacy makes a legacy reservation. repeated says whether an earlier run of this commit has failed.
func (p *publisher) startLegacy(ctx context.Context, repeated bool) error {
	c := p.checkout
	c.Logf("not all nodes of the cluster run this version of tesd, so the release has no lease, and its progress is not kept")
	req, key, err := p.legacyRequest(ctx)
	if err != nil {
		return err
	}
	if p.attempts > 1 { // the cluster repeats a refusal for the same key
		key = ""
	}
	reserved, err := c.Client.Reserve(ctx, req, client.IdempotencyKey(key))
	if err != nil {
		return err
	}
	if reserved.Replayed {
		return errPlanAgain // and find that run in the ledger
	}
	p.take(legacyHold{c.Client, *reserved, key}, *reserved)
	p.reserved.Replayed = repeated
	return nil
}

// joinLegacy repeats the request of the first run exactly, even if another release has changed the old versions since.
// Only that tells the cluster that the first run must no longer free the versions.
func (p *publisher) joinLegacy(ctx context.Context) error {
	c := p.checkout
	req, key, err := p.legacyRequest(ctx)
	if err != nil {
		return err
	}
	from := make(map[string]*string)
	for _, change := range p.rerun.Reserved {
		from[change.EntityID] = change.OldVersion
	}
	for i, target := range *req.Targets {
		if old := from[target.EntityID]; old != nil {
			(*req.Targets)[i].From = *old
		}
	}
	number := p.rerun.number()
	if reserved, err := c.Client.Reserve(ctx, req, client.IdempotencyKey(key)); err == nil {
		number = reserved.Reservation // a new one if the first run has just freed the versions
	} else if !lostRace(err) {
		return err
	}
	r, err := c.Client.Reservation(ctx, number)
	switch {
	case err != nil:
		return err
	case r.State == plan.Reverted:
		return errPlanAgain
	case r.State == stateCommitted:
		p.restore(r)
		return nil
	}
	reserved := client.ReserveResponse{Reservation: number, TransactionID: r.TransactionID, Timestamp: r.Since, Reserved: r.Reserved, Replayed: true}
	p.take(legacyHold{c.Client, reserved, ""}, reserved)
	return nil
}

// A legacyHold is the [hold] of a legacy reservation.
type legacyHold struct {
	client   *client.Client
	reserved client.ReserveResponse

	// key is set if this run has made the reservation with the key that other runs replay. Only then can the cluster tell
	// whether another run shares the versions, so only then may they be freed.
	key string
}

func (legacyHold) Confirm(context.Context) error                        { return nil }
func (legacyHold) Report(context.Context, client.ProgressRequest) error { return nil }

func (h legacyHold) Finish(ctx context.Context, req client.CommitRequest, o client.ReleaseOptions, failed error) (*client.BumpResponse, error) {
	o.Key, o.Reuse = h.key, o.Reuse && h.key != ""
	return h.client.FinishRelease(ctx, &h.reserved, req, o, failed)
}
