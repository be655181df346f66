package clienttest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/solo"
)

// Always makes all requests fail until [Server.Heal].
const Always = math.MaxInt

// FailNext makes the next n requests that read or write a registry fail with code, without applying them. Each attempt
// counts, and a call of a client may make several. Malformed requests do not count, nor do those about the node (health,
// cluster, readiness). [client.CodeOutcomeUnknown], [client.CodeStorageFull] and [client.CodeStateFull] apply only to writes,
// not to dry runs.
//
// These codes are possible: [client.CodeNoLeader], [client.CodeNotReady], [client.CodeShuttingDown],
// [client.CodeStorageFull], [client.CodeStateFull], [client.CodeTooManyRequests], [client.CodeOutcomeUnknown],
// [client.CodeUnauthenticated], [client.CodeForbidden] and [client.CodeInternal], which is [client.CodeBumpFailed] for bumps.
// Any other code fails the test.
//
// If you call FailNext several times, the failures occur in that order.
func (s *Server) FailNext(n int, code client.Code) {
	s.tb.Helper()
	err := failure(code)
	if err == nil {
		s.tb.Fatalf("clienttest: %s is not a failure of a cluster; bring it about with a request or with the state of the registry", code)
	}
	onlyWrites := code == client.CodeOutcomeUnknown || code == client.CodeStorageFull || code == client.CodeStateFull
	s.node.plan(plan{left: n, err: err, writes: onlyWrites})
}

// LoseAnswers applies the next n writes, but returns [client.CodeOutcomeUnknown] for them. A retry with the same
// idempotency key gets the response. Requests count as for FailNext.
func (s *Server) LoseAnswers(n int) {
	s.node.plan(plan{left: n, err: failure(client.CodeOutcomeUnknown), writes: true, applied: true})
}

// Heal cancels all pending failures.
func (s *Server) Heal() { s.node.pause() }

// failure returns the error of a node that makes the server respond with code, or nil if there is none.
func failure(code client.Code) error {
	switch code {
	case client.CodeNoLeader:
		return cluster.ErrNoLeader
	case client.CodeNotReady:
		return fmt.Errorf("%w: requested by the test", cluster.ErrNotReady)
	case client.CodeShuttingDown:
		return cluster.ErrShuttingDown
	case client.CodeTooManyRequests:
		return cluster.ErrBusy
	case client.CodeOutcomeUnknown:
		return cluster.ErrUnknownOutcome
	case client.CodeInternal, client.CodeBumpFailed:
		return errors.New("requested by the test")
	case client.CodeStorageFull:
		return cluster.ErrStorageFull
	case client.CodeStateFull:
		return cluster.ErrStateFull
	case client.CodeUnauthenticated, client.CodeForbidden:
		return &fsm.Refusal{Code: fsm.Code(code), Item: -1} // nodes do not return it, but it has the code
	}
	return nil
}

// A plan is a number of failures to come.
type plan struct {
	left    int
	err     error
	writes  bool // only writes fail
	applied bool // the writes are applied before they fail
}

// A node adds failures to a node that never fails.
type node struct {
	*solo.Node

	mu    sync.Mutex
	plans []plan // in the order of the calls
}

// plan adds failures.
func (n *node) plan(p plan) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if p.left > 0 {
		n.plans = append(n.plans, p)
	}
}

// pause removes and returns all failures to come. resume puts them back.
func (n *node) pause() []plan {
	n.mu.Lock()
	defer n.mu.Unlock()
	plans := n.plans
	n.plans = nil
	return plans
}

func (n *node) resume(plans []plan) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.plans = slices.Concat(plans, n.plans)
}

// The arguments of next.
const forWrite, forRead = true, false

// next consumes and returns the failure for the next write or read. Its err is nil if there is none.
func (n *node) next(write bool) plan {
	n.mu.Lock()
	defer n.mu.Unlock()
	i := slices.IndexFunc(n.plans, func(p plan) bool { return write || !p.writes })
	if i < 0 {
		return plan{}
	}
	planned := n.plans[i]
	n.plans[i].left--
	if n.plans[i].left == 0 {
		n.plans = slices.Delete(n.plans, i, i+1)
	}
	return planned
}

// Propose applies a command, unless it has to fail.
func (n *node) Propose(ctx context.Context, c fsm.Command) (fsm.Result, error) {
	planned := n.next(forWrite)
	if planned.err != nil && !planned.applied {
		return fsm.Result{}, planned.err
	}
	result, err := n.Node.Propose(ctx, c)
	if planned.err != nil {
		return fsm.Result{}, planned.err
	}
	return result, err
}

// Read returns the state, unless it has to fail.
func (n *node) Read(ctx context.Context, o cluster.ReadOptions) (fsm.View, error) {
	if planned := n.next(forRead); planned.err != nil {
		return fsm.View{}, planned.err
	}
	return n.Node.Read(ctx, o)
}
