// Package history implements the commands that show transactions: history, show and watch.
package history

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// History returns the command that shows transactions.
func History(a *cli.App) *cobra.Command {
	var o client.HistoryOptions
	c := &cobra.Command{
		Use:   "history [ENTITY] [flags]",
		Short: "List the transactions of a registry",
		Long: `Lists all transactions, or those that involve ENTITY, oldest first. "tesd verify
FILE" checks a history that was saved with --receipts -o json.

` + lookup.PointHelp,
		Example: `  tesd history --last 10
  tesd history component:booking-service
  tesd history --since 2026-12-01
  tesd history --after 100 --limit 20
  tesd history --receipts -o json > history.json`,
	}
	r := a.Remote(c)
	r.AddStale(c)
	c.ValidArgsFunction = cli.CompleteOne(r.CompleteEntity())
	c.Flags().IntVar(&o.Last, "last", 0, "only the newest `N` transactions (at most 1000)")
	c.Flags().Uint64Var(&o.After, "after", 0, "only transactions after this `revision`")
	c.Flags().StringVar(&o.Since, "since", "", "only transactions after this `point`")
	c.Flags().StringVar(&o.Until, "until", "", "only transactions up to and including this `point`")
	c.Flags().IntVar(&o.Limit, "limit", 0, "only the first `N` transactions")
	c.Flags().BoolVar(&o.Receipts, "receipts", false, "include the receipts")
	return a.Command(c, func(ctx context.Context, args []string) error {
		switch {
		case r.Given("last") && (r.Given("after") || r.Given("limit")):
			return cli.Usagef("--last cannot be combined with --after or --limit")
		case r.Given("last") && (o.Last < 1 || o.Last > wire.MaxPage):
			return cli.Usagef("--last must be between 1 and %d, not %d", wire.MaxPage, o.Last)
		case r.Given("limit") && o.Limit < 1:
			return cli.Usagef("--limit must be positive, not %d", o.Limit)
		}
		if err := lookup.CheckPoints(o.Since, o.Until); err != nil {
			return err
		}
		o.All = r.Given("after")
		if len(args) == 1 {
			o.EntityID = args[0]
			if err := fsm.CheckEntityID(o.EntityID); err != nil {
				return cli.Usagef("%v", err)
			}
		}
		return printHistory(ctx, r, o)
	})
}

// printHistory streams the pages of a history as one list, because they may not all fit in memory.
func printHistory(ctx context.Context, r *cli.Remote, o client.HistoryOptions) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	lookup.CheckBuilds(ctx, r, c, o.Since, o.Until)
	ledger := sync.OnceValue(func() map[uint64]client.ReleaseInfo { return releasesByRevision(ctx, r, c, o.EntityID) })
	shown := 0
	var widths []int // of the table's columns
	var first, last *client.HistoryResponse
	for page, err := range c.HistoryPages(ctx, o, r.Freshness()...) {
		if err != nil {
			return err
		}
		events, p := page.Events, r.NewPage()
		first = cmp.Or(first, page)
		page.OldestRevision, page.Jumps = first.OldestRevision, first.Jumps
		last, page.Events = page, []client.Event{}
		if r.Format == cli.FormatJSON {
			err = cli.StreamElements(p, page, events, shown)
		} else if p.IsTerminal() && !o.Receipts {
			writeDigest(p, withRenames(ctx, r, c, events), o.EntityID, ledger())
		} else {
			widths = writeTransactions(p, withRenames(ctx, r, c, events), o, widths)
		}
		if err = cmp.Or(err, r.Write(p.Bytes())); err != nil {
			return err
		}
		shown += len(events)
	}
	p := r.NewPage()
	if r.Format == cli.FormatJSON {
		err = p.EndStream(last, shown)
	} else {
		writeEndOfHistory(p, last, shown)
		defer lookup.WarnOfJumps(r, last.Jumps) // below the table
	}
	return cmp.Or(err, r.Write(p.Bytes()))
}

