package publish

import (
	"context"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/text/phrase"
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
		switch {
		case pr.Config.Packages[p.ID].Upload != "":
		case p.Excluded:
			c.Others = append(c.Others, p.Artifacts(p.Version)...)
		default:
			c.Artifacts = append(c.Artifacts, p.Artifacts(p.Version)...)
		}
	}
	return c
}

// ListUnder adds each package that lacks an index to a proposal, under the index that the user has
// named.
func ListUnder(ctx context.Context, p *checkout.Proposal, environ []string, index string) error {
	names, elsewhere, err := openOffline(p.Project, environ, nil).WithoutIndex(ctx, index)
	if elsewhere != nil {
		p.Caveats = append(p.Caveats, "these are not listed as public, because their settings may choose another index: "+phrase.AllOf(elsewhere)+
			". If everybody may see one, add it to publish.indexes yourself")
	}
	p.AddIndex(index, names)
	return err
}

// CheckStated returns an error if the settings turn uploads on, and neither a committed file nor
// otherIndexes names the index of a package.
func CheckStated(ctx context.Context, pr *plan.Project, environ, otherIndexes []string) error {
	if !pr.Config.Publish.Upload {
		return nil
	}
	return openOffline(pr, environ, otherIndexes).CheckStated(ctx)
}

// openOffline is like [openUploads] for the commands that need no network. It keeps the package
// managers from downloading the version of themselves that the project pins.
func openOffline(pr *plan.Project, environ, otherIndexes []string) *upload.Checkout {
	environ = append(WithoutForgeToken(environ), "COREPACK_ENABLE_NETWORK=0", "npm_config_update_notifier=false",
		"npm_config_manage_package_manager_versions=false", "pnpm_config_pm_on_fail=ignore")
	return openUploads(pr, environ, permissionsOf(pr.Config, Options{Indexes: otherIndexes}))
}
