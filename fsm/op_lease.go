package fsm

import (
	"fmt"
	"slices"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// A Lease says that a run is working on a reservation, so nobody else can free its versions. The
// machine never compares it with a clock: the leader does, and then proposes [HeldLease.Expiry].
//
// A release is open only while it has leases, because it blocks its branch. A reservation without a
// claim blocks nothing, so its leases come and go without a transaction, and it outlasts them.
type Lease struct {
	Run    string // Run is the id of the run, which the caller chooses at random.
	Millis uint64 // Millis is how long the lease lasts without a renewal, in milliseconds.
}

// These constants limit leases.
const (
	MinLease = 1000                // MinLease is the shortest lease, in milliseconds.
	MaxLease = 24 * 60 * 60 * 1000 // MaxLease is the longest lease, in milliseconds.
	MaxRuns  = 100                 // MaxRuns limits the concurrent runs of one reservation.
)

func (l Lease) check(c *checker, prefix string) {
	c.name(prefix+"run", l.Run)
	if l.Millis < MinLease || l.Millis > MaxLease {
		c.add(prefix+"leaseMillis", "is not between %d (one second) and %d (one day)", MinLease, MaxLease)
	}
}

func (l Lease) encode(e *codec.Encoder) {
	e.String(l.Run)
	e.Uint(l.Millis)
}

func decodeLease(d *codec.Decoder) Lease {
	return Lease{
		Run:    d.String(),
		Millis: d.Uint(),
	}
}

// Join gives one more run a lease on a reservation. It reopens an abandoned one, unless the registry
// is frozen.
type Join struct {
	Reservation uint64
	Lease       Lease
	URL         string // URL, if set, links to the run's CI job.
}

func (Join) kind() Kind                   { return KindJoin }
func (Join) reach(r *registry) int        { return r.guessReach() }
func (op Join) named(r Registry) []string { return r.namedByReservation(op.Reservation) }

func (op Join) check(c *checker) {
	op.Lease.check(c, "")
	c.text("url", op.URL, MaxText)
}

func (op Join) encode(e *codec.Encoder) {
	e.Uint(op.Reservation)
	op.Lease.encode(e)
	encodeURL(e, op.URL)
}

func decodeJoin(d *codec.Decoder) Op {
	return Join{
		Reservation: d.Uint(),
		Lease:       decodeLease(d),
		URL:         decodeURL(d),
	}
}

func (op Join) appendRequest(dst []byte) []byte {
	o := canonical.Open(dst)
	o.Uint("leaseMillis", op.Lease.Millis)
	o.Uint("reservation", op.Reservation)
	o.String("run", op.Lease.Run)
	o.Optional("url", op.URL)
	return o.Close()
}

// execute grants the lease, and reopens the reservation if it was abandoned. Like a new reservation,
// reopening is subject to a freeze and to MaxOpen. The reservation becomes shared, because the new
// run may publish its versions.
func (op Join) execute(d *draft) (Result, *Refusal) {
	v, refusal := d.leasable(op.Reservation)
	if refusal != nil {
		return Result{}, refusal
	}
	// A failed job leaves its reservation open if another one has a lease, even one that was killed.
	hasFailed := v.state != Open || d.isForJobs(v.number) && d.r.ledger.outcome(v.number).Failure != Failure{}
	switch {
	case v.state == Committed:
		return Result{Revision: d.r.revision}, nil
	case hasFailed && d.r.freezes.top().Frozen && d.m.has(freezeBlocksReopening):
		return Result{}, refuseFrozen(d.r.freezes.top().Reason)
	case len(d.r.ledger.runs(v.number)) >= MaxRuns:
		return Result{}, refuse(CodeTooMany).because("reservation %d already has %d runs", v.number, MaxRuns)
	case v.state != Open && d.r.holds.open.Len() >= MaxOpen:
		return Result{}, refuseLimit(CodeTooMany, fmt.Sprintf("%d open reservations", MaxOpen))
	case v.state == Open && d.isForJobs(v.number):
		d.joinAsJob(v, op)
		return Result{Revision: d.r.revision}, nil
	}
	d.begin()
	d.t.Reserved = intact(v.transaction()).Reserved
	d.r.ledger.grantLease(v.number, op.Lease)
	if d.m.has(releasesHaveOutcomes) {
		d.r.ledger.setOutcome(v.number, Outcome{Run: op.Lease.Run, URL: op.URL})
	}
	reopened := *v
	reopened.state, reopened.end, reopened.born = Open, 0, 0 // an open reservation has no end, and does not expire
	d.share(&reopened)
	return d.commitPlan(&Plan{}), nil
}

// joinAsJob grants a lease on an open reservation without a claim. The first job has made that
// reservation, so only another one shares it.
func (d *draft) joinAsJob(v *reservation, op Join) {
	d.changeLedger(func(l *ledger) {
		if l.hasJob(v.number) && l.outcome(v.number).Run != op.Lease.Run {
			d.share(v)
		}
		l.grantLease(v.number, op.Lease)
		l.setOutcome(v.number, Outcome{Run: op.Lease.Run, URL: op.URL})
	})
}

// isForJobs reports whether a reservation has no claim, and accepts runs all the same.
func (d *draft) isForJobs(number uint64) bool {
	return d.m.has(anyReservationHasLeases) && d.r.ledger.release(number) == nil
}

// leasable returns a reservation on which a run may work. One without a claim may be committed, as
// when the first job of a matrix has ended. Nothing frees its versions then, so they need no lease.
func (d *draft) leasable(number uint64) (*reservation, *Refusal) {
	if !d.isForJobs(number) {
		v, _, refusal := d.resumable(number)
		return v, refusal
	}
	v, refusal := d.m.reservation(d.r, number)
	if refusal == nil && v.state == Freed {
		return nil, refuseReservation(CodeReservationEnded, number)
	}
	return v, refusal
}

// Renew extends the lease of a run, and so confirms that the run still has it. It creates no transaction, and has no use
// for an idempotency key.
type Renew struct {
	Reservation uint64
	Run         string
}

func (Renew) kind() Kind                      { return kindRenew }
func (op Renew) named(r Registry) []string    { return r.namedByReservation(op.Reservation) }
func (op Renew) check(c *checker)             { c.name("run", op.Run) }
func (Renew) appendRequest(dst []byte) []byte { return dst }

func (op Renew) encode(e *codec.Encoder) {
	e.Uint(op.Reservation)
	e.String(op.Run)
}

func decodeRenew(d *codec.Decoder) Op {
	return Renew{
		Reservation: d.Uint(),
		Run:         d.String(),
	}
}

// execute grants the same lease again. That gives it a new serial, so an expiry that the leader has
// already proposed has no effect.
//
// If somebody has abandoned a release, its run is refused, so that it joins again or stops before
// its next step. It may be in the middle of an upload though, so its lease is renewed all the same.
// A job has only one step, and no other release can take its place, so it need not know.
func (op Renew) execute(d *draft) (Result, *Refusal) {
	v, refusal := d.leasable(op.Reservation)
	hasLease := slices.Contains(d.r.ledger.runs(op.Reservation), op.Run)
	if hasLease && (refusal == nil || d.m.has(leasesProtectVersions)) {
		d.changeLedger(func(l *ledger) {
			held, _ := l.lease(op.Reservation, op.Run)
			l.grantLease(op.Reservation, held.Lease)
		})
	}
	switch {
	case refusal != nil:
		return Result{}, refusal
	case v.state == Committed:
	case !hasLease:
		return Result{}, refuse(CodeLeaseLost).
			because("run %s has no lease on reservation %d: join it again", quoteShort(op.Run), v.number)
	case v.state != Open && !d.isForJobs(v.number):
		return Result{}, refuse(CodeLeaseLost).because("reservation %d was abandoned: join it again", v.number)
	}
	return Result{Revision: d.r.revision}, nil
}
