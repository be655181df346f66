package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/readiness"
)

// logReadiness logs readiness changes until ctx is done.
func (n *Node) logReadiness(ctx context.Context) {
	logged, wasReady := "", false
	for pause(ctx, time.Second); ctx.Err() == nil && !n.health.condition().draining; pause(ctx, time.Second) {
		status := n.Status()
		switch {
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
//
// The reported state switches between "behind" and "up to date" only after the checks have disagreed with it for
// lagSteady. Time without a leader or in a superseded cluster does not count, because other readiness checks cover that.
func (n *Node) watchLag(ctx context.Context, c *consensus) {
	settled := time.Now() // when a check last confirmed what the node reports
	current := settled    // when the node last had everything
	for ; ctx.Err() == nil; pause(ctx, lagEvery) {
		began := time.Now()
		lag := n.checkLag(ctx, c)
		isBehind, wasBehind := lag != "", n.health.condition().lag != ""
		if !isBehind {
			current = began
		}
		n.metrics.stateAge.Set(time.Since(current).Seconds())
		if isBehind == wasBehind || !c.knowsLeader() || n.sightings.problem() != "" {
			settled = time.Now()
		}
		staysBehind := isBehind && wasBehind // the reason may have changed
		if staysBehind || time.Since(settled) >= lagSteady {
			n.health.noteLag(lag)
		}
	}
}

// checkLag describes this node's lag, or returns "" if it has everything committed before the call. In that case, it
// also records that the node has caught up, which lets it serve stale reads.
func (n *Node) checkLag(ctx context.Context, c *consensus) string {
	index, err := c.reads.rounds.do(ctx)
	if err != nil {
		return fmt.Sprintf("%s: %v", readiness.Unconfirmed, err)
	}
	ctx, cancel := context.WithTimeout(ctx, lagEvery)
	defer cancel()
	if _, err := n.state.wait(ctx, func(v fsm.View) bool { return v.Index() >= index }); err != nil {
		return readiness.Behind + "; wait for it, and if it does not catch up, its disk or its connection is too slow"
	}
	n.health.noteCaughtUp()
	return ""
}
