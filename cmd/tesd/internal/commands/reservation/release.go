package reservation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/bump"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/job"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/product"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/cmd/tesd/internal/shell"
	"github.com/tesd/tesd/internal/text/phrase"
)

const releaseHelp = `Reserves the versions that "tesd bump SCOPE ENTITY" would allocate, and runs
COMMAND to publish them. If COMMAND succeeds, they become current. If it fails,
the current versions are left unchanged, and tesd exits with COMMAND's exit
code. To release several entities, write ENTITY=SCOPE for each.

COMMAND gets these environment variables:

  TESD_ENTITY           ENTITY, or the first of several
  TESD_VERSION          its new version
  TESD_OLD_VERSION      its version when the new one was reserved
  TESD_CURRENT_VERSION  its version when COMMAND starts; it may change later
  TESD_ENTITIES         every ENTITY, one per line
  TESD_CHANGES          a JSON file with all old and new versions
  TESD_RERUN            1 if an earlier run had this version;
                        treat "already published" as success
  TESD_RESERVATION      the number of the reservation
  TESD_RESERVATION_ID   its transaction id

A tesd command inside COMMAND inherits the endpoints, registry, CA and
credentials. A signal cancels the release: tesd stops all of COMMAND's processes
and abandons the reservation. While COMMAND runs, tesd holds a lease, so that
nobody else can free the versions.

A rerun with the same --idempotency-key gets the same version, and skips COMMAND
if that version is already committed. Give each release its own key, such as the
pipeline id plus ENTITY.

--contents takes a file that lists the components of a product version, one
ENTITY@VERSION per line. tesd checks the file before reserving anything, and
stores the list for the first ENTITY with the reservation. A rerun of a failed
release replaces the list, or removes it if you omit --contents.`

const releaseExamples = `  tesd release minor component:booking-service -- ./publish.sh
  tesd release patch @harbor/ui --idempotency-key "$GITHUB_RUN_ID-ui" \
    -- npm run release
  tesd release preminor @harbor/ui --preid rc --reuse -- make image
  tesd release patch api --from 1.4.x -- ./publish.sh
  tesd release minor shop --ref "$SHA" --contents pins -- ./publish.sh
  tesd release ui=minor core=patch --dry-run`

// Release returns the command that reserves versions, runs a command to publish them, and commits them.
func Release(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "release <SCOPE> <ENTITY> [flags] -- <COMMAND> [ARG...]",
		Short:   "Reserve a version, publish it, and make it current",
		Long:    releaseHelp,
		Example: releaseExamples,
	}
	r := &releaser{Remote: a.RemoteWrite(c)}
	bump.AddFlags(c, &r.req)
	c.Flags().BoolVar(&r.req.DryRun, "dry-run", false, "show what a first run would reserve without running COMMAND")
	c.Flags().BoolVar(&r.options.Reuse, "reuse", false, "assert that COMMAND publishes nothing if it fails, so the next release can reuse the version")
	c.Flags().BoolVar(&r.options.AlwaysRun, "always-run", false, "run COMMAND even if a run with the same key has committed the version, as in a build matrix")
	c.Flags().DurationVar(&r.spec.Grace, "kill-after", job.DefaultGrace, "how long a canceled COMMAND has to exit before it is killed")
	product.AddContentsFlag(c, &r.contentsFile)
	r.AllowFormat(c, cli.FormatVersion)
	c.Flags().Lookup("output").Hidden = true
	c.ValidArgsFunction = bump.Complete(r.Remote, nil)
	c.SetFlagErrorFunc(func(_ *cobra.Command, err error) error {
		if !slices.Contains(a.Args, "--") { // the flag may be one of COMMAND
			return fmt.Errorf("%w; put -- before the command", err)
		}
		return err
	})
	a.Command(c, func(ctx context.Context, args []string) error {
		bumpArgs, command := cli.SplitAtDash(c, args)
		if r.Given("output") && !r.req.DryRun {
			return cli.Usagef("--output is not supported, because standard output belongs to the command")
		}
		if r.spec.Grace <= 0 {
			return cli.Usagef("--kill-after must be positive")
		}
		if err := bump.ParseArguments(&r.req, bumpArgs[0], bumpArgs[1:]); err != nil {
			return err
		}
		if len(command) > 0 {
			r.command = exec.Command(command[0], command[1:]...)
			shell.AdaptBatchFile(r.command)
			if _, err := exec.LookPath(command[0]); err != nil || r.command.Err != nil {
				return cli.Usagef("%v; nothing was reserved", cmp.Or(err, r.command.Err))
			}
		}
		if err := r.readContents(ctx); err != nil {
			return err
		}
		if r.req.DryRun {
			return reserve(ctx, r.Remote, r.req)
		}
		r.options.Key = cmp.Or(r.IdempotencyKey, r.Getenv("TESD_IDEMPOTENCY_KEY"))
		return r.release(ctx)
	})
	c.Args = func(c *cobra.Command, args []string) error {
		bumpArgs, command := cli.SplitAtDash(c, args)
		n := bumpLength(bumpArgs)
		switch {
		case len(bumpArgs) < n:
			return fmt.Errorf("%s is missing", []string{"<SCOPE>", "<ENTITY>"}[len(bumpArgs)])
		case len(bumpArgs) > n && c.ArgsLenAtDash() < 0:
			return fmt.Errorf("put -- before the command: tesd release %s -- %s", phrase.ShellCommand(args[:n]...), phrase.ShellCommand(args[n:]...))
		case len(bumpArgs) > n:
			return fmt.Errorf("unexpected argument %q", bumpArgs[n])
		case len(command) == 0 && !r.req.DryRun:
			return errors.New("-- <COMMAND> is missing")
		}
		return bump.CheckArguments(bumpArgs)
	}
	return c
}

