package fsm

import (
	"iter"
	"slices"
	"strconv"
)

// ReservationState says what became of a reservation.
type ReservationState uint8

// These are the states of a reservation. Snapshots contain their numbers.
const (
	Open ReservationState = iota + 1
	// Abandoned means that the reservation was given up. Its versions stay allocated, and it can
	// still be committed.
	Abandoned
	// Freed means that the reservation was abandoned with Reuse, or was closed by an [Undo], which
	// frees no version.
	Freed

	Committed
	// Reverted means that the reservation was committed, and the commit was reverted.
	Reverted
)

// String returns the name of the state in the API.
func (s ReservationState) String() string {
	switch s {
	case Open:
		return "open"
	case Abandoned, Freed:
		return "abandoned"
	case Committed:
		return "committed"
	case Reverted:
		return "reverted"
	}
	return "state(" + strconv.Itoa(int(s)) + ")"
}

// Reservation is a reservation and its transactions.
type Reservation struct {
	State ReservationState
	Made  Transaction

	// End is the last commit or abandon. It is nil if there is none, or if the history
	// has dropped it.
	End *Transaction

	Release *ReleaseState // Release is nil unless the reservation was made with a [ReleaseClaim].
	Status  ReleaseStatus // Status is set for a release, and for a job that runs or has failed.
	Outcome Outcome       // Outcome says how the latest attempt at a release went.
	Uploads []Upload      // Uploads lists a release's uploads, in the order of its versions.
	Runs    []string      // Runs lists the runs with a lease, oldest lease first.

	// HasHadRuns reports that it is a release, or is unfinished and has had a job.
	HasHadRuns bool
}

// WasClosed reports whether an [Undo] has made the reservation [Freed], and so has freed no version.
func (v *Reservation) WasClosed() bool {
	return v.State == Freed && v.End != nil && (v.End.Kind == KindCommit || requestOf(v.End).Reason == undoneReason)
}

// addRelease fills in the fields of found that describe the runs of v, and its release if it is one.
// found.Made must already be set.
func (r Registry) addRelease(found *Reservation, v *reservation) {
	found.Status = r.registry.status(v)
	found.Runs = r.registry.ledger.runs(v.number)
	found.HasHadRuns = r.registry.ledger.hasRuns(v.number)
	found.Outcome = r.registry.ledger.outcome(v.number)
	release := r.registry.ledger.release(v.number)
	if release == nil {
		return
	}
	found.Release = &release.ReleaseState
	for _, c := range found.Made.Reserved {
		// A version that was freed may belong to another reservation by now.
		if e := r.registry.ledger.find(r.registry.slot(c.EntityID), c.NewVersion); e.upload != "" && e.reservation == release.number {
			found.Uploads = append(found.Uploads, Upload{c.EntityID, c.NewVersion, e.upload})
		}
	}
}

// isUnfinished reports whether a reservation is open, running or failed.
func (r Registry) isUnfinished(v *reservation) bool {
	if v.state == Open {
		return true
	}
	status := r.registry.status(v)
	return status == StatusRunning || status == StatusFailed
}

// OpenReservations returns how many reservations are open, and the number of the oldest.
func (r Registry) OpenReservations() (count int, oldest uint64) {
	if r.registry.holds == nil {
		return 0, 0
	}
	oldest, _, _ = r.registry.holds.open.Min()
	return r.registry.holds.open.Len(), oldest
}

// A ReservationFilter selects reservations. Zero fields match everything.
type ReservationFilter struct {
	After    uint64
	EntityID string
	State    string // State, if set, is a result of [ReservationState.String], or [Unfinished].
}

// Unfinished selects the open reservations, and those with [StatusRunning] or [StatusFailed].
const Unfinished = "unfinished"

func (f ReservationFilter) selects(r Registry, v *reservation) bool {
	if f.State == Unfinished {
		return r.isUnfinished(v)
	}
	return f.State == "" || f.State == r.registry.holds.stateOf(v).String()
}

