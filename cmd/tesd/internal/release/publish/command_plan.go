package publish

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/details"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// Preview returns what [Publish] would release, and changes nothing. It includes uncommitted changesets.
func Preview(ctx context.Context, o Options) (*plan.Plan, error) {
	c, remote, err := openToPlan(ctx, o)
	if err != nil {
		return nil, err
	}
	p := newPlanner(c, o, readerOf(o.Client))
	p.onlyPlans = true
	found, err := p.read(ctx, remote)
	if err != nil {
		return nil, err
	}
	s, err := situationOfWorkTree(ctx, c, found)
	if err != nil {
		return nil, err
	}
	d, err := p.decide(ctx, s)
	warnOfAllocator(ctx, c, o, s.project, d)
	if err != nil {
		return nil, err
	}
	if err := runChecks(ctx, c, d, forPlan); err != nil {
		return nil, err
	}
	warnOfEdits(ctx, c, d, o.Now)
	warnOfIndexes(ctx, c, o, d.project)
	details.WarnOfDependents(ctx, o.Client, c, d.project, d.Plan)
	return d.released(), nil
}

// warnOfAllocator warns if the allocator of "tesd publish" would refuse the plan. A cluster refuses the packages of another
// repository, and a run without one refuses a shallow clone. d is nil if planning has failed, which such a package can cause.
func warnOfAllocator(ctx context.Context, c *checkout.Checkout, o Options, pr *plan.Project, d *decision) {
	if c.Repo == nil || (d != nil && len(d.Releases) == 0) {
		return
	}
	if o.Client == nil {
		if d != nil && pr.Ancestry.Shallow {
			c.Warnf(`"tesd publish --offline" would stop, because %v`, plan.ShallowError("release tags"))
		}
		return
	}
	ids := idsOf(pr.Packages)
	if d != nil {
		ids = d.packageIDs()
	}
	if alloc, err := newClusterAllocator(ctx, c, o); err == nil { // a token for plans may not be allowed to read the owners
		if err := alloc.checkOwners(ctx, pr, ids); err != nil {
			c.Warnf("%v", err)
		}
	}
}

// warnOfEdits warns if "tesd publish" could not write the files of the plan, as when a copy of a version is gone.
func warnOfEdits(ctx context.Context, c *checkout.Checkout, d *decision, date time.Time) {
	if !d.needsReleaseCommit() {
		return
	}
	if err := c.CheckEdits(ctx, d.Plan, date); err != nil {
		c.Warnf(`"tesd publish" would stop: %v`, err)
	}
}

func warnOfIndexes(ctx context.Context, c *checkout.Checkout, o Options, pr *plan.Project) {
	if err := CheckStated(ctx, pr, o.Environ, o.Indexes); err != nil {
		c.Warnf("%v", err)
	}
}

// situationOfWorkTree returns the situation that "tesd publish" would find once the changes of the work tree are committed.
// Such changes make another commit, and so another release than any that HEAD has had.
func situationOfWorkTree(ctx context.Context, c *checkout.Checkout, found *findings) (*situation, error) {
	s := found.classify(history.Run{})
	if s.state == history.StateNew { // no change would matter, and plan also works without git
		return s, nil
	}
	changes, err := c.Repo.Status(ctx)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(changes, func(change git.Change) bool { return !found.isLeftover(change) }) {
		return found.next(), nil
	}
	return s, nil
}

// Write writes the plan into the work tree for a pull request, and calls prepare with the command of tesd.yaml if any
// file changed. It reserves nothing.
func Write(ctx context.Context, o Options, prepare func(dir, script string, env []string) error) (*plan.Plan, error) {
	c, remote, err := openToPlan(ctx, o)
	if err != nil {
		return nil, err
	}
	p := newPlanner(c, o, readerOf(o.Client))
	p.onlyPlans = true
	d, err := p.decideNext(ctx, remote)
	if err != nil {
		return nil, err
	}
	if err := d.checkManifests(); err != nil {
		return nil, err
	}
	warnOfAllocator(ctx, c, o, d.project, d)
	warnOfIndexes(ctx, c, o, d.project)
	details.WarnOfDependents(ctx, o.Client, c, d.project, d.Plan)
	edits, err := c.Edits(ctx, d.Plan, plan.ForPullRequest, o.Now)
	if err = cmp.Or(runChecks(ctx, c, d, forWrite), err); err != nil || len(edits.Files) == 0 {
		return d.Plan, err
	}
	return d.Plan, c.Write(ctx, edits, func(script string, env []string) error { return prepare(c.Root, script, env) })
}

// openToPlan opens a checkout for a command that only plans. Such a command uses the network for git only if the options
// name a remote. It then fetches the tags and the marks as a run with [Options.Push] does.
func openToPlan(ctx context.Context, o Options) (*checkout.Checkout, *git.Remote, error) {
	c, err := checkout.Open(ctx, o.Options)
	if err != nil || o.Remote == "" {
		return c, nil, err
	}
	remote, err := fetchToPlan(ctx, c)
	return c, remote, err
}

// fetchToPlan fetches the tags and the marks for a command that pushes nothing.
func fetchToPlan(ctx context.Context, c *checkout.Checkout) (*git.Remote, error) {
	defer c.Progress.Start("fetching")()
	branch, err := c.Branch(ctx)
	if err != nil {
		return nil, err
	}
	return (&remoteBranch{repo: c.Repo, name: branch.Name}).fetch(ctx)
}
