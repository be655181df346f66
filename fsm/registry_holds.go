package fsm

import (
	"iter"

	"github.com/tesd/tesd/fsm/internal/codec"
	"github.com/tesd/tesd/fsm/internal/digest"
	"github.com/tesd/tesd/fsm/internal/tree"
)

// holds is the state of a registry's reservations and reverts.
type holds struct {
	// spans has the last number of each span, by span.key. Spans of one series neither overlap nor touch.
	spans tree.Map[string, uint64]

	// Each reservation is in exactly one of open, abandoned and ended, by its state. The last two are ordered by the
	// revision of the end, which is the order of expiry. Only setReservation and expireReservations change these four.
	reservations tree.Map[uint64, *reservation] // by number
	open         tree.Map[uint64, struct{}]     // by number
	abandoned    tree.Map[uint64, uint64]       // end → number
	ended        tree.Map[uint64, uint64]       // end → number, for the committed and the freed ones

	reverts tree.Map[uint64, revertMark] // by the revision of a revert, or of the transaction that it has undone

	size int // of spans and reservations; see span.size and reservation.size
}

// needHolds creates the holds of a writable registry if it has none yet.
func (d *draft) needHolds() {
	if d.r.holds == nil {
		d.r.holds = &holds{
			spans:        tree.New[string, uint64](),
			reservations: tree.New[uint64, *reservation](),
			open:         tree.New[uint64, struct{}](),
			ended:        tree.New[uint64, uint64](),
			abandoned:    tree.New[uint64, uint64](),
			reverts:      tree.New[uint64, revertMark](),
		}
	}
}

// clone returns a copy that the machine may change while views read the original. It takes constant time.
func (h *holds) clone() *holds {
	if h == nil {
		return nil
	}
	c := *h
	c.spans = h.spans.Copy()
	c.reservations = h.reservations.Copy()
	c.open = h.open.Copy()
	c.ended = h.ended.Copy()
	c.abandoned = h.abandoned.Copy()
	c.reverts = h.reverts.Copy()
	return &c
}

// A reservation is the immutable record of a [Reserve]. It can expire once the transaction that ended it has left the history.
type reservation struct {
	number uint64           // the revision of the reserve
	state  ReservationState // never Reverted, see holds.stateOf

	// Both are 0 while the reservation is open. Otherwise end is above number.
	end  uint64 // revision of the last commit or abandon
	born int64  // age clock at the end, or at the last replay while abandoned; expiry counts from it

	// Both are zero if the reserve had no idempotency key, and once the reservation is freed.
	key     keyName
	request [16]byte // see Command.requestHash

	// These rebuild the reserve after the history has dropped it. data is nil only if the reservation is final, and the
	// cluster keeps all history.
	previous Hash   // of the transaction before the reserve
	data     []byte // the reserve, as Transaction.encode writes it

	// exclusive is set while only the run that made the reservation can have its versions. A replay, a join, a report of
	// progress and a final end clear it for good. It is not hashed, because backups omit it.
	exclusive bool
}

func (r *reservation) hash(registryID string) Hash {
	return digest.New("tesd reservation").String(registryID).Uint(r.number).Uint(uint64(r.state)).Uint(r.end).Uint(uint64(r.born)).
		Bytes(r.key[:]).Bytes(r.request[:]).Bytes(r.previous[:]).Bytes(r.data).Hash()
}

func (r *reservation) encode(e *codec.Encoder) {
	e.Uint(r.number)
	e.Byte(byte(r.state))
	e.Uint(r.end)
	e.Uint(uint64(r.born))
	e.Fixed(r.key[:])
	e.Fixed(r.request[:])
	e.Fixed(r.previous[:])
	e.Bytes(r.data)
}

