package release

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
)

// A Plan says what a checkout releases.
type Plan struct {
	Releases []*Release `json:"releases"` // dependencies first

	checkout   *checkout
	command    string // with source, the identity of the run
	source     string
	rerun      *run // nil for a first run
	changesets []*changeset
}

// Preview returns what [Publish] would release, and changes nothing. It includes uncommitted changesets.
func Preview(ctx context.Context, o Options) (*Plan, error) {
	c, err := findCheckout(ctx, o)
	if err != nil {
		return nil, err
	}
	p, err := c.plan(ctx, func() (bool, error) {
		changes, err := c.repo.Status(ctx)
		return !slices.ContainsFunc(changes, func(change git.Change) bool { return !change.Untracked || c.changesets.has(change.Path) }), err
	})
	if err != nil {
		return nil, err
	}
	if err := p.checkFresh(); err != nil {
		c.Logf("%v", err)
	}
	return p, nil
}

// Write writes the plan into the work tree for a pull request, and calls prepare with the command of tesd.yaml if any
// file changed. It reserves nothing.
func Write(ctx context.Context, o Options, prepare func(dir, script string, env []string) error) (*Plan, error) {
	c, err := findCheckout(ctx, o)
	if err != nil {
		return nil, err
	}
	p, err := c.plan(ctx, func() (bool, error) { return false, nil })
	if err != nil {
		return nil, err
	}
	files, _, err := p.edits(ctx, false)
	if err = cmp.Or(p.checkFresh(), err); err != nil || len(files) == 0 {
		return p, err
	}
	if err := workspace.Write(c.root, files); err != nil {
		return nil, err
	}
	var paths []string
	for _, f := range files {
		paths = append(paths, f.Path)
	}
	if c.Logf("changed %s", enumerate(paths)); c.config.Prepare == "" {
		return p, nil
	}
	return p, prepare(c.root, c.config.Prepare, p.prepareEnv())
}

// prepareEnv returns the variables for "prepare": the new version, if all releases have the same.
func (p *Plan) prepareEnv() []string {
	if len(p.Releases) == 0 || slices.ContainsFunc(p.Releases, func(r *Release) bool { return r.NewVersion != p.Releases[0].NewVersion }) {
		return []string{"TESD_VERSION="}
	}
	return []string{"TESD_VERSION=" + p.Releases[0].NewVersion}
}

// plan reads the checkout and plans its release. If there is an earlier run, repeat decides whether to keep its versions.
func (c *checkout) plan(ctx context.Context, repeat func() (bool, error)) (*Plan, error) {
	if err := c.read(ctx); err != nil {
		return nil, err
	}
	named, command, err := c.argumentIntents()
	if err != nil {
		return nil, err
	}
	p := &Plan{Releases: []*Release{}, checkout: c, command: command, source: c.history.head()}
	earlier, err := c.findRun(ctx, command)
	if err != nil {
		return nil, err
	}
	if earlier != nil {
		switch ok, err := repeat(); {
		case err != nil:
			return nil, err
		case ok && c.finished(earlier):
			c.Logf("this commit is already released (reservation %d)", earlier.reservation)
			p.rerun = earlier
			return p, nil
		case ok:
			p.rerun, p.source = earlier, earlier.source
		}
	}
	for _, pkg := range c.packages {
		if r := pkg.presumed; r != nil && slices.ContainsFunc(named[pkg], func(i intent) bool { return i.exact == r.version.String() }) {
			pkg.presumed = nil
		}
		if err := c.locate(ctx, pkg, p.rerun); err != nil {
			return nil, err
		}
	}
	in, err := p.intents(ctx, named)
	if err != nil {
		return nil, err
	}
	moves, err := p.solve(in)
	for _, pkg := range c.packages { // a missing history explains other errors, so it comes first
		if p.rerun == nil && (len(named) == 0 || named[pkg] != nil || moves[pkg] != nil) {
			if err := c.checkDepth(pkg); err != nil {
				return nil, err
			}
		}
	}
	if err != nil {
		return nil, err
	}
	for _, pkg := range dependenciesFirst(c.packages) {
		if moves[pkg] != nil {
			r, err := c.describe(pkg, in[pkg], moves)
			if err != nil {
				return nil, err
			}
			p.Releases = append(p.Releases, r)
		}
	}
	p.warnOfGuesses()
	p.warnOfCalendar()
	p.warnOfSplit(moves)
	p.warnOfGaps(moves)
	return p, nil
}

