package access

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// Audit returns the command that lists administrative changes.
func Audit(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "audit [flags]",
		Short: "Show who changed access, members and registries",
		Long: `Lists the latest 10,000 changes to tokens, trusts, signing keys, members and
registries, oldest first. Requires the admin permission.`,
		Example: `  tesd audit
  tesd audit -o json | jq '.entries[] | select(.action == "token.revoke")'`,
	}
	r := a.RemoteCluster(c)
	r.AddStale(c)
	return a.Command(c, func(ctx context.Context, _ []string) error {
		return cli.CallAndPrint(r, func(c *client.Client) (*client.AuditResponse, error) { return c.Audit(ctx, r.Freshness()...) }, writeAudit)
	})
}

func writeAudit(p *cli.Page, resp *client.AuditResponse) {
	var rows [][]string
	for _, e := range resp.Entries {
		rows = append(rows, []string{cli.TimeText(e.Timestamp), e.Actor, e.Action, e.Subject, e.Detail})
	}
	p.Table([]string{"TIME", "ACTOR", "ACTION", "SUBJECT", "DETAIL"}, rows, "DETAIL")
}
