package checkout

import (
	"context"
	"fmt"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
)

// RegistryOfDefaultBranch returns the name of the default branch, and the registry that its settings name. The registry is
// empty if HEAD is on that branch, or if there is no repository.
func RegistryOfDefaultBranch(ctx context.Context, o Options) (branch, registry string, err error) {
	c, err := Open(ctx, o)
	if err != nil || c.Repo == nil {
		return "", "", err
	}
	b, err := c.Branch(ctx)
	if err != nil || b.IsDefault {
		return "", "", err
	}
	for _, tip := range slices.Backward(b.DefaultTips) { // that of the remote first
		name := tip + ":" + config.FileName
		files, err := c.Repo.Blobs(ctx, []string{name})
		if err != nil {
			return "", "", err
		}
		registry, err = config.RegistryIn(files[name])
		if err != nil {
			return "", "", fmt.Errorf("cannot tell which registry %s names: %w.\nRepair that file, or pass --registry", b.Default, err)
		}
		if registry != "" {
			break
		}
	}
	return b.Default, registry, nil
}
