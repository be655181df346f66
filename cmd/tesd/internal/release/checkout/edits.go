package checkout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/adopt"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// Edits are the files that a plan changes.
type Edits struct {
	Plan  *plan.Plan
	Files []workspace.FileEdit

	// Needed is false if the checkout can be published without the files, as after the merge of a pull request that has
	// raised the versions.
	Needed bool

	// Optional is set if there are no files, and the release commit is left out unless prepare changes some.
	Optional bool
}

// An editor computes the edits of one plan.
type editor struct {
	*plan.Plan
	checkout *Checkout
	project  *plan.Project

	onlyCheck bool // see [workspace.EditOptions.OnlyCheck]
}

// Edits computes the files that a plan changes. date is that of the new entries in the changelogs.
func (c *Checkout) Edits(ctx context.Context, p *plan.Plan, target plan.Target, date time.Time) (Edits, error) {
	edits := Edits{Plan: p}
	actions := p.Actions(target, date)
	c.Warn(actions.Warnings)
	if len(actions.Versions) == 0 && len(actions.Entries) == 0 {
		return edits, nil
	}
	e := editor{Plan: p, checkout: c, project: p.Bases.Project}
	files, err := e.versionEdits(ctx, actions)
	if err != nil {
		return edits, err
	}
	edits.Needed = actions.Changed || len(files) > 0
	if target != plan.ForCommit {
		if err := e.addLateNotes(ctx, actions.Entries); err != nil {
			return edits, err
		}
	} else if !edits.Needed {
		c.WarnOfMissingSections(p)
	}
	files, err = e.withChangelogs(ctx, append(files, actions.Removed...), actions.Entries)
	edits.Files = append(files, actions.Restored...)
	if target == plan.ForCommit || err != nil {
		return edits, err
	}
	record, err := c.proposalEdit(p)
	edits.Files = append(edits.Files, record...)
	return edits, err
}

// CheckEdits returns the error that [Checkout.Edits] would return for a release commit. It prints nothing, and takes a
// fraction of the time, because it computes only the edits that can fail.
func (c *Checkout) CheckEdits(ctx context.Context, p *plan.Plan, date time.Time) error {
	actions := p.Actions(plan.ForCommit, date)
	if len(actions.Versions) == 0 && len(actions.Entries) == 0 {
		return nil
	}
	e := editor{Plan: p, checkout: c, project: p.Bases.Project, onlyCheck: true}
	if _, err := e.versionEdits(ctx, actions); err != nil {
		return err
	}
	maps.DeleteFunc(actions.Entries, e.takesAnyEntry)
	_, err := e.withChangelogs(ctx, nil, actions.Entries)
	return err
}

// versionEdits returns the edits of versions, their copies, ranges and lock files.
func (p editor) versionEdits(ctx context.Context, actions *plan.Actions) ([]workspace.FileEdit, error) {
	c, settings := p.checkout, p.project.Config
	defer lendStandings(p.Bases)()
	copies, err := p.findCopies(ctx, actions.Copies)
	if err != nil {
		return nil, err
	}
	options := workspace.EditOptions{
		Raise: true, KeepBounds: settings.Ranges == config.Keep, Copies: copies, OnlyCheck: p.onlyCheck,
		Predecessors: make(map[string]string),
	}
	for _, b := range p.Bases.List {
		if !b.Predecessor.IsZero() {
			options.Predecessors[b.ID] = b.Predecessor.String()
		}
	}
	edits, err := p.project.Workspace.Edit(actions.Versions, options)
	if err != nil || p.onlyCheck {
		return nil, err
	}
	if c.Warn(edits.Warnings); !settings.Prepares() {
		c.Warn(edits.Notes)
	}
	return edits.Files, nil
}

// lendStandings tells the workspace where its packages stand, which it cannot know without the tags. For example, a Go
// module has no version in its manifest. The plan shares those packages and must not change, so the caller calls restore.
func lendStandings(bases *plan.Bases) (restore func()) {
	before := make(map[*plan.Base]workspace.Standing)
	for _, b := range bases.List {
		before[b] = workspace.Standing{Version: b.Version, Released: b.Released}
		b.Version, b.Released = b.Standing.Version, b.Standing.Released
	}
	return func() {
		for b, standing := range before {
			b.Version, b.Released = standing.Version, standing.Released
		}
	}
}

// findCopies returns the replacements for the copies of the versions that move.
func (p editor) findCopies(ctx context.Context, next map[*plan.Package]version.Version) ([]workspace.Copy, error) {
	c, settings := p.checkout, p.project.Config
	if len(next) == 0 {
		return nil, nil
	}
	if settings.Infers() && !p.onlyCheck { // an inferred rule is made from the files as they are, so it cannot fail
		inferred, err := adopt.Copies(ctx, c.Repo, p.Bases, func(pkg *plan.Package) bool { return !next[pkg].IsZero() })
		if err != nil {
			return nil, err
		}
		settings = settings.With(settings.Lacks(inferred)...)
	}
	copies, err := p.findInstallLines(ctx, next)
	for _, pkg := range p.project.Packages {
		if next[pkg].IsZero() {
			continue
		}
		for i, rule := range settings.Packages[pkg.ID].Copies {
			found, ruleErr := p.project.Workspace.Copies(pkg.Package, workspace.CopyRule(rule), next[pkg])
			if copies = append(copies, found...); ruleErr != nil {
				err = errors.Join(err, copyError(settings, pkg, i, ruleErr))
			}
		}
	}
	return copies, err
}

// copyError explains that the rule with index i among the copies of a package cannot be applied.
func copyError(settings *config.Config, p *plan.Package, i int, err error) error {
	return fmt.Errorf("%s: a copy of the version of %s: %w; correct or remove this entry", settings.Position("packages", p.ID, "copies", i), p, err)
}
