package httpapi

import (
	"net/http"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// The state machine answers a retry with the result that is stored under its idempotency key. But a retry can miss that result:
//
//   - The server refuses it before proposing it, for example because the entity of "If-Match: *" has been deleted since.
//   - Its If-Match now stands for another revision, so the state machine takes it for another request.
//   - Its registry has been deleted, and the result with it.
//
// Such a refusal must not say that the write was rejected, or the client would write again with a new key.

// noteWrite keeps what has been parsed of a write for [call.reviewRefusal].
func (in *input) noteWrite(cmd command) {
	if in.err != nil {
		cmd.Op = nil // it may be incomplete
	}
	if !cmd.dryRun {
		in.c.command = cmd.Command
	}
}

// reviewRefusal returns the error of a write, with an unknown outcome if an earlier attempt may have succeeded.
func (c *call) reviewRefusal(err error) error {
	f := failureOf(err)
	if c.command.Key == "" || !dependsOnState(f) || c.wasLookedUp(f) {
		return err
	}
	if c.may(fsm.VerbBump, c.registry) != nil && c.may(fsm.VerbWrite, c.registry) != nil {
		return err // a reader must not make the node scan all keys
	}
	succeeded, lookupErr := c.mayHaveSucceeded()
	if lookupErr != nil {
		return lookupErr
	}
	if !succeeded {
		return err
	}
	if f.code == client.CodeIdempotencyKeyReused { // its message advises a new key
		f = &failure{code: f.code, message: "the request differs from that one, or its If-Match now stands for another revision"}
	}
	return f.afterEarlierAttempt()
}

// dependsOnState reports whether the same request may have passed earlier, when the registry had another state.
func dependsOnState(f *failure) bool {
	status := codeInfos[f.code].status
	return status == http.StatusNotFound || status == http.StatusConflict ||
		status == http.StatusPreconditionFailed || status == http.StatusUnprocessableEntity
}

// wasLookedUp reports whether the state machine would have returned the result of an earlier attempt instead of f.
func (c *call) wasLookedUp(f *failure) bool {
	switch f.code {
	case client.CodeRegistryNotFound:
		return c.replayed
	case client.CodeIdempotencyKeyReused:
		return !c.ifMatchVaries
	}
	return c.proposed
}

// mayHaveSucceeded reports whether the key of the write has a success that may be its own. It is a slow query.
func (c *call) mayHaveSucceeded() (_ bool, err error) {
	view := c.s.node.View()
	if c.proposed { // the refusal is from the leader, whose state may be newer
		view, err = c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
		if err != nil {
			return false, err
		}
	}
	if _, exists := view.Registry(c.registry); !exists && !slices.Contains(view.DeletedRegistries(), c.registry) {
		return false, nil // a misspelled registry need not wait for slow queries
	}
	leave, err := c.enterSlow()
	if err != nil {
		return false, err
	}
	defer leave()
	if !view.KeySucceeded(c.registry, c.command.Key) {
		return false, nil
	}
	canCompare := c.command.Op != nil && !c.ifMatchVaries
	return !canCompare || view.Repeats(c.command), nil
}

// afterEarlierAttempt returns f as the refusal of a write that may already have been applied.
func (f failure) afterEarlierAttempt() *failure {
	f.outcome = client.OutcomeUnknown
	f.message = "an earlier request with this idempotency key may have been applied, so check that before you write again; " + f.message
	return &f
}
