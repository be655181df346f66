package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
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
		switch script := pr.Config.Packages[p.ID].Upload; {
		case script != "" && script != config.Off:
		case script == config.Off, p.Excluded:
			c.Others = append(c.Others, p.Artifacts(p.Version)...)
		default:
			c.Artifacts = append(c.Artifacts, p.Artifacts(p.Version)...)
		}
	}
	return c
}

// ListUnder adds each package that lacks an index to a proposal, under the index that the user has
// named. It returns an error if that index would get no package, although another one does.
func ListUnder(ctx context.Context, p *checkout.Proposal, environ []string, index string) error {
	l, err := openOffline(p.Project, environ, nil).List(ctx, index)
	if err != nil {
		return err
	}
	if l.Elsewhere != nil && len(l.Names) == 0 && !l.IsInUse {
		return fmt.Errorf("no package would go to %s, so nothing was written:\n  %s\n"+
			"If a package belongs there, correct its setting first", index, strings.Join(l.Elsewhere, "\n  "))
	}
	for _, reason := range l.Elsewhere {
		p.Caveats = append(p.Caveats, "--index leaves out "+reason)
	}
	p.AddIndex(index, l.Names)
	return nil
}

// CheckIndexes is like [CheckStated], but also asks the package managers whether they agree with
// the statements. That takes too long for a plan.
func CheckIndexes(ctx context.Context, pr *plan.Project, environ []string) error {
	if !pr.Config.Publish.Upload {
		return nil
	}
	c := openOffline(pr, environ, nil)
	return errors.Join(c.CheckStated(ctx), c.CheckStatements(ctx))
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
	environ = append(WithoutForgeToken(environ), upload.Offline()...)
	return openUploads(pr, environ, permissionsOf(pr.Config, Options{Indexes: otherIndexes}))
}
