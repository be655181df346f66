package cli

import (
	"context"

	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
)

// checkRegistry returns an error if nothing names a registry, although the settings of the default branch do. That happens
// to a hotfix from an old tag, which the default registry would record without the knowledge of the other branches.
func (r *remote) checkRegistry(ctx context.Context, o checkout.Options) error {
	if r.registryID() != "" {
		return nil
	}
	branch, registry := checkout.RegistryOfDefaultBranch(ctx, o)
	if registry == "" {
		return nil
	}
	return plan.Conflictf("this branch names no registry, but %s on %s names %s.\nAdd \"registry: %[3]s\" to %[1]s on this branch, or pass --registry %[4]s.",
		config.FileName, branch, registry, phrase.ShellQuote(registry))
}
