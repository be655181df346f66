// Package cluster replicates the registry with Raft. It is a part of the server, and its API
// changes freely. Other programs use [github.com/tesd/tesd/client].
//
// The package hides hashicorp/raft from the rest of tesd. Decision 0001 explains why tesd uses that
// library, and what it costs: docs/decisions/0001-versions-of-the-consensus-library.md.
//
// The first three files explain a write, a read and a snapshot. Files with a common prefix belong together.
//
//	propose.go                   writes; it lists the files that queue, forward and commit them
//	read.go                      linearizable and stale reads
//	snapshots.go                 taking, sending and restoring snapshots
//	log_reader.go                serving committed entries to a continuous backup
//	log_position.go              the signed positions that such a backup stores
//	log_rollback.go              freezing the cluster when that backup shows a rollback
//	log_witness.go               holding writes after a start, until that backup has been heard
//	apply.go                     applying committed entries and publishing views
//	grants.go                    who may do what after a restart, before the log is applied
//	health.go                    what a node knows about itself; health_readiness.go has the reasons for not serving
//	signing.go                   receipt signatures
//	leases.go                    ending the leases of releases that nobody renews
//	config.go, node.go, raft.go  starting and stopping a node
//	bootstrap.go                 creating a cluster from empty nodes or a backup
//	leader.go                    tracking, assuming and transferring leadership
//	membership.go                adding, promoting and removing nodes
//	survey.go                    polling the voters, for the clock guard (clock.go) and the bound on the state (bound.go)
//	survey_successor.go          not serving beside a cluster that was restored from this one
//	bound_room.go                whether the state is full, what takes the room, and what would help
//	level.go                     raising the feature level
//	divergence.go                comparing state hashes
//	storage.go                   the data directory and its free space, on top of internal/disk
//	status.go, metrics.go        what a node reports about itself and its peers
//	rpc.go, errors.go            messages between nodes, which internal/peer carries, and their errors
//
// # Terms
//
//   - A view is an immutable state. A node publishes a new one for its readers after each batch of log entries.
//   - A cluster is founded once it has applied [fsm.Genesis]. Its initial voters are called founders.
//   - An incarnation is the random id of a data directory. A raft server id has the form node@incarnation.
//   - A leader is ready once it has applied a command of its own term, and has set up the cluster if that is new.
//   - A cluster is superseded while a restored copy that has taken over answers at the address of one of its voters.
//   - The feature level determines which commands the log may contain. It rises once all members support a higher one.
//   - The reach of a command is the number of entities that it may change.
//   - The weight of a log entry estimates the cost of replaying it, and determines when a snapshot is due.
//
// # Guarantees
//
// [Node.Propose] returns a result only after the command is durable on a quorum and applied on the
// leader. After [ErrUnknownOutcome], the command may or may not take effect. After any other error, it
// never will.
//
// A [Linearizable] read observes every write acknowledged, and every state served, before the call. This
// holds on every node, even if leaders are deposed, paused or partitioned.
//
// A node that cannot continue safely stops, and [Node.Run] returns why. It never skips a log entry.
package cluster
