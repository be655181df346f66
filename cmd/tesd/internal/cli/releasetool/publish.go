package releasetool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/cli/job"
	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/release/publish/offline"
	"github.com/tesd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/shell"
)

// Publish returns the command that releases a checkout.
func Publish(a *cli.App) *cobra.Command {
	var o publish.Options
	c := &cobra.Command{
		Use:   "publish [PACKAGE=SCOPE...] [flags] [-- COMMAND [ARG...]]",
		Short: "Release this checkout: versions, changelogs, commit, publish, tags",
		Long: `Releases what "tesd plan" shows. It reserves the versions, writes manifests and changelogs,
makes one git commit, builds, runs COMMAND in the root, commits the reservation, and creates
tags. It needs a clean work tree. With --push, it pushes the commit between the build and COMMAND,
and the tags afterwards. Otherwise, run "git push --follow-tags" when it has ended.

With --upload, the package managers of the workspace replace COMMAND. tesd then packs and
inspects every package before it pushes or uploads anything, so a mistake costs no version.
--dry-run stops after that. With --push or --pull-request, tesd also creates releases on GitHub,
GitLab or Gitea, with $TESD_FORGE_TOKEN.

The block "publish" in tesd.yaml holds the defaults of --upload, --push, --pull-request, --offline,
--build, --remote and --preid, so that a plain "tesd publish" is enough. A flag wins, as in
--upload=false. If HEAD was released without an upload, --upload uploads what the index lacks.

If it fails or is killed, run it again, here or in a fresh clone: the same commit and arguments
get the same versions, and --each skips the packages that are done. If another commit has a
wanted version, or is still releasing after --wait, the exit code is 4. It is also 4 if the
remote branch was reset or deleted, or has moved on to a commit that skips the pipeline.

COMMAND gets these environment variables:

  TESD_CHANGES      a JSON file with all old and new versions, dependencies first
  TESD_RESERVATION  the number of the reservation
  TESD_RERUN        1 if an earlier run had these versions; treat "already published" as success
  TESD_BACKPORT     1 if a higher final version is released; leave "latest" alone

With --each, or if only one package moves, it also gets TESD_ENTITY, TESD_VERSION,
TESD_OLD_VERSION and TESD_CURRENT_VERSION, as in "tesd release".`,
		Example: `  tesd publish
  tesd publish --dry-run
  tesd publish --upload --push
  tesd publish --snapshot pr-7
  tesd publish --push --each -- cargo publish
  tesd publish ui=minor core=patch`,
	}
	p := &publishJob{Remote: a.Remote(c)}
	p.AddMarkdownFormat(c)
	c.Flags().Lookup("output").Usage = "print the released plan in this format; the output of COMMAND then goes to standard error"
	addPlanFlags(c, &o)
	c.Flags().BoolVar(&o.Each, "each", false, "run COMMAND in the folder of each public package, dependencies first")
	c.Flags().BoolVar(&o.Push, "push", false, "push the release commit before COMMAND runs, and the tags afterwards")
	c.Flags().StringVar(&o.Remote, "remote", "", "the `name` of the remote for --push and --pull-request (default origin)")
	c.Flags().DurationVar(&o.Wait, "wait", 0, "how long to wait for a rate limit, or while another commit of the branch releases the same packages (default 30m with --push or --pull-request)")
	c.Flags().DurationVar(&o.Lease, "lease", client.DefaultLease, "how long after this job dies its release counts as abandoned ($TESD_LEASE)")
	addTakeOverFlag(c, &o.TakeOver)
	p.addModeFlags(c, &o)
	c.Flags().DurationVar(&p.grace, "kill-after", job.DefaultGrace, "how long a canceled COMMAND has to exit before it is killed")
	dryRun := c.Flags().Bool("dry-run", false, "build, pack and inspect the release, list the archives, and restore the files; change nothing else")
	a.Command(c, func(ctx context.Context, args []string) (err error) {
		args, p.command = cli.SplitAtDash(c, args)
		o.Command = p.command
		if len(p.command) == 0 && (o.Each || c.ArgsLenAtDash() >= 0) {
			return cli.Usagef("-- COMMAND is missing")
		}
		if err := p.applySettings(ctx, &o); err != nil {
			return err
		}
		if err := cmp.Or(p.checkModes(o), p.readDurations(&o)); err != nil {
			return err
		}
		a.Environ = checkout.AsNewRun(a.Environ)
		o = checkoutOptions(a, o, nil, args)
		o.Terminal = upload.TerminalOf(a.Stdin, a.Stdout)
		if *dryRun {
			return p.dryRun(ctx, o)
		}
		published, err := p.publish(ctx, o)
		if published != nil { // a run can complete a release, and fail afterwards
			err = errors.Join(err, p.writeOutputs(published))
		}
		if err != nil {
			return p.explain(err)
		}
		return p.report(published, o.Remote)
	})
	c.Args = func(c *cobra.Command, args []string) error {
		before, _ := cli.SplitAtDash(c, args)
		return cli.CheckArguments("publish [PACKAGE=SCOPE...]")(c, before)
	}
	return c
}

