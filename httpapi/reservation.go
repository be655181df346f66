package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// reserve takes the versions that a bump would give.
func (s *Server) reserve(c *call) (*response, error) {
	return c.serveBump(wire.ReadReserve, (*wire.Bumped).ReserveJSON)
}

// revert takes a transaction back.
func (s *Server) revert(c *call) (*response, error) {
	return c.serveBump(wire.ReadRevert, (*wire.Bumped).BumpJSON)
}

// commit makes the versions of a reservation current.
func (s *Server) commit(c *call) (*response, error) {
	return c.endReservation(func(number uint64, body []byte, f *wire.Faults) (fsm.Op, bool) {
		op, ok := wire.ReadCommit(body, f)
		op.Reservation = number
		return op, ok
	})
}

// abandon notes that the versions of a reservation will not become current.
func (s *Server) abandon(c *call) (*response, error) {
	return c.endReservation(func(number uint64, body []byte, f *wire.Faults) (fsm.Op, bool) {
		op, ok := wire.ReadAbandon(body, f)
		op.Reservation = number
		return op, ok
	})
}

func (c *call) endReservation(read func(number uint64, body []byte, f *wire.Faults) (fsm.Op, bool)) (*response, error) {
	number, ok := parseRevision(c.r.PathValue("n"))
	if !ok {
		return nil, c.unknownReservation()
	}
	if err := c.checkReservationID(number); err != nil {
		return nil, err
	}
	c.bodiless = true
	resp, err := c.serveBump(func(body []byte, f *wire.Faults) (fsm.Op, bool, bool) {
		op, ok := read(number, body, f)
		return op, false, ok
	}, (*wire.Bumped).BumpJSON)
	if refusal, ok := errors.AsType[*fsm.Refusal](err); ok && refusal.Code == fsm.CodeNoReservation {
		return nil, c.unknownReservation()
	}
	return resp, err
}

// checkReservationID compares the header Tes-Reservation-Id, if present, with the transaction that made the reservation.
// Within a cluster a number never gets another id, so the check need not be atomic with the write.
func (c *call) checkReservationID(number uint64) error {
	var f wire.Faults
	id, given := c.header("Tes-Reservation-Id", &f)
	if !given {
		return invalidRequest(&f)
	}
	if err := c.may(fsm.VerbBump, c.registry); err != nil {
		return err
	}
	r, ok := c.s.node.View().Registry(c.registry)
	if !ok || r.Revision() < number { // this node may be lagging
		view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
		if err != nil {
			return err
		}
		if r, ok = view.Registry(c.registry); !ok {
			return unknownRegistry(c.registry)
		}
	}
	switch found, err := r.Reservation(number); {
	case errors.Is(err, fsm.ErrNoReservation):
		return c.unknownReservation()
	case err != nil:
		return fmt.Errorf("reading a reservation: %w", err)
	case found.Made.ID != id:
		message := fmt.Sprintf("reservation %d does not have the id %q: the cluster was restored, or this is another registry", number, wire.Shorten(id))
		return &failure{code: client.CodeReservationNotFound, message: message}
	}
	return nil
}

// unknownReservation returns the error for a reservation that the registry does not have. Another one may have it.
func (c *call) unknownReservation() error {
	text := c.r.PathValue("n")
	message := fmt.Sprintf("registry %q has no reservation %s", c.registry, strconv.Quote(text))
	hint := ": list the reservations to find yours"
	if number, ok := parseRevision(text); ok {
		for r := range c.s.node.View().Registries() {
			if _, err := r.Reservation(number); err == nil && r.ID() != c.registry && c.may(fsm.VerbRead, r.ID()) == nil {
				hint = fmt.Sprintf("; registry %q has one", r.ID())
				break
			}
		}
	}
	return &failure{code: client.CodeReservationNotFound, message: message + hint}
}

// reservation returns one reservation.
func (s *Server) reservation(c *call) (*response, error) {
	return serveRead(c, noParams, func(r fsm.Registry, _ struct{}) (*response, error) {
		number, ok := parseRevision(c.r.PathValue("n"))
		found, err := r.Reservation(number)
		switch {
		case !ok || errors.Is(err, fsm.ErrNoReservation):
			return nil, c.unknownReservation()
		case err != nil:
			return nil, fmt.Errorf("reading a reservation: %w", err)
		case c.isKnown(r.Revision()):
			return notModified(), nil
		}
		return jsonResponse(reservationOf(&found))
	})
}

// reservations returns a page of a registry's reservations.
func (s *Server) reservations(c *call) (*response, error) {
	type params struct {
		after           uint64
		limit           int
		entityID, state string
	}
	parse := func(q *query) (p params) {
		p.after, _ = q.uint("after")
		p.limit = cmp.Or(q.count("limit"), maxPage)
		p.entityID, _ = q.checked("entityId", fsm.CheckEntityID)
		state, _ := q.checked("state", func(state string) error {
			if !slices.Contains(reservationStates(), state) {
				return errors.New("must be " + strings.Join(reservationStates(), ", "))
			}
			return nil
		})
		p.state = cmp.Or(state, fsm.Open.String())
		return p
	}
	return serveRead(c, parse, func(r fsm.Registry, p params) (*response, error) {
		if _, exists := r.Entity(p.entityID); p.entityID != "" && !exists && !moved(r, p.entityID) {
			return nil, unknownEntity(p.entityID, r.ID())
		}
		if c.isKnown(r.Revision()) {
			return notModified(), nil
		}
		selects := func(v *fsm.Reservation) bool {
			return (p.state == "all" || p.state == v.State.String()) && (p.entityID == "" ||
				slices.ContainsFunc(v.Made.Reserved, func(c fsm.Change) bool { return c.EntityID == p.entityID }))
		}
		return numbered[fsm.Reservation]{
			after: p.after, limit: p.limit,
			items: func(after uint64) iter.Seq2[fsm.Reservation, error] {
				return func(yield func(fsm.Reservation, error) bool) {
					for v, err := range r.Reservations(after, p.state != fsm.Open.String()) {
						if err = cmp.Or(err, c.r.Context().Err()); (err != nil || selects(&v)) && !yield(v, err) {
							return
						}
					}
				}
			},
			encode: func(v *fsm.Reservation) (uint64, any, error) { return v.Made.Revision, reservationOf(v), nil },
			head:   `{"reservations":[`, tail: fmt.Sprintf(`],"revision":%d`, r.Revision()),
		}.page(c)
	})
}

// reservationStates returns the values of the parameter state.
func reservationStates() []string {
	return []string{fsm.Open.String(), fsm.Committed.String(), fsm.Abandoned.String(), fsm.Reverted.String(), "all"}
}

// reservationOf returns a reservation as clients see it.
func reservationOf(v *fsm.Reservation) client.Reservation {
	made := &v.Made
	r := client.Reservation{
		Reservation: made.Revision, State: v.State.String(), Actor: made.Actor, Since: made.Timestamp, Reserved: wire.Changes(made.Reserved),
		Ref: client.RefOf(made.Request), Reason: client.ReasonOf(made.Request), TransactionID: made.ID,
	}
	if end := v.End; end != nil {
		r.EndedAt = end.Timestamp
		r.Ref = cmp.Or(client.RefOf(end.Request), r.Ref)
		r.Reason = cmp.Or(client.ReasonOf(end.Request), r.Reason)
	}
	return r
}
