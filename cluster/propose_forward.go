package cluster

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/admission"
)

const (
	// A follower pipelines batches; otherwise its commands would miss every other entry. Four followers
	// together fill at most half of the leader's queue.
	forwardBatches  = 8
	forwardCommands = entryCommands / forwardBatches // in one batch

	forwardGrace = 200 * time.Millisecond // how long a follower still waits for a deposed leader's response

	// forwardedCostPerByte estimates the memory for a forwarded command. It is below what package httpapi counts for the body, so a leader
	// has room for whatever a follower of the same size has admitted.
	forwardedCostPerByte = 8
)

// sendToLeader forwards a batch asynchronously, once fewer than forwardBatches are in flight.
// If the leader changes during the wait, it leaves the commands queued, and wakes run to decide again where they go.
func (q *proposer) sendToLeader(ctx context.Context, c *consensus, forwards *sync.WaitGroup) {
	select {
	case q.sending <- struct{}{}:
	case <-c.leader.Load().until.Done(): // this node may lead now
		q.wakeUp()
		return
	case <-ctx.Done():
		return
	}
	if ctx.Err() != nil || c.raft.State() == raft.Leader {
		<-q.sending
		q.wakeUp()
		return
	}
	runtime.Gosched() // so that callers that are about to queue a command share the batch
	batch := q.take(forwardCommands)
	forwards.Go(func() {
		defer func() { <-q.sending }()
		q.forward(ctx, c, batch)
	})
}

// forward sends a batch to the leader and waits for the results. There is no timeout, because a large
// command may take minutes. If the leader changes or the connection breaks, the outcome is unknown.
func (q *proposer) forward(ctx context.Context, c *consensus, batch []*proposal) {
	leader := c.leader.Load()
	request := proposeCall{To: leader.id, From: nodeIDOf(c.self)}
	var own []*proposal
	for _, p := range batch {
		if p.forwarded { // this node led when the command arrived; its sender finds the new leader
			p.finish(fsm.Result{}, errNotLeader)
			continue
		}
		own = append(own, p)
		request.Commands = append(request.Commands, p.command)
		request.Reach = append(request.Reach, p.reach)
		request.Requests = append(request.Requests, p.requestID)
	}
	if len(own) == 0 {
		return
	}
	if leader.id == "" || leader.id == c.self { // Propose retries until the new leader is known
		failAll(own, errNotLeader)
		return
	}
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(leader.until, func() {
		pause(call, forwardGrace) // a deposed leader may still report the outcome
		cancel()
	})
	defer stop()
	reply, err := peer.Call[proposeReply](call, q.port, leader.node(), methodPropose, request)
	switch {
	case errors.Is(err, peer.ErrNotSent):
		failAll(own, errNotLeader)
	case err != nil && ctx.Err() != nil:
		failAll(own, unknown(errors.New("this node stopped before it had the result")))
	case errors.Is(err, context.Canceled):
		failAll(own, unknown(errors.New("the leader changed while the command was in flight")))
	case err != nil:
		failAll(own, unknown(fmt.Errorf("the connection to the leader broke: %w", err)))
	case len(reply.Outcomes) != len(own):
		failAll(own, unknown(errors.New("the leader sent the wrong number of results")))
	default:
		for i, p := range own {
			p.finish(reply.Outcomes[i].open())
		}
	}
}

// proposeForwarded proposes the commands that a follower sent, and waits for the results.
func (n *Node) proposeForwarded(from string, call proposeCall) []forwardedOutcome {
	outcomes := make([]forwardedOutcome, len(call.Commands))
	c := n.started()
	isIntendedLeader := c != nil && c.self == call.To && c.raft.State() == raft.Leader
	if !isIntendedLeader || !c.acceptsFrom(from) {
		for i := range outcomes {
			outcomes[i].Code = codeNotLeader
		}
		return outcomes
	}
	var claim admission.Claim
	defer n.cfg.Memory.Release(&claim)
	if err := n.holdForwarded(&claim, call.Size()); err != nil {
		return slices.Repeat([]forwardedOutcome{{Code: codeOf(err), Detail: err.Error()}}, len(call.Commands))
	}
	proposals := make([]*proposal, len(call.Commands))
	for i, command := range call.Commands {
		proposals[i] = &proposal{command: command, reach: call.Reach[i], requestID: call.Requests[i], forwarded: true}
	}
	n.proposer.add(proposals...)
	for i, p := range proposals {
		<-p.done // run finishes everything that is queued, at the latest when it ends
		if p.err == nil {
			outcomes[i].Result = fsm.EncodeResult(make([]byte, 0, 1024), &p.result)
		} else {
			outcomes[i] = forwardedOutcome{Code: codeOf(p.err), Detail: p.err.Error()}
		}
		if p.err != nil && !errors.Is(p.err, ErrStateFull) { // a full cluster would flood the log
			n.log.Warn("a forwarded command failed", "from", call.From, "requestId", p.requestID, "error", p.err)
		}
	}
	if n.log.IsDebug() {
		n.log.Debug("finished the forwarded commands", "from", call.From, "requestIds", call.Requests)
	}
	return outcomes
}

// holdForwarded claims the memory for the commands of a follower. A large command always comes alone, and forwardBatches bounds the
// others. The error is always [ErrBusy], because a follower of an older release would report any new one as an unknown outcome.
func (n *Node) holdForwarded(claim *admission.Claim, size int) error {
	cost, state := forwardedCostPerByte*int64(size), n.state.view().Size()
	switch {
	case size <= admission.OrdinaryBytes:
		return nil
	case cost > n.cfg.Memory.Room(state):
		return fmt.Errorf("%w: the leader has too little memory for this request; split it, or give every node more memory", ErrBusy)
	case !n.cfg.Memory.Hold(claim, admission.Large, cost, state):
		return fmt.Errorf("%w: other large requests are using the leader's memory", ErrBusy)
	}
	return nil
}
