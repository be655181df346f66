package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// [Open] and the methods of [Node] return these errors. Except for [ErrUnknownOutcome], they
// guarantee that the request had no effect and is safe to retry.
var (
	// ErrNoLeader means that no leader was found within [Timing.LeaderWait].
	ErrNoLeader = errors.New("the cluster has no leader")

	// ErrNotReady means that this node cannot serve the request now. It is wrapped with the reason.
	ErrNotReady = errors.New("the node is not ready")

	// ErrBusy means that the command queue is full, or that the leader has no memory for a forwarded command.
	ErrBusy = errors.New("too many commands are waiting")

	// ErrStorageFull means that the node rejects writes because its disk is nearly full.
	ErrStorageFull = errors.New("the disk of the node is nearly full")

	// ErrStateFull means that the state has reached the [Config.StateLimit] of a voter. It is wrapped with the cause.
	ErrStateFull = errors.New("the state is full")

	// ErrShuttingDown means that the node is stopping.
	ErrShuttingDown = errors.New("the node is shutting down")

	// ErrMembership means that the current membership rules out a change. It is wrapped with the reason.
	ErrMembership = errors.New("the membership does not allow it")

	// ErrNoNode means that no member has the given id.
	ErrNoNode = errors.New("there is no such node")

	// ErrDiverged means that the node's state differs from its peers' at the same log index. The node
	// stops and refuses to restart on that data directory.
	ErrDiverged = errors.New("the state of this node differs from that of the others")

	// ErrUnknownOutcome means that a command was in flight when its context ended or the connection to
	// the leader broke. It may or may not take effect.
	ErrUnknownOutcome = errors.New("the outcome is unknown")
)

// errNotLeader means that the request should be retried on the leader.
var errNotLeader = errors.New("not the leader")

// errBacklog means that raft did not accept a request in time, as happens while a leader replays a long log.
var errBacklog = fmt.Errorf("%w: the leader is still busy with earlier work", ErrNotReady)

// isTurnedAway reports whether raft rejected a request because this node is not the leader or is busy. The request
// itself is not at fault.
func isTurnedAway(err error) bool {
	return errors.Is(err, errNotLeader) || errors.Is(err, errBacklog)
}

func notReady(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrNotReady, fmt.Sprintf(format, args...))
}

// errUnreadyLeader reports that the leader has yet to commit in its term or import the initial registry.
func errUnreadyLeader() error {
	return notReady("the leader is not ready yet; wait, and if this persists, check its log")
}

func unknown(err error) error { return fmt.Errorf("%w: %w", ErrUnknownOutcome, err) }

// endOf says why a context has ended.
func endOf(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errors.New("the deadline passed")
	}
	return errors.New("the request was canceled")
}

// errorCode identifies an error in an RPC reply. The numbers are part of the wire format.
type errorCode uint8

const (
	codeNone errorCode = iota
	codeNotLeader
	codeNotReady
	codeBusy
	codeFull
	codeUnknown
	codeConflict
	codeNoNode
)

// errorCodes maps errors to codes. The first match wins.
var errorCodes = []struct {
	err  error
	code errorCode
}{
	{ErrUnknownOutcome, codeUnknown},
	{ErrBusy, codeBusy},
	{ErrStorageFull, codeFull},
	{ErrStateFull, codeFull}, // older releases would treat a new code as an unknown outcome
	{errNotLeader, codeNotLeader},
	{ErrShuttingDown, codeNotLeader},
	{ErrMembership, codeConflict},
	{ErrNoNode, codeNoNode},
	{ErrNotReady, codeNotReady},
	{ErrNoLeader, codeNotReady},
}

func codeOf(err error) errorCode {
	if err == nil {
		return codeNone
	}
	for _, f := range errorCodes {
		if errors.Is(err, f.err) {
			return f.code
		}
	}
	return codeUnknown // the request may have been carried out
}

// err rebuilds the error that another node sent, so that errors.Is works on it. Two errors share codeFull, and only the text
// tells them apart.
func (c errorCode) err(text string) error {
	if c == codeNone {
		return nil
	}
	sentinel := ErrUnknownOutcome
	for _, known := range errorCodes {
		if known.code == c {
			sentinel = known.err
			break
		}
	}
	if c == codeFull && strings.HasPrefix(text, ErrStateFull.Error()) {
		sentinel = ErrStateFull
	}
	text = strings.TrimPrefix(text, sentinel.Error()) // wrapping adds it again
	if text == "" {
		return sentinel
	}
	return fmt.Errorf("%w: %s", sentinel, strings.TrimPrefix(text, ": "))
}

// retry bounds how long a request looks for a leader that accepts it.
type retry struct{ deadline time.Time }

func (n *Node) newRetry() retry { return retry{deadline: time.Now().Add(n.cfg.Timing.LeaderWait)} }

// wait sleeps for a random time before the next attempt, so that waiting requests do not all retry at once. If time is up, it
// returns the cause if that is useful to the caller, and otherwise [ErrNoLeader].
func (r retry) wait(ctx context.Context, cause error) error {
	left := time.Until(r.deadline)
	if left <= 0 {
		if errors.Is(cause, ErrNotReady) || errors.Is(cause, ErrStorageFull) {
			return cause
		}
		return ErrNoLeader
	}
	select {
	case <-time.After(min(5*time.Millisecond+rand.N(20*time.Millisecond), left)):
		return nil
	case <-ctx.Done():
		return notReady("%v before a leader accepted the request: %v", endOf(ctx), cause)
	}
}
