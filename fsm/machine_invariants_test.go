package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/tesd/tesd/fsm/internal/digest"
)

// violations collects the invariants that do not hold.
type violations []error

func (v *violations) check(holds bool, invariant string, subject any) {
	if !holds {
		*v = append(*v, fmt.Errorf("%s: %v", invariant, subject))
	}
}

// CheckInvariants checks what the comments at the fields of the state promise.
func CheckInvariants(m *Machine) error {
	var v violations
	v.check(m.age <= m.stamp, "the age clock is not ahead", m.age)
	v.check(len(m.names) == m.registries.Len(), "names has every registry", m.names)
	for i, entry := range m.auditLog {
		v.check(entry.Number == m.auditLog[0].Number+uint64(i), "the audit log has no gaps", entry)
	}
	living := v.keys(m)
	reservationKeys, unstored := 0, 0
	for id, r := range m.registries.Scan {
		v.check(m.names[r.ordinal] == id && r.id == id, "names is by ordinal", id)
		v.check(r.keys.living == living[r.ordinal], "living counts the keys without a saved result", id)
		v.check(r.sum == r.hash(), "the sum is up to date", id)
		v.history(m, r)
		v.slots(r)
		v.ledger(m, r)
		reservationKeys += v.holds(m, r)
		for _, b := range r.history.Full {
			unstored += len(b.Data)
		}
	}
	v.check(m.unstored == unstored, "unstored is the data of the full blocks", m.unstored)
	v.check(reservationKeys == len(m.reservationKeys), "reservationKeys has only keys of reservations", reservationKeys)
	return errors.Join(v...)
}

// keys returns how many entries without a saved result each registry has.
func (v *violations) keys(m *Machine) (living map[uint32]uint64) {
	living, ofToken := make(map[uint32]uint64), make(map[keyToken]keyTally)
	born := int64(0)
	for n := m.keys.Oldest(); n < m.keys.End(); n++ {
		k := m.keys.At(n)
		_, hasReservation := m.reservationKeys[k.Name]
		v.check(m.keyNumbers[k.Name] == n && !hasReservation, "a key is in one index", n)
		v.check(k.Born >= born, "keys are in the order of their birth", n)
		born = k.Born
		held := ofToken[k.Token]
		ofToken[k.Token] = keyTally{count: held.count + 1, size: held.size + keySize(&k), newest: k.Born}
		if k.Saved.repeats() && k.Saved.readsHistory() {
			count, _ := m.repeatedEnds[k.Registry].Get(k.Revision)
			v.check(count > 0 && m.hasResult(&k), "the history keeps the transaction of a repeat", n)
		}
		if k.Saved == nil {
			living[k.Registry]++
			r, _ := m.registries.Get(m.names[k.Registry])
			v.check(k.Revision > r.keys.floor, "keys are above the floor", n)
		}
	}
	v.check(uint64(len(m.keyNumbers)) == m.keys.Len(), "keyNumbers has only keys of the log", len(m.keyNumbers))
	v.check(m.keysOf.Len() == len(ofToken), "keysOf has the tokens that hold keys", m.keysOf.Keys())
	for token, tally := range m.keysOf.Scan {
		v.check(tally == ofToken[token], "keysOf counts the keys of a token", token)
	}
	return living
}

func (v *violations) history(m *Machine, r *registry) {
	v.check(r.oldest >= 1 && r.oldest <= max(r.revision, 1), "oldest does not pass the last transaction", r.oldest)
	v.check(r.keys.living == 0 || r.oldest <= r.history.Next(r.keys.floor), "the history keeps what keys refer to", r.oldest)
	v.check(!r.deleted || r.revision == 0 && r.slots.Len() == 0 && r.holds == nil, "a tombstone is empty", r.id)
	v.check((r.history.Open.Count == 0) == (r.revision == 0), "the last transaction is in the open block", r.id)
	reader := Registry{&m.state, r}.reader()
	for revision := r.history.Next(r.oldest - 1); revision <= r.revision; revision = r.history.Next(revision) {
		t, err := reader.transaction(revision)
		v.check(err == nil, "the history has oldest to revision", err)
		for _, c := range t.Versions() {
			var next uint64
			for next = range r.slot(c.EntityID).revs.After(revision - 1) {
				break
			}
			v.check(next == revision, "revs has the transactions of its entity", revision)
		}
	}
}

