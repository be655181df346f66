package publish

import (
	"context"
	"fmt"
	"os/exec"
	"slices"

	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/version"
)

// PublishSnapshot uploads the planned npm packages as 0.0.0-NAME-COMMIT with the dist-tag NAME, and returns a plan with
// those versions. It restores the work tree, and needs no client.
func PublishSnapshot(ctx context.Context, o Options, name string, runner Runner) (*Result, error) {
	c, err := checkout.OpenRepository(ctx, o.Options)
	if err != nil {
		return nil, err
	}
	unlock, err := c.Journal().Begin(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := c.RequireClean(ctx); err != nil { // the version names the commit
		return nil, err
	}
	d, err := newPlanner(c, o, noRecords{}).decideAnew(ctx, nil)
	if err != nil {
		return nil, err
	}
	m := newPackageManagers(c, o, runner)
	p := m.asSnapshot(d.Plan, fmt.Sprintf("0.0.0-%s-%.7s", name, d.head()))
	if len(p.Releases) == 0 {
		return &Result{Plan: p}, nil
	}
	edits, err := checkout.PinnedEdits(p)
	if err != nil {
		return nil, err
	}
	prepare := prepareWith(ctx, runner, c.Root, nil)
	if err := c.Journal().Borrow(ctx, d.head(), edits, prepare, func() error { return m.uploadSnapshot(ctx, p, name) }); err != nil {
		return nil, err
	}
	return &Result{Plan: p}, nil
}

// asSnapshot returns a plan that gives one version to those npm packages of p that are uploaded.
func (m *packageManagers) asSnapshot(p *plan.Plan, text string) *plan.Plan {
	var releases []*plan.Release
	for _, r := range p.Releases {
		u := m.uploadOf(r)
		hasOwnCommand := u.Script != "" && r.Base.Ecosystem == workspace.NPM && !r.Private
		if hasOwnCommand || slices.ContainsFunc(u.Artifacts, isNPM) {
			pinned := *r
			pinned.NewVersion = text
			pinned.New = version.Adopt(r.Base.Versioning, text)
			releases = append(releases, &pinned)
		}
	}
	return p.With(releases)
}

func isNPM(a workspace.Artifact) bool { return a.Ecosystem == workspace.NPM }

func (m *packageManagers) uploadSnapshot(ctx context.Context, p *plan.Plan, name string) error {
	var packages []*upload.Package
	for _, r := range p.Releases {
		u := m.uploadOf(r)
		u.Artifacts = slices.DeleteFunc(u.Artifacts, func(a workspace.Artifact) bool { return !isNPM(a) })
		packages = append(packages, u)
	}
	batch, err := m.newBatch(ctx, packages)
	if err != nil {
		return err
	}
	if err := m.Build(ctx, m.checkout.Root, checkout.ScriptEnv(p)); err != nil {
		return err
	}
	return batch.Each(ctx, func(u *upload.Package) error {
		// The same commit has the same version, so any run may be a rerun.
		return batch.Upload(ctx, u, upload.Options{Rerun: true, DistTag: name, Run: func(ctx context.Context, cmd *exec.Cmd) error {
			cmd.Env = append(cmd.Env, "TESD_ENTITY="+u.ID, "TESD_VERSION="+u.Version)
			return m.Run(ctx, cmd, nil, nil)
		}})
	})
}
