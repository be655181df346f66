// Package readiness names the checks of /readyz on which other packages act. Released clients depend on these names.
package readiness

// What each check requires of a node.
const (
	Member  = "member"  // it is in the configuration of the cluster
	Leader  = "leader"  // it knows a leader
	Applied = "applied" // it is not behind that leader
	Reads   = "reads"   // it has caught up at least once since it started
)
