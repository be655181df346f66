package cli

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
	"github.com/tesd/tesd/cmd/tesd/internal/cli/job"
	"github.com/tesd/tesd/internal/release/publish"
)

// enclosingVariable lists all releases that a process runs inside, as NUMBER:ID separated by spaces.
const enclosingVariable = "_TESD_RELEASES"

// A jobSpec is what the command of a release is told about it.
type jobSpec struct {
	reserved *client.ReserveResponse // its number is 0 if the job reserves nothing
	change   client.Change           // the version to publish; zero if the command publishes all
	current  string                  // the current version of that entity
	env      []string                // additional variables
	grace    time.Duration           // see job.Options

	parallel bool // other commands run too, so a signal must also cancel the context

	// isOfPublish is set for the commands of "tesd publish". They get no token for the forge, and the step that has failed
	// says whether anything may have been published.
	isOfPublish bool
}

// runJob runs the command of a release. It sets the command's environment, and those of its streams that are nil.
func (r *remote) runJob(ctx context.Context, cmd *exec.Cmd, j jobSpec) error {
	reservation, err := r.reservationEnviron(j.reserved)
	if err != nil {
		return err
	}
	text, err := encodeJSON(j.reserved.Reserved, "  ")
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
	if j.isOfPublish {
		cmd.Env = publish.WithoutForgeToken(cmd.Env)
	}
	options := job.Options{Grace: j.grace}
	if !j.parallel {
		options.Handling = r.passesSignals.Store
	}
	err = job.Run(ctx, cmd, options)
	if failed, ok := errors.AsType[*job.Error](err); ok && failed.Unsettled && !j.isOfPublish {
		return fmt.Errorf("%w; %w", err, client.ErrMaybePublished)
	}
	return err
}

// reservationEnviron returns the variables with which a command finds its reservation. There are none without a reservation.
func (r *remote) reservationEnviron(reserved *client.ReserveResponse) ([]string, error) {
	if reserved.Reservation == 0 {
		return nil, nil
	}
	connection, err := r.environ()
	return append(connection,
		"TESD_RESERVATION="+number(reserved.Reservation),
		"TESD_RESERVATION_ID="+reserved.TransactionID,
		"TESD_IDEMPOTENCY_KEY=", // it belongs to the reservation
		fmt.Sprintf("%s=%d:%s %s", enclosingVariable, reserved.Reservation, reserved.TransactionID, r.Getenv(enclosingVariable)),
	), err
}

func (j jobSpec) variables() (env []string) {
	if j.change.EntityID != "" {
		env = append(env,
			"TESD_ENTITY="+j.change.EntityID,
			"TESD_VERSION="+*j.change.NewVersion,
			"TESD_OLD_VERSION="+*cmp.Or(j.change.OldVersion, new("")),
			"TESD_CURRENT_VERSION="+j.current,
		)
	}
	if j.reserved.Replayed {
		env = append(env, "TESD_RERUN=1")
	}
	return append(env, j.env...)
}

// describesRelease reports whether only some releases set a variable, so that it must not be inherited from an outer one.
func describesRelease(pair string) bool {
	switch name, _, _ := strings.Cut(pair, "="); name {
	case "TESD_ENTITY", "TESD_ENTITIES", "TESD_VERSION", "TESD_OLD_VERSION", "TESD_CURRENT_VERSION", "TESD_RERUN", "TESD_BACKPORT", outputsVariable:
		return true
	}
	return false
}

// enclosingReservation returns the reservation of the release that this process runs inside. It returns 0 if there is
// none, or if flags select another cluster or registry.
func (r *remote) enclosingReservation() uint64 {
	registry := func(id string) string { return cmp.Or(id, client.DefaultRegistry) }
	inherited := func(endpoint string) bool { return strings.Contains(r.Getenv("TESD_ENDPOINTS"), endpoint) }
	if r.given("registry") && registry(r.registryID()) != registry(r.Getenv("TESD_REGISTRY")) ||
		r.given("endpoints") && !slices.ContainsFunc(r.endpointList(), inherited) {
		return 0
	}
	n, _ := strconv.ParseUint(r.Getenv("TESD_RESERVATION"), 10, 64)
	return n
}

// reservationID returns the id that reservation n must have according to the environment, or "".
func (r *remote) reservationID(n uint64) string {
	if n != r.enclosingReservation() {
		return ""
	}
	return r.Getenv("TESD_RESERVATION_ID")
}

// refuseNested returns an error if this process runs inside a release of one of the entities. A publish hook that calls
// the release script would otherwise allocate a version at each level of the recursion.
func (r *remote) refuseNested(ctx context.Context, c *client.Client, entities []string) error {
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
				return &codeError{ExitConflict, fmt.Sprintf("this command runs inside the release of %s %s (reservation %d), so nothing was reserved; "+
					"check whether a publish hook calls the release script again", change.EntityID, optional(change.NewVersion), n)}
			}
		}
	}
	return nil
}

// outputsVariable names a file to which "tesd publish" appends its results, in the format of GitHub's step outputs.
const outputsVariable = "TESD_OUTPUTS"
