// Package cluster runs the registry on a Raft cluster. Only this package and those below it know
// hashicorp/raft.
//
// The files on the way of a request:
//
//	propose.go     a command, on a follower and on the leader, from Node.Propose to its result
//	batchdelay.go  how long the leader waits for commands before it writes a log entry
//	apply.go       applies committed entries to the registry, and publishes the state
//	read.go        a read, from Node.Read to a state that is fresh enough
//	signing.go     signs receipts
//	errors.go      says why a request failed, also to other nodes
//
// What a node and a cluster need besides:
//
//	config.go, node.go, raft.go  open, run and stop a node, and make requests of raft
//	raftlog.go                   limits how often raft repeats itself in the log
//	bootstrap.go, restore.go     make a cluster out of empty nodes, or out of a backup
//	leader.go                    knows who leads, and makes a new leader ready
//	membership.go, promotion.go  add and remove nodes, and make new nodes voters
//	transfer.go                  transfers leadership
//	level.go                     lets formats change when all nodes can read them
//	divergence.go                finds nodes that have another state than the others
//	storage.go, snapshots.go     use the disk through internal/disk, which stops a node whose disk fails
//	status.go, readiness.go      say how the nodes are, and whether this one can serve
//	calls.go                     the messages between nodes, which internal/peer carries
//
// # Promises
//
// A [Node.Propose] that returns a result returns it after the command is on disk at a majority and
// applied on the leader. If it returns [ErrUnknownOutcome], the command may have been applied or
// may still be. After any other error it was not applied and never will be.
//
// A [Node.Read] of mode [Linearizable] sees every command that was acknowledged, and every state
// that was served, anywhere before the call. This holds on every node, and when leaders were
// deposed, paused or cut off.
//
// A node that cannot continue safely stops, and [Node.Run] returns the reason. It never skips an
// entry of the log that others apply.
package cluster
