package registry

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// Export returns the command that writes a registry as JSON.
func Export(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "export [flags]",
		Short: "Print a registry as JSON",
		Long: `Prints all entities at one revision as a registry file. The export does not
include the history or earlier versions; use "tesd backup" to save those.`,
		Example: `  tesd export > registry.json
  tesd export | tesd migrate - --registry copy`,
	}
	r := a.Remote(c)
	r.AddStale(c)
	c.Flags().Lookup("output").Hidden = true // there is only one format
	return a.Command(c, func(ctx context.Context, _ []string) error {
		r.Format = cli.FormatJSON
		return cli.CallAndPrint(r, func(c *client.Client) (any, error) {
			resp, err := c.Registry(ctx, client.RegistryOptions{}, r.Freshness()...)
			if err != nil {
				return nil, err
			}
			if resp.Revision > 1 {
				a.Tell("An export contains only current versions, so a copy may allocate earlier, reserved or reverted versions again. " +
					"Use \"tesd backup\" to preserve them.\n")
			}
			return struct {
				RegistryID string          `json:"registryId"`
				Revision   uint64          `json:"revision"`
				Entities   []client.Entity `json:"entities"`
			}{resp.RegistryID, resp.Revision, resp.Entities}, nil
		}, nil)
	})
}
