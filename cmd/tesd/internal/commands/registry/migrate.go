package registry

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/internal/wire"
)

// Migrate returns the command that imports a registry.
func Migrate(a *cli.App) *cobra.Command {
	var source string
	c := &cobra.Command{
		Use:   "migrate FILE [flags]",
		Short: "Import a registry file into an empty registry",
		Long: `Imports FILE into a registry that has no transactions yet. If the registry is
already in use, the command reports this and exits with code 0 without changing
anything.

` + fileHelp,
		Example: `  tesd migrate registry.json
  tesd migrate registry.json --registry staging --source "git:4f2a91c"`,
	}
	r := a.RemoteWrite(c)
	c.Flags().StringVar(&source, "source", "", "source `name` to store in the receipt (default file:FILE)")
	return a.Command(c, func(ctx context.Context, args []string) error {
		registry, err := a.ReadRegistry(args[0], "registry", source)
		if err != nil {
			return err
		}
		req := client.MigrateRequest{Source: registry.Source, Entities: wire.Entities(registry.Entities)}
		if err := checkSize(req); err != nil {
			return fmt.Errorf("%s: %w", args[0], err)
		}
		return cli.WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.MigrateResponse, error) {
			return c.Migrate(ctx, req, key)
		}, func(p *cli.Page, resp *client.MigrateResponse) { writeMigration(p, req.Source, resp) })
	})
}

func writeMigration(p *cli.Page, source string, resp *client.MigrateResponse) {
	if !resp.Migrated {
		p.Line("nothing was imported: registry %s is in use, at revision %d. Use \"tesd apply\", or import into another registry with --registry NAME.",
			resp.RegistryID, resp.Revision)
		return
	}
	if resp.Validation != nil {
		render.Findings(p, *resp.Validation)
	}
	p.Line("imported %s from %s", cli.Count(resp.EntitiesMigrated, "entity", "entities"), source)
	p.Outcome(resp, "")
}