func (v *violations) slots(r *registry) {
	rebuilt := newRegistry(r.id, r.ordinal)
	for _, s := range r.slots.Scan {
		rebuilt.set(s)
	}
	v.check(slices.Equal(r.children.Keys(), rebuilt.children.Keys()), "children follows from the slots", r.id)
	v.check(slices.Equal(r.linked.Keys(), rebuilt.linked.Keys()), "linked follows from the slots", r.id)
	v.check(slices.Equal(r.groups.Keys(), rebuilt.groups.Keys()), "groups follows from the slots", r.id)
	v.check(slices.Equal(r.dependents.Keys(), rebuilt.dependents.Keys()), "dependents follows from the slots", r.id)
	v.check(r.entities == rebuilt.entities && r.slotsSize == rebuilt.slotsSize, "the sums follow from the slots", r.id)
}

func (v *violations) ledger(m *Machine, r *registry) {
	l := r.ledger
	v.check(!m.has(ledgerIsComplete) || l != nil && l.backfill == nil, "the ledger is complete", r.id)
	if l == nil {
		return
	}
	if b := l.backfill; b != nil {
		v.check(b.start == r.oldest && b.start <= b.next && b.next <= r.revision+1, "the backfill is within the history", *b)
	}
	var sum digest.Sum
	for key, value := range l.records.Scan("", "") {
		sum.Add(hashRecord(key, value))
	}
	v.check(sum == l.sum, "the ledger's sum is that of its records", r.id)
	for n := uint64(1); n <= l.ordinals; n++ {
		v.check(l.ordinal(l.entityID(n)) == n, "ordinals have no gaps", n)
	}
	for e := range l.entries("", "") {
		top := r.slot(e.id).top
		v.check(top == "" || e.key <= top, "no version is above top", e.text)
	}
	for key, value := range l.records.Scan(tableLeases, "") {
		held := decodeHeldLease(key, value)
		last := l.number(jobKey(held.Reservation))
		if release := l.release(held.Reservation); release != nil {
			last = release.serial
		}
		v.check(held.firstSerial <= held.Serial && held.Serial <= last, "serial numbers grow", held)
	}
	for key := range l.records.Scan(tableJobs, "") {
		number, _ := binary.Uvarint([]byte(key))
		job := r.holds.reservation(number)
		v.check(job != nil && !job.final() && l.release(number) == nil, "a job has an unfinished reservation without a claim", number)
	}
}

// holds returns how many reservations have an idempotency key.
func (v *violations) holds(m *Machine, r *registry) (keys int) {
	h := r.holds
	if h == nil {
		return 0
	}
	var before span
	for key, last := range h.spans.Scan {
		s := parseSpan(key, last)
		v.check(s.series != before.series || s.first > before.last+1, "spans neither overlap nor touch", s)
		before = s
	}
	for revision, mark := range h.reverts.Scan {
		v.check((mark.original == 0) != (mark.last == 0), "a mark is of a revert or of an original", revision)
	}
	v.check(h.open.Len()+h.abandoned.Len()+h.ended.Len() == h.reservations.Len(), "a reservation is in one index", r.id)
	for number, res := range h.reservations.Scan {
		_, isOpen := h.open.Get(number)
		abandoned, _ := h.abandoned.Get(res.end)
		ended, _ := h.ended.Get(res.end)
		v.check(isOpen == (res.state == Open), "open is by state", number)
		v.check((abandoned == number) == (res.state == Abandoned), "abandoned is by state", number)
		v.check((ended == number) == res.final(), "ended is by state", number)
		v.check(isOpen && res.end == 0 && res.born == 0 || !isOpen && res.end > number, "only an open reservation has no end", number)
		v.check(res.data != nil || res.final() && m.cluster.HistoryKeep == 0, "a reservation has its transaction", number)
		v.check(!res.exclusive || !res.final(), "a final reservation is not exclusive", number)
		if res.key != (keyName{}) {
			keys++
			v.check(res.state != Freed, "a freed reservation has no key", number)
			v.check(m.reservationKeys[res.key] == reservationName{r.ordinal, number}, "reservationKeys has the key", number)
		}
	}
	return keys
}
