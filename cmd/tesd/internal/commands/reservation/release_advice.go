package reservation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/product"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/internal/text/phrase"
)

// manualEnd returns the command line that commits or abandons this reservation and no other.
func (r *releaser) manualEnd(verb string, flags ...string) string {
	flags = slices.Concat(flags, r.TargetFlags(), []string{"--reservation-id", r.spec.Reserved.TransactionID})
	return phrase.Tesd(verb, []string{cli.Number(r.spec.Reserved.Reservation)}, flags...)
}

// explainCommit prints how to finish a release whose commit failed with err, and returns the error of the command.
func (r *releaser) explainCommit(err error) error {
	finish := r.manualCommit()
	if errors.Is(err, client.ErrConflict) || errors.Is(err, client.ErrNotFound) { // it was freed, or lost in a restore
		finish = r.manualRecord()
		r.Tell("tesd: the reservation is gone, so check \"tesd history\" for another job that has got %s.\n", r.version())
	}
	r.Tell("tesd: %s is published but not current. To finish the release: %s\n", r.version(), finish)
	return cli.WithoutKeyAdvice("the commit", err)
}

// manualCommit returns the steps that finish this release by committing its reservation.
func (r *releaser) manualCommit() string {
	commit := r.manualEnd("commit")
	if r.mayLackContents() {
		return commit + r.contentsStep()
	}
	return commit
}

// contentsStep returns the line to append to a manual commit or record, or "" if this run has no contents. The step must not
// come first, because it would release the product without the other versions of its reservation.
func (r *releaser) contentsStep() string {
	if r.contents == nil {
		return ""
	}
	return "\nAfter that step, store its contents: " + product.StoreCommand(r.Remote, r.req, r.version(), r.contentsFile)
}

// manualRecord returns the steps that mark the reserved versions as released without the reservation.
func (r *releaser) manualRecord() string {
	var commands []string
	for _, change := range r.spec.Reserved.Reserved {
		commands = append(commands, r.Suggest("record", []string{change.EntityID, cli.OrDash(change.NewVersion)}))
	}
	return strings.Join(commands, " &&\n  ") + r.contentsStep()
}

// wasReleased reports whether the version is known to have been released. "tesd record" does that without ending the reservation.
func (r *releaser) wasReleased(ctx context.Context, c *client.Client) bool {
	v, err := contents.Find(context.WithoutCancel(ctx), c, r.spec.Change.EntityID, r.version())
	return err == nil && (v.State == client.StateReleased || v.State == client.StateReverted)
}

// advice describes the state of the version after the command failed, and what the user can do about it.
func (r *releaser) advice(ctx context.Context, c *client.Client, e *client.ReleaseError) string {
	state := "Version " + r.version()
	switch {
	case e.AbandonErr == nil && r.wasReleased(ctx, c):
		state += " was already recorded as released, but this run's part of it may be missing."
		if len(r.spec.Reserved.Reserved) > 1 && !e.Reusable {
			state += " If the other reserved versions were published too: " + r.manualEnd("commit")
		}
		return state
	case e.Reusable:
		return state + " was not released. The next release can get it."
	case errors.Is(e.AbandonErr, client.ErrConflict):
		return state + " is already committed, but this run's part of it may be missing."
	case errors.Is(e.AbandonErr, client.ErrNotFound):
		return state + " has lost its reservation and can be allocated again. If it was published, run: " + r.manualRecord()
	case e.AbandonErr != nil:
		state += " was not released, but the cluster could not be notified. If it was published after all: " + r.manualCommit()
	default:
		state += " was not released. If it was published after all: " + r.Suggest("commit", []string{cli.Number(e.Reservation)})
		if r.mayLackContents() {
			state += r.contentsStep()
		}
	}
	condition := "nothing was published"
	if r.options.Key != "" {
		condition = "no run with this key has published it or is still running"
	}
	return fmt.Sprintf("%s\nOther releases will skip it. To free it, if %s: %s", state, condition, r.manualEnd("abandon", "--reuse"))
}
