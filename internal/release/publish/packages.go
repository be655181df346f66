package publish

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish/forge"
	"github.com/tesd/tesd/internal/release/publish/upload"
)

// WithoutForgeToken returns the environment for prepare and the uploads. They run the scripts of dependencies, which must
// not be able to write to the repository.
func WithoutForgeToken(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(pair string) bool { return strings.HasPrefix(pair, forge.TokenVariable+"=") })
}

// uploadOf describes the upload of a version of a package.
func (c *checkout) uploadOf(p *plan.Package, version string) *upload.Package {
	u := &upload.Package{ID: p.ID, Version: version, Dir: p.Dir}
	if script := c.config.Packages[p.ID].Upload; script == "" {
		u.Artifacts = p.Artifacts(version)
	} else if script != config.Off {
		u.Script = script
	}
	for _, d := range p.Dependencies {
		u.Needs = append(u.Needs, d.On.ID)
	}
	return u
}

func (c *checkout) newBatch(packages []*upload.Package) (*upload.Batch, error) {
	return upload.Open(c.root, WithoutForgeToken(c.Environ)).NewBatch(packages, c.Jobs, c.Logf)
}

// packageManagers is the [Runner] for [Options.Upload]. The embedded runner starts the processes.
type packageManagers struct {
	Runner
	checkout *checkout
}

// Command implements [Runner].
func (m packageManagers) Command(r *plan.Release) string {
	u := m.checkout.uploadOf(r.Base.Package, r.NewVersion)
	if u.Script == "" && u.Artifacts == nil {
		return ""
	}
	return "--upload " + u.Script
}

// Publish implements [Runner].
func (m packageManagers) Publish(ctx context.Context, u *Uploads) error {
	p := u.publisher
	if err := p.awaitTurn(ctx); err != nil {
		return err
	}
	releases := make(map[string]*plan.Release)
	for _, r := range u.Releases {
		releases[r.EntityID] = r
	}
	// If the cluster fails, nothing more is started, but the running uploads go on.
	starting, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	return p.batch.Each(starting, func(pkg *upload.Package) error {
		r := releases[pkg.ID]
		var failed error
		err := u.Do(ctx, []*plan.Release{r}, func() error {
			failed = p.batch.Upload(ctx, pkg, upload.Options{
				Rerun: p.mayHaveUploaded(), Backport: r.Backport, Uncommitted: u.uncommitted,
				Run: func(ctx context.Context, cmd *exec.Cmd) error { return m.Run(ctx, cmd, r, u.Reserved) },
			})
			return failed
		})
		if err != nil && failed == nil {
			stop(err)
		}
		return err
	})
}

// mayHaveUploaded reports whether an earlier run of this release may have uploaded a version.
func (p *publisher) mayHaveUploaded() bool { return p.rerun != nil || p.marked }

// checkIndexes returns an error if a package manager cannot upload, or if somebody else has uploaded a planned version.
func (p *publisher) checkIndexes(ctx context.Context) (err error) {
	c := p.checkout
	if !c.Upload || len(p.Releases) == 0 || p.onlyRestores() {
		return nil
	}
	var packages []*upload.Package
	for _, r := range p.Releases {
		packages = append(packages, c.uploadOf(r.Base.Package, r.NewVersion))
	}
	if p.batch, err = c.newBatch(packages); err != nil {
		return err
	}
	if err := p.batch.Check(ctx); err != nil || p.mayHaveUploaded() {
		return err
	}
	existing, err := p.batch.Existing(ctx)
	if err != nil || len(existing) == 0 {
		return err
	}
	if owners, err := c.Client.Owners(ctx); err == nil && owners.Revision != p.owners.Revision {
		return errPlanAgain // a concurrent run of this release may have uploaded them
	}
	first := existing[0]
	otherwise := fmt.Sprintf(`run "tesd record %s %s", and pass --next-free`, first.ID, first.Version)
	if c.Offline {
		otherwise = fmt.Sprintf("ask for a higher version with %s=VERSION", first.ID)
	}
	return plan.Conflictf("the index already has %s, which this release has not uploaded, so nothing was reserved.\n"+
		"For each such version, tag the commit that it was published from, and push the tag: git tag %s COMMIT\n"+
		"If that commit is unknown, %s.",
		phrase.List(existing), p.project.Package(first.ID).TagFormat.Tag(first.Version), otherwise)
}

// awaitTurn waits while another run of the release has an older lease, so that only one of them uploads.
func (p *publisher) awaitTurn(ctx context.Context) error {
	run, hasLease := p.hold.(*client.Run)
	for pause := minPoll; hasLease; pause = min(2*pause, maxPoll) {
		if first, err := run.IsFirst(ctx); first || err != nil {
			return err
		}
		if err := p.confirm(ctx); err != nil || p.released.Load() {
			return err
		}
		p.checkout.Logf("waiting for the run that is uploading reservation %d; if that job has died, its lease will expire", p.reserved.Reservation)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
	}
	return nil
}
