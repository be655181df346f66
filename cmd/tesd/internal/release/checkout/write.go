package checkout

import (
	"context"
	"fmt"
	"path"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A Prepare runs the script of the setting "prepare" in the root of the checkout, with additional variables.
type Prepare func(script string, env []string) error

// ScriptEnv returns the variables for the scripts that prepare and build a plan.
func ScriptEnv(p *plan.Plan) []string { return []string{"TESD_VERSION=" + p.CommonVersion()} }

// Write applies edits to the work tree, and leaves them there even if prepare fails.
func (c *Checkout) Write(ctx context.Context, e Edits, prepare Prepare) error {
	written := false
	err := c.apply(ctx, e, prepare, func() {
		written = true
		var paths []string
		for _, f := range e.Files {
			paths = append(paths, f.Path)
		}
		c.Logf("changed %s", phrase.List(paths))
	})
	if err != nil && written {
		return fmt.Errorf("the files are written, but %w", err)
	}
	return err
}

// apply writes the files, calls written, runs prepare, and checks that the manifests still have the new versions.
func (c *Checkout) apply(ctx context.Context, e Edits, prepare Prepare, written func()) error {
	if err := workspace.Write(c.Root, e.Files); err != nil {
		return err
	}
	written()
	if err := c.trackRecords(ctx, e); err != nil {
		return err
	}
	if !c.Config.Prepares() {
		return nil
	}
	if err := prepare(c.Config.Prepare, ScriptEnv(e.Plan)); err != nil {
		return err
	}
	return c.checkPrepared(e.Plan)
}

// trackRecords makes git track the new files that later plans depend on, so that neither
// an ignore rule nor "git commit -a" leaves them out.
func (c *Checkout) trackRecords(ctx context.Context, e Edits) error {
	for _, f := range e.Files {
		isRecord := f.Path == plan.ProposalFile || path.Base(f.Path) == plan.KeepFile
		if !isRecord || c.Repo == nil || f.Old != nil {
			continue
		}
		if err := c.Repo.Track(ctx, f.Path); err != nil {
			return err
		}
	}
	return nil
}

// checkPrepared returns an error if a manifest has another version than the plan.
func (c *Checkout) checkPrepared(p *plan.Plan) error {
	prepared, err := c.readWorkspace(p.Bases.Config, p.Bases.Entities)
	if err != nil {
		return fmt.Errorf("after prepare of %s: %w", config.FileName, err)
	}
	for _, r := range p.Releases {
		pkg := prepared.Package(r.EntityID)
		if pkg != nil && !r.Base.TagsOnly && !pkg.Declares(r.New) {
			return fmt.Errorf("prepare of %s has changed the version in %s from %s to %s", config.FileName, r.Base.Manifest, r.NewVersion, pkg.Version)
		}
	}
	return nil
}
