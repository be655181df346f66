package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"strconv"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

func parseReserve(in *input) (_ fsm.Op, dryRun bool) {
	r := listBody[client.ReserveRequest](in)
	in.limitPlainBump(&r.BumpRequest)
	op := fsm.Reserve{Bump: wire.Bump(&r.BumpRequest)}
	if c := r.Claim; c != nil {
		op.Claim = &fsm.ReleaseClaim{
			Source: wire.Source(c.Source), Arguments: c.Arguments, Basis: c.Basis,
			Lease: fsm.Lease{Run: c.Run, Millis: c.LeaseMillis}, URL: jobURL(c.URL),
		}
	}
	return op, r.DryRun
}

func parseReservation(in *input) uint64 {
	number, ok := parseRevision(in.path("n", "revision", "The reservation number."))
	if !ok {
		in.err = in.c.unknownReservation()
	}
	return number
}

// parseCheckedReservation returns the number of the reservation in the path of a write.
func parseCheckedReservation(in *input) uint64 { return in.provenReservation(parseReservation(in)) }

// provenReservation makes sure that a number names the reservation that the caller means, and
// returns it. The number 0 names none.
func (in *input) provenReservation(number uint64) uint64 {
	id, hasID := in.header("Tes-Reservation-Id", "string", "The transactionId that the reservation must have. Another registry can have the same number.")
	if in.err != nil || !hasID && !in.c.isSkipped(number) {
		return number
	}
	actual, err := in.c.reservationID(number)
	if err == nil && hasID && actual != id {
		message := fmt.Sprintf("reservation %d does not have the id %q: the cluster was restored, or this is another registry", number, wire.Shorten(id))
		err = &failure{code: client.CodeReservationNotFound, message: message}
	}
	in.err = err
	return number
}

func parseCommit(in *input) (_ fsm.Op, dryRun bool) {
	number, r := parseCheckedReservation(in), body[client.CommitRequest](in)
	return fsm.Commit{Reservation: number, Ref: r.Ref, Reason: r.Reason}, false
}

func parseAbandon(in *input) (_ fsm.Op, dryRun bool) {
	number, r := parseCheckedReservation(in), body[client.AbandonRequest](in)
	op := fsm.Abandon{Reservation: number, Reuse: r.Reuse, Exclusive: r.Exclusive, Reason: r.Reason, Run: r.Run}
	op.URL = jobURL(r.URL)
	if r.Failure != nil {
		op.Failure = new(fsm.Failure(*r.Failure))
	}
	return op, false
}

// endReservation serves a commit or an abandon.
func (c *call) endReservation(cmd command) (*response, error) {
	resp, err := c.bump(cmd)
	return resp, c.explainMissingReservation(err)
}

// explainMissingReservation replaces the refusal of an unknown reservation with an error that has a hint.
func (c *call) explainMissingReservation(err error) error {
	if refusal, ok := errors.AsType[*fsm.Refusal](err); ok && refusal.Code == fsm.CodeNoReservation {
		return c.unknownReservation()
	}
	return err
}

// reservationID returns the id of the transaction that made a reservation, for a write.
// Within a cluster a number never gets another id, so the lookup need not be atomic with the write.
func (c *call) reservationID(number uint64) (string, error) {
	if err := c.may(fsm.VerbBump, c.registry); err != nil {
		return "", err
	}
	r, ok := c.s.node.View().Registry(c.registry)
	if !ok || r.Revision() < number { // this node may be lagging
		view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
		if err != nil {
			return "", err
		}
		r, ok = view.Registry(c.registry)
		if !ok {
			return "", unknownRegistry(c.registry)
		}
	}
	id, exists := r.ReservationID(number)
	if !exists {
		return "", c.noReservation(strconv.FormatUint(number, 10))
	}
	return id, nil
}

// isSkipped reports whether a restore has skipped the number of a reservation.
func (c *call) isSkipped(number uint64) bool {
	r, exists := c.s.node.View().Registry(c.registry)
	return exists && r.Skipped(number)
}

// unknownReservation is noReservation for the number in the path of the request.
func (c *call) unknownReservation() error { return c.noReservation(c.r.PathValue("n")) }

