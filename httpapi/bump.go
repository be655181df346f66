package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// A bump passes through this file from top to bottom. Other writes share plan, execute and propose.

func parseBump(in *input) (_ fsm.Op, dryRun bool) {
	r := listBody[client.BumpRequest](in)
	in.limitPlainBump(r)
	return wire.Bump(r), r.DryRun
}

// limitPlainBump enforces the ordinary size limit on the body. Only a bump with targets or contents may be larger.
func (in *input) limitPlainBump(r *client.BumpRequest) {
	if in.c.bodyBytes > maxBody && r.Targets == nil && r.Contents == nil {
		in.err = tooLarge(maxBody)
	}
}

func parseBatch(in *input) (_ fsm.Op, dryRun bool) {
	r := body[wire.BatchInput](in)
	return r.Value(), r.DryRun
}

func parseRevert(in *input) (_ fsm.Op, dryRun bool) {
	r := body[client.RevertRequest](in)
	return fsm.Revert{Revision: r.Revision, Rest: r.Rest, Reuse: r.Reuse, Reason: r.Reason}, r.DryRun
}

// bump serves every command that allocates or changes versions. It streams a large result instead of encoding it all at once.
func (c *call) bump(cmd command) (*response, error) {
	done, err := c.allocate(cmd)
	if err != nil {
		return nil, err
	}
	c.setRevision(done.Revision)
	c.noteMissingContents(cmd.Op, &done)
	c.hideOthers(cmd.Command, &done)
	if done.Len() <= maxPage {
		return &response{body: done.JSON(nil)}, nil
	}
	return &response{stream: func(w io.Writer) (err error) {
		send := func(part []byte) bool {
			_, err = w.Write(part)
			return err == nil
		}
		last := done.JSON(send) // sends all parts but the last
		if err == nil {
			send(last)
		}
		return err
	}}, nil
}

// allocate plans a dry run, or executes a real command and records its outcome in the metrics and the log.
func (c *call) allocate(cmd command) (wire.Result, error) {
	if cmd.dryRun {
		return c.plan(cmd.Command)
	}
	start := c.s.now()
	done, err := c.execute(cmd.Command, fsm.VerbBump)
	c.reportBump(cmd.Command, len(done.Changes), start, err)
	return done, err
}

// plan performs a dry run: it computes the result of a command from the latest state, without proposing it.
func (c *call) plan(cmd fsm.Command) (wire.Result, error) {
	err := c.may(fsm.VerbRead, c.registry)
	if err == nil && cmd.Kind() == fsm.KindBatch {
		err = c.enterLarge()
	}
	if err != nil {
		return wire.Result{}, err
	}
	view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable, Level: max(cmd.Level(), fsm.SafeLevel)})
	if err != nil {
		return wire.Result{}, err
	}
	if err := c.holdChanges(view, cmd); err != nil {
		return wire.Result{}, err
	}
	now := view.WithTime(c.s.now().UnixMilli()).WithContext(c.r.Context())
	plan, refusal := now.Plan(cmd)
	if refusal != nil {
		return wire.Result{}, c.withHotfixAdvice(refusal)
	}
	done := wire.Result{
		Kind: cmd.Kind(), DryRun: true, Registry: cmd.Registry, Revision: plan.Revision,
		Changes: plan.Changes, Entities: plan.Entities, Items: plan.Items, Allocated: plan.Allocated, AllocatedItems: plan.AllocatedItems,
		Warning: c.dryRunWarning(view, cmd),
	}
	if cmd.Kind() == fsm.KindReserve {
		done.Reserved = plan.Changes
	}
	return done, nil
}

