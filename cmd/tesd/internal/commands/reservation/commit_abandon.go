package reservation

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/bump"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Commit returns the command that makes reserved versions current.
func Commit(a *cli.App) *cobra.Command {
	var req client.CommitRequest
	c := &cobra.Command{
		Use:   "commit <RESERVATION> [flags]",
		Short: "Make reserved versions current",
		Long: `Makes the versions of a reservation current. An entity that has since reached a
higher version keeps that version. The command is safe to repeat.

If the reservation was made by "tesd publish", the command warns about any
packages that were not uploaded. Running the job again is usually better,
because those packages will not be uploaded after the commit.`,
		Example: `  tesd commit 12 --ref "$(git rev-parse HEAD)"`,
	}
	r := a.RemoteWrite(c)
	c.Flags().StringVar(&req.Ref, "ref", "", "the git `commit` or digest that the versions were built from; stored in the signed receipt")
	c.Flags().StringVar(&req.Reason, "reason", "", "`text` to store in the signed receipt")
	return endReservation(r, c, func(ctx context.Context, c *client.Client, n uint64, options ...client.WriteOption) (*client.BumpResponse, error) {
		resp, err := c.Commit(ctx, n, req, options...)
		if err == nil {
			reportSkipped(ctx, r.App, c, resp)
			warnOfMissingUploads(ctx, r.App, c, n)
		}
		return resp, err
	}, writeCommit)
}

// warnOfMissingUploads names the versions of a committed release that no run has uploaded.
func warnOfMissingUploads(ctx context.Context, a *cli.App, c *client.Client, n uint64) {
	v, err := c.Reservation(ctx, n)
	if err != nil || v.Release == nil { // a token may commit without the right to read
		return
	}
	var missing []string
	for _, change := range v.Reserved {
		if !v.Release.IsUploaded(change.EntityID) {
			missing = append(missing, change.EntityID+"@"+cli.OrDash(change.NewVersion))
		}
	}
	if len(missing) > 0 {
		a.Tell("tesd: warning: no upload was reported for %s.\n"+
			"The commit marks all versions as released, so \"tesd publish\" will tag them but not upload them. Check the package index.\n", phrase.List(missing))
	}
}

// reportSkipped explains why versions of a commit did not become current.
func reportSkipped(ctx context.Context, a *cli.App, c *client.Client, resp *client.BumpResponse) {
	const limit = 10
	moved := make(map[string]bool)
	for _, change := range resp.Changes {
		moved[change.EntityID] = true
	}
	skipped := slices.DeleteFunc(slices.Clone(resp.Reserved), func(c client.Change) bool { return moved[c.EntityID] })
	for _, change := range skipped[:min(len(skipped), limit)] {
		version, why := cli.OrDash(change.NewVersion), "A higher version is current"
		switch now, err := c.Entity(ctx, change.EntityID); {
		case client.RenamedTo(err) != "":
			why = "The entity is now " + client.RenamedTo(err)
		case errors.Is(err, client.ErrNotFound):
			why = "The entity was deleted in the meantime"
		case err != nil:
			why = "It did not become current"
		case now.Entity.CurrentVersion == version:
			why = "It was already current"
		}
		a.Tell("tesd: %s %s is released. %s.\n", change.EntityID, version, why)
	}
	if more := len(skipped) - limit; more > 0 {
		a.Tell("tesd: %s did not become current.\n", cli.Count(more, "more version", "more versions"))
	}
}

// An ender commits or abandons reservation n.
type ender func(ctx context.Context, c *client.Client, n uint64, options ...client.WriteOption) (*client.BumpResponse, error)

// endReservation completes the commands commit and abandon. They ignore TESD_IDEMPOTENCY_KEY: a job's key belongs to
// its reserve, and both are idempotent without one.
func endReservation(r *cli.Remote, c *cobra.Command, end ender, table func(*cli.Page, *client.BumpResponse)) *cobra.Command {
	id := c.Flags().String("reservation-id", "", "fail unless the reservation has this transaction `id`; each registry has its own numbers")
	c.Flags().Lookup("idempotency-key").Usage = "idempotency `key` for this request; the command is safe to repeat without one"
	return r.Command(c, func(ctx context.Context, args []string) error {
		n, err := cli.ParseNumber("reservation", args[0])
		if err != nil {
			return err
		}
		return cli.WriteAndPrint(r, func(c *client.Client, _ client.WriteOption) (*client.BumpResponse, error) {
			return end(ctx, c, n, client.IdempotencyKey(r.IdempotencyKey), client.ReservationID(cmp.Or(*id, ExpectedID(r, n))))
		}, table)
	})
}

// Abandon returns the command that abandons a reservation.
func Abandon(a *cli.App) *cobra.Command {
	var req client.AbandonRequest
	c := &cobra.Command{
		Use:   "abandon <RESERVATION> [flags]",
		Short: "End the reservation of a failed job",
		Long: `Ends a reservation whose job has failed. Its versions stay allocated, because
the job may have published them, and "tesd commit" can still make them current.
Once abandoned, a failed release no longer appears in "tesd reservations".

--reuse asserts that nothing was published. The versions can then be allocated
again, and the reservation can no longer be committed. Versions that
"tesd publish" reported as uploaded stay allocated. --reuse is refused while
"tesd publish" or "tesd release" holds a lease on the reservation.

Warning: a job can die before it reports an upload. Check the package index
before you use --reuse.`,
		Example: `  tesd abandon 12
  tesd abandon 12 --reuse --reason "the tests failed"`,
	}
	r := a.RemoteWrite(c)
	c.Flags().BoolVar(&req.Reuse, "reuse", false, "assert that nothing was published, so the versions can be allocated again")
	c.Flags().StringVar(&req.Reason, "reason", "", "`text` to store in the signed receipt")
	return endReservation(r, c, func(ctx context.Context, c *client.Client, n uint64, options ...client.WriteOption) (*client.BumpResponse, error) {
		return c.Abandon(ctx, n, req, options...)
	}, func(p *cli.Page, resp *client.BumpResponse) {
		render.Changes(p, "RESERVED", resp.Reserved)
		p.Outcome(resp, "")
	})
}

// writeCommit writes the result of a commit, which may leave all entities where they are.
func writeCommit(p *cli.Page, resp *client.BumpResponse) {
	if len(resp.Changes) == 0 {
		p.Line("No entity moved: all have these or higher versions by now, or were deleted.")
	}
	bump.WriteResponse(p, resp)
}
