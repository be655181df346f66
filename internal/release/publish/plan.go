package publish

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/phrase"
	"github.com/tesd/tesd/internal/release/adopt"
	"github.com/tesd/tesd/internal/release/checkout/git"
	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/plan"
)

// A Plan is a [plan.Plan] together with the checkout and the run that it belongs to.
type Plan struct {
	*plan.Plan

	checkout *checkout
	project  *plan.Project
	command  plan.Command // with source, the identity of the run
	source   string
	rerun    *run // nil for a first run
	request  plan.Request
	finished bool // HEAD is released and tagged, so nothing is planned
}

// Preview returns what [Publish] would release, and changes nothing. It includes uncommitted changesets.
func Preview(ctx context.Context, o Options) (*Plan, error) {
	c, err := findCheckout(ctx, o)
	if err != nil {
		return nil, err
	}
	p, err := c.plan(ctx, func(pr *plan.Project) (bool, error) {
		changes, err := c.repo.Status(ctx)
		return !slices.ContainsFunc(changes, func(change git.Change) bool { return !change.Untracked || pr.Changesets.Contains(change.Path) }), err
	})
	if err != nil {
		return nil, err
	}
	if err := errors.Join(p.checkFresh(), p.checkInstallable()); err != nil {
		c.Logf("%v", err)
	}
	p.warnOfDependents(ctx)
	return p, nil
}

// Write writes the plan into the work tree for a pull request, and calls prepare with the command of tesd.yaml if any
// file changed. It reserves nothing.
func Write(ctx context.Context, o Options, prepare func(dir, script string, env []string) error) (*Plan, error) {
	c, err := findCheckout(ctx, o)
	if err != nil {
		return nil, err
	}
	p, err := c.plan(ctx, neverRepeat)
	if err != nil {
		return nil, err
	}
	p.warnOfDependents(ctx)
	files, _, err := p.edits(ctx, plan.ForPullRequest)
	if err = cmp.Or(p.checkFresh(), p.checkInstallable(), err); err != nil || len(files) == 0 {
		return p, err
	}
	if err := workspace.Write(c.root, files); err != nil {
		return nil, err
	}
	var paths []string
	for _, f := range files {
		paths = append(paths, f.Path)
	}
	if c.Logf("changed %s", phrase.List(paths)); c.config.Prepare == "" {
		return p, nil
	}
	return p, prepare(c.root, c.config.Prepare, p.prepareEnv())
}

func neverRepeat(*plan.Project) (bool, error) { return false, nil }

// CommonVersion returns the new version if all releases have the same, and otherwise "".
func (p *Plan) CommonVersion() string { return commonVersion(p.Releases) }

// prepareEnv returns the variables for "prepare": the new version, if all releases have the same.
func (p *Plan) prepareEnv() []string { return []string{"TESD_VERSION=" + commonVersion(p.Releases)} }

// plan reads the checkout and plans its release. If there is an earlier run, repeat decides whether to keep its versions.
func (c *checkout) plan(ctx context.Context, repeat func(*plan.Project) (bool, error)) (*Plan, error) {
	p, err := c.startPlan(ctx)
	if err != nil {
		return nil, err
	}
	if earlier := c.findRun(ctx, p.project, p.command); earlier != nil {
		if ok, err := repeat(p.project); err != nil {
			return nil, err
		} else if ok {
			p.repeat(earlier)
		}
	}
	return p, p.solve(ctx)
}

// startPlan reads the checkout, the cluster and the arguments. The plan has no releases yet.
func (c *checkout) startPlan(ctx context.Context) (*Plan, error) {
	pr, err := c.readProject(ctx)
	if err != nil {
		return nil, err
	}
	arguments, err := pr.ParseArguments(c.Args, c.Preid)
	if err != nil {
		return nil, err
	}
	if c.config.Infers() {
		c.Logf(`the settings are inferred anew on each run; run "tesd init" to write them to %s`, config.FileName)
	}
	return &Plan{
		Plan: &plan.Plan{Releases: []*plan.Release{}}, checkout: c, project: pr, command: arguments.Command, source: pr.History.Head(),
		request: plan.Request{Arguments: arguments, NextFree: c.NextFree, Now: c.Now},
	}, nil
}

// repeat gives the plan the source and the versions of an earlier run.
func (p *Plan) repeat(earlier *run) {
	p.rerun, p.finished = earlier, earlier.isFinished(p.project)
	p.source, p.request.Pinned = earlier.source, earlier.versions
}

// solve decides the releases.
func (p *Plan) solve(ctx context.Context) error {
	if p.finished {
		p.checkout.Logf("this commit is already released (reservation %d)", p.rerun.number())
		return nil
	}
	made, err := p.checkout.makePlan(ctx, p.project, p.request)
	if err != nil {
		return err
	}
	p.Plan = made
	p.checkout.warn(p.Warnings)
	p.warnOfMissingTags(ctx)
	return nil
}

// makePlan takes the steps of package plan, and reads what each of them asks for.
func (c *checkout) makePlan(ctx context.Context, pr *plan.Project, r plan.Request) (*plan.Plan, error) {
	bases, err := c.locate(pr, r)
	if err != nil {
		return nil, err
	}
	changes, err := c.readChanges(ctx, bases)
	if err != nil {
		return nil, err
	}
	p, err := plan.Make(bases, changes)
	if err != nil || !c.config.Infers() || r.Pinned != nil {
		return p, err
	}
	if err := adopt.CheckDepth(p); err != nil {
		return nil, err
	}
	if changes.Announced, err = adopt.Announcements(ctx, c.repo, p); err != nil || len(changes.Announced) == 0 {
		return p, err
	}
	return plan.Make(bases, changes)
}

func (c *checkout) locate(pr *plan.Project, r plan.Request) (*plan.Bases, error) {
	marked, err := c.readMarkers(pr)
	if err != nil {
		return nil, err
	}
	return plan.Locate(pr, r, marked)
}

// earlierState returns what earlier runs had reported when the plan was made. It is empty for a first run, and for a
// legacy reservation.
func (p *Plan) earlierState() *client.ReleaseState {
	if p.rerun == nil || p.rerun.Release == nil {
		return &client.ReleaseState{}
	}
	return p.rerun.Release
}

// onlyRestores reports whether the plan repeats a release that is already committed.
func (p *Plan) onlyRestores() bool { return p.rerun != nil && p.rerun.released }

// checkFresh returns an error if the default branch would release a version below the highest one.
func (p *Plan) checkFresh() error {
	if p.onlyRestores() {
		return nil
	}
	return p.CheckFresh()
}

// checkBranch returns an error if the settings do not allow this branch to publish the plan.
func (p *Plan) checkBranch() error {
	if p.onlyRestores() {
		return nil
	}
	return p.CheckBranch()
}

// checkInstallable returns an error if users could not install a release. A rerun is past that point.
func (p *Plan) checkInstallable() error {
	if p.rerun != nil {
		return nil
	}
	return p.CheckInstallable()
}
