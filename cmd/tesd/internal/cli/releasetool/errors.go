package releasetool

import (
	"errors"
	"fmt"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/cli/job"
	"github.com/tesd/tesd/internal/release/plan"
)

// checkoutError gives the errors of package release their exit codes.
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

// explain adds what became of the versions to an error, and how to go on.
func (p *publishJob) explain(err error) error {
	e, ok := errors.AsType[*client.ReleaseError](err)
	if _, failed := errors.AsType[*job.Error](err); !ok && failed {
		return cli.NewJobError(p.exitCodeOf(err), err.Error())
	} else if !ok {
		return checkoutError(err)
	}
	unfinished := fmt.Sprintf("Reservation %d is not released", e.Reservation)
	uncommitted := fmt.Sprintf("reservation %d is not committed", e.Reservation)
	if p.isOffline { // the number is that of a temporary registry
		unfinished = "The release is not finished"
		uncommitted = "the release is not finished"
	}
	advice := unfinished + ". Run the command again to retry with the same versions.\n" +
		"A later commit will release what is missing with the next versions."
	switch {
	case e.Published:
		how := "again"
		if len(p.command) > 0 {
			how = "again without COMMAND"
		}
		p.Tell("tesd: the packages are published, but %s. To finish, run the command %s.\n", uncommitted, how)
		return checkoutError(e.Err)
	case e.Reusable:
		advice = "Nothing was published, and the versions are free again."
	case cli.HasCode(e.AbandonErr, client.CodeReservationEnded):
		advice = "A concurrent run has released these versions. Run the command again to get its tags."
	}
	return cli.NewJobError(p.exitCodeOf(checkoutError(e.Err)), fmt.Sprintf("%v\n%s", e.Err, advice))
}

// exitCodeOf returns the exit code for a failed release. It passes on that of the program that has failed, except for a
// 2 from a package manager or a script, which would read as a mistake in the usage of tesd. uv exits with 2 for any error.
func (p *publishJob) exitCodeOf(err error) int {
	code := cli.JobExitCode(err)
	_, isJob := errors.AsType[*job.Error](err)
	step, _ := errors.AsType[*client.StepError](err)
	isCommand := len(p.command) > 0 && step != nil && step.Step == "upload"
	if isJob && !isCommand && code == cli.ExitUsage {
		return cli.ExitFailed
	}
	return code
}
