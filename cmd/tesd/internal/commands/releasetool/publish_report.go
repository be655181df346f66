package releasetool

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/reservation"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/text/phrase"
)

// report prints the result of a successful run. Standard output gets the plan, unless something else takes its place.
func (p *publisher) report(result *publish.Result) error {
	released := len(result.Releases) > 0
	advice := pushAdvice(result, p.options.Remote)
	if released {
		p.Tell("tesd: released %s.%s\n", cli.Count(len(result.Releases), "package", "packages"), advice)
	} else if advice != "" {
		p.Tell("tesd: created the tags of an earlier release.%s\n", advice)
	}
	wantsPlan := p.Given("output")
	if !released && !wantsPlan {
		return p.reportNoRelease(result)
	}
	if result.PullRequest != "" {
		p.Tell("tesd: the open release pull request is %s\n", cli.Printable(result.PullRequest))
	}
	if p.hasCommand() && !wantsPlan {
		return nil // standard output belongs to the command
	}
	return printPlan(p.Remote, result.Plan)
}

// askForApproval lists the staged versions. A package cannot be installed before its dependencies, and approving an older
// version later may move "latest" back. The lists follow from the plan, so after a rerun, some may no longer be staged.
func (p *publisher) askForApproval(result *publish.Result) {
	if len(result.StagedEarlier) > 0 {
		p.Tell("tesd: these versions of an earlier release may still await approval: %s. Approve them first, each after its dependencies.\n",
			cli.Printable(strings.Join(result.StagedEarlier, ", ")))
	}
	if len(result.Staged) == 0 {
		return
	}
	p.Tell("tesd: the staged versions await approval, and nobody can install them until then.\n" +
		"Run \"npm stage approve ID\" for those that \"npm stage list\" shows, older releases first, and then in this order:\n")
	for _, spec := range result.Staged {
		p.Tell("  %s\n", cli.Printable(spec))
	}
}

// reportNoRelease prints the result of a run that has released no new version.
func (p *publisher) reportNoRelease(result *publish.Result) error {
	switch {
	case result.HasUploadedLate, result.HasLeftOutAll: // "Nothing to release" would be untrue
		return nil
	case result.PullRequest != "":
		return p.Write([]byte(cli.Printable(result.PullRequest) + "\n"))
	}
	return printPlan(p.Remote, result.Plan)
}

// pushAdvice returns a sentence that says how to push what a run has created, or "". It names the tags, because
// --follow-tags would skip them once "git pull --rebase" has replaced the release commit. Without --atomic, the tags
// would arrive even if the branch is rejected.
func pushAdvice(r *publish.Result, remote string) string {
	if !r.Unpushed {
		return ""
	}
	b := r.Branch
	push := []string{"git", "push", "--follow-tags", "--atomic", cmp.Or(remote, b.Upstream, git.DefaultRemote)}
	var tags []string
	for _, name := range r.Tags {
		tags = append(tags, "refs/tags/"+name) // a branch may have the same name
	}
	switch {
	case b.Detached:
		refspec := "HEAD:refs/heads/" + cmp.Or(b.Name, "BRANCH")
		return " HEAD is detached, so run: " + phrase.ShellCommand(slices.Concat(push, []string{refspec}, tags)...)
	case b.Upstream != "" && b.Fetched == "": // it may track a branch of another name, so git's settings must decide
		return " Now run: " + phrase.ShellCommand(push...)
	}
	return " Now run: " + phrase.ShellCommand(slices.Concat(push, []string{"HEAD"}, tags)...)
}

func (p *publisher) writeOutputs(result *publish.Result) error {
	name := p.Getenv(reservation.OutputsVariable)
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
		_, err = fmt.Fprintf(f, "released=%t\nreleases=%s\nversion=%s\npull-request=%s\n", len(list) > 0, releases, outputVersion(result), cli.Printable(result.PullRequest))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fmt.Errorf("the release is done, but %s cannot be written: %w", reservation.OutputsVariable, err)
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
