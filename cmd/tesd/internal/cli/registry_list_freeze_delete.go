package cli

import (
	"cmp"
	"context"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
)

// Registries returns the command that lists the registries.
func Registries(a *App) *cobra.Command {
	c := &cobra.Command{
		Use:   "registries [flags]",
		Short: "List the registries of the cluster",
		Long: `Lists the registries of the cluster. Other commands select one with --registry.
The first apply, put or migrate creates a registry.`,
		Example: `  tesd registries
  tesd registries -o json`,
	}
	r := a.remoteCluster(c)
	r.addStale(c)
	return a.Command(c, func(ctx context.Context, _ []string) error {
		return show(r, func(c *client.Client) (*client.RegistriesResponse, error) { return c.Registries(ctx, r.freshness()...) }, (*Page).registries)
	})
}

func (p *Page) registries(resp *client.RegistriesResponse) {
	header := []string{"REGISTRY", "REVISION", "ENTITIES", "LIFECYCLE"}
	var rows [][]string
	for _, r := range resp.Registries {
		row := []string{r.RegistryID, number(r.Revision), strconv.Itoa(r.Entities), lifecycleText(r.Lifecycle)}
		if r.Frozen {
			header, row = append(header[:len(row)], "FROZEN"), append(row, cmp.Or(r.FrozenReason, "yes"))
		}
		rows = append(rows, row)
	}
	p.Table(header, rows, "LIFECYCLE")
}

// lifecycleText returns a lifecycle for people. The API calls a registry without recent transactions TERMINATED, although
// nothing has ended.
func lifecycleText(lifecycle string) string {
	if lifecycle == "TERMINATED" {
		return "idle"
	}
	return lifecycle
}