// bumpLength returns the number of leading ENTITY=SCOPE arguments, or 2 for SCOPE ENTITY.
func bumpLength(args []string) int {
	n := 0
	for n < len(args) && strings.Contains(args[n], "=") {
		n++
	}
	return cmp.Or(n, 2)
}

// A releaser is one run of "tesd release".
type releaser struct {
	*cli.Remote
	req     client.BumpRequest
	options client.ReleaseOptions
	command *exec.Cmd
	spec    JobSpec // spec.Reserved stays nil if the command is skipped

	contentsFile string
	contents     contents.List // of the first named entity; nil without contentsFile
}

func (r *releaser) readContents(ctx context.Context) (err error) {
	if r.contentsFile == "-" && r.req.Ref != "" {
		return cli.Usagef("--contents needs a file, because standard input belongs to the command")
	}
	r.contents, err = product.AddContents(ctx, r.Remote, &r.req, r.contentsFile)
	return err
}

// mayLackContents reports whether the reserved version may lack the contents of this run, because
// another run with the same key may have replaced them.
func (r *releaser) mayLackContents() bool { return r.options.Key != "" }

// finishContents makes sure that a committed version has the contents of this run, unless they were corrected.
func (r *releaser) finishContents(ctx context.Context, c *client.Client, id, version string) error {
	if r.contents == nil {
		if isRerun := r.spec.Reserved != nil && r.spec.Reserved.Replayed; isRerun && lookup.HasContents(ctx, r.Remote, c, id, version) {
			r.Tell("tesd: warning: %s %s keeps the contents of an earlier run, because this one has no --contents. "+
				"If they are wrong, correct them with \"tesd record --contents --replace\".\n", id, version)
		}
		return nil
	}
	if r.mayLackContents() {
		err := product.StoreAfterRelease(ctx, r.Remote, c, r.req, version, r.contentsFile, r.contents)
		if errors.Is(err, client.ErrConflict) && wasCorrected(ctx, r.Remote, c, id, version) {
			warnOfKeptContents(r.Remote, id, version, "they were corrected")
			return nil
		}
		if err != nil {
			return err
		}
	}
	product.TellContents(r.Remote, id, version, r.contents)
	return nil
}

