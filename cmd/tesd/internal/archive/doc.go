// Package archive keeps a continuous backup in a directory, and replays it. The state machine is deterministic, so a snapshot and
// the log after it give the exact state. See docs/decisions/0035-the-continuous-backup.md.
//
// # Words
//
// A base is a snapshot with its position in the log. A generation is a base and the log after it, and can be restored by itself.
// A chain is a series of generations whose logs overlap, so that together they are one unbroken log. A new chain begins
// whenever the follower cannot prove such an overlap. If a chain does not descend from the one before it, the two are a fork.
//
// # The directory
//
//	000007/manifest    one sealed line with the version of the format and the id of the chain
//	000007/base        a line of JSON, a snapshot, and the SHA-256 of both
//	000007/000001.log  sealed lines, each with one page of the log
//	000007/ended       a note for people if the cluster went on with another history
//	tmp-000008.tesd    a generation that is being downloaded or removed
//	lock               held by the follower
//
// A sealed line consists of the CRC-32C of a JSON object in hex, a space, and that object. No byte is ever changed, and only the
// last log file of the last generation grows. So a copy that is taken at any moment is either usable or visibly incomplete,
// except that one without the end of the log looks like an earlier copy.
//
// # Files
//
//	generation.go         the format, and reading it
//	generation_writer.go  appending to the log
//	directory.go          listing, locking and pruning
//	follow.go             the [Follower], which decodes no snapshot and no entry, and so may be older than the cluster
//	follow_base.go        how the follower begins a generation
//	follow_refusal.go     how it lets a cluster from before a restore find out that it was rolled back
//	player.go             applying the log, and comparing state hashes
//	replay.go             [Replay]
//	check.go              [Check]
//	fork.go               comparing chains
//
// Errors match the classes of package client, such as [client.ErrVerification] for damage.
package archive
