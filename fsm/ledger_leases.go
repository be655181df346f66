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

// HasLeases reports whether a run holds a lease on one of the registry's releases.
func (r Registry) HasLeases() bool {
	return r.state.has(releasesHaveState) && r.registry.ledger.uses(tableLeases)
}

// hasLeaseOnAbandoned reports whether a lease has outlasted the abandon of its release.
func (r *registry) hasLeaseOnAbandoned() bool {
	if r.ledger == nil {
		return false
	}
	for key, value := range r.ledger.records.Scan(tableLeases, "") {
		if r.holds.reservation(decodeHeldLease(key, value).Reservation).state != Open {
			return true
		}
	}
	return false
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

// runs returns the runs that hold a lease on a release, oldest lease first. The ledger may be nil.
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

// grantLease starts or renews a lease with the release's next serial number, which invalidates any expiry in flight. A renewed
// lease keeps its first number, by which [ledger.runs] sorts. grantLease also stores the release.
func (l *ledger) grantLease(r *release, lease Lease) {
	r.serial++
	l.putRelease(r)
	firstSerial := r.serial
	if held, ok := l.lease(r.number, lease.Run); ok {
		firstSerial = held.firstSerial
	}
	e := codec.Encoder{}
	e.Uint(lease.Millis)
	e.Uint(r.serial)
	e.Uint(firstSerial)
	l.set(leaseKey(r.number, lease.Run), e.Buf)
}

// endLeases ends all leases on a release. The ledger may be nil.
func (l *ledger) endLeases(reservation uint64) {
	for _, run := range l.runs(reservation) {
		l.set(leaseKey(reservation, run), nil)
	}
}

// leave handles an [Abandon] from a single run, and reports whether the release stays in its
// current state. It stays if the command is a stale expiry, whose lease has since been renewed or
// has ended. It also stays if other runs hold leases, or if this run has nothing to add to somebody
// else's abandon. In those cases, leave ends the run's lease and stores the outcome. Otherwise the
// caller must abandon the release.
func (d *draft) leave(op Abandon, outcome Outcome, addsNothing bool) (stays bool) {
	held, hasLease := d.r.ledger.lease(op.Reservation, op.Run)
	isExpiry := op.Serial != 0
	if isExpiry && op.Serial != held.Serial {
		return true
	}
	others := len(d.r.ledger.runs(op.Reservation))
	if hasLease {
		others--
	}
	if others == 0 && !addsNothing {
		return false
	}
	d.changeLedger(func(l *ledger) {
		l.set(leaseKey(op.Reservation, op.Run), nil)
		l.setOutcome(op.Reservation, outcome)
	})
	return true
}

// changeLedger changes the ledger without a transaction, for something like a lease that does not belong in the history.
func (d *draft) changeLedger(change func(*ledger)) {
	d.r = d.m.writable(d.r)
	change(d.r.ledger)
	d.m.rehash(d.r)
}
