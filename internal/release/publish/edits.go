package publish

import (
	"context"
	"errors"
	"fmt"

	"github.com/tesd/tesd/internal/release/adopt"
	"github.com/tesd/tesd/internal/release/checkout/workspace"
	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// edits returns the files that the plan changes. needed is false if the checkout can be published without them, as after
// the merge of a pull request that raised the versions.
func (p *Plan) edits(ctx context.Context, target plan.Target) (files []workspace.FileEdit, needed bool, err error) {
	actions, err := p.Actions(target, p.checkout.Now)
	if err != nil {
		return nil, false, err
	}
	if p.checkout.warn(actions.Warnings); len(actions.Versions) == 0 && len(actions.Entries) == 0 {
		return nil, false, nil
	}
	if files, err = p.versionEdits(ctx, actions); err != nil {
		return nil, false, err
	}
	needed = actions.Changed || len(files) > 0
	if target == plan.ForPullRequest {
		if err := p.addLateNotes(ctx, actions.Entries); err != nil {
			return nil, false, err
		}
	}
	files, err = p.withChangelogs(ctx, append(files, actions.Removed...), actions.Entries)
	return append(files, actions.Restored...), needed, err
}

// versionEdits returns the edits of versions, their copies, ranges and lock files.
func (p *Plan) versionEdits(ctx context.Context, actions *plan.Actions) ([]workspace.FileEdit, error) {
	c, settings := p.checkout, p.project.Config
	for _, b := range p.Bases.List { // the workspace knows nothing of tags
		b.Version, b.Released = b.Standing.Version, b.Standing.Released
	}
	copies, err := p.findCopies(ctx, actions.Copies)
	if err != nil {
		return nil, err
	}
	edits, err := p.project.Workspace.Edit(actions.Versions, workspace.EditOptions{Raise: true, KeepBounds: settings.Ranges == config.Keep, Copies: copies})
	if err != nil {
		return nil, err
	}
	if c.warn(edits.Warnings); settings.Prepare == "" {
		c.warn(edits.Notes)
	}
	return edits.Files, nil
}

// findCopies returns the replacements for the copies of the versions that move.
func (p *Plan) findCopies(ctx context.Context, next map[*plan.Package]version.Version) ([]workspace.Copy, error) {
	c, settings := p.checkout, p.project.Config
	if len(next) == 0 {
		return nil, nil
	}
	if settings.Infers() {
		inferred, err := adopt.Copies(ctx, c.repo, p.Bases, func(pkg *plan.Package) bool { return !next[pkg].IsZero() })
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