// A publishJob runs the commands of "tesd publish".
type publishJob struct {
	*cli.Remote
	cluster *client.Client
	command []string
	grace   time.Duration

	isOffline   bool
	pullRequest bool
	snapshot    string

	choseOffline bool // tesd.yaml has "offline: true", so the user knows what that means
}

// publish releases the checkout in the way that the flags select.
func (p *publishJob) publish(ctx context.Context, o publish.Options) (result *publish.Result, err error) {
	if p.snapshot != "" {
		p.Graceful()
		return publish.PublishSnapshot(ctx, o, p.snapshot, p)
	}
	if o.Offline {
		url, stop, err := offline.Start()
		if err != nil {
			return nil, fmt.Errorf("starting the temporary registry: %w", err)
		}
		defer stop()
		p.ConnectOnlyTo(url)
		p.isOffline = true
		if !p.choseOffline {
			p.Tell("tesd: without a cluster, nothing protects this release against concurrent jobs\n")
		}
	} else if err := checkRegistry(ctx, p.Remote, o.Options); err != nil {
		return nil, err
	}
	if p.cluster, err = p.Client(); err != nil {
		return nil, err
	}
	if o.Client = p.cluster; p.pullRequest {
		p.Graceful()
		return publish.PublishByPullRequest(ctx, o, p)
	}
	return publish.Publish(ctx, o, p)
}

// Check implements [publish.Runner].
func (p *publishJob) Check(ctx context.Context, releases []*plan.Release) error {
	p.Graceful()
	if p.cluster == nil { // in a dry run
		return nil
	}
	var ids []string
	for _, r := range releases {
		ids = append(ids, r.EntityID)
	}
	return p.RefuseNested(ctx, p.cluster, ids)
}

// RunScript implements [publish.Runner].
func (p *publishJob) RunScript(ctx context.Context, dir, script string, j publish.Job) error {
	cmd := prepareCommand(p.App, dir, script)
	cmd.Env = nil // Run adds the environment
	return p.Run(ctx, cmd, j)
}

// Run implements [publish.Runner].
func (p *publishJob) Run(ctx context.Context, cmd *exec.Cmd, j publish.Job) error {
	spec := cli.JobSpec{Reserved: j.Reserved, Grace: p.grace, Parallel: j.Parallel, FilterEnv: publish.WithoutForgeToken}
	if slices.ContainsFunc(j.Releases, func(r *plan.Release) bool { return r.Backport }) {
		spec.Env = []string{"TESD_BACKPORT=1"}
	}
	spec.Env = slices.Concat(spec.Env, j.Env, cmd.Env)
	if len(j.Releases) == 1 {
		r := j.Releases[0]
		spec.Change = client.Change{EntityID: r.EntityID, OldVersion: &r.OldVersion, NewVersion: &r.NewVersion}
		spec.Current = r.Current
	}
	if cmd.Stdout == nil && p.Given("output") {
		cmd.Stdout = p.Stderr
	}
	return p.RunJob(ctx, cmd, spec)
}

// prepareCommand returns the command for "prepare" in tesd.yaml. Its output must not mix with that of tesd.
func prepareCommand(a *cli.App, dir, script string) *exec.Cmd {
	cmd := shell.Command(script, "-e")
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, publish.WithoutForgeToken(a.Environ), a.Stderr, a.Stderr
	return cmd
}
