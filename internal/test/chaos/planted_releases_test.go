package chaos_test

import (
	"context"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/test/chaos"
)

// These bugs are planted in the allocation of versions.

// rewrite has the nodes alter all operations of one type.
func rewrite[T fsm.Op](o *chaos.Options, change func(*T)) {
	o.Direct, o.Releasers = 2, 16
	oddly(o, odd{propose: func(n httpapi.Node, ctx context.Context, c fsm.Command) (fsm.Result, error) {
		if op, ok := c.Op.(T); ok {
			change(&op)
			c.Op = op
		}
		return n.Propose(ctx, c)
	}})
}

func freeAbandoned(o *chaos.Options) { rewrite(o, func(op *fsm.Abandon) { op.Reuse = true }) }
func freeShared(o *chaos.Options)    { rewrite(o, func(op *fsm.Abandon) { op.Exclusive = false }) }
func freeReverted(o *chaos.Options)  { rewrite(o, func(op *fsm.Revert) { op.Reuse = true }) }
func ignoreOnce(o *chaos.Options)    { rewrite(o, func(op *fsm.Bump) { op.Once = false }) }

// loseLeases acknowledges the joins of runs without replicating them.
func loseLeases(o *chaos.Options) {
	o.Direct, o.Releasers = 2, 16
	oddly(o, odd{propose: func(n httpapi.Node, ctx context.Context, c fsm.Command) (fsm.Result, error) {
		if c.Kind() == fsm.KindJoin {
			return fsm.Result{}, nil
		}
		return n.Propose(ctx, c)
	}})
}

// splitBranch lets releases of one branch overlap.
func splitBranch(o *chaos.Options) {
	rewrite(o, func(op *fsm.Reserve) {
		if op.Claim != nil {
			claim := *op.Claim
			claim.Source.Branch, op.Claim = claim.Lease.Run, &claim
		}
	})
}

func ignoreTree(o *chaos.Options) { rewrite(o, func(op *fsm.Progress) { op.Tree = "any" }) }

// shortenRefs makes once confuse commits with a common prefix.
func shortenRefs(o *chaos.Options) {
	rewrite(o, func(op *fsm.Bump) { op.Ref = op.Ref[:min(len(op.Ref), 7)] })
	o.Direct = 32 // their writes advance the commits
}

// skipHotfixes responds to a bump that moves no current version without replicating it.
func skipHotfixes(o *chaos.Options) {
	o.Direct, o.Releasers = 2, 16
	oddly(o, odd{propose: func(n httpapi.Node, ctx context.Context, c fsm.Command) (fsm.Result, error) {
		if bump, ok := c.Op.(fsm.Bump); ok && bump.From != "" {
			if plan, refusal := n.View().Plan(c); refusal == nil && len(plan.Changes) == 0 {
				return fsm.Result{Revision: plan.Revision + 1, Transaction: &fsm.Transaction{Allocated: plan.Allocated}}, nil
			}
		}
		return n.Propose(ctx, c)
	}})
}
