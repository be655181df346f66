package checkout

import (
	"context"

	"github.com/tesd/tesd/cmd/tesd/internal/release/adopt"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// MakePlan returns the plan for a request. It takes the steps of package plan, and reads what each
// of them asks for.
func (c *Checkout) MakePlan(ctx context.Context, pr *plan.Project, r plan.Request) (*plan.Plan, error) {
	defer c.Progress.Start("planning")()
	bases, err := c.locate(ctx, pr, r)
	if err != nil {
		return nil, err
	}
	changes, err := c.readChanges(ctx, bases)
	if err != nil {
		return nil, err
	}
	var ignored []string
	if pr.Changesets != nil && r.Pinned == nil {
		changes.Unread, ignored = c.findUnreadChangesets(pr)
	}
	p, err := plan.Make(bases, changes)
	if ctx.Err() != nil { // changes.ReadOld does not always report an interruption
		return nil, ctx.Err()
	}
	if err != nil && pr.Changesets != nil { // a changeset may name a package that is not found
		err = pr.Workspace.AdviseRepair(err)
	}
	if err != nil {
		return nil, err
	}
	p.Warnings = append(p.Warnings, ignored...)
	if !c.Config.Infers() || r.Pinned != nil {
		return p, nil
	}
	if err := adopt.CheckDepth(p); err != nil {
		return nil, err
	}
	if changes.Announced, err = adopt.Announcements(ctx, c.Repo, p); err != nil || len(changes.Announced) == 0 {
		return p, err
	}
	return plan.Make(bases, changes)
}

func (c *Checkout) locate(ctx context.Context, pr *plan.Project, r plan.Request) (_ *plan.Bases, err error) {
	r.OpenProposal, err = c.readOpenProposal(ctx, pr, r.Pinned)
	if err != nil {
		return nil, err
	}
	planned, err := c.readPlannedVersions(pr, r.OpenProposal)
	if err != nil {
		return nil, err
	}
	return plan.Locate(pr, r, planned)
}
