package entity

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
)

// Delete returns the command that removes an entity.
func Delete(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "delete ENTITY [flags]",
		Short: "Delete an entity",
		Long: `Deletes ENTITY. Fails with exit code 4 if it still has children or dependents.
Its history is kept, and its versions stay allocated if the id is used again.`,
		Example: `  tesd delete docs:booking-guide
  tesd delete docs:booking-guide --registry staging -o json`,
	}
	r := a.RemoteWrite(c)
	c.ValidArgsFunction = cli.CompleteOne(r.CompleteEntity())
	return a.Command(c, func(ctx context.Context, args []string) error {
		if err := fsm.CheckEntityID(args[0]); err != nil {
			return cli.Usagef("%v", err)
		}
		return cli.WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.EntityWriteResponse, error) {
			return c.Delete(ctx, args[0], key)
		}, func(p *cli.Page, resp *client.EntityWriteResponse) { writeEntityChange(p, args[0], resp) })
	})
}
