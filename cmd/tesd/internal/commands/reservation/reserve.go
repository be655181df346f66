package reservation

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/bump"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/product"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/internal/wire"
)

// Reserve returns the command that allocates versions without making them current.
func Reserve(a *cli.App) *cobra.Command {
	var req client.BumpRequest
	var contentsFile string
	c := &cobra.Command{
		Use:   "reserve <SCOPE | VERSION> <ENTITY> [flags]",
		Short: "Allocate a version without making it current",
		Long: `Reserves the versions that "tesd bump" would allocate. You can also give several
ENTITY=SCOPE targets. Finish with "tesd commit" or "tesd abandon". To wrap a
single command in all of these steps, use "tesd release".

A job that repeats the command with the same --idempotency-key gets the same
versions, as long as the reservation exists. Until the version is released,
repeating the command replaces its contents, or removes them without --contents.`,
		Example: `  tesd reserve minor component:booking-service
  VERSION=$(tesd reserve patch @harbor/ui -o version \
    --idempotency-key "$CI_PIPELINE_ID")`,
	}
	r := a.RemoteWrite(c)
	r.AllowFormat(c, cli.FormatVersion)
	bump.AddFlags(c, &req)
	c.Flags().BoolVar(&req.DryRun, "dry-run", false, "show what would be reserved without changing anything")
	product.AddContentsFlag(c, &contentsFile)
	c.ValidArgsFunction = bump.Complete(r, nil)
	a.Command(c, func(ctx context.Context, args []string) error {
		if err := bump.ParseArguments(&req, args[0], args[1:]); err != nil {
			return err
		}
		if _, err := product.AddContents(ctx, r, &req, contentsFile); err != nil {
			return err
		}
		return reserve(ctx, r, req)
	})
	c.Args = func(c *cobra.Command, args []string) error {
		if len(args) > 0 && strings.Contains(args[0], "=") {
			return bump.CheckArguments(args)
		}
		return cli.CheckArguments(c.Use)(c, args)
	}
	return c
}

// reserve makes or previews a reservation, and prints it.
func reserve(ctx context.Context, r *cli.Remote, req client.BumpRequest) error {
	if req.Targets != nil && r.Format == cli.FormatVersion {
		return cli.Usagef("-o version needs a single entity; use -o json")
	}
	c, key, err := r.WriteClient()
	if err != nil {
		return err
	}
	resp, err := c.Reserve(ctx, req, key)
	if err != nil {
		return bump.ExplainConflict(ctx, c, req, err)
	}
	replayNote := cli.AlreadyApplied
	if resp.Replayed && req.Contents != nil {
		changed, err := updateReservedContents(ctx, r, c, req, resp)
		if err != nil {
			return err
		}
		if changed {
			replayNote = "This reservation already existed, and now has the contents that you passed."
		}
	}
	return cli.ReportWrite(r, resp, replayNote, writeReservation)
}

func writeReservation(p *cli.Page, resp *client.ReserveResponse) {
	render.Changes(p, "RESERVED", resp.Reserved)
	p.Outcome(resp, cli.Count(len(resp.Reserved), "version would be reserved", "versions would be reserved"))
}

// updateReservedContents stores the contents of a repeated reservation, and reports whether they
// have changed. The command has published nothing, so a released version keeps its contents.
func updateReservedContents(ctx context.Context, r *cli.Remote, c *client.Client, req client.BumpRequest, resp *client.ReserveResponse) (changed bool, _ error) {
	id := product.ID(req)
	v, err := contents.Find(ctx, c, id, render.NewVersion(resp.Reserved, id))
	if err != nil {
		return false, err
	}
	set := client.ContentsRequest{EntityID: id, Version: v.Version, Ref: req.Ref, Contents: *req.Contents}
	if v.State != client.StateReleased && v.State != client.StateReverted {
		set.Reservation = resp.Reservation
	}
	stored, err := c.SetContents(ctx, set)
	if wire.HasCode(err, client.CodeVersionTaken) {
		warnOfKeptContents(r, id, v.Version, "it was already released")
		return false, nil
	}
	if err != nil {
		return false, cli.WithoutKeyAdvice("the write of the contents", err)
	}
	return len(stored.Allocated) > 0, nil
}
