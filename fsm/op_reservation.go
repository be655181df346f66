package fsm

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// Reserve allocates the versions that a bump would, but does not make them current. The number of the reservation is the
// revision of its transaction.
type Reserve struct {
	Bump  Bump
	Claim *ReleaseClaim // Claim, if not nil, makes the reservation a release.
}

// Commit makes the versions of a reservation current.
type Commit struct {
	Reservation uint64
	Ref         string
	Reason      string
}

// Abandon says that the job of a reservation has failed. Its versions stay allocated, and it can still be committed. With Reuse
// nothing was published, so the versions can be allocated again.
//
// A run may still upload the versions while it has a lease. So an Abandon without a Run leaves the
// leases alone, and cannot free the versions until they have ended.
//
// Repeating it returns the first result, unless it changes the [Outcome] of a release.
type Abandon struct {
	Reservation uint64
	Reuse       bool
	Reason      string

	// Exclusive refuses Reuse if another run may have received the versions through the idempotency key.
	Exclusive bool

	// Run ends only the lease of this run. The reservation is abandoned if no other run has a lease.
	Run string

	// Serial, if set, makes the command apply only to a lease with this serial; see
	// [HeldLease.Expiry].
	Serial uint64

	// Failure, if not nil, says why the run gives up.
	Failure *Failure

	// URL links to the failed CI job. If it is empty, the run keeps the URL that it
	// reported earlier.
	URL string
}

// MaxOpen is how many reservations of a registry can be open.
const MaxOpen = 10_000

func (Reserve) kind() Kind { return KindReserve }
func (Commit) kind() Kind  { return KindCommit }
func (Abandon) kind() Kind { return KindAbandon }

// reserves reports whether transactions of the kind have reserved versions.
func (k Kind) reserves() bool {
	switch k {
	case KindReserve, KindCommit, KindAbandon, KindJoin, KindProgress:
		return true
	}
	return false
}

func (op Reserve) entityID() string { return op.Bump.EntityID }

func (op Reserve) reach(r *registry) int { return op.Bump.reach(r) }
func (Commit) reach(r *registry) int     { return r.guessReach() }
func (Abandon) reach(r *registry) int    { return r.guessReach() }

func (op Reserve) named(r Registry) []string { return op.Bump.named(r) }
func (op Commit) named(r Registry) []string  { return r.namedByReservation(op.Reservation) }
func (op Abandon) named(r Registry) []string { return r.namedByReservation(op.Reservation) }

// plan returns the plan of the bump, but with hotfixes among the changes too, because no version becomes current yet.
func (op Reserve) plan(r Registry) (*Plan, *Refusal) {
	plan, refusal := op.Bump.plan(r)
	if refusal != nil {
		return nil, refusal
	}
	if plan.Allocated != nil {
		plan.Changes = plan.Allocated
		plan.finish(r.registry)
	}
	if op.Claim != nil {
		if r.Lost(op.Claim.Basis) {
			return nil, refuse(CodePlanOutdated).
				because("the plan is based on revision %d, which a restore has lost: plan again", op.Claim.Basis)
		}
		return plan, op.Claim.admit(r.registry, plan.Changes)
	}
	return plan, nil
}

func (op Reserve) check(c *checker) {
	c.require(!op.Bump.Once, "once", "is not available for a reservation: use an idempotency key")
	if op.Bump.EntityID == "" && op.Bump.Targets == nil {
		c.add("entityId", "is required")
		return
	}
	op.Bump.check(c)
	if op.Claim != nil {
		op.Claim.check(c)
	}
}

func (op Commit) check(c *checker) {
	c.text("ref", op.Ref, MaxRef)
	c.text("reason", op.Reason, MaxReason)
}

func (op Abandon) check(c *checker) {
	c.text("reason", op.Reason, MaxReason)
	c.require(op.Reuse || !op.Exclusive, "exclusive", "needs reuse")
	c.text("run", op.Run, MaxRef)
	// A run may free the versions only if no other run has received them, and so might publish them.
	c.require(op.Run == "" || op.Reuse == op.Exclusive, "reuse", "needs exclusive if it comes from a run")
	c.require(op.Run != "" || op.Serial == 0, "run", "is required")
	if op.Failure != nil {
		c.require(op.Run != "", "failure", "needs run")
		op.Failure.check(c)
	}
	c.text("url", op.URL, MaxText)
	c.require(op.URL == "" || op.Failure != nil, "url", "needs failure")
}

func (op Reserve) encode(e *codec.Encoder) {
	op.Bump.encode(e)
	if op.Claim != nil {
		op.Claim.encode(e)
	}
}

func decodeReserve(d *codec.Decoder) Op {
	op := Reserve{Bump: decodeBump(d).(Bump)}
	if len(d.Buf) > 0 { // the claim has no flag: it is whatever follows the bump
		op.Claim = decodeClaim(d)
	}
	return op
}

func (op Commit) encode(e *codec.Encoder) {
	e.Uint(op.Reservation)
	e.String(op.Ref)
	e.String(op.Reason)
}