func withRenames(ctx context.Context, r *cli.Remote, c *client.Client, events []client.Event) (list []renamingEvent) {
	for _, e := range events {
		list = append(list, renamingEvent{e, renamesIn(ctx, r, c, e)})
	}
	return list
}

// writeTransactions writes a part of the table, in columns that are at least as wide as before. It returns their widths.
func writeTransactions(p *cli.Page, events []renamingEvent, o client.HistoryOptions, widths []int) []int {
	var header []string
	if widths == nil && len(events) > 0 {
		header = []string{"REVISION", "TIME", "KIND", "ACTOR", "CHANGES", "TRANSACTION"}
		if o.Receipts {
			header = append(header, "KEY", "HASH")
		}
		if slices.ContainsFunc(events, func(e renamingEvent) bool { return e.Reason != "" }) {
			header = append(header, "REASON")
		}
	}
	var rows [][]string
	for _, e := range events {
		row := []string{cli.Number(e.Revision), cli.TimeText(e.Timestamp), e.Kind, e.Actor, e.text(o.EntityID), e.TransactionID}
		if o.Receipts {
			row = append(row, e.KeyID, e.Hash)
		}
		rows = append(rows, append(row, e.Reason))
	}
	return p.Uncut().TablePart(widths, header, rows) // hashes are of no use when cut
}

// releasesByRevision returns an entity's highest versions, for what events omit: a parent as the cause, and a commit's inherited ref
// and reason. It is best effort.
func releasesByRevision(ctx context.Context, r *cli.Remote, c *client.Client, entity string) map[uint64]client.ReleaseInfo {
	if entity == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	o := client.ReleasesOptions{EntityID: entity, State: client.StateAll, Limit: wire.MaxPage}
	found := make(map[uint64]client.ReleaseInfo)
	for v, err := range c.Releases(ctx, o, r.Freshness()...) {
		if err != nil {
			break
		}
		if _, several := found[v.Revision]; several { // as after a batch or a record
			v = client.ReleaseInfo{Revision: v.Revision}
		}
		found[v.Revision] = v
	}
	return found
}

// writeDigest writes transactions for a terminal, with what people look for first. "tesd show" has the rest.
func writeDigest(p *cli.Page, events []renamingEvent, entity string, ledger map[uint64]client.ReleaseInfo) {
	refHeading := "REF"
	var rows [][]string
	for _, e := range events {
		shown, more, renamed := e.pick(entity)
		name := shown.EntityID + more
		if entity != "" {
			name = ""
		}
		v := ledger[e.Revision]
		if v.Commit != "" {
			refHeading = "COMMIT"
		}
		ref := cmp.Or(v.Commit, e.Ref, v.Ref)
		reason := render.ReasonText(cmp.Or(shown.Cause, v.Cause), cmp.Or(e.Reason, v.Reason))
		if renamed != nil {
			e.Kind, name = "rename", renamed.FormerID+" → "+renamed.EntityID+more
		}
		rows = append(rows, []string{
			cli.Number(e.Revision), p.Time(e.Timestamp), e.Kind, name, cli.OrDash(shown.NewVersion), p.Ref(ref), e.Actor, reason,
		})
	}
	if len(rows) > 0 {
		p.Table([]string{"REV", "TIME", "KIND", "ENTITY", "VERSION", refHeading, "ACTOR", "REASON"}, rows, "ACTOR", "REASON")
	}
}

func writeEndOfHistory(p *cli.Page, h *client.HistoryResponse, shown int) {
	if shown > 0 {
		p.Line("")
	}
	p.Line("%s; the registry is at revision %d", cli.Count(shown, "transaction", "transactions"), h.Revision)
	if h.OldestRevision > 1 {
		p.Line("revisions before %d are no longer kept", h.OldestRevision)
	}
	if h.Next != 0 {
		p.Line("there are more: --after %d", h.Next)
	}
}
