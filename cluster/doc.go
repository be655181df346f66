// Package cluster replicates the registry with Raft. It hides hashicorp/raft from the rest of tesd.
//
// The first three files explain a write, a read and a snapshot. Files whose names start alike belong together.
//
//	propose.go                   writes: queuing, forwarding and batching
//	read.go                      linearizable and stale reads
//	snapshots.go                 taking, sending and restoring snapshots
//	apply.go                     applying committed entries and publishing views
//	health.go                    what a node knows about itself; health_readiness.go has the reasons for not serving
//	signing.go                   receipt signatures
//	leases.go                    ending the leases of releases that nobody renews
//	config.go, node.go, raft.go  starting and stopping a node
//	bootstrap.go                 creating a cluster from empty nodes or a backup
//	leader.go                    tracking, assuming and transferring leadership
//	membership.go                adding, promoting and removing nodes
//	survey.go                    polling the voters, for the guard of the clock (clock.go) and the bound on the state (bound.go)
//	bound_room.go                whether the state is full, what takes the room, and what would help
//	level.go                     raising the feature level
//	divergence.go                comparing state hashes
//	storage.go                   the data directory and its free space, on top of internal/disk
//	status.go, metrics.go        what a node reports about itself and its peers
//	rpc.go, errors.go            messages between nodes, which internal/peer carries, and their errors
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