func decodeCommit(d *codec.Decoder) Op {
	return Commit{
		Reservation: d.Uint(),
		Ref:         d.String(),
		Reason:      d.String(),
	}
}

// The flags of an encoded Abandon.
const (
	abandonReuse codec.Flags = 1 << iota
	abandonExclusive
	abandonHasRun
	abandonHasFailure

	abandonFlags codec.Flags = 1<<iota - 1 // all of them
)

func (op Abandon) encode(e *codec.Encoder) {
	e.Uint(op.Reservation)
	hasRun := e.Since(releasesHaveState, op.Run != "" || op.Serial != 0)
	hasFailure := e.Since(releasesHaveOutcomes, op.Failure != nil)
	e.Flags(
		abandonReuse.If(op.Reuse),
		abandonExclusive.If(e.Since(reservationsTrackSharing, op.Exclusive)),
		abandonHasRun.If(hasRun),
		abandonHasFailure.If(hasFailure),
	)
	e.String(op.Reason)
	if hasRun {
		e.String(op.Run)
		e.Uint(op.Serial)
	}
	if hasFailure {
		op.Failure.encode(e)
	}
	encodeURL(e, op.URL)
}

func decodeAbandon(d *codec.Decoder) Op {
	op := Abandon{Reservation: d.Uint()}
	flags := d.Flags(abandonFlags)
	op.Reuse = flags.Has(abandonReuse)
	op.Exclusive = flags.Has(abandonExclusive)
	op.Reason = d.String()
	if flags.Has(abandonHasRun) {
		op.Run = d.String()
		op.Serial = d.Uint()
		if op.Run == "" && op.Serial == 0 { // encode would not have set the flag
			d.Fail()
		}
	}
	if flags.Has(abandonHasFailure) {
		op.Failure = new(decodeFailure(d))
	}
	op.URL = decodeURL(d)
	return op
}

func (op Reserve) appendRequest(dst []byte) []byte {
	return op.Bump.appendJSON(dst, bumpContext{claim: op.Claim})
}

func (op Commit) appendRequest(dst []byte) []byte {
	j := canonical.Open(dst)
	j.Optional("reason", op.Reason)
	j.Optional("ref", op.Ref)
	j.Uint("reservation", op.Reservation)
	return j.Close()
}

func (op Abandon) appendRequest(dst []byte) []byte {
	j := canonical.Open(dst)
	j.Flag("exclusive", op.Exclusive)
	if op.Failure != nil {
		j.Name("failure")
		j.Dst = op.Failure.appendJSON(j.Dst)
	}
	j.Optional("reason", op.Reason)
	j.Uint("reservation", op.Reservation)
	j.Bool("reuse", op.Reuse)
	j.Optional("run", op.Run)
	j.Optional("url", op.URL)
	return j.Close()
}

// execute reserves the planned versions, and keeps a copy of the transaction, because a reservation can outlive the history.
func (op Reserve) execute(d *draft) (Result, *Refusal) {
	if d.r.holds != nil && d.r.holds.open.Len() >= MaxOpen {
		return Result{}, refuseLimit(CodeTooMany, fmt.Sprintf("%d open reservations", MaxOpen))
	}
	plan, refusal := op.plan(d.view())
	if refusal != nil {
		return Result{}, refusal
	}
	d.begin()
	d.needHolds()
	d.t.Reserved = plan.Changes
	for _, change := range plan.Changes {
		d.take(change)
	}
	if op.Claim != nil {
		d.claim(op.Claim)
	}
	result := d.commitPlan(&Plan{}) // the plan is empty because no version becomes current
	if op.Bump.Contents != nil {
		d.storeContentsOf(op.Bump)
	}
	e := codec.Encoder{}
	d.t.encode(&e)
	d.setReservation(&reservation{
		number:    d.t.Revision,
		state:     Open,
		previous:  d.t.PreviousHash,
		data:      bytes.Clone(e.Buf),
		exclusive: d.m.has(reservationsTrackSharing),
	})
	return result, nil
}

// execute releases the reserved versions. Each becomes current only if it is still above the current one, because other
// bumps may have overtaken it. Repeating a commit returns the first result.
func (op Commit) execute(d *draft) (Result, *Refusal) {
	v, refusal := d.m.reservation(d.r, op.Reservation)
	if refusal != nil {
		return Result{}, refusal
	}
	switch v.state {
	case Committed:
		return d.m.replayEnd(d.r, v)
	case Freed:
		return Result{}, refuseReservation(CodeReservationEnded, v.number)
	}
	release := d.r.ledger.release(v.number) // nil for a reservation without a claim
	if refusal := release.checkNotSuperseded(); refusal != nil {
		return Result{}, refusal
	}
	d.begin()
	reserve, plan := intact(v.transaction()), &Plan{}
	d.t.Reserved = reserve.Reserved
	mayBeHotfix := reserve.hasField("from") // the request chose the version to count from
	versions, renamed := d.r.underLatestIDs(reserve.Reserved)
	for _, change := range versions {
		if s := d.r.slot(change.EntityID); release.source().promotes(s, change.NewVersion) {
			change.OldVersion, change.DisplayName, change.Type = s.version, s.def.DisplayName, s.def.Type
			plan.Changes = append(plan.Changes, change)
		}
		if mayBeHotfix || renamed { // a hotfix might not become current, so the transaction lists all versions
			plan.Allocated = append(plan.Allocated, change)
		}
	}
	plan.finish(d.r)
	// finish drops Allocated if it equals Changes. Transaction.Versions would then fall back to Reserved, which has the former ids.
	if renamed && plan.Allocated == nil {
		plan.Allocated = plan.Changes
	}
	d.r.ledger.endLeases(v.number)
	d.endRelease(v, Committed, Outcome{})
	return d.commitEnd(v, Committed, plan), nil
}