func (r *releaser) release(ctx context.Context) error {
	c, _, err := r.WriteClient()
	if err != nil {
		return err
	}
	named := product.NamedEntities(r.req)
	// Fail before reserving: a token that may not read would use up a version, and the refusal of a missing entity
	// would be stored under the key and repeated to a rerun.
	for _, id := range named {
		if _, err := c.Entity(ctx, id); err != nil && !(errors.Is(err, client.ErrNotFound) && r.mayBeRerun(ctx, c, id)) {
			return err
		}
	}
	if err := RefuseNested(ctx, r.Remote, c, named); err != nil {
		return err
	}
	var late *time.Timer
	publish := func(ctx context.Context, reserved *client.ReserveResponse) error {
		r.spec.Reserved = reserved
		if err := r.run(ctx, c, named); err != nil {
			return err
		}
		late = time.AfterFunc(5*time.Second, func() {
			r.Tell("tesd: version %s is published, but the commit has not gone through. Retrying for up to %v. To finish by hand: %s\n",
				r.version(), client.DefaultPatience, r.manualCommit())
		})
		return nil
	}
	resp, err := c.Release(ctx, r.req, r.options, publish)
	if late != nil {
		late.Stop()
	}
	if failed, ok := errors.AsType[*client.ReleaseError](err); ok && r.spec.Reserved != nil {
		if failed.Published {
			return r.explainCommit(failed.Err)
		}
		return cli.NewJobError(JobExitCode(failed.Err), fmt.Sprintf("%s: %v\n%s", r.command.Args[0], failed.Err, r.advice(ctx, c, failed)))
	} else if ok { // an earlier run has committed the version, so the command was skipped
		return cli.WithoutKeyAdvice("the commit", failed.Err)
	} else if err != nil {
		return err
	}
	for _, id := range named {
		if r.spec.Reserved == nil {
			r.Tell("tesd: %s %s was already released by an earlier run with this idempotency key. The command was skipped.\n", id, render.NewVersion(resp.Reserved, id))
		} else if version := render.NewVersion(resp.Changes, id); version != "" {
			r.Tell("tesd: %s is at %s.\n", id, version)
		}
	}
	if r.spec.Reserved != nil {
		reportSkipped(ctx, r.App, c, resp)
	}
	return r.finishContents(ctx, c, named[0], render.NewVersion(resp.Reserved, named[0]))
}

// mayBeRerun reports whether the idempotency key may belong to a release of an entity that has since been deleted.
func (r *releaser) mayBeRerun(ctx context.Context, c *client.Client, id string) bool {
	for _, err := range c.Reservations(ctx, client.ReservationOptions{EntityID: id, State: client.StateCommitted, Limit: 1}) {
		return err == nil && r.options.Key != ""
	}
	return false
}

// run runs the command with the reserved versions.
func (r *releaser) run(ctx context.Context, c *client.Client, named []string) error {
	for _, change := range r.spec.Reserved.Reserved {
		if change.EntityID == named[0] {
			r.spec.Change = change
		}
		if slices.Contains(named, change.EntityID) {
			r.Tell("tesd: %s gets version %s, reservation %d.\n", change.EntityID, cli.OrDash(change.NewVersion), r.spec.Reserved.Reservation)
		}
	}
	r.WarnOfMissingContents(r.spec.Reserved.MissingContents)
	current, err := c.Entity(ctx, named[0])
	if err != nil {
		return fmt.Errorf("not started: %w", err)
	}
	r.spec.Current = current.Entity.CurrentVersion
	r.spec.Env = []string{"TESD_ENTITIES=" + strings.Join(named, "\n")}
	err = RunJob(ctx, r.Remote, r.command, r.spec)
	if failed, ok := errors.AsType[*job.Error](err); ok && failed.Unsettled {
		return fmt.Errorf("%w; %w", err, client.ErrMaybePublished)
	}
	return err
}

func (r *releaser) version() string { return cli.OrDash(r.spec.Change.NewVersion) }

// warnOfKeptContents says why a rerun did not store its contents.
func warnOfKeptContents(r *cli.Remote, id, version, reason string) {
	r.Tell("tesd: warning: %s %s keeps its stored contents, which differ from those of this run, because %s. "+
		"If they are wrong, correct them with \"tesd record --contents --replace\".\n", id, version, reason)
}

// wasCorrected reports whether the recent history has a correction of a version's contents.
func wasCorrected(ctx context.Context, r *cli.Remote, c *client.Client, id, version string) bool {
	v, err := lookup.FindRelease(ctx, r, c, id, version)
	return err == nil && lookup.LastCorrection(ctx, r, c, v) != ""
}