// noReservation returns the error for a missing reservation. If another registry that the caller may read has a
// reservation with that number, the message names it.
func (c *call) noReservation(text string) error {
	message := fmt.Sprintf("registry %q has no reservation %s", c.registry, strconv.Quote(text))
	hint := ": list the reservations to find yours"
	if number, ok := parseRevision(text); ok {
		if c.isSkipped(number) {
			message += ": it was lost when the cluster was restored or rolled back, so record the versions that it has published"
			return &failure{code: client.CodeReservationNotFound, message: message}
		}
		for r := range c.s.node.View().Registries() {
			if _, exists := r.ReservationID(number); exists && r.ID() != c.registry && c.may(fsm.VerbRead, r.ID()) == nil {
				hint = fmt.Sprintf("; registry %q has one", r.ID())
				break
			}
		}
	}
	return &failure{code: client.CodeReservationNotFound, message: message + hint}
}

func (c *call) reservation(r fsm.Registry, number uint64) (*response, error) {
	if _, exists := r.ReservationID(number); !exists {
		return nil, c.unknownReservation()
	}
	found, err := r.Reservation(number)
	switch {
	case err != nil:
		return nil, fmt.Errorf("reading a reservation: %w", err)
	case c.clientHasReservations(r):
		return notModified(), nil
	}
	return jsonResponse(reservationOf(&found))
}

// clientHasReservations reports whether the client has the current reservations. The revision alone
// cannot tell that, because leases begin and end without a transaction.
func (c *call) clientHasReservations(r fsm.Registry) bool {
	c.etagVariant = fmt.Sprintf("%.8x", r.LedgerHash())
	return c.clientHas(r.Revision())
}

type reservationFilter struct {
	after           uint64
	limit           int
	entityID, state string
}

func parseReservations(in *input) (p reservationFilter) {
	p.after, _ = in.uint("after", "revision", "Only reservations with a higher number.")
	p.limit = cmp.Or(in.limit(), maxPage)
	p.entityID = in.entityID("entityId", "Only reservations that include this entity.")
	p.state = cmp.Or(in.choice("state", "open|committed|abandoned|reverted|unfinished|all",
		"Only reservations in this state. Default: open. The unfinished ones are open, or have the status running or failed."), client.StateOpen)
	if p.state == client.StateAll {
		p.state = ""
	}
	return p
}

func (c *call) reservations(r fsm.Registry, p reservationFilter) (*response, error) {
	if p.entityID != "" && !r.Knows(p.entityID) {
		return nil, unknownEntity(p.entityID, r.ID())
	}
	if c.clientHasReservations(r) {
		return notModified(), nil
	}
	return numbered[fsm.Reservation]{
		after: p.after, limit: p.limit,
		items: func(after uint64) iter.Seq2[fsm.Reservation, error] {
			return r.FindReservations(fsm.ReservationFilter{After: after, EntityID: p.entityID, State: p.state})
		},
		encode: func(v *fsm.Reservation) (uint64, any, error) { return v.Made.Revision, reservationOf(v), nil },
		head:   `{"reservations":[`, tail: fmt.Sprintf(`],"revision":%d`, r.Revision()),
	}.page(c)
}

// reservationOf returns a reservation as clients see it.
func reservationOf(v *fsm.Reservation) client.Reservation {
	made := &v.Made
	r := client.Reservation{
		Reservation: made.Revision, State: v.State.String(), Actor: made.Actor, Since: made.Timestamp, Reserved: wire.Changes(made.Reserved),
		Ref: client.RefOf(made.Request), Reason: client.ReasonOf(made.Request), TransactionID: made.ID, Release: releaseOf(v),
		Freed: v.State == fsm.Freed && !v.WasClosed(), Closed: v.WasClosed(),
	}
	if v.Release == nil {
		r.JobStatus = client.ReleaseStatus(v.Status)
	}
	r.JobGone = v.HasHadRuns && v.Status == ""
	if end := v.End; end != nil {
		r.EndedAt = end.Timestamp
		r.Ref = cmp.Or(client.RefOf(end.Request), r.Ref)
		r.Reason = cmp.Or(client.ReasonOf(end.Request), r.Reason)
	}
	return r
}