// execute proposes a command and signs its transaction, if it has one. If signing fails, the transaction is still
// committed: the client can retry with the same key on any node.
func (c *call) execute(cmd fsm.Command, verb fsm.Verb) (wire.Result, error) {
	if err := c.may(verb, c.registry); err != nil { // otherwise a read-only caller could fill the log
		return wire.Result{}, err
	}
	if err := c.refuseForbiddenBatch(cmd); err != nil {
		return wire.Result{}, err
	}
	if err := c.refuseOversized(cmd); err != nil {
		return wire.Result{}, err
	}
	if err := c.holdChanges(c.s.node.View(), cmd); err != nil {
		return wire.Result{}, err
	}
	if err := c.refuseCostlyBatch(cmd); err != nil {
		return wire.Result{}, err
	}
	if err := c.awaitLevel(fsm.SafeLevel); err != nil {
		return wire.Result{}, err
	}
	result, err := c.propose(cmd)
	if err != nil {
		return wire.Result{}, c.withHotfixAdvice(err)
	}
	done := wire.Result{Kind: cmd.Kind(), Registry: cmd.Registry, Entities: result.Entities}
	t := result.Transaction
	if t == nil {
		// The command made no transaction. A bump makes none only if it repeats one with Once; Allocated then holds the earlier version.
		if cmd.Kind() == fsm.KindBump && len(result.Allocated) == 0 {
			return wire.Result{}, errors.New("a bump succeeded without a transaction")
		}
		done.Revision, done.Allocated = result.Revision, result.Allocated
		return done, nil
	}
	key, err := c.s.node.SigningKey(t.KeyID)
	if err != nil {
		return wire.Result{}, fmt.Errorf("%w: signing the response: %w", cluster.ErrUnknownOutcome, err)
	}
	done.Revision, done.Changes, done.Reserved, done.Items = t.Revision, t.Changes, t.Reserved, t.Items
	done.IsFirst = t.PreviousHash == fsm.Hash{}
	done.Allocated, done.AllocatedItems = t.Allocated, t.AllocatedItems
	done.Seal = wire.Seal{TransactionID: t.ID, Signature: key.Sign(t.Payload()), KeyID: t.KeyID, Timestamp: t.Timestamp}
	c.w.Header().Set("Tes-Sig", done.Signature)
	return done, nil
}

// awaitLevel waits until the cluster has a feature level. The error names the members that hold it back.
func (c *call) awaitLevel(level uint64) error {
	if c.s.node.View().Level() >= level {
		return nil
	}
	_, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable, Level: level})
	return err
}

// refuseOversized keeps a batch out of the log if it has far too many changes. Every node would take seconds to refuse it,
// and all other writes would wait.
func (c *call) refuseOversized(cmd fsm.Command) error {
	if cmd.Kind() != fsm.KindBatch || !c.s.node.View().Oversized(cmd) {
		return nil
	}
	// This node may not know yet that the registry has shrunk, or that the idempotency key has a result.
	view, err := c.read(cluster.ReadOptions{Mode: cluster.Linearizable})
	if err != nil || !view.Oversized(cmd) {
		return err
	}
	if _, refusal := view.Plan(cmd); refusal != nil {
		return refusal
	}
	return nil
}

// propose submits a command to the cluster. A refusal by the state machine is returned as an [*fsm.Refusal].
func (c *call) propose(cmd fsm.Command) (fsm.Result, error) {
	ctx, cancel := context.WithTimeout(c.r.Context(), requestTimeout+time.Duration(c.bodyBytes>>20)*timePerMiB)
	defer cancel()
	c.proposed = true
	result, err := c.s.node.Propose(cluster.WithOrigin(ctx, cluster.Origin{RequestID: c.id}), cmd)
	if errors.Is(err, cluster.ErrStateFull) {
		return fsm.Result{}, c.explainFull(err)
	}
	if err != nil {
		return fsm.Result{}, err
	}
	if result.Replayed {
		c.replayed = true
		c.w.Header().Set("Idempotency-Replayed", "true")
	}
	if result.Refusal != nil {
		return fsm.Result{}, result.Refusal
	}
	return result, nil
}

// reportBump counts and logs a bump or a batch that was proposed. A repeated response is not logged again.
func (c *call) reportBump(cmd fsm.Command, bumped int, start time.Time, err error) {
	duration, outcome := c.s.now().Sub(start), bumpSuccess
	if c.replayed {
		outcome = bumpReplayed
	} else if err != nil {
		_, o := c.verdict(failureOf(err))
		outcome = string(o)
	}
	c.s.metrics.bumps.WithLabelValues(outcome).Inc()
	c.s.metrics.bumpDuration.Observe(duration.Seconds())
	if c.replayed || (err == nil && !c.s.log.IsInfo()) {
		return
	}
	// The logged scope is the exact version or the step of a simple bump, and otherwise the kind of the command.
	scope, hsl := cmd.Kind().String(), wire.SuccessColour
	op, isBump := cmd.Op.(fsm.Bump)
	if isBump && op.Version != "" {
		scope = op.Version
	} else if isBump && op.Targets == nil {
		scope = op.Scope.String()
	}
	if err != nil {
		hsl = wire.FailureColour
	}
	fields := []any{
		"scope", scope, "entityId", c.entityID, "duration", duration.Milliseconds(), "entitiesBumped", bumped,
		"registryId", c.registry, "requestId", c.id, "threadGroup", domain, "threadId", threadID, "hsl", hsl,
	}
	if err != nil {
		c.s.log.Warn("version_bump_failed", append(fields, "error", err.Error())...)
		return
	}
	c.s.log.Info("version_bump_success", fields...)
}
