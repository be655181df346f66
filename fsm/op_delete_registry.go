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
	for _, s := range r.slots.Values() {
		m.sum.Sub(s.sum)
	}
	for v := range r.holds.after(0) {
		m.sum.Sub(v.hash(r.id))
		delete(m.reservationKeys, v.key)
	}
	if h := r.holds; h != nil {
		for key, last := range h.spans.Scan {
			m.sum.Sub(parseSpan(key, last).hash(r.id))
		}
		for revision, mark := range h.reverts.Scan {
			m.sum.Sub(mark.hash(r.id, revision))
		}
	}
	tombstone := newRegistry(r.id, r.ordinal)
	tombstone.deleted = true
	tombstone.ledger = newLedger()
	tombstone.keys = r.keys                                                       // its idempotency keys expire as usual
	tombstone.sum, tombstone.size, tombstone.unstored = r.sum, r.size, r.unstored // for rehash to subtract
	m.rehash(tombstone)
	m.registries.Set(r.id, tombstone)
	m.audit(d.c, Audit{Action: "registry.delete", Subject: r.id})
	return Result{Revision: r.revision}, nil
}

func refuseDeleted() *Refusal { return &Refusal{Code: CodeRegistryNotFound, Item: -1, Deleted: true} }
