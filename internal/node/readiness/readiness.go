// Package readiness names the checks of /readyz, and the problems of nodes, on which other packages act. Released clients depend
// on these names.
package readiness

// What each check requires of a node.
const (
	Member  = "member"  // it is in the configuration of the cluster
	Leader  = "leader"  // it knows a leader
	Applied = "applied" // it is not behind that leader
	Reads   = "reads"   // it has caught up at least once since it started
)

// "tesd status" recognizes these parts of a node's problem.
const (
	Starting     = "the node is starting"
	LostSnapshot = "the newest snapshot was removed or damaged"
	AwaitsPeers  = "to become voters of the restored cluster" // follows the ids of those peers
	AddAdvice    = "to make it a member, run: "               // precedes the command

	// A node reports these only after it has been behind for several seconds. The page knows them too.
	Behind      = "this node is behind the leader"
	Unconfirmed = "this node cannot confirm with the leader that it is up to date"

	// The problems of the check "writes" begin with these. The page knows them too.
	CannotCommit  = "this leader cannot commit writes"
	CannotForward = "this node cannot forward writes to the leader"
)

// NeedsLeader is part of the warning of a follower that cannot reach another. The page knows it.
const NeedsLeader = "writes may stop if the leader fails"
