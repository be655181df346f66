package publish

import (
	"context"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

func permissionsOf(settings *config.Config, o Options) upload.Permissions {
	return upload.Permissions{
		Indexes: settings.Publish.Indexes, OtherIndexes: o.Indexes,
		Generated: slices.Concat(settings.Publish.Generated, o.Generated),
	}
}

// openUploads returns a checkout that knows what the package managers upload of a project.
func openUploads(pr *plan.Project, environ []string, permissions upload.Permissions) *upload.Checkout {
	c := upload.Open(pr.Workspace.Root(), environ)
	c.Permissions = permissions
	for _, p := range pr.Packages {
		if !p.Excluded && pr.Config.Packages[p.ID].Upload == "" {
			c.Artifacts = append(c.Artifacts, p.Artifacts(p.Version)...)
		}
	}
	return c
}

// WithoutIndex returns the names of what the package managers would upload of a project, although
// no committed file names its index.
func WithoutIndex(ctx context.Context, pr *plan.Project, environ []string) ([]string, error) {
	return openUploads(pr, environ, permissionsOf(pr.Config, Options{})).WithoutIndex(ctx)
}

// CheckStated returns an error if the settings turn uploads on, and neither a committed file nor
// otherIndexes names the index of a package. It needs no network, so it keeps the package
// managers from downloading the version of themselves that the project pins.
func CheckStated(ctx context.Context, pr *plan.Project, environ, otherIndexes []string) error {
	if !pr.Config.Publish.Upload {
		return nil
	}
	environ = append(WithoutForgeToken(environ), "COREPACK_ENABLE_NETWORK=0", "npm_config_update_notifier=false",
		"npm_config_manage_package_manager_versions=false", "pnpm_config_pm_on_fail=ignore")
	return openUploads(pr, environ, permissionsOf(pr.Config, Options{Indexes: otherIndexes})).CheckStated(ctx)
}