// intents returns the intents of the first source that applies. With arguments, changesets stay for a later release, but
// commits give their notes, because the new tag consumes them.
func (p *Plan) intents(ctx context.Context, named intents) (in intents, err error) {
	c := p.checkout
	if c.changesets == nil {
		if c.repo == nil && len(named) == 0 {
			return nil, usagef("%s has neither git commits nor a .changeset folder; name what to release, such as %s=minor", c.root, c.packages[0])
		}
		in, err = c.commitIntents(ctx)
	} else if len(named) == 0 || slices.ContainsFunc(c.packages, func(p *pkg) bool { return p.lost() != nil }) {
		if p.changesets, err = c.readChangesets(); err == nil {
			in, err = c.changesetIntents(ctx, p.changesets)
		}
	}
	if err != nil || len(named) == 0 {
		return in, err
	}
	if c.changesets == nil {
		for pkg, list := range in {
			for _, i := range list {
				named[pkg] = append(named[pkg], intent{note: i.note})
			}
		}
	}
	return named, nil
}

// solve decides the moves. Unlike an argument or a changeset, a commit cannot be corrected. So a package that cannot get
// the version that its commits ask for is held back with its group, as long as anything else moves.
func (p *Plan) solve(in intents) (map[*pkg]*move, error) {
	c := p.checkout
	var held []error
	for {
		moves, err := solve(c.packages, in, p.rules())
		if e, ok := errors.AsType[*unfitError](err); ok && c.changesets == nil && len(c.Args) == 0 {
			for _, member := range e.pkg.group.members {
				member.ignored = true
			}
			held = append(held, err)
			continue
		}
		if len(moves) == 0 {
			return nil, cmp.Or(err, errors.Join(held...))
		}
		for _, err := range held {
			c.Logf("held back: %v", err)
		}
		return moves, nil
	}
}

func (p *Plan) rules() rules {
	c := p.checkout
	r := rules{dependents: c.config.Dependents, preid: c.Preid, nextFree: c.NextFree, defaultBranch: c.defaultBranch, now: c.Now}
	r.inRange = r.dependents == "" && c.changesets != nil && c.changesets.Experimental.UpdateInternalDependents == "always"
	mergedCandidate := slices.ContainsFunc(c.packages, func(p *pkg) bool { return p.raised() && p.pending.IsPrerelease() })
	r.finalize = p.command == plainCommand && !mergedCandidate
	if p.rerun != nil {
		r.pinned = p.rerun.versions
	}
	return r
}

// checkFresh returns an error if the default branch would release a version below the highest.
func (p *Plan) checkFresh() error {
	for _, r := range p.Releases {
		last, _ := r.pkg.tag(r.pkg.last)
		if top, ok := r.pkg.tag(r.pkg.highestFinal()); ok && top.Time.Before(last.Time) && p.checkout.isForeign(r.pkg, top.version) {
			continue // the branch has made releases since, so it is not behind
		}
		if r.Backport && p.checkout.defaultBranch && (p.rerun == nil || !p.rerun.released) {
			return conflictf("%s is below the released version %s, so this clone of the default branch is stale.\n"+
				"Run \"git pull --tags\", release a hotfix from another branch, or pass --next-free to count from %[2]s.", r, r.pkg.highestFinal())
		}
	}
	return nil
}
