package fsm

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/tesd/tesd/fsm/internal/codec"
)

// A HeldLease is a lease that has not ended.
type HeldLease struct {
	Lease
	Registry    string
	Reservation uint64
	Serial      uint64 // Serial grows with each renewal, so that a stale expiry can be detected.

	firstSerial uint64 // the Serial with which the lease began; it orders the leases of a release by age
}

// Expiry returns the command that ends the lease, unless it has been renewed by then.
func (h HeldLease) Expiry() Command {
	op := Abandon{Reservation: h.Reservation, Run: h.Run, Serial: h.Serial, Reason: "the lease has expired"}
	return Command{Registry: h.Registry, Actor: System.Actor, Grant: System.Grant, Op: op}
}

// Leases iterates over the leases of all registries.
func (v View) Leases() iter.Seq[HeldLease] {
	return func(yield func(HeldLease) bool) {
		for r := range v.Registries() {
			if !r.HasLeases() {
				continue
			}
			for key, value := range r.registry.ledger.records.Scan(tableLeases, "") {
				held := decodeHeldLease(key, value)
				held.Registry = r.ID()
				if !yield(held) {
					return
				}
			}
		}
	}
}

// HasLeases reports whether a run holds a lease on one of the registry's reservations.
func (r Registry) HasLeases() bool {
	return r.state.has(releasesHaveState) && r.registry.ledger.uses(tableLeases)
}

// LedgerHash changes with the leases and outcomes of the registry, which its revision does not.
func (r Registry) LedgerHash() Hash {
	if r.registry.ledger == nil {
		return Hash{}
	}
	return r.registry.ledger.hash()
}

func leaseKey(reservation uint64, run string) string {
	return string(binary.AppendUvarint([]byte(tableLeases), reservation)) + run
}

// decodeHeldLease decodes a record of tableLeases. The caller must strip the table prefix from key.
//
//	key:   | reservation | run |
//	value: | duration in milliseconds | serial number of the last renewal | serial number of the first grant |
func decodeHeldLease(key string, value []byte) (h HeldLease) {
	d := codec.Decoder{Buf: []byte(key)}
	h.Reservation = d.Uint()
	h.Run = string(d.Buf)
	d = codec.Decoder{Buf: value}
	h.Millis = d.Uint()
	h.Serial = d.Uint()
	h.firstSerial = d.Uint()
	return h
}

func (l *ledger) lease(reservation uint64, run string) (HeldLease, bool) {
	key := leaseKey(reservation, run)
	value := l.records.Get(key)
	return decodeHeldLease(key[len(tableLeases):], value), value != nil
}

// runs returns the runs that hold a lease on a reservation, oldest lease first. The ledger may be nil.
func (l *ledger) runs(reservation uint64) (runs []string) {
	if l == nil {
		return nil
	}
	firstSerial := make(map[string]uint64)
	for run := range l.records.Scan(leaseKey(reservation, ""), "") {
		held, _ := l.lease(reservation, run)
		runs = append(runs, run)
		firstSerial[run] = held.firstSerial
	}
	slices.SortFunc(runs, func(a, b string) int { return cmp.Compare(firstSerial[a], firstSerial[b]) })
	return runs
}

// grantLease starts or renews a lease with the reservation's next serial number, which invalidates
// any expiry in flight. A renewed lease keeps its first number, by which [ledger.runs] sorts.
func (l *ledger) grantLease(reservation uint64, lease Lease) {
	serial := l.nextSerial(reservation)
	firstSerial := serial
	if held, ok := l.lease(reservation, lease.Run); ok {
		firstSerial = held.firstSerial
	}
	e := codec.Encoder{}
	e.Uint(lease.Millis)
	e.Uint(serial)
	e.Uint(firstSerial)
	l.set(leaseKey(reservation, lease.Run), e.Buf)
}

// nextSerial increments the last serial number that a lease on a reservation has got, and returns it.
func (l *ledger) nextSerial(reservation uint64) uint64 {
	if r := l.release(reservation); r != nil {
		r.serial++
		l.putRelease(r)
		return r.serial
	}
	serial := l.number(jobKey(reservation)) + 1
	l.setNumber(jobKey(reservation), serial)
	l.essential = true // the history does not show the lease
	return serial
}

func jobKey(reservation uint64) string {
	return string(binary.AppendUvarint([]byte(tableJobs), reservation))
}

// hasJob reports whether a reservation is unfinished, has no claim, and has had a lease. The ledger
// may be nil.
func (l *ledger) hasJob(reservation uint64) bool {
	return l != nil && l.number(jobKey(reservation)) != 0
}

// forgetJob removes all that the jobs of a reservation have stored. The ledger may be nil.
func (l *ledger) forgetJob(reservation uint64) {
	if l.hasJob(reservation) {
		l.endLeases(reservation)
		l.set(jobKey(reservation), nil)
		l.setOutcome(reservation, Outcome{})
	}
}

// endLeases ends all leases on a reservation. The ledger may be nil.
func (l *ledger) endLeases(reservation uint64) {
	for _, run := range l.runs(reservation) {
		l.set(leaseKey(reservation, run), nil)
	}
}

// leave handles an [Abandon] from a single run, and reports whether the reservation stays in its
// current state. It stays if the command is a stale expiry, whose lease has since been renewed or
// has ended. It also stays if other runs hold leases, if this run has nothing to add to somebody
// else's abandon, or if the lease of a job has expired. In those cases, leave ends the run's lease
// and stores the outcome. Otherwise the caller must abandon the reservation.
func (d *draft) leave(op Abandon, outcome Outcome, addsNothing bool) (stays bool) {
	held, _ := d.r.ledger.lease(op.Reservation, op.Run)
	isExpiry := op.Serial != 0
	if isExpiry && op.Serial != held.Serial {
		return true
	}
	jobHasExpired := isExpiry && d.isForJobs(op.Reservation)
	if !d.r.ledger.hasOtherRun(op.Reservation, op.Run) && !addsNothing && !jobHasExpired {
		return false
	}
	d.changeLedger(func(l *ledger) {
		l.set(leaseKey(op.Reservation, op.Run), nil)
		l.setOutcome(op.Reservation, outcome)
	})
	return true
}

// hasOtherRun reports whether any run but the named one has a lease. The ledger may be nil.
func (l *ledger) hasOtherRun(reservation uint64, run string) bool {
	return slices.ContainsFunc(l.runs(reservation), func(other string) bool { return other != run })
}

// changeLedger changes the ledger without a transaction, for something like a lease that does not belong in the history.
func (d *draft) changeLedger(change func(*ledger)) {
	d.r = d.m.writable(d.r)
	change(d.r.ledger)
	d.m.rehash(d.r)
}
