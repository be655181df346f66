package releasetool

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/text/phrase"
)

// addModeFlags adds the flags with which "tesd publish" finishes a release by itself.
func (p *publishJob) addModeFlags(c *cobra.Command, o *publish.Options) {
	c.Flags().BoolVar(&o.Upload, "upload", false, "upload each public package with its package manager, instead of running COMMAND")
	c.Flags().StringVar(&o.Build, "build", "", "run the shell command `SCRIPT` in the root, on the release commit, before anything is pushed or uploaded")
	c.Flags().IntVar(&o.Jobs, "jobs", upload.DefaultJobs, "how many packages are packed or uploaded at a time")
	c.Flags().BoolVar(&p.pullRequest, "pull-request", false, "publish the release pull request that was merged, and open or update the next one")
	c.Flags().StringVar(&p.snapshot, "snapshot", "", "upload the planned npm packages as 0.0.0-`NAME`-COMMIT with the dist-tag NAME; change nothing else")
	c.Flags().BoolVar(&o.Offline, "offline", false, "publish without a cluster; nothing then protects against concurrent jobs")
}

// checkModes returns an error if the flags contradict each other.
func (p *publishJob) checkModes(o publish.Options) error {
	isSnapshot := p.Given("snapshot")
	switch {
	case (o.Upload || isSnapshot) && len(p.command) > 0:
		return cli.Usagef("--upload and --snapshot cannot be combined with a command; to upload one package with a command, set packages.NAME.upload in tesd.yaml")
	case o.Jobs < 1:
		return cli.Usagef("--jobs %d is not positive", o.Jobs)
	case p.Given("jobs") && !o.Upload && !isSnapshot:
		return cli.Usagef("--jobs needs --upload or --snapshot")
	case o.Push && p.pullRequest:
		return cli.Usagef("--push and --pull-request are mutually exclusive")
	case !isSnapshot:
		return nil
	case o.Push, p.pullRequest, o.Preid != "":
		return cli.Usagef("--snapshot cannot be combined with --push, --pull-request or --preid")
	case p.Given("dry-run"):
		return cli.Usagef("--snapshot and --dry-run are mutually exclusive")
	case !upload.ValidDistTag(p.snapshot):
		return cli.Usagef("--snapshot %q cannot be a dist-tag; use letters, digits and hyphens, and neither \"latest\" nor a number", p.snapshot)
	}
	return nil
}

// defaultPushWait is the default of --wait with --push. Without --push, waiting rarely helps, because the other release
// then moves the branch.
const defaultPushWait = 30 * time.Minute

// readDurations completes and checks --wait and --lease.
func (p *publishJob) readDurations(o *publish.Options) (err error) {
	if (o.Push || p.pullRequest) && !p.Given("wait") {
		o.Wait = defaultPushWait
	}
	if o.Wait < 0 {
		return cli.Usagef("--wait %v is negative", o.Wait)
	}
	name := "--lease"
	if text := p.Getenv("TESD_LEASE"); text != "" && !p.Given("lease") {
		name = "TESD_LEASE"
		if o.Lease, err = time.ParseDuration(text); err != nil {
			return cli.Usagef("%s %q is not a duration such as 2m", name, text)
		}
	}
	if millis := o.Lease.Milliseconds(); millis < fsm.MinLease || millis > fsm.MaxLease {
		return cli.Usagef("%s %v is not between 1s and 24h", name, o.Lease)
	}
	return nil
}

// flagDefaults gives the flags that the user has left out their values from the block "publish" of tesd.yaml.
type flagDefaults struct {
	config.Publish
	preid       string // of the current branch
	lacksBranch bool   // the branch would choose the preid, but it is unknown

	remote *cli.Remote
	used   []string // as flags
}

// readFlagDefaults reads the block "publish" for the checkout in the working directory.
func readFlagDefaults(ctx context.Context, r *cli.Remote) (*flagDefaults, error) {
	dir := cmp.Or(r.Dir, ".")
	file, err := config.Find(dir)
	if err != nil {
		return nil, err
	}
	if file.Misnamed != nil { // the checkout refuses a tesd.yml in its root, and no warning should precede that error
		if _, err := checkout.Open(ctx, checkout.Options{Dir: dir, Environ: r.Environ}); err != nil {
			return nil, err
		}
	}
	s := &flagDefaults{Publish: file.Publish, remote: r}
	if len(s.Preid) == 0 || r.Given("preid") {
		return s, nil
	}
	c, err := checkout.Open(ctx, checkout.Options{Dir: dir, Environ: r.Environ})
	if err != nil || c.Repo == nil {
		return s, err
	}
	branch, err := c.Branch(ctx)
	s.preid = file.PreidOf(branch.Name)
	s.lacksBranch = branch.Name == ""
	return s, err
}

// useBool turns a flag on if its setting does, unless the user has given the flag.
func (s *flagDefaults) useBool(name string, flag *bool, setting bool) {
	if setting && !s.remote.Given(name) {
		*flag = true
		s.used = append(s.used, "--"+name)
	}
}

// useString is useBool for a flag with a value.
func (s *flagDefaults) useString(name string, flag *string, setting string) {
	if setting != "" && !s.remote.Given(name) {
		*flag = setting
		s.used = append(s.used, "--"+name, phrase.ShellQuote(setting))
	}
}

// announce says which settings are used.
func (s *flagDefaults) announce() {
	if s.used != nil {
		s.remote.Tell("tesd: %s adds %s\n", config.FileName, cli.Printable(strings.Join(s.used, " ")))
	}
}

// applySettings completes the flags of "tesd publish".
func (p *publishJob) applySettings(ctx context.Context, o *publish.Options) error {
	s, err := readFlagDefaults(ctx, p.Remote)
	if err != nil {
		return err
	}
	o.MakeUp = o.Upload // so far, only the flag can have set it
	o.HasBuild = s.Build != "" || p.Given("build")
	p.choseOffline = s.Offline
	if !p.Given("snapshot") {
		s.useBool("upload", &o.Upload, s.Upload && len(p.command) == 0)
		s.useBool("push", &o.Push, s.Push && !p.pullRequest)
		s.useBool("pull-request", &p.pullRequest, s.PullRequest && !o.Push)
		s.useBool("offline", &o.Offline, s.Offline)
		s.useString("remote", &o.Remote, s.Remote)
		s.useString("preid", &o.Preid, s.preid)
	}
	if s.Build != config.Off {
		s.useString("build", &o.Build, s.Build)
	}
	s.announce()
	return nil
}
