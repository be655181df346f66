package publish

import (
	"context"
	"os/exec"
	"slices"
	"strings"

	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/internal/release/publish/upload"
)

// WithoutForgeToken returns the environment for prepare and the uploads. They run the scripts of dependencies, which must
// not be able to write to the repository. Empty secrets are removed too.
func WithoutForgeToken(environ []string) []string {
	return slices.DeleteFunc(upload.WithoutEmptySecrets(environ), func(pair string) bool { return strings.HasPrefix(pair, forge.TokenVariable+"=") })
}

// packageManagers is the [uploader] for [Options.Upload]. The embedded runner starts the processes.
type packageManagers struct {
	Runner
	checkout *checkout.Checkout
	environ  []string
	jobs     int

	batch *upload.Batch // set by checkIndexes
}

func newPackageManagers(c *checkout.Checkout, o Options, runner Runner) *packageManagers {
	return &packageManagers{Runner: runner, checkout: c, environ: WithoutForgeToken(o.Environ), jobs: o.Jobs}
}

// uploadOf describes the upload of a release.
func (m *packageManagers) uploadOf(r *plan.Release) *upload.Package {
	p := r.Base.Package
	u := &upload.Package{ID: p.ID, Version: r.NewVersion, Dir: p.Dir}
	if script := m.checkout.Config.Packages[p.ID].Upload; script == "" {
		u.Artifacts = p.Artifacts(r.NewVersion)
	} else if script != config.Off {
		u.Script = script
	}
	for _, d := range p.Dependencies {
		u.Needs = append(u.Needs, d.On.ID)
	}
	return u
}

// newBatch returns the batch for packages, unless one of their uploads is certain to fail.
func (m *packageManagers) newBatch(ctx context.Context, packages []*upload.Package) (*upload.Batch, error) {
	batch, err := upload.Open(m.checkout.Root, m.environ).NewBatch(packages, m.jobs, m.checkout.Logf)
	if err != nil {
		return nil, err
	}
	return batch, batch.Check(ctx)
}

func (m *packageManagers) checkIndexes(ctx context.Context, d *decision) (_ []*upload.Package, err error) {
	var packages []*upload.Package
	for _, r := range d.Releases {
		packages = append(packages, m.uploadOf(r))
	}
	if m.batch, err = m.newBatch(ctx, packages); err != nil || d.mayHaveUploaded() {
		return nil, err
	}
	return m.batch.Existing(ctx)
}

// Command implements [Runner].
func (m *packageManagers) Command(r *plan.Release) string {
	u := m.uploadOf(r)
	if u.Script == "" && u.Artifacts == nil {
		return ""
	}
	return "--upload " + u.Script
}

// Publish implements [Runner].
func (m *packageManagers) Publish(ctx context.Context, u *Uploads) error {
	releases := make(map[string]*plan.Release)
	for _, r := range u.Releases {
		releases[r.EntityID] = r
	}
	// If the cluster fails, nothing more is started, but the running uploads go on.
	starting, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	return m.batch.Each(starting, func(pkg *upload.Package) error {
		var failed error
		err := u.do(ctx, []*plan.Release{releases[pkg.ID]}, u.reservation.awaitTurn, func(current []*plan.Release) error {
			r := current[0]
			failed = m.batch.Upload(ctx, pkg, upload.Options{
				Rerun: u.decision.mayHaveUploaded() || u.reservation.lease.Rejoined(), Backport: r.Backport, Uncommitted: u.uncommitted,
				Run: func(ctx context.Context, cmd *exec.Cmd) error { return m.Run(ctx, cmd, r, u.Reserved()) },
			})
			return failed
		})
		if err != nil && failed == nil {
			stop(err)
		}
		return err
	})
}
