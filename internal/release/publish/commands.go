package publish

import (
	"context"
	"crypto/rand"
	"fmt"
	"os/exec"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/upload"
)

// commands starts the scripts and the package managers for one plan.
type commands struct {
	runner   Runner
	root     string
	plan     *plan.Plan
	journal  checkout.Journal        // recognizes a "tesd publish" that one of the commands starts
	reserved *client.ReserveResponse // nil if the job reserves nothing
	env      []string                // additional variables
}

func (a *attempt) commands() commands {
	return commands{runner: a.uploader, root: a.checkout.Root, plan: a.decision.Plan, journal: a.journal(), reserved: &a.reservation.response}
}

// unreserved returns the commands of a job that reserves nothing. The job counts as the release with the number 0, so that
// a hook which calls "tesd publish" gets an error instead of waiting for the work tree forever.
func unreserved(c *checkout.Checkout, runner Runner, p *plan.Plan) commands {
	id := rand.Text()
	enclosing := fmt.Sprintf("%s=0:%s %s", checkout.EnclosingVariable, id, c.Repo.Getenv(checkout.EnclosingVariable))
	return commands{runner: runner, root: c.Root, plan: p, journal: c.Journal().For(id), env: []string{enclosing}}
}

// prepare returns the function that runs the setting "prepare".
func (c commands) prepare(ctx context.Context) checkout.Prepare {
	return func(script string, env []string) error {
		return inStep("prepare", "", c.runner.Prepare(ctx, c.root, script, slices.Concat(env, c.env), c.reserved))
	}
}

// fillPlaceholders gives the manifests that keep a placeholder their real versions, for the time of a loan.
func (c commands) fillPlaceholders(loan *checkout.Loan) error {
	if !hasUploads(c.runner, c.plan) {
		return nil
	}
	files, err := checkout.PlaceholderEdits(c.plan)
	if err != nil {
		return err
	}
	return loan.Write(files)
}

// buildAndPack runs the build script, and then lets the uploader pack and inspect the packages. uncommitted is set if the
// work tree has versions that HEAD lacks.
func (c commands) buildAndPack(ctx context.Context, u uploader, uncommitted bool) ([]upload.Archive, error) {
	env := slices.Concat(checkout.ScriptEnv(c.plan), c.env)
	if err := c.runner.Build(ctx, c.root, env, c.reserved); err != nil {
		return nil, inStep("build", "", err)
	}
	return u.pack(ctx, c, uncommitted)
}

// run runs a package manager for a package, or for several if p is nil.
func (c commands) run(ctx context.Context, p *upload.Package, cmd *exec.Cmd) error {
	cmd.Env = slices.Concat(cmd.Env, c.env)
	for _, r := range c.plan.Releases {
		if p != nil && r.EntityID == p.ID {
			return c.runner.Run(ctx, cmd, r, c.reserved)
		}
	}
	return c.runner.Run(ctx, cmd, nil, c.reserved)
}

// runFor returns [commands.run] for one package.
func (c commands) runFor(p *upload.Package) func(context.Context, *exec.Cmd) error {
	return func(ctx context.Context, cmd *exec.Cmd) error { return c.run(ctx, p, cmd) }
}
