package publish

import (
	"context"
	"os/exec"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/upload"
)

// commands starts the scripts and the package managers for one plan.
type commands struct {
	uploader uploader
	root     string
	plan     *plan.Plan
	reserved *client.ReserveResponse
}

func (a *attempt) commands() commands {
	return commands{uploader: a.uploader, root: a.checkout.Root, plan: a.decision.Plan, reserved: &a.reservation.response}
}

// unreserved returns the commands of a job that reserves nothing.
func unreserved(c *checkout.Checkout, u uploader, p *plan.Plan) commands {
	return commands{uploader: u, root: c.Root, plan: p, reserved: &client.ReserveResponse{Reserved: changesOf(p)}}
}

// prepare returns the function that runs the setting "prepare".
func (c commands) prepare(ctx context.Context) checkout.Prepare {
	return func(script string, env []string) error {
		return inStep("prepare", "", c.uploader.Prepare(ctx, c.root, script, env, c.reserved))
	}
}

// buildAndPack gives the manifests that keep a placeholder their real versions, runs the build script, and lets the uploader
// pack and inspect the packages.
func (c commands) buildAndPack(ctx context.Context, loan *checkout.Loan) ([]upload.Archive, error) {
	if hasUploads(c.uploader, c.plan) {
		files, err := checkout.PlaceholderEdits(c.plan)
		if err != nil {
			return nil, err
		}
		if err := loan.Write(files); err != nil {
			return nil, err
		}
	}
	if err := c.build(ctx); err != nil {
		return nil, err
	}
	return c.uploader.pack(ctx, c, loan.HasEdits())
}

func (c commands) build(ctx context.Context) error {
	return inStep("build", "", c.uploader.Build(ctx, c.root, checkout.ScriptEnv(c.plan), c.reserved))
}

// run runs a package manager for a package, or for several if p is nil.
func (c commands) run(ctx context.Context, p *upload.Package, cmd *exec.Cmd) error {
	return c.uploader.Run(ctx, cmd, c.releaseOf(p), c.reserved)
}

// runFor returns [commands.run] for one package.
func (c commands) runFor(p *upload.Package) func(context.Context, *exec.Cmd) error {
	return func(ctx context.Context, cmd *exec.Cmd) error { return c.run(ctx, p, cmd) }
}

// releaseOf returns the release of a package, or nil if p is nil.
func (c commands) releaseOf(p *upload.Package) *plan.Release {
	for _, r := range c.plan.Releases {
		if p != nil && r.EntityID == p.ID {
			return r
		}
	}
	return nil
}
