package checkout

import (
	"context"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
)

// RegistryOfDefaultBranch returns the name of the default branch, and the registry that its settings name. The registry is
// empty if HEAD is on that branch, or if the settings cannot be read. The command itself reports a broken checkout.
func RegistryOfDefaultBranch(ctx context.Context, o Options) (branch, registry string) {
	c, err := OpenRepository(ctx, o)
	if err != nil {
		return "", ""
	}
	b, err := c.Branch(ctx)
	if err != nil || b.IsDefault {
		return "", ""
	}
	for _, tip := range slices.Backward(b.DefaultTips) { // that of the remote first
		name := tip + ":" + config.FileName
		files, err := c.Repo.Blobs(ctx, []string{name})
		if err == nil {
			registry = config.RegistryIn(files[name])
		}
		if registry != "" {
			break
		}
	}
	return b.Default, registry
}
