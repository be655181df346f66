package client

// The constants in this file are untyped, because the fields that hold them are strings. A newer server may send other values.

// These are the kinds of transactions, as in [Event.Kind].
const (
	KindBump     = "bump"     // KindBump marks a transaction of [Client.Bump].
	KindBatch    = "batch"    // KindBatch marks a transaction of [Client.Batch].
	KindMigrate  = "migrate"  // KindMigrate marks a transaction of [Client.Migrate].
	KindPut      = "put"      // KindPut marks a transaction of [Client.Put].
	KindDelete   = "delete"   // KindDelete marks a transaction of [Client.Delete].
	KindReserve  = "reserve"  // KindReserve marks a transaction of [Client.Reserve].
	KindCommit   = "commit"   // KindCommit marks a transaction of [Client.Commit].
	KindAbandon  = "abandon"  // KindAbandon marks a transaction of [Client.Abandon].
	KindRevert   = "revert"   // KindRevert marks a transaction of [Client.Revert].
	KindApply    = "apply"    // KindApply marks a transaction of [Client.Apply].
	KindRecord   = "record"   // KindRecord marks a transaction of [Client.Record].
	KindJoin     = "join"     // KindJoin marks a transaction of [Client.JoinRun].
	KindProgress = "progress" // KindProgress marks a transaction of [Run.Report].
	KindDescribe = "describe" // KindDescribe marks a transaction of [Client.Describe].
	KindContents = "contents" // KindContents marks a transaction of [Client.SetContents].
)

// These are the states of a version, as in [ReleaseInfo], and of a [Reservation].
const (
	// StateReserved means that a version belongs to an open reservation.
	StateReserved = "reserved"
	// StateReleased means that a version was bumped, committed or recorded.
	StateReleased = "released"
	// StateOpen means that a reservation has not ended.
	StateOpen = "open"
	// StateCommitted means that a reservation's versions were released.
	StateCommitted = "committed"
	// StateAbandoned means that a version or a reservation was given up before its release.
	StateAbandoned = "abandoned"
	// StateReverted means that a version or a reservation was withdrawn after its release.
	StateReverted = "reverted"
)

// In the State field of list options, these values select several states at once.
const (
	// StateAll selects every state.
	StateAll = "all"
	// StateUnfinished selects the reservations that are open, or whose job runs or has failed.
	StateUnfinished = "unfinished"
)

// These are the roles of a node, as in [NodeStatus].
const (
	RoleLeader    = "leader"    // RoleLeader is the voter that orders all writes.
	RoleFollower  = "follower"  // RoleFollower is a voter that replicates the leader's log.
	RoleCandidate = "candidate" // RoleCandidate is a voter that is trying to become the leader.
	RoleNonvoter  = "nonvoter"  // RoleNonvoter is a node that has no vote.
)
