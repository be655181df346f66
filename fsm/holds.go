package fsm

import (
	"iter"
	"strconv"

	"github.com/tidwall/btree"
)

// holds is the state of a registry's reservations and reverts. It is nil until the first of either.
type holds struct {
	runs         *btree.Map[string, uint64] // see run
	reservations *btree.Map[uint64, *reservation]
	open         *btree.Map[uint64, struct{}] // numbers of the open reservations
	ended        *btree.Map[uint64, uint64]   // numbers of the final ones, by the revision of their end
	abandoned    *btree.Map[uint64, uint64]   // likewise for the others
	reverts      *btree.Map[uint64, revertMark]
}

func (d *draft) needHolds() {
	if d.r.holds == nil {
		d.r.holds = &holds{
			btree.NewMap[string, uint64](0), btree.NewMap[uint64, *reservation](0), btree.NewMap[uint64, struct{}](0),
			btree.NewMap[uint64, uint64](0), btree.NewMap[uint64, uint64](0), btree.NewMap[uint64, revertMark](0),
		}
	}
}

// clone takes constant time.
func (h *holds) clone() *holds {
	if h == nil {
		return nil
	}
	return &holds{h.runs.Copy(), h.reservations.Copy(), h.open.Copy(), h.ended.Copy(), h.abandoned.Copy(), h.reverts.Copy()}
}

// reservation is immutable. It is forgotten when it has ended and its end leaves the history.
type reservation struct {
	number   uint64
	state    ReservationState // never Reverted, see holds.stateOf
	end      uint64           // revision of the last commit or abandon
	born     int64            // of that end, on the age clock
	key      keyName          // idempotency key of the reserve; zero for none
	request  [16]byte         // see Command.requestHash
	previous Hash             // of the transaction before the reserve
	data     []byte           // the reserve, as Transaction.encode writes it; nil if the history has it permanently

	// exclusive is set while the idempotency key has not been replayed. It is not hashed, because backups omit it.
	exclusive bool
}

func (r *reservation) hash(registryID string) Hash {
	return newDigest("tesd reservation").string(registryID).uint(r.number).uint(uint64(r.state)).uint(r.end).uint(uint64(r.born)).
		bytes(r.key[:]).bytes(r.request[:]).bytes(r.previous[:]).bytes(r.data).sum()
}

func (r *reservation) encode(e *encoder) {
	e.uint(r.number)
	e.byte(byte(r.state))
	e.uint(r.end)
	e.uint(uint64(r.born))
	e.fixed(r.key[:])
	e.fixed(r.request[:])
	e.fixed(r.previous[:])
	e.bytes(r.data)
}

func decodeReservation(d *decoder) *reservation {
	r := &reservation{number: d.uint(), state: ReservationState(d.byte()), end: d.uint(), born: int64(d.uint())}
	copy(r.key[:], d.fixed(uint64(len(r.key))))
	copy(r.request[:], d.fixed(uint64(len(r.request))))
	r.previous = d.hash()
	r.data = append([]byte(nil), d.bytes()...)
	if r.state < Open || r.state > Committed {
		d.fail()
	}
	return r
}

// final reports whether nobody can commit the reservation.
func (r *reservation) final() bool { return r.state == Committed || r.state == Released }

func (r *reservation) name() string { return strconv.FormatUint(r.number, 10) }

func (h *holds) stateOf(v *reservation) ReservationState {
	if v.state == Committed && h.reverted(v.end) {
		return Reverted
	}
	return v.state
}

// transaction decodes data, without the id and the hash.
func (r *reservation) transaction() (Transaction, error) { return decodeTransaction(r.number, r.data) }

// read is like transaction, but falls back on the history.
func (r *reservation) read(history *historyReader) (Transaction, error) {
	if r.data == nil {
		return history.transaction(r.number)
	}
	return r.transaction()
}

// sealed returns the complete transaction that made a reservation.
func (r Registry) sealed(v *reservation) (Transaction, error) {
	if v.data == nil {
		return r.Transaction(v.number)
	}
	t, err := v.transaction()
	t.ClusterID, t.RegistryID, t.PreviousHash = r.origin().cluster(v.number), r.r.id, v.previous
	t.seal()
	return t, err
}

// reservation returns nil for an unknown number.
func (h *holds) reservation(number uint64) (v *reservation) {
	if h != nil {
		v, _ = h.reservations.Get(number)
	}
	return v
}

// after iterates over the reservations above a number.
func (h *holds) after(number uint64) iter.Seq[*reservation] {
	return func(yield func(*reservation) bool) {
		if h != nil {
			h.reservations.Ascend(number, func(n uint64, v *reservation) bool { return n == number || yield(v) })
		}
	}
}

// setReservation adds or replaces a reservation.
func (d *draft) setReservation(v *reservation) {
	h := d.r.holds
	if old, ok := h.reservations.Set(v.number, v); ok {
		d.m.sum.sub(old.hash(d.r.id))
		h.open.Delete(old.number)
		h.abandoned.Delete(old.end)
	}
	d.m.sum.add(v.hash(d.r.id))
	switch v.state {
	case Open:
		h.open.Set(v.number, struct{}{})
	case Abandoned:
		h.abandoned.Set(v.end, v.number)
	default:
		h.ended.Set(v.end, v.number)
	}
}

// expireHolds forgets the reservations and reverts that have left the history. Their versions stay allocated.
func (m *Machine) expireHolds(r *registry) {
	h := r.holds
	if h == nil {
		return
	}
	m.expireReservations(r, h.ended, h.ended.Len())
	if m.level < LedgerLevel {
		return
	}
	m.expireReservations(r, h.abandoned, expirePerEntry)
	oldest := r.oldest
	if end, _, ok := h.ended.Min(); ok { // the state of a reservation depends on the mark of its commit
		oldest = min(oldest, end)
	}
	for range expirePerEntry {
		revision, mark, ok := h.reverts.Min()
		if !ok || max(revision, mark.last) >= oldest {
			return
		}
		h.reverts.Delete(revision)
		m.sum.sub(mark.hash(r.id, revision))
	}
}

// expireReservations removes up to limit reservations of an index, with their idempotency keys.
func (m *Machine) expireReservations(r *registry, index *btree.Map[uint64, uint64], limit int) {
	for range limit {
		end, number, ok := index.Min()
		v := r.holds.reservation(number)
		if !ok || end >= r.oldest || m.age-v.born < KeyTTL {
			return
		}
		index.Delete(end)
		r.ledger.forgetRelease(v)
		r.holds.reservations.Delete(number)
		delete(m.reservationKeys, v.key)
		m.sum.sub(v.hash(r.id))
	}
}
