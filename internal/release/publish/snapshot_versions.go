package publish

import (
	"context"
	"fmt"
	"os/exec"
	"slices"

	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/upload"
)

// PublishSnapshot uploads the planned npm packages as 0.0.0-NAME-COMMIT with the dist-tag NAME, and returns a plan with
// those versions. It restores the work tree, and needs no client.
func PublishSnapshot(ctx context.Context, o Options, name string, runner Runner) (*Result, error) {
	c, err := findRepository(ctx, o)
	if err != nil {
		return nil, err
	}
	j := journal{repo: c.repo, logf: c.Logf}
	unlock, err := j.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := c.requireClean(ctx); err != nil { // the version names the commit
		return nil, err
	}
	p, err := c.plan(ctx, neverRepeat)
	if err != nil {
		return nil, err
	}
	version := fmt.Sprintf("0.0.0-%s-%.7s", name, p.project.History.Head())
	files, err := p.pinToSnapshot(version)
	if err != nil || len(p.Releases) == 0 {
		return &Result{Plan: p}, err
	}
	return &Result{Plan: p}, j.borrow(ctx, p.project.History.Head(), files, func() error { return p.uploadSnapshot(ctx, name, version, runner) })
}

// pinToSnapshot reduces the plan to the npm packages that are uploaded, gives them a version, and returns their manifests.
func (p *Plan) pinToSnapshot(version string) ([]workspace.FileEdit, error) {
	p.Releases = slices.DeleteFunc(p.Releases, func(r *plan.Release) bool {
		u := p.checkout.uploadOf(r.Base.Package, r.NewVersion)
		hasOwnCommand := u.Script != "" && r.Base.Ecosystem == workspace.NPM && !r.Private
		return !hasOwnCommand && !slices.ContainsFunc(u.Artifacts, isNPM)
	})
	if len(p.Releases) == 0 {
		return nil, nil
	}
	versions := p.placeholderVersions()
	for _, r := range p.Releases {
		r.NewVersion, versions[r.EntityID] = version, version
	}
	return p.project.Workspace.Pin(versions)
}

func isNPM(a workspace.Artifact) bool { return a.Ecosystem == workspace.NPM }

func (p *Plan) uploadSnapshot(ctx context.Context, name, version string, runner Runner) error {
	c := p.checkout
	var packages []*upload.Package
	for _, r := range p.Releases {
		u := c.uploadOf(r.Base.Package, version)
		u.Artifacts = slices.DeleteFunc(u.Artifacts, func(a workspace.Artifact) bool { return !isNPM(a) })
		packages = append(packages, u)
	}
	batch, err := c.newBatch(packages)
	if err != nil {
		return err
	}
	if err := batch.Check(ctx); err != nil {
		return err
	}
	if c.config.Prepare != "" {
		if err := runner.Prepare(ctx, c.root, c.config.Prepare, p.prepareEnv(), nil); err != nil {
			return err
		}
	}
	if err := runner.Build(ctx, c.root, p.prepareEnv()); err != nil {
		return err
	}
	return batch.Each(ctx, func(u *upload.Package) error {
		// The same commit has the same version, so any run may be a rerun.
		return batch.Upload(ctx, u, upload.Options{Rerun: true, DistTag: name, Run: func(ctx context.Context, cmd *exec.Cmd) error {
			cmd.Env = append(cmd.Env, "TESD_ENTITY="+u.ID, "TESD_VERSION="+version)
			return runner.Run(ctx, cmd, nil, nil)
		}})
	})
}
