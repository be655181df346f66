package cluster

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/readiness"
)

// Check is the result of one readiness check.
type Check struct {
	Name   string
	OK     bool
	Detail string // why the check failed
}

// Ready runs the node's readiness checks.
func (n *Node) Ready() []Check {
	c := n.started()
	if c == nil {
		return []Check{{readiness.Member, false, n.servingProblem()}}
	}
	if n.lastCopy.Load() {
		return []Check{{readiness.Reads, true, ""}, {"storage", false, lastCopyProblem}}
	}
	check := func(name string, ok bool, reason string) Check {
		if ok {
			reason = ""
		}
		return Check{name, ok, reason}
	}
	fault := func(name, reason string) Check { return Check{name, reason == "", reason} }

	view := n.state.view()
	notBootstrapped := "the cluster has not been bootstrapped yet"
	if id, _ := n.bootstrap.state(); id.ClusterID != "" {
		notBootstrapped = "this node has not learned the commit index from a leader yet"
	}
	return []Check{
		check("running", !n.draining.Load(), "the node is shutting down"),
		check(readiness.Member, !n.removed.Load() && isMember(c.servers(), c.self), "the node is not in the cluster's configuration"),
		check(readiness.Leader, c.leader.Load().id != "", "no leader is known"),
		check("founded", view.Founded(), notBootstrapped),
		fault(readiness.Applied, *n.behind.Load()),
		check(readiness.Reads, n.caughtUp.Load(), "this node has not caught up with the leader since it started"),
		fault("storage", n.storageProblem()),
		fault("settings", n.servingProblem()),
		fault("registry-file", n.seedProblem()),
	}
}

const removedProblem = "this node was removed from the cluster; stop it, or add it again with an empty data directory"

// servingProblem returns why this node must not serve requests, or "". A node with the wrong signing key
// or default registry still replicates and votes.
func (n *Node) servingProblem() string {
	if n.started() == nil {
		if _, waiting := n.bootstrap.state(); waiting != "" {
			return waiting
		}
		return "the node is starting"
	}
	if n.lastCopy.Load() {
		return lastCopyProblem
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

// leadingProblem returns why this node should not be the leader, or "".
func (n *Node) leadingProblem() string {
	return cmp.Or(n.spaceProblem(), n.servingProblem(), n.seedProblem())
}

// seedProblem returns why the initial registry is still not imported, or "".
func (n *Node) seedProblem() string {
	err := n.seedError.Load()
	if r, ok := n.state.view().Registry(n.cfg.RegistryID); err == nil || ok && r.Revision() > 0 {
		return ""
	}
	return (*err).Error()
}

// firstProblem returns the detail of the first failing check, or "".
func (n *Node) firstProblem() string {
	for _, check := range n.Ready() {
		if !check.OK {
			return check.Detail
		}
	}
	return ""
}

// logReadiness logs readiness changes until ctx is done.
func (n *Node) logReadiness(ctx context.Context) {
	logged, wasReady := "", false
	for pause(ctx, time.Second); ctx.Err() == nil && !n.draining.Load(); pause(ctx, time.Second) {
		switch status := n.Status(); {
		case status.Ready() && !wasReady:
			n.log.Info("ready", "url", n.url())
			logged, wasReady = "", true
		case status.Problem != "" && status.Problem != logged:
			n.log.Warn("not_ready", "reason", status.Problem)
			logged, wasReady = status.Problem, false
		}
	}
}

// url returns the URL of the node's HTTP API.
func (n *Node) url() string {
	if address := n.cfg.HTTPAddress; address == "" || strings.Contains(address, "://") {
		return address
	}
	return "http://" + n.cfg.HTTPAddress
}

const (
	lagEvery = 500 * time.Millisecond

	// lagSteady is the hysteresis that keeps the readiness of a marginal node from flapping.
	lagSteady = 3 * time.Second
)

// watchLag monitors replication lag until ctx is done. The local commit index cannot show lag, because it
// arrives with the missing entries.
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

// lag describes this node's lag, or returns "" if it has everything committed before the call.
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
	n.caughtUp.Store(true)
	return ""
}