func decodeReservation(d *codec.Decoder) *reservation {
	r := &reservation{
		number: d.Uint(),
		state:  ReservationState(d.Byte()),
		end:    d.Uint(),
		born:   int64(d.Uint()),
	}
	copy(r.key[:], d.Fixed(uint64(len(r.key))))
	copy(r.request[:], d.Fixed(uint64(len(r.request))))
	r.previous = d.Hash()
	r.data = append([]byte(nil), d.Bytes()...) // nil if empty; see reservation.data
	if r.state < Open || r.state > Committed {
		d.Fail()
	}
	return r
}

// final reports whether the reservation has ended permanently. An abandoned one has not, because it can still be committed.
func (r *reservation) final() bool { return r.state == Committed || r.state == Freed }

// stateOf returns the state that callers see. Reverted follows from the mark of the commit, so that reverting the revert
// need not touch the reservation.
func (h *holds) stateOf(v *reservation) ReservationState {
	if v.state == Committed && h.reverted(v.end) {
		return Reverted
	}
	return v.state
}

// transaction returns the transaction that made the reservation, without its id and hash. r.data must not be nil.
func (r *reservation) transaction() (Transaction, error) { return decodeTransaction(r.number, r.data) }

// read is like transaction, but falls back on the history.
func (r *reservation) read(history *historyReader) (Transaction, error) {
	if r.data == nil {
		return history.transaction(r.number)
	}
	return r.transaction()
}

// reserveOf returns the transaction that made a reservation, with its id and its hash.
func (r Registry) reserveOf(v *reservation) (Transaction, error) {
	if v.data == nil {
		return r.Transaction(v.number)
	}
	t, err := v.transaction()
	t.ClusterID, t.RegistryID, t.PreviousHash = r.lineage().cluster(v.number), r.registry.id, v.previous
	t.setIDAndHash()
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

// setReservation adds or replaces a reservation, moves it to the index for its state, and updates the state's hash and size.
func (d *draft) setReservation(v *reservation) {
	h := d.r.holds
	if old, ok := h.reservations.Set(v.number, v); ok {
		d.m.sum.Sub(old.hash(d.r.id))
		h.size -= old.size()
		h.open.Delete(old.number)
		h.abandoned.Delete(old.end)
	}
	d.m.sum.Add(v.hash(d.r.id))
	h.size += v.size()
	d.m.recount(d.r) // the caller may already have committed the transaction
	switch v.state {
	case Open:
		h.open.Set(v.number, struct{}{})
	case Abandoned:
		h.abandoned.Set(v.end, v.number)
	default:
		h.ended.Set(v.end, v.number)
	}
}

// expireHolds forgets the reservations and reverts that have left the history. Their versions stay allocated. Abandoned
// reservations and reverts expire in bounded steps, because they pile up until a cluster has allHoldsExpire.
func (m *Machine) expireHolds(r *registry) {
	h := r.holds
	if h == nil {
		return
	}
	m.expireReservations(r, h.ended, h.ended.Len())
	if !m.has(allHoldsExpire) {
		return
	}
	m.expireReservations(r, h.abandoned, expirePerEntry)
	oldest := r.oldest
	if end, _, ok := h.ended.Min(); ok { // the state of a reservation depends on the mark of its commit
		oldest = min(oldest, end)
	}
	for range expirePerEntry {
		revision, mark, ok := h.reverts.Min()
		if !ok || max(revision, mark.last) >= oldest { // a mark is needed as long as the last revert of its chain
			return
		}
		h.reverts.Delete(revision)
		m.sum.Sub(mark.hash(r.id, revision))
	}
}

// expireReservations removes up to limit reservations of an index, with their idempotency keys. A reservation stays while
// the history has its end, and for at least KeyTTL after that end.
func (m *Machine) expireReservations(r *registry, index tree.Map[uint64, uint64], limit int) {
	for range limit {
		end, number, ok := index.Min()
		v := r.holds.reservation(number)
		if !ok || end >= r.oldest || m.age-v.born < KeyTTL {
			return
		}
		index.Delete(end)
		r.ledger.forgetRelease(v)
		r.holds.reservations.Delete(number)
		r.holds.size -= v.size()
		delete(m.reservationKeys, v.key)
		m.sum.Sub(v.hash(r.id))
	}
}
