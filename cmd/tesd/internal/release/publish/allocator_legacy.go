// This file reads an older stored format: legacy reservations, which releases before 0.3.0 made, as
// did later ones on a cluster below feature level 7. They have no claim, and so neither leases nor
// progress. Their ref is the source commit, and their reason the command.

package publish

import (
	"context"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

// legacyCommand returns the command of a legacy reservation, or "" unless "tesd publish" has made it. isCompacted is set
// if the cluster no longer has the transaction that would tell.
func (reg *registry) legacyCommand(ctx context.Context, r *client.Reservation) (_ plan.Command, isCompacted bool, _ error) {
	if command, _, _ := strings.Cut(r.Reason, summarySeparator); history.IsPublishCommand(command) {
		return plan.Command(command), false, nil
	}
	// Whoever has ended the reservation may have given another reason, so look at the transaction that has made it.
	page, err := reg.client.History(ctx, client.HistoryOptions{After: r.Reservation - 1, Limit: 1, All: true})
	switch {
	case wire.HasCode(err, client.CodeRevisionCompacted):
		return "", true, nil
	case err != nil:
		return "", false, err
	case len(page.Events) == 0 || !history.IsPublishCommand(page.Events[0].Reason):
		return "", false, nil
	}
	return plan.Command(page.Events[0].Reason), false, nil
}

// checkResumable returns an error if the run would continue a legacy reservation. Without leases,
// it could not keep another run from uploading the same versions.
func checkResumable(_ context.Context, _ *git.Repo, d *decision) error {
	if d.state != history.StateContinued || !d.earlier.IsLegacy() {
		return nil
	}
	return plan.Conflictf("reservation %d has an unfinished release of %s in the format from before tesd 0.3.0.\n"+
		"Finish it by running the same command with tesd 0.13.0.", d.earlier.Number(), phrase.List(d.Releases))
}
