package cluster

import (
	"cmp"
	"fmt"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/readiness"
)

// This file has every reason for which a node is not ready, serves no request, or should not lead. [Node.Propose] lists
// the further reasons for which a single write can fail. Package httpapi adds one check, which fails while its server drains.

// Check is the result of one readiness check.
type Check struct {
	Name   string
	OK     bool
	Detail string // Detail says why the check failed.
}

// Ready runs the node's readiness checks.
func (n *Node) Ready() []Check { return n.fullCondition().checks() }

// TakesWrites reports whether the node has its data directory and disk space, and has not diverged. It is cheap.
func (n *Node) TakesWrites() bool { return n.health.takesWrites() }

// condition is what a node knows about itself at one moment. Each string describes a problem, and is empty if there is none.
type condition struct {
	// From health.
	draining    bool
	caughtUp    bool
	diverged    bool
	lastCopy    bool
	removed     bool
	diskFull    bool
	lag         string
	writes      writePath
	seedFailure string // cleared once the default registry has a transaction, no matter who wrote it

	standing // from the bootstrapper

	snapshotFault string // from snapshots
	superseded    string // from sightings

	// From the replicated state.
	founded      bool   // the state has the first command of the cluster
	wrongSetting string // the default registry or the signing key is not the cluster's; empty unless founded

	// From raft. If started is false, so are the others.
	started         bool
	knowsLeader     bool
	inConfiguration bool // only Node.fullCondition sets it
}

// condition asks each part of the node for its findings. Every request calls it, so it neither blocks nor allocates while
// the node is healthy.
func (n *Node) condition() condition {
	c := n.health.condition()
	c.standing = n.bootstrap.standing()
	c.snapshotFault = n.snapshots.problem()
	c.superseded = n.sightings.problem()
	if consensus := n.started(); consensus != nil {
		c.started = true
		c.knowsLeader = consensus.knowsLeader()
	}
	view := n.state.view()
	c.founded = view.Founded()
	if c.founded {
		c.wrongSetting = cmp.Or(registryProblem(view, n.cfg.RegistryID), n.keys.problem(view, c.restored))
	}
	if c.seedFailure != "" && hasRevision(view, n.cfg.RegistryID, 1) { // the registry is no longer empty, so nothing is left to import
		c.seedFailure = ""
	}
	return c
}

// fullCondition is like condition, but also sets inConfiguration. Only the readiness checks need that field, and it is
// too costly to compute for every request.
func (n *Node) fullCondition() condition {
	c := n.condition()
	if consensus := n.started(); consensus != nil {
		c.inConfiguration = isMember(consensus.servers(), consensus.self)
	}
	return c
}

// registryProblem explains that the node's default registry is not the cluster's, or returns "".
func registryProblem(view fsm.View, configured string) string {
	founded := view.Cluster().RegistryID
	if founded == configured {
		return ""
	}
	return fmt.Sprintf("the cluster's default registry is %q, but this node was started with %q; correct --registry-id and restart it",
		founded, configured)
}

const (
	removedProblem = "this node was removed from the cluster; stop it, or add it again with an empty data directory"

	lastCopyProblem = "the data directory was removed or replaced, and this node holds the last copy of the data in memory; " +
		`do not stop it until you have run "tesd backup --stale FILE"`
)

// checks returns the readiness checks. The node is ready if all of them pass.
func (c condition) checks() []Check {
	failsOn := func(name, problem string) Check { return Check{Name: name, OK: problem == "", Detail: problem} }
	requires := func(name string, ok bool, problem string) Check {
		if ok {
			problem = ""
		}
		return failsOn(name, problem)
	}
	if !c.started {
		return []Check{failsOn(readiness.Member, c.servingProblem())}
	}
	if c.lastCopy { // stale reads work, so that a backup can be made
		return []Check{{Name: readiness.Reads, OK: true}, failsOn("storage", lastCopyProblem)}
	}
	notFounded := "the cluster has not been bootstrapped yet"
	if c.knowsCluster {
		notFounded = cmp.Or(c.lag, "this node has not learned the commit index from a leader yet; wait for it")
	}
	return []Check{
		requires("running", !c.draining, "the node is shutting down"),
		requires(readiness.Member, c.inConfiguration && !c.removed, "the node is not in the cluster's configuration"),
		requires(readiness.Leader, c.knowsLeader, "no leader is known"),
		requires("founded", c.founded, notFounded),
		failsOn(readiness.Applied, c.lag),
		requires(readiness.Reads, c.caughtUp, "this node has not caught up with the leader since it started; wait for it"),
		failsOn("writes", c.writes.problem),
		failsOn("storage", cmp.Or(c.snapshotFault, c.spaceProblem())),
		failsOn("settings", c.servingProblem()),
		failsOn("registry-file", c.seedFailure),
	}
}

// firstProblem returns the detail of the first check that fails, or "". A leader that cannot commit
// says that first, because other checks fail as a result if it has just been elected.
func (c condition) firstProblem() string {
	if c.writes.problem == commitProblem {
		return commitProblem
	}
	for _, check := range c.checks() {
		if !check.OK {
			return check.Detail
		}
	}
	return ""
}

// servingProblem returns why the node must serve neither reads nor writes, or "". A node with a wrong setting still
// replicates and votes.
func (c condition) servingProblem() string {
	switch {
	case !c.started:
		return cmp.Or(c.joining, readiness.Starting)
	case c.lastCopy:
		return lastCopyProblem
	case c.removed:
		return removedProblem
	case c.diverged:
		return ErrDiverged.Error() + "; it stops"
	}
	return cmp.Or(c.superseded, c.incomplete, c.splitBrain, c.wrongSetting)
}

// leadingProblem returns why the node should hand leadership over to another node, or "".
func (c condition) leadingProblem() string {
	return cmp.Or(c.spaceProblem(), c.servingProblem(), c.seedFailure)
}

// spaceProblem returns why the node refuses writes although it serves reads, or "".
func (c condition) spaceProblem() string {
	if c.diskFull {
		return ErrStorageFull.Error() + ": free some space, so that this node takes writes again"
	}
	return ""
}

// checkServing returns [ErrNotReady] if the node must serve no request.
func (c condition) checkServing() error {
	if problem := c.servingProblem(); problem != "" {
		return notReady("%s", problem)
	}
	return nil
}