// execute abandons or frees a reservation, unless other runs still have a lease on it. A repeated abandon whose first
// transaction has left the history makes a new one.
func (op Abandon) execute(d *draft) (Result, *Refusal) {
	v, refusal := d.m.reservation(d.r, op.Reservation)
	if refusal != nil {
		return Result{}, refusal
	}
	outcome := d.outcomeAfter(op)
	repeated := v.state == Abandoned && !op.Reuse && outcome == d.r.ledger.outcome(v.number)
	endsLease := slices.Contains(d.r.ledger.runs(v.number), op.Run)
	isForJobs := d.isForJobs(v.number)
	// A run of a release needs no such check: a second run has made the reservation shared.
	takesFromRun := op.Reuse && (op.Run == "" || isForJobs) && d.r.ledger.hasOtherRun(v.number, op.Run)
	switch {
	case op.Run != "" && d.r.ledger.release(v.number) == nil && !isForJobs:
		return Result{}, refuseUnclaimed(v.number)
	case v.state == Committed:
		return Result{}, refuseReservation(CodeReservationEnded, v.number)
	case v.state == Freed, repeated && !endsLease && v.end >= d.r.oldest:
		return d.m.replayEnd(d.r, v)
	case op.Exclusive && !v.exclusive:
		return Result{}, refuseReservation(CodeReservationShared, v.number)
	case takesFromRun && d.m.has(leasesProtectVersions):
		return Result{}, refuseReservation(CodeReservationShared, v.number).
			because("reservation %d has a running job, which may still upload its versions: "+
				"stop that job, wait until its lease has expired, and check the package index again", v.number)
	}
	if op.Run != "" && d.leave(op, outcome, repeated && endsLease) {
		return Result{Revision: d.r.revision}, nil
	}
	d.begin()
	d.t.Reserved = intact(v.transaction()).Reserved
	state := Abandoned
	if op.Reuse {
		state = Freed
		for _, change := range d.t.Reserved {
			d.free(change)
		}
	}
	if op.Run != "" || !d.m.has(leasesProtectVersions) {
		d.r.ledger.endLeases(v.number)
	}
	d.endRelease(v, state, outcome)
	return d.commitEnd(v, state, &Plan{}), nil
}

// reservation returns a reservation for a command to act on. It refuses one whose commit was reverted, because a job that runs
// again must not publish versions that were taken back.
func (m *Machine) reservation(r *registry, number uint64) (*reservation, *Refusal) {
	v := r.holds.reservation(number)
	switch {
	case v == nil:
		return nil, refuseReservation(CodeNoReservation, number)
	case r.holds.stateOf(v) == Reverted:
		return nil, refuseRevision(CodeReverted, v.end)
	}
	return v, nil
}

// replayEnd replays the result of the commit or abandon that ended a reservation, if the history still contains it.
func (m *Machine) replayEnd(r *registry, v *reservation) (Result, *Refusal) {
	if v.end < r.oldest {
		return Result{}, refuseReservation(CodeReservationEnded, v.number)
	}
	t := intact(Registry{&m.state, r}.Transaction(v.end))
	return Result{Revision: v.end, Transaction: &t, Entities: r.entitiesAfter(t.Changes), Replayed: true}, nil
}

// commitEnd completes the transaction of a commit or an abandon.
//
// A new transaction trims the history, which can expire an old abandoned reservation together with its release. So the
// reservation gets its new end first.
func (d *draft) commitEnd(v *reservation, state ReservationState, plan *Plan) Result {
	if !d.m.has(endPrecedesTrimming) {
		return d.commitBeforeEnd(v, state, plan)
	}
	d.end(v, state)
	return d.commitPlan(plan)
}

// end stores a reservation as committed, abandoned or freed by the current transaction.
func (d *draft) end(v *reservation, state ReservationState) {
	ended := *v
	ended.state = state
	ended.end = d.t.Revision
	ended.born = d.m.age // its expiry counts from now
	ended.exclusive = ended.exclusive && !ended.final()
	if ended.final() && d.m.cluster.HistoryKeep == 0 {
		ended.data = nil // the history keeps the reserve forever, so the copy is not needed
	}
	if state == Freed { // a rerun with the same key must get a new reservation
		delete(d.m.reservationKeys, ended.key)
		ended.key, ended.request = keyName{}, [16]byte{}
	}
	d.setReservation(&ended)
}