// FindReservations iterates over reservations, oldest first. Their transactions have ids but no hashes, which makes it
// much faster than [Registry.Reservations].
func (r Registry) FindReservations(f ReservationFilter) iter.Seq2[Reservation, error] {
	return func(yield func(Reservation, error) bool) {
		reader := r.reader()
		for v := range r.candidates(f) {
			if !f.selects(r, v) {
				continue
			}
			found := Reservation{State: r.registry.holds.stateOf(v)}
			var err error
			found.Made, err = v.read(reader)
			isWanted := func(c Change) bool { return r.registry.latest(c.EntityID) == r.registry.latest(f.EntityID) }
			if err == nil && f.EntityID != "" && !slices.ContainsFunc(found.Made.Reserved, isWanted) {
				continue
			}
			r.identify(&found.Made)
			if err == nil && v.end >= r.registry.oldest { // it has ended, and the history still has that transaction
				found.End = new(Transaction)
				*found.End, err = reader.transaction(v.end)
				r.identify(found.End)
			}
			r.addRelease(&found, v)
			if !yield(found, err) {
				return
			}
		}
	}
}

// identify sets the ids of a transaction from a [historyReader].
func (r Registry) identify(t *Transaction) {
	t.ClusterID, t.RegistryID = r.lineage().cluster(t.Revision), r.registry.id
	t.ID = transactionID(t.ClusterID, t.RegistryID, t.Revision)
}

// candidates iterates over the reservations that a filter may select, oldest first. It uses the index of the filter's state or
// entity, so that a query need not read all reservations. The caller applies the filter.
func (r Registry) candidates(f ReservationFilter) iter.Seq[*reservation] {
	h := r.registry.holds
	return func(yield func(*reservation) bool) {
		visit := func(number uint64) bool {
			v := h.reservation(number)
			skip := v == nil || number == f.After // not every revision is a reservation, and After is exclusive
			return skip || yield(v)
		}
		if h != nil && f.State == Open.String() {
			h.open.Ascend(f.After, func(number uint64, _ struct{}) bool { return visit(number) })
			return
		}
		if h != nil && f.State == Unfinished {
			numbers := slices.Concat(h.open.Keys(), h.abandoned.Values())
			slices.Sort(numbers)
			start, _ := slices.BinarySearch(numbers, f.After)
			slices.Values(numbers[start:])(visit)
			return
		}
		for v := range h.after(f.After) {
			if f.EntityID != "" && v.number >= r.registry.oldest { // from here on, the revisions of the entity have all its reservations
				r.EntityRevisions(f.EntityID, f.After)(visit)
				return
			}
			if !yield(v) {
				return
			}
		}
	}
}

// Reservations iterates over the reservations with numbers above after, oldest first: the open ones, or all that the
// registry remembers.
func (r Registry) Reservations(after uint64, all bool) iter.Seq2[Reservation, error] {
	f := ReservationFilter{After: after}
	if !all {
		f.State = Open.String()
	}
	return func(yield func(Reservation, error) bool) {
		r.candidates(f)(func(v *reservation) bool { return yield(r.Reservation(v.number)) })
	}
}

// ReservationID returns the id of the transaction that made a reservation, or false if the registry has no such
// reservation. Unlike [Registry.Reservation], it does not read the versions.
func (r Registry) ReservationID(number uint64) (string, bool) {
	if r.registry.holds.reservation(number) == nil {
		return "", false
	}
	return transactionID(r.lineage().cluster(number), r.registry.id, number), true
}

// Reservation returns a reservation by its number, or [ErrNoReservation].
func (r Registry) Reservation(number uint64) (Reservation, error) {
	v := r.registry.holds.reservation(number)
	if v == nil {
		return Reservation{}, ErrNoReservation
	}
	made, err := r.reserveOf(v)
	found := Reservation{State: r.registry.holds.stateOf(v), Made: made}
	r.addRelease(&found, v)
	if v.end >= r.registry.oldest && err == nil { // it has ended, and the history still has that transaction
		found.End = new(Transaction)
		*found.End, err = r.Transaction(v.end)
	}
	return found, err
}
