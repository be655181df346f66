package fsm

import (
	"fmt"
	"iter"
	"strconv"

	"github.com/tidwall/btree"
)

// Reserve gives the versions that a bump would give, but does not make them current. The number of the reservation is the
// revision of its transaction.
type Reserve struct{ Bump Bump }

// Commit makes the versions of a reservation current.
type Commit struct {
	Reservation uint64
	Ref         string
	Reason      string
}

// Abandon says that the job of a reservation has failed. Its versions stay taken, and it can still be committed. With Reuse
// nothing was published, so the versions can be given again.
type Abandon struct {
	Reservation uint64
	Reuse       bool
	Reason      string
}

// MaxOpen is how many reservations of a registry can be open.
const MaxOpen = 10_000

func (Reserve) kind() Kind { return KindReserve }
func (Commit) kind() Kind  { return KindCommit }
func (Abandon) kind() Kind { return KindAbandon }

// reserves reports whether transactions of the kind have reserved versions.
func (k Kind) reserves() bool { return k == KindReserve || k == KindCommit || k == KindAbandon }

func (op Reserve) entityID() string { return op.Bump.EntityID }

func (op Reserve) reach(r *registry) int { return op.Bump.reach(r) }
func (Commit) reach(r *registry) int     { return min(r.entities, typicalReach) }
func (Abandon) reach(r *registry) int    { return min(r.entities, typicalReach) }

func (op Commit) named(r Registry) []string  { return r.namedByReservation(op.Reservation) }
func (op Abandon) named(r Registry) []string { return r.namedByReservation(op.Reservation) }

func (op Reserve) plan(r Registry) (*Plan, *Refusal) { return op.Bump.plan(r) }

func (op Reserve) check(c *checker) {
	if op.Bump.EntityID == "" {
		c.add("entityId", "is required")
		return
	}
	op.Bump.check(c)
}

func (op Commit) check(c *checker) {
	c.text("ref", op.Ref, MaxRef)
	c.text("reason", op.Reason, MaxReason)
}

func (op Abandon) check(c *checker) { c.text("reason", op.Reason, MaxReason) }

func (op Reserve) encode(e *encoder) {
	op.Bump.encode(e)
}

func decodeReserve(d *decoder) Op { return Reserve{decodeBump(d).(Bump)} }

func (op Commit) encode(e *encoder) {
	e.uint(op.Reservation)
	e.string(op.Ref)
	e.string(op.Reason)
}

func decodeCommit(d *decoder) Op { return Commit{d.uint(), d.string(), d.string()} }

func (op Abandon) encode(e *encoder) {
	e.uint(op.Reservation)
	e.bool(op.Reuse)
	e.string(op.Reason)
}

func decodeAbandon(d *decoder) Op { return Abandon{d.uint(), d.bool(), d.string()} }

func (op Reserve) appendRequest(dst []byte) []byte { return op.Bump.appendRequest(dst) }

func (op Commit) appendRequest(dst []byte) []byte {
	j := openObject(dst)
	j.optional("reason", op.Reason)
	j.optional("ref", op.Ref)
	j.uint("reservation", op.Reservation)
	return j.close()
}

func (op Abandon) appendRequest(dst []byte) []byte {
	j := openObject(dst)
	j.optional("reason", op.Reason)
	j.uint("reservation", op.Reservation)
	j.bool("reuse", op.Reuse)
	return j.close()
}

// holds is what a registry knows about numbers that do not follow from the versions of its entities. It is nil until the
// first reservation or revert.
type holds struct {
	runs         *btree.Map[string, uint64] // see run
	reservations *btree.Map[uint64, *reservation]
	open         *btree.Map[uint64, struct{}] // numbers of the open reservations
	ended        *btree.Map[uint64, uint64]   // numbers of those that nobody can commit, by the revision of their end
	reverts      *btree.Map[uint64, revertMark]
}

func newHolds() *holds {
	return &holds{
		btree.NewMap[string, uint64](0), btree.NewMap[uint64, *reservation](0), btree.NewMap[uint64, struct{}](0),
		btree.NewMap[uint64, uint64](0), btree.NewMap[uint64, revertMark](0),
	}
}

func (d *draft) needHolds() {
	if d.r.holds == nil {
		d.r.holds = newHolds()
	}
}

// clone takes constant time.
func (l *holds) clone() *holds {
	if l == nil {
		return nil
	}
	return &holds{l.runs.Copy(), l.reservations.Copy(), l.open.Copy(), l.ended.Copy(), l.reverts.Copy()}
}

// ReservationState says what became of a reservation.
type ReservationState uint8

// The states of a reservation. The snapshot contains the numbers.
const (
	Open      ReservationState = iota + 1
	Abandoned                  // its versions stay taken, and it can be committed
	Released                   // abandoned, and its versions can be given again
	Committed
	Reverted // committed, and the commit was taken back
)

