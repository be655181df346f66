package fsm

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"iter"

	"github.com/tesd/tesd/fsm/internal/digest"
)

// Reading the history of a registry can fail with these errors.
var (
	ErrNoRevision = errors.New("the registry has no such revision")
	ErrCompacted  = errors.New("the revision is older than the history that is kept")

	ErrNoReservation = errors.New("the registry has no such reservation")
)

// View is the state at one moment. It is immutable and safe for concurrent use. Only a [Machine] makes
// usable views.
type View struct{ s *state }

// Index returns the index of the last log entry that the view contains.
func (v View) Index() uint64 { return v.s.index }

// Level returns the feature level, see [MaxLevel].
func (v View) Level() uint64 { return uint64(v.s.level) }

// Founded reports whether the cluster has been bootstrapped.
func (v View) Founded() bool { return v.s.cluster.ClusterID != "" }

// Cluster returns how the cluster was bootstrapped, but with the signing key that it has now. The caller must not modify its Key.
func (v View) Cluster() Genesis { return v.s.cluster }

// Stamp returns the time of the last entry, in Unix milliseconds.
func (v View) Stamp() int64 { return v.s.stamp }

// Malformed returns how many commands of the log could not be read.
func (v View) Malformed() uint64 { return v.s.malformed }

// Keys returns how many idempotency keys are remembered.
func (v View) Keys() uint64 { return v.s.keys.Len() }

// Hash is a SHA-256 value.
type Hash [sha256.Size]byte

// StateHashFormat identifies how the state hash is computed. Builds with different formats must not compare their hashes.
const StateHashFormat = 1

// StateHash returns a hash of all registries with their histories, the idempotency keys and the signing
// key. It is equal on all nodes that applied the same log, and does not depend on how the log was split
// into entries or on snapshots. It stays the same when a backup becomes a new cluster, so the id of the
// cluster and the clocks are not part of it.
func (v View) StateHash() Hash {
	s := v.s
	d := digest.New("tesd state").String(s.cluster.RegistryID).String(s.cluster.KeyID).Bytes(s.cluster.Key).
		Uint(s.cluster.HistoryKeep).Uint(s.malformed).Uint(s.keys.Oldest())
	return d.Sum(s.sum).Hash()
}

// WithTime returns the view with its clock advanced to now, in Unix milliseconds, for planning calendar versions.
func (v View) WithTime(now int64) View {
	s := *v.s
	s.stamp = max(s.stamp, now)
	return View{&s}
}

// WithContext returns the view for a caller that may give up. ctx is usually a context.Context. Once ctx has an error, the
// long queries of the view and of its registries stop, and return that error. [View.Plan] then refuses with [CodeNotReady].
func (v View) WithContext(ctx interface{ Err() error }) View {
	s := *v.s
	s.caller = ctx
	return View{&s}
}

// interrupted returns an error if the caller of a query has given up; see [View.WithContext].
func (s *state) interrupted() error {
	if s.caller == nil {
		return nil
	}
	return s.caller.Err()
}

// A planningOp supports dry runs.
type planningOp interface {
	plan(r Registry) (*Plan, *Refusal)
}

// Plan returns what a command would do, or why it would be refused. It ignores the idempotency key. It refuses a batch
// with far too many changes without planning it, so the machine may find another error in that batch first.
//
// If the plan needs history that cannot be read, the refusal has [CodeNotReady].
func (v View) Plan(c Command) (Plan, *Refusal) {
	var plan *Plan
	var refusal *Refusal
	if err := catchReadFailure(func() { plan, refusal = v.s.plan(&c) }); err != nil {
		refusal = refuse(CodeNotReady).because("%v", err)
	}
	if refusal != nil {
		return Plan{}, refusal.about(&c)
	}
	return *plan, nil
}

// plan runs the checks of [Machine.Apply] that need neither the caller nor the idempotency key, and then plans the command.
func (s *state) plan(c *Command) (*Plan, *Refusal) {
	if refusal := s.check(c); refusal != nil {
		return nil, refusal
	}
	r, refusal := s.lookup(c)
	if refusal != nil {
		return nil, refusal
	}
	if batch, ok := c.Op.(Batch); ok {
		if refusal := batch.oversize(r); refusal != nil {
			return nil, refusal
		}
	}
	plan := &Plan{}
	if op, ok := c.Op.(planningOp); ok {
		plan, refusal = op.plan(Registry{s, r})
		if refusal != nil {
			return nil, refusal
		}
	}
	plan.Revision = r.revision
	return plan, nil
}

