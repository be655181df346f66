package publish

import (
	"context"
	"fmt"
	"os/exec"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

// tools has what a job needs to start processes, whatever its plan.
type tools struct {
	runner      Runner
	uploader    uploader
	checkout    *checkout.Checkout
	buildScript string // empty for none
	testScript  string // empty for none
	isMerge     bool   // HEAD has merged a release pull request
	isDryRun    bool

	environ     []string // of the package managers
	permissions upload.Permissions

	laterInstallations []installation // nil unless the job has checked out an earlier merge

	// lateUploader makes a late upload. It is the uploader, or nil if the user has not asked for that.
	lateUploader *packageManagers
}

func newTools(c *checkout.Checkout, o Options, runner Runner) tools {
	t := tools{runner: runner, uploader: newUploader(c, o, runner), checkout: c, buildScript: o.Build, testScript: o.Test, isMerge: o.isMerge}
	t.environ, t.permissions = WithoutForgeToken(o.Environ), permissionsOf(c.Config, o)
	if managers, ok := t.uploader.(*packageManagers); ok && o.UploadLate {
		t.lateUploader = managers
	}
	return t
}

// checkReleases returns an error if the uploader or the runner refuses the releases.
func (t tools) checkReleases(ctx context.Context, releases []*plan.Release) error {
	if err := t.uploader.check(releases); err != nil {
		return err
	}
	return t.runner.Check(ctx, releases)
}

// commands starts the scripts and the package managers for one plan.
type commands struct {
	tools
	plan     *plan.Plan
	reserved *client.ReserveResponse

	source       string   // see [upload.PackOptions.Source]
	hasLeftovers bool     // see [upload.PackOptions.HasLeftovers]
	prepared     []string // see [upload.PackOptions.Prepared]
}

func (a *attempt) commands() commands {
	return commands{tools: a.tools, plan: a.decision.Plan, reserved: &a.reservation.response, source: a.decision.source()}
}

// unreserved returns the commands of a job that reserves nothing.
func (t tools) unreserved(p *plan.Plan) commands {
	return commands{tools: t, plan: p, reserved: &client.ReserveResponse{Reserved: changesOf(p)}, source: p.Bases.Ancestry.Head()}
}

// prepare returns the function that runs the setting "prepare".
func (c commands) prepare(ctx context.Context) checkout.Prepare {
	return func(script string, env []string) error {
		defer c.checkout.Progress.Start("running prepare")()
		if err := c.runner.RunScript(ctx, c.checkout.Root, script, Job{Reserved: c.reserved, Env: env}); err != nil {
			return inStep("prepare", "", fmt.Errorf("prepare of tesd.yaml failed: %w", err))
		}
		return nil
	}
}

// buildAndPack gives the manifests that keep a placeholder their real versions, runs the build
// script, lets the uploader pack and inspect the packages, and runs the test script.
func (c commands) buildAndPack(ctx context.Context, loan *checkout.Loan) (_ []upload.Archive, err error) {
	if c.isDryRun {
		if c.prepared, err = c.checkout.Repo.Untracked(ctx); err != nil {
			return nil, err
		}
	}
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
	archives, err := c.uploader.pack(ctx, c, loan.HasEdits())
	if err != nil {
		return archives, err
	}
	if err := c.checkInstallations(ctx); err != nil {
		return archives, err
	}
	return archives, c.test(ctx, archives)
}

func (c commands) build(ctx context.Context) error {
	if c.buildScript == "" {
		return nil
	}
	defer c.checkout.Progress.Start("building")()
	err := c.runner.RunScript(ctx, c.checkout.Root, c.buildScript, Job{Reserved: c.reserved, Env: checkout.ScriptEnv(c.plan)})
	if err == nil {
		return nil
	}
	if c.buildScript == "false" { // the user has probably taken the flag for a switch
		err = fmt.Errorf(`%w; the flag takes a shell command, so "--build true" builds nothing`, err)
	}
	return inStep("build", "", fmt.Errorf("the build script (--build or publish.build) failed: %w", err))
}

// runManager runs a package manager that packs p, and tells the process of that release. p is nil if it packs several.
func (c commands) runManager(ctx context.Context, p *upload.Package, cmd *exec.Cmd) error {
	j := Job{Reserved: c.reserved, Parallel: true}
	for _, r := range c.plan.Releases {
		if p != nil && r.EntityID == p.ID {
			j.Releases = []*plan.Release{r}
		}
	}
	return c.runner.Run(ctx, cmd, j)
}
