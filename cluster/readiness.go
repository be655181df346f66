package cluster

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/tesd/tesd/fsm"
)

// Check is one line of a node's readiness.
type Check struct {
	Name   string
	OK     bool
	Detail string // why not, or what was found
}

// Ready returns what a node needs to serve requests, each with whether it has it.
func (n *Node) Ready() []Check {
	c := n.started()
	if c == nil {
		return []Check{{"member", false, n.servingProblem()}}
	}
	check := func(name string, ok bool, reason string) Check {
		if ok {
			reason = ""
		}
		return Check{name, ok, reason}
	}
	fault := func(name, reason string) Check { return Check{name, reason == "", reason} }

	view := n.state.view()
	notBootstrapped := "the cluster has not been founded yet"
	if id, _ := n.bootstrap.state(); id.ClusterID != "" {
		notBootstrapped = "this node has not learned from a leader yet how much of its log is committed"
	}
	return []Check{
		check("running", !n.draining.Load(), "the node is shutting down"),
		check("member", !n.removed.Load() && isMember(c.servers(), c.self), "the node is not in the cluster's configuration"),
		check("leader", c.leader.Load().id != "", "no leader is known"),
		check("founded", view.Founded(), notBootstrapped),
		fault("applied", *n.behind.Load()),
		check("reads", n.heard.Load(), "this node has not caught up with the leader since its start"),
		fault("storage", n.storageProblem()),
		fault("settings", n.servingProblem()),
		fault("registry-file", n.seedProblem()),
	}
}

const removedProblem = "this node was removed from the cluster; stop it, or add it again with an empty data directory"

// servingProblem says why this node must not serve requests; "" if it may. A node with another
// signing key or default registry than the cluster still replicates and votes.
func (n *Node) servingProblem() string {
	if n.started() == nil {
		if _, waiting := n.bootstrap.state(); waiting != "" {
			return waiting
		}
		return "the node is starting"
	}
	if n.removed.Load() {
		return removedProblem
	}
	if n.diverged.Load() {
		return ErrDiverged.Error() + "; it stops"
	}
	if reason := cmp.Or(n.bootstrap.awaited(), n.bootstrap.splitBrain()); reason != "" {
		return reason
	}
	view := n.state.view()
	if !view.Founded() {
		return ""
	}
	cluster := view.Cluster()
	if cluster.RegistryID != n.cfg.RegistryID {
		return fmt.Sprintf("the cluster's default registry is %q, but this node was started with %q; correct --registry-id and restart it", cluster.RegistryID, n.cfg.RegistryID)
	}
	return n.keyProblem(cluster.KeyID)
}

// leadingProblem says why this node should not lead; "" if it may.
func (n *Node) leadingProblem() string {
	return cmp.Or(n.spaceProblem(), n.servingProblem(), n.seedProblem())
}

// seedProblem says why this node could not import the registry that the cluster starts with. It is
// empty if the node did not fail, or if the registry has been imported since.
func (n *Node) seedProblem() string {
	err := n.seedError.Load()
	if r, ok := n.state.view().Registry(n.cfg.RegistryID); err == nil || ok && r.Revision() > 0 {
		return ""
	}
	return (*err).Error()
}

// firstProblem returns the reason of the first check that fails; "" if the node is ready.
func (n *Node) firstProblem() string {
	for _, check := range n.Ready() {
		if !check.OK {
			return check.Detail
		}
	}
	return ""
}

// logReadiness logs each change of the readiness, with the reason, until ctx ends.
func (n *Node) logReadiness(ctx context.Context) {
	logged := ""
	for pause(ctx, time.Second); ctx.Err() == nil && !n.draining.Load(); pause(ctx, time.Second) {
		switch problem := n.Status().Problem; {
		case problem == logged:
		case problem == "":
			n.log.Info("ready")
			logged = problem
		default:
			n.log.Warn("not_ready", "reason", problem)
			logged = problem
		}
	}
}

const (
	lagEvery = 500 * time.Millisecond

	// lagSteady is how long a node must be behind before it says so, and how long it must keep up
	// before it says that. So its readiness does not flap when it is only just fast enough.
	lagSteady = 3 * time.Second
)

// watchLag finds out whether this node keeps up with the leader, until ctx ends. The commit index of
// the node does not tell, because it comes with the entries that the node may lack.
func (n *Node) watchLag(ctx context.Context, c *consensus) {
	settled := time.Now() // when a check last confirmed what the node says
	current := settled    // when the node last had everything
	for ; ctx.Err() == nil; pause(ctx, lagEvery) {
		began := time.Now()
		behind, said := n.lag(ctx, c), *n.behind.Load()
		if behind == "" {
			current = began
		}
		n.metrics.stateAge.Set(time.Since(current).Seconds())
		if (behind == "") == (said == "") || c.leader.Load().id == "" {
			settled = time.Now()
		}
		if behind != "" && said != "" || time.Since(settled) >= lagSteady {
			n.behind.Store(&behind)
		}
	}
}

// lag says how far this node is behind the leader; "" if it has everything that was committed when
// the call began.
func (n *Node) lag(ctx context.Context, c *consensus) string {
	index, err := c.reads.rounds.do(ctx)
	if err != nil {
		return fmt.Sprintf("this node cannot learn from the leader whether it is up to date: %v", err)
	}
	ctx, cancel := context.WithTimeout(ctx, lagEvery)
	defer cancel()
	if _, err := n.state.wait(ctx, func(v fsm.View) bool { return v.Index() >= index }); err != nil {
		return "this node is behind the leader; if it does not catch up, its disk or its connection is too slow"
	}
	n.heard.Store(true)
	return ""
}
