package registry

import (
	"cmp"
	"context"
	"strconv"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
)

// Registries returns the command that lists the registries.
func Registries(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "registries [flags]",
		Short: "List the registries of the cluster",
		Long: `Lists the registries of the cluster. Other commands select one with --registry.
A registry is created the first time you run apply, put or migrate on it.

SIZE is an estimate of how much memory a registry uses on each node. This memory
counts against state-limit.`,
		Example: `  tesd registries
  tesd registries -o json`,
	}
	r := a.RemoteCluster(c)
	r.AddStale(c)
	return a.Command(c, func(ctx context.Context, _ []string) error {
		return cli.CallAndPrint(r, func(c *client.Client) (*client.RegistriesResponse, error) { return c.Registries(ctx, r.Freshness()...) }, writeRegistries)
	})
}

func writeRegistries(p *cli.Page, resp *client.RegistriesResponse) {
	header := []string{"REGISTRY", "REVISION", "ENTITIES", "LIFECYCLE", "SIZE"}
	var rows [][]string
	for _, r := range resp.Registries {
		size := humanize.IBytes(uint64(r.StateBytes))
		row := []string{r.RegistryID, cli.Number(r.Revision), strconv.Itoa(r.Entities), render.LifecycleText(r.Lifecycle), size}
		if r.Frozen {
			header, row = append(header[:len(row)], "FROZEN"), append(row, cmp.Or(r.FrozenReason, "yes"))
		}
		rows = append(rows, row)
	}
	p.Table(header, rows, "LIFECYCLE")
}
