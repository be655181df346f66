package releasetool

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/job"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/reservation"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/wire"
)

// checkoutError gives the errors of the release tool their exit codes.
func checkoutError(err error) error {
	if e, ok := errors.AsType[*client.Error](err); ok {
		e.IdempotencyKey = "" // a rerun needs none, so the message must not ask for it
	}
	if _, ok := errors.AsType[*plan.ConflictError](err); ok {
		return cli.NewError(cli.ExitConflict, err.Error())
	}
	if e, ok := errors.AsType[*plan.UsageError](err); ok && e.NotFound {
		return cli.NewError(cli.ExitNotFound, err.Error())
	} else if ok {
		return cli.Usagef("%v", err)
	}
	return err
}

// explain gives the error of a run its exit code. If the run had a reservation, it also says how to go on.
func (p *publisher) explain(err error) error {
	failed, hadReservation := errors.AsType[*client.ReleaseError](err)
	_, programFailed := errors.AsType[*job.Error](err)
	remedy := p.remedyOf(err)
	switch {
	case hadReservation && failed.Published:
		p.tellHowToCommit(failed)
		return checkoutError(failed.Err)
	case hadReservation:
		code := p.exitCodeOf(checkoutError(failed.Err))
		return cli.NewJobError(code, fmt.Sprintf("%v%s\n%s", failed.Err, p.TokenAdvice(failed.Err), cmp.Or(remedy, p.retryAdvice(failed))))
	case remedy != "":
		return cli.NewError(cli.ExitConflict, err.Error()+"\n"+remedy)
	case programFailed:
		return cli.NewJobError(p.exitCodeOf(checkoutError(err)), err.Error())
	}
	return checkoutError(err)
}

// remedyOf returns the way out of a failure that running this job again cannot cure, or "".
func (p *publisher) remedyOf(err error) string {
	switch {
	case errors.Is(err, publish.ErrLaterDependencies):
		return "Rerun the job of the merge itself, which installs the dependencies of that commit."
	case errors.Is(err, upload.ErrTaken) && p.options.PullRequest: // the job of any later commit would retry the merge
		return "To release the next version instead, revert the merge, and then merge the next release pull request."
	case errors.Is(err, upload.ErrTaken):
		return "To release the next version instead, add another commit, which may be empty, and publish that one."
	}
	return ""
}

// tellHowToCommit says how to finish a release that has failed after its last upload. COMMAND must not run again,
// because the index would refuse the duplicates. Nor may the setting publish.upload take its place, and choose another index.
func (p *publisher) tellHowToCommit(failed *client.ReleaseError) {
	state := fmt.Sprintf("reservation %d is not committed", failed.Reservation)
	if p.options.Offline { // the number is that of a temporary registry
		state = "the release is not finished"
	}
	how := "again"
	if p.hasCommand() {
		how = "again with --upload=false, and without COMMAND or --each"
	}
	p.Tell("tesd: the packages are published, but %s. To finish, run the command %s.\n", state, how)
}

// retryAdvice says what became of the versions of a release that has failed before all packages were published.
func (p *publisher) retryAdvice(failed *client.ReleaseError) string {
	free := "Nothing was published, and the versions are free again."
	later := "A later commit will release what is missing with the next versions."
	if p.options.PullRequest { // a later job releases the merge as it is
		free += "\nIf the cause is in the repository, push a repair, and merge the next release pull request. Otherwise run the command again."
		later = "The job of a later commit retries them too, with the files of the merged pull request."
	}
	retry := "Run the command again to retry with the same versions.\n" + later
	if _, namesRemedy := errors.AsType[*upload.RefusalError](failed.Err); namesRemedy {
		retry = later
	}
	switch {
	case failed.Reusable:
		return free
	case wire.HasCode(failed.AbandonErr, client.CodeReservationEnded):
		return "A concurrent run has released these versions. Run the command again to get its tags."
	case p.options.Offline:
		return "The release is not finished. " + retry
	}
	return fmt.Sprintf("Reservation %d is not released. %s", failed.Reservation, retry)
}

// exitCodeOf returns the exit code for a failed release. It passes on that of the program that has failed, except for a
// 2 from a package manager or a script, which would read as a mistake in the usage of tesd. uv exits with 2 for any error.
func (p *publisher) exitCodeOf(err error) int {
	code := reservation.JobExitCode(err)
	_, isJob := errors.AsType[*job.Error](err)
	step, _ := errors.AsType[*client.StepError](err)
	isCommand := p.hasCommand() && step != nil && step.Step == "upload"
	if isJob && !isCommand && code == cli.ExitUsage {
		return cli.ExitFailed
	}
	return code
}
