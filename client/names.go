package client

// The constants in this file are untyped, because the fields that hold them are strings. A newer server may send other values.

// The kinds of transactions, as in [Event].
const (
	KindBump     = "bump"     // see [Client.Bump]
	KindBatch    = "batch"    // see [Client.Batch]
	KindMigrate  = "migrate"  // see [Client.Migrate]
	KindPut      = "put"      // see [Client.Put]
	KindDelete   = "delete"   // see [Client.Delete]
	KindReserve  = "reserve"  // see [Client.Reserve]
	KindCommit   = "commit"   // see [Client.Commit]
	KindAbandon  = "abandon"  // see [Client.Abandon]
	KindRevert   = "revert"   // see [Client.Revert]
	KindApply    = "apply"    // see [Client.Apply]
	KindRecord   = "record"   // see [Client.Record]
	KindJoin     = "join"     // see [Client.JoinRun]
	KindProgress = "progress" // see [Run.Report]
	KindDescribe = "describe" // see [Client.Describe]
	KindContents = "contents" // see [Client.SetContents]
)

// The states of a version, as in [ReleaseInfo], and of a [Reservation].
const (
	StateReserved  = "reserved"  // a version whose reservation is open
	StateReleased  = "released"  // a version that was bumped, committed or recorded
	StateOpen      = "open"      // a reservation that has not ended
	StateCommitted = "committed" // a reservation whose versions were released
	StateAbandoned = "abandoned" // a version or a reservation that was given up before its release
	StateReverted  = "reverted"  // a version or a reservation that was withdrawn after its release
)

// Values for the State field of list options that select several states.
const (
	StateAll        = "all"        // every state
	StateUnfinished = "unfinished" // reservations that are open, or whose release failed
)

// The roles of a node, as in [NodeStatus].
const (
	RoleLeader    = "leader"    // the voter that orders all writes
	RoleFollower  = "follower"  // a voter that replicates the leader's log
	RoleCandidate = "candidate" // a voter that is trying to become the leader
	RoleNonvoter  = "nonvoter"  // a node that has no vote
)
