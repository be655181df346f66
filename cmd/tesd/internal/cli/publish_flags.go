package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/release/publish/offline"
	"github.com/tesd/tesd/internal/release/publish/upload"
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
	isSnapshot := p.given("snapshot")
	switch {
	case (o.Upload || isSnapshot) && len(p.command) > 0:
		return Usagef("--upload and --snapshot cannot be combined with a command; to upload one package with a command, set packages.NAME.upload in tesd.yaml")
	case o.Jobs < 1:
		return Usagef("--jobs %d is not positive", o.Jobs)
	case p.given("jobs") && !o.Upload && !isSnapshot:
		return Usagef("--jobs needs --upload or --snapshot")
	case o.Push && p.pullRequest:
		return Usagef("--push and --pull-request are mutually exclusive")
	case !isSnapshot:
		return nil
	case o.Push, p.pullRequest, o.Preid != "":
		return Usagef("--snapshot cannot be combined with --push, --pull-request or --preid")
	case p.given("dry-run"):
		return Usagef("--snapshot and --dry-run are mutually exclusive")
	case !upload.ValidDistTag(p.snapshot):
		return Usagef("--snapshot %q cannot be a dist-tag; use letters, digits and hyphens, and neither \"latest\" nor a number", p.snapshot)
	}
	return nil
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
		p.connection = func() (connection, error) { return connection{endpoints: []string{url}}, nil }
		p.isOffline = true
		if !p.choseOffline {
			p.tell("tesd: without a cluster, nothing protects this release against concurrent jobs\n")
		}
	} else if err := p.checkRegistry(ctx, o.Options); err != nil {
		return nil, err
	}
	if p.cluster, err = p.client(); err != nil {
		return nil, err
	}
	if o.Client = p.cluster; p.pullRequest {
		p.Graceful()
		return publish.PublishByPullRequest(ctx, o, p)
	}
	return publish.Publish(ctx, o, p)
}

// outputsVariable names a file to which "tesd publish" appends its results, in the format of GitHub's step outputs.
const outputsVariable = "TESD_OUTPUTS"

func (p *publishJob) writeOutputs(result *publish.Result) error {
	name := p.Getenv(outputsVariable)
	if name == "" {
		return nil
	}
	list := result.Versions()
	releases, err := json.Marshal(list)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	if err == nil {
		_, err = fmt.Fprintf(f, "released=%t\nreleases=%s\nversion=%s\npull-request=%s\n", len(list) > 0, releases, outputVersion(result), printable(result.PullRequest))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Errorf("the release is done, but %s cannot be written: %w", outputsVariable, err)
	}
	return nil
}

// outputVersion returns the version that all packages of the run's own release have, or else all that it has completed.
func outputVersion(result *publish.Result) string {
	if len(result.Releases) > 0 || len(result.Completed) == 0 {
		return result.CommonVersion()
	}
	first := result.Completed[0].Version
	if slices.ContainsFunc(result.Completed, func(v publish.Version) bool { return v.Version != first }) {
		return ""
	}
	return first
}
