// Package fsm implements the registries as a state machine. It is a part of the server, and
// its API changes freely. Other programs use [github.com/tesd/tesd/client].
//
// The machine applies a replicated log of commands and produces versions, transactions
// and receipts.
//
// # Guarantees
//
//   - Determinism. The state depends only on the bytes of the log. This package uses no clock, randomness, I/O,
//     goroutines or map order. It does not matter how commands with the same time are split into entries, or where the
//     machine was restored from a snapshot.
//   - Stability. A command in the log has the same result in every later release; see [MaxLevel].
//   - Atomicity. A command is executed completely or refused. A refusal changes nothing, except that it may be stored
//     under the command's idempotency key, and that a refused [Renew] still extends a lease.
//   - Uniqueness. An entity never gets a version twice, even under another id, unless a caller has freed it with Reuse.
//   - History. Each transaction has the next revision of its registry, unless a restore has skipped
//     that, and contains the hash of the previous one. All of them are kept, unless the cluster was bootstrapped with a limit.
//   - Exactly once. For at least [KeyTTL], a repeated idempotency key returns the first result. Each registry has
//     its own keys.
//
// # Reading the code
//
// The name of a file starts with its layer. A bump passes from machine.go through op_bump.go to plan.go, and back.
//
//	command   what all commands share: their table, checks and encoding, and the entries of the log
//	op        the commands, each from its encoding to its execution; op_upgrade.go has the table of features,
//	          and op_legacy.go the algorithms that only old log entries need
//	machine   applying an entry: permissions, idempotency keys, the draft of a transaction, and the size of the state;
//	          machine_restored.go, machine_skip.go, machine_undo*.go and machine_legacy_journal.go edit
//	          the state of a backup
//	plan      choosing new versions, without changing anything
//	result    transactions and refusals
//	entity    entities and their validation
//	registry  one registry in memory: entities, reservations, reverts and history
//	ledger    every version of each entity, and the releases; only these files and snapshots know its tables
//	view      reading
//	snapshot  writing and restoring snapshots and backups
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
// # Glossary
//
// docs/reference/concepts.md defines the terms that users know. The code adds these:
//
//   - A slot is what a registry knows about one entity id: its definition, current version and revisions. It outlives the entity.
//   - A draft is a command that is being executed, together with the transaction that it builds.
//   - A unit is whatever receives one version in a bump: a group, or an entity that is in no group.
//   - The reach of a command is an estimate of how many entities it changes.
//   - The holds of a registry are its reservations, its reverts, and the numbers that these keep allocated.
//   - A run is a process with a [Lease] on a reservation. A job is a run on one that has no [ReleaseClaim].
//   - A series is a set of versions that differ in only one number, and a span is a range of held numbers in a series.
//   - The ledger lists every known version of every entity, even after the history has dropped its transaction.
//   - A posting writes one transaction to the ledger. The backfill posts the transactions that are older than the ledger.
//   - The horizon of an entity is the version below which its ledger may have gaps, because history was dropped before the backfill.
//   - An era is a range of revisions that an earlier cluster made and signed. Each restore ends an era.
//
// # Renames and products
//
// The family of an entity is the set of all ids that it has had; ledger_family.go explains it. A product is an entity whose versions
// have [Contents], and a pin is one element of those. view_containing.go searches contents, and view_compare.go compares them.
//
// # History on disk
//
// A machine with a [BlockStore] gives it each block of the history that is full, and keeps only the block's index. A read
// from the store can fail, and such a failure never becomes the result of a command; see [Machine.TryApply].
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
