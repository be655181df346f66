// Package fsm implements the registries as a state machine. It applies a replicated log of commands and produces
// versions, transactions and receipts.
//
// # Guarantees
//
//   - Determinism. The state depends only on the bytes of the log. This package uses no clock, randomness, I/O,
//     goroutines or map order. It does not matter how commands with the same time are split into entries, or where the
//     machine was restored from a snapshot.
//   - Stability. A command in the log has the same result in every later release; see [MaxLevel].
//   - Atomicity. A command is executed completely or refused. A refusal changes nothing, except that it may be stored
//     under the command's idempotency key.
//   - Uniqueness. An entity never gets a version twice, unless a caller has freed it with Reuse.
//   - History. Each transaction has the next revision of its registry and contains the hash of the previous one. All of
//     them are kept, unless the cluster was bootstrapped with a limit.
//   - Exactly once. For at least [KeyTTL], a repeated idempotency key returns the first result. Each registry has
//     its own keys.
//
// # Reading the code
//
//	commands     kind.go is the table; bump.go, reservation.go, revert.go, record.go, put.go and others implement them
//	execution    entry.go, machine.go; check.go, authorize.go (with access.go) and keys.go admit a command
//	planning     plan.go, then target.go, cascade.go and allocate.go; oversize.go refuses without planning
//	state        registry.go has the entities, holds.go the reservations and reverts, history.go the transactions
//	releases     release.go and outcome.go have their state, source.go their owners;
//	             lease.go and progress.go have their commands
//	ledger       ledger.go and refs.go store it; posting.go and backfill.go write it
//	details      describe.go is the command; details.go stores and reads them
//	reading      view.go, past.go, reservation_view.go, timeline.go, newest.go, step.go
//	persistence  snapshot.go, restore.go
//
// The packages below internal store bytes, and know nothing of commands:
//
//	codec      the binary format of entries and snapshots
//	canonical  the JSON that is signed
//	digest     the state hash
//	tree       the ordered map for entities and reservations
//	packed     the compact ordered map for the ledger
//	blocks     the compressed history
//	revisions  the revisions of one entity
//	keylog     the idempotency keys, by age
//
// One goroutine applies entries to the [Machine]. Any number of goroutines read a [View], which is immutable. They
// share memory: maps are copy-on-write B-trees, and histories are append-only.
//
// # Clocks
//
// The stamp of an entry is the leader's time. The machine never lets it decrease, and uses it for timestamps and
// calendar versions. Idempotency keys expire by the age clock instead, which each entry advances by the difference
// between the stamps, but by at most ten minutes. A clock that jumps ahead by a year therefore expires no key.
// Leases use neither clock: the leader ends them with a command.
//
// # Validation
//
// [Validate] runs the checks whose results may differ between Go releases, such as whether a pattern compiles. Call it
// before proposing a command. The machine repeats only the deterministic checks.
package fsm