// registryOrEmpty returns a registry, or the empty one that a command would create.
func (s *state) registryOrEmpty(id string) Registry {
	r, ok := s.registries.Get(id)
	if !ok {
		r = newRegistry(id, uint32(len(s.names)))
	}
	return Registry{s, r}
}

// Registry returns a registry by its id.
func (v View) Registry(id string) (Registry, bool) {
	r, ok := v.s.registries.Get(id)
	return Registry{v.s, r}, ok && !r.deleted
}

// Registries iterates over all registries, ordered by id.
func (v View) Registries() iter.Seq[Registry] {
	return func(yield func(Registry) bool) {
		v.s.registries.Scan(func(_ string, r *registry) bool { return r.deleted || yield(Registry{v.s, r}) })
	}
}

// Registry is one registry of a [View]. It is immutable and safe for concurrent use.
type Registry struct {
	state    *state
	registry *registry
}

// ID returns the id of the registry.
func (r Registry) ID() string { return r.registry.id }

// Revision returns the number of the last transaction, 0 before the first.
func (r Registry) Revision() uint64 { return r.registry.revision }

// OldestRevision returns the oldest transaction that is kept, 1 before the first.
func (r Registry) OldestRevision() uint64 { return r.registry.oldest }

// LastTimestamp returns the time of the last transaction in Unix milliseconds, 0 before the first.
func (r Registry) LastTimestamp() int64 { return r.registry.stamp }

// LastHash returns the hash of the last transaction.
func (r Registry) LastHash() Hash { return r.registry.lastHash }

// Len returns the number of entities.
func (r Registry) Len() int { return r.registry.entities }

// Entity returns an entity by its id.
func (r Registry) Entity(id string) (Entity, bool) {
	if s := r.registry.live(id); s != nil {
		return s.entity(), true
	}
	return Entity{}, false
}

// Entities iterates over the entities with ids above after, ordered by id.
func (r Registry) Entities(after string) iter.Seq[Entity] {
	return func(yield func(Entity) bool) {
		r.registry.slots.Ascend(after, func(id string, s *slot) bool {
			return s.gone || id == after || yield(s.entity())
		})
	}
}

// Transaction returns a transaction by its revision. The error is [ErrNoRevision] if it does not exist,
// and [ErrCompacted] if it is no longer kept.
func (r Registry) Transaction(revision uint64) (Transaction, error) {
	if revision == 0 || revision > r.registry.revision || r.Skipped(revision) {
		return Transaction{}, ErrNoRevision
	}
	if revision < r.registry.oldest {
		return Transaction{}, ErrCompacted
	}
	for t, err := range r.registry.history.from(revision, r.lineage()) {
		return t, err
	}
	return Transaction{}, ErrNoRevision
}

// History iterates over the kept transactions above a revision, oldest first.
func (r Registry) History(after uint64) iter.Seq2[Transaction, error] {
	first := min(after, r.registry.revision) + 1 // after+1 could overflow
	return r.registry.history.from(max(first, r.registry.oldest), r.lineage())
}

// EntityHistory iterates over the kept transactions above a revision that changed an entity, oldest
// first. It covers all ids of the entity, which may have been deleted. It reads only the blocks of the history that it needs.
func (r Registry) EntityHistory(id string, after uint64) iter.Seq2[Transaction, error] {
	return r.registry.history.pick(r.EntityRevisions(id, after), r.lineage())
}

// EntityRevisions iterates over the revisions of the transactions that [Registry.EntityHistory] returns.
func (r Registry) EntityRevisions(id string, after uint64) iter.Seq[uint64] {
	var lists []iter.Seq[uint64]
	for _, s := range r.registry.familySlots(id) {
		lists = append(lists, s.revs.After(max(after, r.registry.oldest-1)))
	}
	return mergeSorted(lists, cmp.Compare)
}

func (r Registry) lineage() lineage { return r.registry.lineage(r.state.cluster.ClusterID) }