// String returns the name of the state in the API.
func (s ReservationState) String() string {
	switch s {
	case Open:
		return "open"
	case Abandoned, Released:
		return "abandoned"
	case Committed:
		return "committed"
	case Reverted:
		return "reverted"
	}
	return "state(" + strconv.Itoa(int(s)) + ")"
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
	data     []byte           // the reserve, as Transaction.encode writes it; nil if the history has it for ever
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

func (l *holds) stateOf(v *reservation) ReservationState {
	if v.state == Committed && l.reverted(v.end) {
		return Reverted
	}
	return v.state
}

// reserved returns the transaction that made a reservation.
func (r *registry) reserved(o origin, v *reservation) (Transaction, error) {
	if v.data == nil {
		return r.transaction(o, v.number)
	}
	d := decoder{buf: v.data, text: string(v.data)}
	t := Transaction{ClusterID: o.cluster(v.number), RegistryID: r.id, Revision: v.number, PreviousHash: v.previous}
	t.decode(&d)
	t.seal()
	return t, d.finish()
}

func (op Reserve) execute(d *draft) (Result, *Refusal) {
	if d.r.holds != nil && d.r.holds.open.Len() >= MaxOpen {
		return Result{}, refuse(CodeTooMany, "", fmt.Sprintf("%d open reservations", MaxOpen), "")
	}
	plan, refusal := op.plan(d.view())
	if refusal != nil {
		return Result{}, refusal
	}
	d.begin()
	d.needHolds()
	d.t.Reserved = plan.Changes
	for _, change := range plan.Changes {
		version, _ := ParseVersion(change.NewVersion) // as the plan wrote it
		d.take(change.EntityID, version)
		d.touch(change.EntityID)
	}
	result := d.commit()
	e := encoder{}
	d.t.encode(&e)
	d.setReservation(&reservation{number: d.t.Revision, state: Open, previous: d.t.PreviousHash, data: e.buf})
	return result, nil
}

func (op Commit) execute(d *draft) (Result, *Refusal) {
	v, refusal := d.m.reservation(d.r, op.Reservation)
	if refusal != nil {
		return Result{}, refusal
	}
	switch v.state {
	case Committed:
		return d.m.endOf(d.r, v)
	case Released:
		return Result{}, refuse(CodeReservationEnded, "", "", v.name())
	}
	d.begin()
	d.t.Reserved = v.versions()
	for _, change := range d.t.Reserved {
		s, _ := d.r.slots.Get(change.EntityID) // slots are never removed
		now, _ := ParseVersion(s.version)
		if next, _ := ParseVersion(change.NewVersion); s.gone || next.Compare(now) <= 0 {
			d.touch(change.EntityID)
			continue
		}
		change.OldVersion, change.DisplayName, change.Type = s.version, s.def.DisplayName, s.def.Type
		d.t.Changes = append(d.t.Changes, change)
		d.set(change.EntityID, s.withVersion(d.r.id, change.NewVersion))
	}
	result := d.commit()
	result.Entities = d.r.entitiesAfter(d.t.Changes)
	d.end(v, Committed)
	return result, nil
}

func (op Abandon) execute(d *draft) (Result, *Refusal) {
	v, refusal := d.m.reservation(d.r, op.Reservation)
	if refusal != nil {
		return Result{}, refusal
	}
	switch {
	case v.state == Committed:
		return Result{}, refuse(CodeReservationEnded, "", "", v.name())
	case v.state == Released, v.state == Abandoned && !op.Reuse && v.end >= d.r.oldest:
		return d.m.endOf(d.r, v)
	}
	d.begin()
	d.t.Reserved = v.versions()
	for _, change := range d.t.Reserved {
		if op.Reuse {
			version, _ := ParseVersion(change.NewVersion)
			d.free(change.EntityID, version)
		}
		d.touch(change.EntityID)
	}
	result := d.commit()
	if op.Reuse {
		d.end(v, Released)
	} else {
		d.end(v, Abandoned)
	}
	return result, nil
}

// reservation returns a reservation, unless its commit was taken back.
func (m *Machine) reservation(r *registry, number uint64) (*reservation, *Refusal) {
	name := strconv.FormatUint(number, 10)
	if r.holds != nil {
		if v, ok := r.holds.reservations.Get(number); ok && r.holds.stateOf(v) == Reverted {
			return nil, refuse(CodeReverted, "", "", strconv.FormatUint(v.end, 10))
		} else if ok {
			return v, nil
		}
	}
	return nil, refuse(CodeNoReservation, "", "", name)
}

// endOf returns the result of the commit or abandon of a reservation again.
func (m *Machine) endOf(r *registry, v *reservation) (Result, *Refusal) {
	t, err := r.transaction(r.origin(m.cluster.ClusterID), v.end)
	if err != nil {
		return Result{}, refuse(CodeReservationEnded, "", "", v.name())
	}
	return Result{Revision: v.end, Transaction: &t, Entities: r.entitiesAfter(t.Changes), Replayed: true}, nil
}

// versions returns what was reserved, unless the reservation is final. It does not compute the hash of the transaction,
// which would take most of the time.
func (r *reservation) versions() []Change {
	d, t := decoder{buf: r.data, text: string(r.data)}, Transaction{}
	t.decode(&d)
	if err := d.finish(); err != nil {
		panic("fsm: reading the versions of a reservation: " + err.Error())
	}
	return t.Reserved
}

func (r *reservation) name() string { return strconv.FormatUint(r.number, 10) }

// touch makes the transaction part of the history of an entity that it does not change.
func (d *draft) touch(id string) {
	s, _ := d.r.slots.Get(id) // slots are never removed
	same := *s
	d.set(id, &same)
}

// end notes the last commit or abandon of a reservation.
func (d *draft) end(v *reservation, state ReservationState) {
	ended := *v
	ended.state, ended.end, ended.born = state, d.t.Revision, d.m.age
	if ended.final() && d.m.cluster.HistoryKeep == 0 {
		ended.data = nil // the history has it
	}
	if state == Released {
		delete(d.m.reservationKeys, ended.key)
		ended.key, ended.request = keyName{}, [16]byte{}
	}
	d.setReservation(&ended)
}

// setReservation adds or replaces a reservation.
func (d *draft) setReservation(v *reservation) {
	l := d.r.holds
	if old, ok := l.reservations.Set(v.number, v); ok {
		d.m.sum.sub(old.hash(d.r.id))
	}
	d.m.sum.add(v.hash(d.r.id))
	l.index(v)
}

func (l *holds) index(v *reservation) {
	if v.state == Open {
		l.open.Set(v.number, struct{}{})
	} else {
		l.open.Delete(v.number)
	}
	if v.final() {
		l.ended.Set(v.end, v.number)
	}
}

// forgetReservations removes the reservations whose end has left the history, with their idempotency keys.
func (m *Machine) forgetReservations(r *registry) {
	for r.holds != nil {
		end, number, ok := r.holds.ended.Min()
		if !ok || end >= r.oldest {
			return
		}
		v, _ := r.holds.reservations.Get(number)
		if m.age-v.born < KeyTTL {
			return
		}
		r.holds.ended.Delete(end)
		r.holds.reservations.Delete(number)
		delete(m.reservationKeys, v.key)
		m.sum.sub(v.hash(r.id))
	}
}

// reservationName says which reservation an idempotency key made.
type reservationName struct {
	registry uint32 // ordinal
	number   uint64
}

// keepReservationKey remembers the key of a new reservation as long as the reservation.
func (m *Machine) keepReservationKey(name keyName, request [16]byte, registryID string, number uint64) {
	r, _ := m.registries.Get(registryID)
	d := draft{m: m, r: m.writable(r)}
	v, _ := d.r.holds.reservations.Get(number)
	named := *v
	named.key, named.request = name, request
	d.setReservation(&named)
	m.reservationKeys[name] = reservationName{r.ordinal, number}
}

// replayReserve returns the result of a [Reserve] again.
func (m *Machine) replayReserve(name reservationName, request [16]byte) (Result, *Refusal) {
	r, _ := m.registries.Get(m.names[name.registry])
	v, _ := r.holds.reservations.Get(name.number)
	if v.request != request {
		return Result{}, refuse(CodeKeyReused, "", "", "")
	}
	if _, refusal := m.reservation(r, name.number); refusal != nil {
		return Result{Replayed: true}, refusal
	}
	t, err := r.reserved(r.origin(m.cluster.ClusterID), v)
	if err != nil {
		panic("fsm: reading the transaction of a reservation: " + err.Error())
	}
	return Result{Revision: name.number, Transaction: &t, Replayed: true}, nil
}

// Reservation is a reservation and its transactions.
type Reservation struct {
	State ReservationState
	Made  Transaction
	End   *Transaction // the last commit or abandon; nil if there is none, or if it has left the history
}

// OpenReservations returns how many reservations are open, and the number of the oldest.
func (r Registry) OpenReservations() (count int, oldest uint64) {
	if r.r.holds == nil {
		return 0, 0
	}
	oldest, _, _ = r.r.holds.open.Min()
	return r.r.holds.open.Len(), oldest
}

// Reservations iterates over the reservations with numbers above after, oldest first: the open ones, or all that the
// registry remembers.
func (r Registry) Reservations(after uint64, all bool) iter.Seq2[Reservation, error] {
	return func(yield func(Reservation, error) bool) {
		l := r.r.holds
		if l == nil {
			return
		}
		visit := func(number uint64) bool { return number == after || yield(r.Reservation(number)) }
		if all {
			l.reservations.Ascend(after, func(number uint64, _ *reservation) bool { return visit(number) })
		} else {
			l.open.Ascend(after, func(number uint64, _ struct{}) bool { return visit(number) })
		}
	}
}

// Reservation returns a reservation by its number. The error is [ErrNoReservation] if the registry does not know it.
func (r Registry) Reservation(number uint64) (Reservation, error) {
	if r.r.holds == nil {
		return Reservation{}, ErrNoReservation
	}
	v, ok := r.r.holds.reservations.Get(number)
	if !ok {
		return Reservation{}, ErrNoReservation
	}
	made, err := r.r.reserved(r.origin(), v)
	found := Reservation{State: r.r.holds.stateOf(v), Made: made}
	if v.end >= r.r.oldest && err == nil {
		var end Transaction
		end, err = r.Transaction(v.end)
		found.End = &end
	}
	return found, err
}
