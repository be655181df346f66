package release

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/git"
	"github.com/tesd/tesd/cmd/tesd/internal/workspace"
	"github.com/tesd/tesd/internal/version"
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

// A Release is the new version of one package.
type Release struct {
	EntityID   string   `json:"entityId"`
	Dir        string   `json:"dir"`
	Private    bool     `json:"private"`
	OldVersion string   `json:"oldVersion"`
	NewVersion string   `json:"newVersion"`
	Cause      string   `json:"cause,omitzero"` // the package that brought it along
	Notes      []string `json:"notes"`

	Why      string `json:"-"` // for people
	Current  string `json:"-"` // the version in the registry
	Backport bool   `json:"-"` // a higher final version is released

	pkg       *pkg
	old, new  version.Version
	notes     []note
	inherited []note   // those of notes that come from the section of a version that was never released
	updated   []string // the dependencies that move with it
}

func (r *Release) String() string { return r.EntityID + "@" + r.NewVersion }

func (r *Release) compareWithRegistry() {
	r.Current, r.Backport = r.OldVersion, r.new.Compare(r.pkg.highestFinal()) < 0
	if r.pkg.entity != nil {
		r.Current = r.pkg.entity.CurrentVersion
	}
}

// tag returns the name of its tag, or "" if it gets none.
func (r *Release) tag() string {
	if r.pkg.untagged {
		return ""
	}
	return r.pkg.tagPrefix + r.NewVersion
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
func Write(ctx context.Context, o Options, prepare func(dir, script string) error) (*Plan, error) {
	c, err := findCheckout(ctx, o)
	if err != nil {
		return nil, err
	}
	p, err := c.plan(ctx, func() (bool, error) { return false, nil })
	if err != nil {
		return nil, err
	}
	files, _, err := p.edits(false)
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
	return p, prepare(c.root, c.config.Prepare)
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

// warnOfGaps reports what users of the releases would miss: a dependency, or the tag of an earlier release.
func (p *Plan) warnOfGaps(moves map[*pkg]*move) {
	c := p.checkout
	for _, r := range p.Releases {
		if r.Private || r.pkg.tags == nil { // without tags, nothing shows what was released before tesd
			continue
		}
		for _, d := range r.pkg.Dependencies {
			if on := c.byID[d.On.ID]; moves[on] == nil && on.last.IsZero() && !on.Private && !on.ignored && d.Kind != workspace.Dev && d.Tied() {
				c.Logf("%s is a dependency of this release, but has no release tag. If it is new, first publish %[1]s=%s", on, on.manifest)
			}
		}
	}
	for _, pkg := range c.packages {
		if _, tagged := pkg.tag(pkg.last); tagged || pkg.untagged || pkg.past == nil || c.history.shallow {
			continue
		}
		last := pkg.past[len(pkg.past)-1]
		if written := c.written(pkg, pkg.last); last.commit != nil && (written != nil || last.lostCommand != "") {
			at := last.commit
			if written != nil && slices.Equal(written.parents, []string{at.id}) { // not rebased
				at = written
			}
			c.Logf(`tags of the release at commit %.7s are missing. Fetch them, or repeat its "tesd publish" there and push them`, at.id)
		}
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

// describe returns the release of a package that moves.
func (c *checkout) describe(p *pkg, in []intent, moves map[*pkg]*move) (*Release, error) {
	m := moves[p]
	r := &Release{EntityID: p.ID, Dir: p.Dir, Private: p.Private, Notes: []string{}, Why: m.why, pkg: p, old: higher(p.manifest, p.last), new: m.version}
	if v := p.superseded(); v != "" {
		log, err := c.changelog(p)
		if err != nil {
			return nil, err
		}
		r.inherited = slices.DeleteFunc(log.notes(v), func(n note) bool { return n.heading == headingDependencies })
		r.notes = slices.Clone(r.inherited)
		if p.failed || !m.exact.IsZero() {
			r.old = orElse(p.last, r.old)
		}
		if p.raised() && !p.last.IsZero() {
			if due, err := p.last.Increment(version.Step{Scope: m.level.scope()}); err == nil && due.Compare(r.new.Final()) > 0 {
				c.Logf("%s is released as %s, although it has a %s change", p, r.new, m.level)
			}
		}
	}
	r.OldVersion, r.NewVersion = r.old.String(), r.new.String()
	r.compareWithRegistry()
	for _, i := range in {
		r.notes = append(r.notes, i.note)
	}
	for _, n := range sortNotes(r.notes) {
		r.Notes = append(r.Notes, n.text)
	}
	for _, d := range p.Dependencies {
		if moved := moves[c.byID[d.On.ID]]; moved != nil && (d.Kind != workspace.Dev && d.Tied() || m.cause == c.byID[d.On.ID]) {
			r.notes = append(r.notes, dependencyNote(d.On.ID, moved.version))
			r.updated = append(r.updated, d.On.ID)
		}
	}
	if m.cause != nil {
		if r.Cause = m.cause.ID; len(sortNotes(r.notes)) == 0 {
			r.notes = []note{{headingOther, "Released together with `" + r.Cause + "`."}}
		}
	}
	return r, nil
}

func dependencyNote(id string, v version.Version) note {
	return note{headingDependencies, "`" + id + "` " + v.String()}
}

// checkFresh returns an error if the default branch would release a version below the highest.
func (p *Plan) checkFresh() error {
	for _, r := range p.Releases {
		if r.Backport && p.checkout.defaultBranch && (p.rerun == nil || !p.rerun.released) {
			return conflictf("%s is below the released version %s, so this clone of the default branch is stale.\n"+
				"Run \"git pull --tags\", release a hotfix from another branch, or pass --next-free to count from %[2]s.", r, r.pkg.highestFinal())
		}
	}
	return nil
}
