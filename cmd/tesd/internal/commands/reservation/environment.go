package reservation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/job"
)

// enclosingVariable lists all releases that a process runs inside, as NUMBER:ID separated by spaces.
const enclosingVariable = "_TESD_RELEASES"

// A JobSpec is what the command of a release is told about it.
type JobSpec struct {
	Reserved *client.ReserveResponse // its number is 0 if the job reserves nothing
	Change   client.Change           // the version to publish; zero if the command publishes all
	Current  string                  // the current version of that entity
	Env      []string                // additional variables
	Grace    time.Duration           // see job.Options
	Parallel bool                    // other commands run too, so a signal must also cancel the context

	FilterEnv func(environ []string) []string // if not nil, it removes the variables that the command must not see
}

// RunJob runs the command of a release. It sets the command's environment, and those of its streams that are nil.
func RunJob(ctx context.Context, r *cli.Remote, cmd *exec.Cmd, j JobSpec) error {
	reservation, err := reservationEnviron(r, j.Reserved)
	if err != nil {
		return err
	}
	text, err := cli.EncodeJSON(j.Reserved.Reserved, "  ")
	if err != nil {
		return err
	}
	changes, err := os.CreateTemp("", "tesd-changes-*.json")
	if err != nil {
		return err
	}
	defer os.Remove(changes.Name())
	_, err = changes.Write(text)
	if err = errors.Join(err, changes.Close()); err != nil {
		return err
	}
	inherited := slices.DeleteFunc(slices.Clone(r.Environ), describesRelease)
	cmd.Env = slices.Concat(inherited, reservation, j.variables(), []string{"TESD_CHANGES=" + changes.Name()})
	cmd.Stdin, cmd.Stdout, cmd.Stderr = cmp.Or(cmd.Stdin, r.Stdin), cmp.Or(cmd.Stdout, r.Stdout), cmp.Or(cmd.Stderr, r.Stderr)
	if j.FilterEnv != nil {
		cmd.Env = j.FilterEnv(cmd.Env)
	}
	options := job.Options{Grace: j.Grace}
	if !j.Parallel {
		options.Handling = r.PassSignals
	}
	return job.Run(ctx, cmd, options)
}

// reservationEnviron returns the variables with which a command finds its reservation. There are none without a reservation.
func reservationEnviron(r *cli.Remote, reserved *client.ReserveResponse) ([]string, error) {
	if reserved.Reservation == 0 {
		return nil, nil
	}
	connection, err := r.ConnectionEnviron()
	return append(connection,
		"TESD_RESERVATION="+cli.Number(reserved.Reservation),
		"TESD_RESERVATION_ID="+reserved.TransactionID,
		"TESD_IDEMPOTENCY_KEY=", // it belongs to the reservation
		fmt.Sprintf("%s=%d:%s %s", enclosingVariable, reserved.Reservation, reserved.TransactionID, r.Getenv(enclosingVariable)),
	), err
}

func (j JobSpec) variables() (env []string) {
	if j.Change.EntityID != "" {
		env = append(env,
			"TESD_ENTITY="+j.Change.EntityID,
			"TESD_VERSION="+*j.Change.NewVersion,
			"TESD_OLD_VERSION="+*cmp.Or(j.Change.OldVersion, new("")),
			"TESD_CURRENT_VERSION="+j.Current,
		)
	}
	if j.Reserved.Replayed {
		env = append(env, "TESD_RERUN=1")
	}
	return append(env, j.Env...)
}

// describesRelease reports whether only some releases set a variable, so that it must not be inherited from an outer one.
func describesRelease(pair string) bool {
	switch name, _, _ := strings.Cut(pair, "="); name {
	case "TESD_ENTITY", "TESD_ENTITIES", "TESD_VERSION", "TESD_OLD_VERSION", "TESD_CURRENT_VERSION", "TESD_RERUN", "TESD_BACKPORT", OutputsVariable:
		return true
	}
	return false
}

// ExpectedID returns the id that reservation n must have according to the environment, or "".
func ExpectedID(r *cli.Remote, n uint64) string {
	if n != r.EnclosingReservation() {
		return ""
	}
	return r.Getenv("TESD_RESERVATION_ID")
}

// RefuseNested returns an error if this process runs inside a release of one of the entities. A publish hook that calls
// the release script would otherwise allocate a version at each level of the recursion.
func RefuseNested(ctx context.Context, r *cli.Remote, c *client.Client, entities []string) error {
	for field := range strings.FieldsSeq(r.Getenv(enclosingVariable)) {
		text, id, _ := strings.Cut(field, ":")
		n, _ := strconv.ParseUint(text, 10, 64)
		outer, err := c.VerifyReservation(ctx, n, id)
		if errors.Is(err, client.ErrNotFound) { // it is in another registry
			continue
		} else if err != nil {
			return err
		}
		for _, change := range outer.Reserved {
			if slices.Contains(entities, change.EntityID) {
				return cli.NewError(cli.ExitConflict, fmt.Sprintf("this command is running inside the release of %s %s (reservation %d), so nothing was reserved; "+
					"check whether a publish hook calls the release script again", change.EntityID, cli.OrDash(change.NewVersion), n))
			}
		}
	}
	return nil
}

// OutputsVariable names a file to which "tesd publish" appends its results, in the format of GitHub's step outputs.
const OutputsVariable = "TESD_OUTPUTS"

// JobExitCode returns the exit code for an error of [RunJob].
func JobExitCode(err error) int {
	if failed, ok := errors.AsType[*job.Error](err); ok {
		return failed.Code
	}
	return cli.ExitCode(err)
}
