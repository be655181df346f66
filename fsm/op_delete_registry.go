package fsm

import "github.com/tesd/tesd/fsm/internal/codec"

// DeleteRegistry removes a registry with its history. A tombstone keeps its id, and therefore its versions, from being reused.
type DeleteRegistry struct{}

func (DeleteRegistry) kind() Kind                      { return kindDeleteRegistry }
func (DeleteRegistry) check(*checker)                  {}
func (DeleteRegistry) encode(*codec.Encoder)           {}
func (DeleteRegistry) appendRequest(dst []byte) []byte { return dst }
func (DeleteRegistry) reach(r *registry) int           { return r.slots.Len() } // execute visits each slot

func decodeDeleteRegistry(*codec.Decoder) Op { return DeleteRegistry{} }

// execute takes everything that the registry holds out of the state hash, and puts a tombstone in its place.
func (DeleteRegistry) execute(d *draft) (Result, *Refusal) {
	m, r := d.m, d.r
	if r.id == m.cluster.RegistryID {
		return Result{}, refuseShape([]Problem{{"", "the default registry cannot be deleted"}})
	}
	tombstone := newRegistry(r.id, r.ordinal)
	tombstone.deleted = true
	tombstone.ledger = newLedger()
	tombstone.keys = r.keys // its idempotency keys expire as usual
	m.replaceRegistry(tombstone)
	m.audit(d.c, Audit{Action: "registry.delete", Subject: r.id})
	return Result{Revision: r.revision}, nil
}

// replaceRegistry puts a registry in the place of the one with its id, whose reservations lose their idempotency keys.
func (m *Machine) replaceRegistry(r *registry) {
	old, _ := m.registries.Get(r.id)
	for v := range old.holds.after(0) {
		delete(m.reservationKeys, v.key)
	}
	old.eachPartHash(m.sum.Sub)
	r.eachPartHash(m.sum.Add)
	r.ordinal = old.ordinal
	r.sum, r.size, r.unstored = old.sum, old.size, old.unstored // for rehash to subtract
	m.rehash(r)
	m.registries.Set(r.id, r)
}

// eachPartHash calls use with the hash of each slot and each hold. The state hash contains those one by one.
func (r *registry) eachPartHash(use func([32]byte)) {
	for _, s := range r.slots.Values() {
		use(s.sum)
	}
	for v := range r.holds.after(0) {
		use(v.hash(r.id))
	}
	if h := r.holds; h != nil {
		for key, last := range h.spans.Scan {
			use(parseSpan(key, last).hash(r.id))
		}
		for revision, mark := range h.reverts.Scan {
			use(mark.hash(r.id, revision))
		}
	}
}

func refuseDeleted() *Refusal { return &Refusal{Code: CodeRegistryNotFound, Item: -1, Deleted: true} }
