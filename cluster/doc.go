// Package cluster replicates the registry with Raft. It hides hashicorp/raft from the rest of tesd.
//
// The request path:
//
//	propose.go     writes: queuing, forwarding and batching
//	batchdelay.go  how long the leader waits to fill a log entry
//	apply.go       applying committed entries and publishing views
//	read.go        linearizable and stale reads
//	signing.go     receipt signatures
//	errors.go      errors and their wire format
//
// Lifecycle and membership:
//
//	config.go, node.go, raft.go  starting and stopping a node
//	raftlog.go                   rate limiting of raft's log messages
//	bootstrap.go, restore.go     creating a cluster from empty nodes or a backup
//	splitbrain.go                detecting that another cluster already exists
//	leader.go, transfer.go       tracking, assuming and transferring leadership
//	membership.go, promotion.go  adding, promoting and removing nodes
//	level.go                     raising the feature level
//	divergence.go                comparing state hashes
//	storage.go, snapshots.go     disk space and snapshots, on top of internal/disk
//	datadir.go                   noticing that the data directory is gone
//	status.go, readiness.go      health
//	calls.go                     RPC messages, carried by internal/peer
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
