package client

// The constants in this file are untyped, because the fields that hold them are strings. A newer server may send other values.

// The kinds of transactions, as in [Event].
const (
	KindBump     = "bump"
	KindBatch    = "batch"
	KindMigrate  = "migrate"
	KindPut      = "put"
	KindDelete   = "delete"
	KindReserve  = "reserve"
	KindCommit   = "commit"
	KindAbandon  = "abandon"
	KindRevert   = "revert"
	KindApply    = "apply"
	KindRecord   = "record"
	KindJoin     = "join"
	KindProgress = "progress"
	KindDescribe = "describe"
	KindContents = "contents"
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
	StateAll        = "all"
	StateUnfinished = "unfinished" // reservations that are open, or whose release failed
)

// The roles of a node, as in [NodeStatus].
const (
	RoleLeader    = "leader"
	RoleFollower  = "follower"
	RoleCandidate = "candidate"
	RoleNonvoter  = "nonvoter"
)
