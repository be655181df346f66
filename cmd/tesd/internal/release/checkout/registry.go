package checkout

import (
	"context"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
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
	for i, tip := range slices.Backward(b.DefaultTips) { // that of the remote first
		name := tip + ":" + config.FileName
		files, err := c.Repo.Blobs(ctx, []string{name})
		if err != nil { // a partial clone has to fetch the file
			return "", "", plan.Conflictf("cannot tell which registry %s names: %v.\nRun the command again, or pass --registry.", b.Default, err)
		}
		registry, err = config.RegistryIn(files[name])
		isFirst := i == len(b.DefaultTips)-1 // a local branch may have a mistake that the remote has repaired
		if err != nil && isFirst {
			return "", "", plan.Conflictf("cannot tell which registry %s names: %v.\nRepair that file, or pass --registry.", b.Default, err)
		}
		if registry != "" {
			break
		}
	}
	return b.Default, registry, nil
}
