package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
)

// Batch returns the command that runs several bumps in one transaction.
func Batch(a *App) *cobra.Command {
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
		req, err := readFile(a, args[0], "batch", registryfile.ReadBatch)
		if err != nil {
			return err
		}
		for i, bump := range req.Requests {
			if bump.EntityID == "" && bump.Targets == nil {
				a.Tell("requests[%d] has no entityId, so it bumps all entities in the registry.\n", i)
			}
		}
		req.DryRun = req.DryRun || dryRun
		return WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.BatchResponse, error) {
			return c.Batch(ctx, req, key)
		}, func(p *Page, resp *client.BatchResponse) { p.batch(req, resp) })
	})
}

func requestText(req client.BumpRequest) string {
	if req.Targets != nil {
		return Count(len(*req.Targets), "target", "targets")
	}
	return cmp.Or(string(req.Scope), req.Version) + " " + cmp.Or(req.EntityID, "all entities")
}

func (p *Page) batch(req client.BatchRequest, resp *client.BatchResponse) {
	moves := 0
	for i, result := range resp.Results {
		p.Gap()
		if i < len(req.Requests) {
			p.Line("requests[%d]: %s", i, requestText(req.Requests[i]))
		}
		if versions := allVersions(result.Allocated, result.Changes); resp.DryRun {
			p.tree(result.Bumped, versions)
		} else if p.isTerminal() {
			p.changes("NEW", versions)
		} else {
			p.Table(nil, changeRows(versions))
		}
		p.notCurrent(result.Allocated, result.Changes)
		moves += len(result.Changes)
	}
	p.outcome(resp, Count(moves, "move", "moves"))
}
