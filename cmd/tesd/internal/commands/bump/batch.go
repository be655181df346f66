package bump

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
)

// Batch returns the command that runs several bumps in one transaction.
func Batch(a *cli.App) *cobra.Command {
	var dryRun bool
	c := &cobra.Command{
		Use:   "batch FILE [flags]",
		Short: "Run a sequence of bumps in one transaction",
		Long: `Runs the bumps in FILE in order, atomically. FILE is a JSON or YAML list of bump
requests, or an object with that list under "requests". Use "-" to read standard
input. Each request contains a "scope" or "version", an "entityId", and options
such as "from", "cascade", "expectedVersion" and "reason".`,
		Example: `  tesd batch release.json --dry-run
  echo '[{"scope":"patch","entityId":"@harbor/ui"}]' | tesd batch -`,
	}
	r := a.RemoteWrite(c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be bumped without changing anything")
	return a.Command(c, func(ctx context.Context, args []string) error {
		req, err := cli.ReadFile(a, args[0], "batch", registryfile.ReadBatch)
		if err != nil {
			return err
		}
		for i, bump := range req.Requests {
			if bump.EntityID == "" && bump.Targets == nil {
				a.Tell("requests[%d] has no entityId, so it bumps all entities in the registry.\n", i)
			}
		}
		req.DryRun = req.DryRun || dryRun
		return cli.WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.BatchResponse, error) {
			return c.BatchAll(ctx, req, key)
		}, func(p *cli.Page, resp *client.BatchResponse) { writeBatch(p, req, resp) })
	})
}

func requestText(req client.BumpRequest) string {
	if req.Targets != nil {
		return cli.Count(len(*req.Targets), "target", "targets")
	}
	return cmp.Or(string(req.Scope), req.Version) + " " + cmp.Or(req.EntityID, "all entities")
}

func writeBatch(p *cli.Page, req client.BatchRequest, resp *client.BatchResponse) {
	moves := 0
	for i, result := range resp.Results {
		p.Gap()
		if i < len(req.Requests) {
			p.Line("requests[%d]: %s", i, requestText(req.Requests[i]))
		}
		if versions := cli.AllVersions(result.Allocated, result.Changes); resp.DryRun {
			render.Tree(p, result.Bumped, versions)
		} else if p.IsTerminal() {
			render.Changes(p, "NEW", versions)
		} else {
			p.Table(nil, render.ChangeRows(versions))
		}
		render.NotCurrent(p, result.Allocated, result.Changes)
		moves += len(result.Changes)
	}
	p.Outcome(resp, cli.Count(moves, "move", "moves"))
}
