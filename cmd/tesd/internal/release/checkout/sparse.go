package checkout

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
)

// checkSparse returns an error if a sparse checkout hides files that a plan depends on.
func (c *Checkout) checkSparse(ctx context.Context) error {
	if c.Repo == nil {
		return nil
	}
	hidden, err := c.Repo.Hidden(ctx)
	options := c.Config.Workspace()
	hidden = slices.DeleteFunc(hidden, func(name string) bool {
		matters := workspace.IsManifest(name) || name == config.FileName || name == plan.ProposalFile || path.Base(path.Dir(name)) == ".changeset"
		return !matters || options.Excludes(name)
	})
	if len(hidden) == 0 {
		return err
	}
	return fmt.Errorf(`this sparse checkout hides %s, so the plan could miss packages or changes; run "git sparse-checkout disable"`, phrase.List(hidden))
}
