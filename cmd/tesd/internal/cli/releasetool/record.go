package releasetool

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
	"github.com/tesd/tesd/fsm"
)

// Record returns the command that adds versions that were released elsewhere to the ledger.
func Record(a *cli.App) *cobra.Command {
	var (
		req  client.RecordRequest
		ref  string
		tags bool
		o    publish.Options
	)
	c := &cobra.Command{
		Use:   "record <ENTITY | --tags> [VERSION...] [flags]",
		Short: "Record versions that were released elsewhere",
		Long: `Marks versions as released, so that they are never allocated again. The highest becomes current
if it is above the current one. Nothing cascades. Released and reverted versions are skipped.

With --tags, it records the release tags of all branches of this checkout, and creates missing
entities. It also stores the commit, the notes and the requirements of each tagged version that
has none. Use it when you start with tesd, and after a restore.`,
		Example: `  tesd record api 1.4.2 1.4.3
  tesd record --tags --dry-run`,
	}
	r := a.RemoteWrite(c)
	c.ValidArgsFunction = r.CompleteEntity()
	c.Flags().BoolVar(&tags, "tags", false, "record the release tags of this checkout")
	addTakeOverFlag(c, &o.TakeOver)
	c.Flags().StringVar(&ref, "ref", "", "the git `commit` or digest of the versions")
	c.Flags().BoolVar(&req.DryRun, "dry-run", false, "show what would be recorded, and change nothing")
	return a.Command(c, func(ctx context.Context, args []string) error {
		switch {
		case tags && (len(args) > 0 || ref != ""):
			return cli.Usagef("--tags takes neither arguments nor --ref")
		case tags:
			return recordTags(ctx, r, o, req.DryRun)
		case o.TakeOver:
			return cli.Usagef("--take-over needs --tags")
		case len(args) < 2:
			return cli.Usagef("name an entity and its versions, or pass --tags")
		}
		if err := fsm.CheckEntityID(args[0]); err != nil {
			return cli.Usagef("%v", err)
		}
		for _, v := range args[1:] {
			req.Versions = append(req.Versions, client.RecordedVersion{EntityID: args[0], Version: v, Ref: ref})
		}
		return cli.WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.BumpResponse, error) {
			return c.Record(ctx, req, key)
		}, func(p *cli.Page, resp *client.BumpResponse) {
			recorded, done := resp.Allocated, client.RecordRequest{DryRun: req.DryRun}
			if len(recorded) == 0 {
				recorded = resp.Changes
			}
			for _, change := range recorded {
				if change.NewVersion != nil {
					done.Versions = append(done.Versions, client.RecordedVersion{EntityID: change.EntityID, Version: *change.NewVersion, Ref: ref})
				}
			}
			writeRecorded(p, done)
		})
	})
}

func recordTags(ctx context.Context, r *cli.Remote, o publish.Options, dryRun bool) error {
	return cli.CallAndPrint(r, func(c *client.Client) (client.RecordRequest, error) {
		o.Client = c
		versions, err := publish.RecordTags(ctx, checkoutOptions(r.App, o, nil), dryRun)
		return client.RecordRequest{Versions: versions, DryRun: dryRun}, checkoutError(err)
	}, writeRecorded)
}

func writeRecorded(p *cli.Page, done client.RecordRequest) {
	if len(done.Versions) == 0 {
		p.Line("Nothing new to record.")
		return
	}
	var rows [][]string
	for _, v := range done.Versions {
		rows = append(rows, []string{v.EntityID, v.Version, v.Ref})
	}
	p.Table([]string{"ENTITY", "VERSION", "REF"}, rows)
	p.Gap()
	verb := "Recorded"
	if done.DryRun {
		verb = "Dry run: would record"
	}
	p.Line("%s %s.", verb, cli.Count(len(rows), "version", "versions"))
}
