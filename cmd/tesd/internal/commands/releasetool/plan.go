package releasetool

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/job"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Plan returns the command that shows what a checkout would release.
func Plan(a *cli.App) *cobra.Command {
	var (
		o              publish.Options
		write, offline bool
		explain, check bool
		since          string
	)
	c := &cobra.Command{
		Use:   "plan [PACKAGE=SCOPE...] [flags]",
		Short: "Show what this checkout would release, and why",
		Long: `Shows what "tesd publish" would release from the npm, Cargo, Python and Go
packages of this checkout. It reserves nothing. The first of these that applies
decides what moves:

  1. arguments: PACKAGE=major, minor, patch or an exact version;
     a single package needs no name
  2. the changesets, if there is a folder .changeset
  3. the conventional commits since each package's last release

A dependent gets a patch when a new version leaves its range.

With --write, it updates manifests and changelogs for a pull request. After the
merge, "tesd publish" releases those versions as they are.

With --check, it exits with 1 if a package has changed since the merge base with
--since, but has no changeset or conventional commit. An empty changeset covers
all packages.`,
		Example: `  tesd plan
  tesd plan ui=minor core=patch
  tesd plan --explain
  tesd plan --check --since origin/main
  tesd plan --preid rc -o json
  tesd plan --write -o markdown > ../pull-request.md`,
	}
	r := a.Remote(c)
	r.AllowFormat(c, cli.FormatMarkdown)
	addPlanFlags(c, &o)
	c.Flags().BoolVar(&write, "write", false, "write versions, ranges, changelogs and .tesd-proposal.json, remove the changesets, and run prepare; do not commit")
	c.Flags().BoolVar(&offline, "offline", false, "do not ask the cluster which versions are allocated")
	c.Flags().StringVar(&o.Remote, "remote", "", "first fetch the tags and the marks of releases from the remote with this `name`, as publish --push does")
	c.Flags().BoolVar(&explain, "explain", false, "also list each commit or changeset, with its scope or the reason why it does not count")
	c.Flags().BoolVar(&check, "check", false, "instead of planning, check that the changes since --since are described; needs no cluster")
	c.Flags().StringVar(&since, "since", "", "the `ref` that a pull request targets, such as origin/main")
	return a.Command(c, func(ctx context.Context, args []string) error {
		o = checkoutOptions(a, o, args)
		switch {
		case check != (since != ""):
			return cli.Usagef("--check and --since go together, as in --check --since origin/main")
		case check && (write || explain || len(args) > 0):
			return cli.Usagef("--check takes no arguments, and cannot be combined with --write or --explain")
		case check:
			return checkCoverage(ctx, r, o.Options, since)
		}
		if err := completePlanOptions(ctx, r, &o, offline); err != nil {
			return err
		}
		planned, err := makePlan(ctx, a, o, write)
		if err != nil {
			return checkoutError(err)
		}
		if explain {
			return printExplainedPlan(r, planned)
		}
		return printPlan(r, planned)
	})
}

// completePlanOptions applies the settings that would change the versions of "tesd publish", so that both commands agree.
// Unless the plan is offline, it also adds the client.
func completePlanOptions(ctx context.Context, r *cli.Remote, o *publish.Options, offline bool) error {
	defaults, err := readFlagDefaults(ctx, r)
	if err != nil {
		return err
	}
	useSetting(r, "offline", &offline, defaults.Offline)
	useSetting(r, "preid", &o.Preid, defaults.preid)
	o.Indexes = listIn(r, "TESD_INDEX")
	useSetting(r, "unchecked-dependency", &o.UncheckedDependencies, listIn(r, "TESD_UNCHECKED_DEPENDENCY"))
	if defaults.lacksBranch {
		r.Tell("tesd: warning: HEAD is detached from any branch, so publish.preid does not apply, and \"tesd publish\" refuses final versions\n")
	}
	if offline {
		return nil
	}
	return connectForPlan(ctx, r, o)
}

// makePlan plans the release. With write, it also writes the release into the work tree, and runs "prepare".
func makePlan(ctx context.Context, a *cli.App, o publish.Options, write bool) (*plan.Plan, error) {
	if !write {
		return publish.Preview(ctx, o)
	}
	a.Graceful()
	return publish.Write(ctx, o, func(dir, script string, env []string) error {
		cmd := scriptCommand(a, dir, script)
		cmd.Env = append(publish.WithoutForgeToken(a.Environ), env...)
		if err := job.Run(ctx, cmd, job.Options{Handling: a.PassSignals}); err != nil {
			return fmt.Errorf("prepare of tesd.yaml failed: %w", err)
		}
		return nil
	})
}

func printPlan(r *cli.Remote, p *plan.Plan) error {
	return r.Print(r.Format, p, func(page *cli.Page) { writePlan(r, page, p) })
}

func writePlan(r *cli.Remote, page *cli.Page, p *plan.Plan) {
	if r.Format == cli.FormatMarkdown || len(p.Releases) == 0 {
		fmt.Fprint(page, cli.Printable(p.Markdown(), '\n', '\t'))
		return
	}
	var rows [][]string
	for _, release := range p.Releases {
		why := release.Why
		if len(release.Notes) > 0 {
			why += ": " + render.PlainNote(release.Notes[0])
		}
		if len(release.Notes) > 1 {
			why += fmt.Sprintf(" (+%d)", len(release.Notes)-1)
		}
		rows = append(rows, []string{release.EntityID, release.ShownOld(), "→", release.NewVersion, why})
	}
	page.Table([]string{"PACKAGE", "OLD", "", "NEW", "WHY"}, rows)
}

// printExplainedPlan prints a plan, followed by what each change means for it.
func printExplainedPlan(r *cli.Remote, p *plan.Plan) error {
	result := struct {
		*plan.Plan
		Changes []plan.Explanation `json:"changes"`
	}{p, p.Explain()}
	return r.Print(r.Format, result, func(page *cli.Page) {
		writePlan(r, page, p)
		writeExplanations(r, page, result.Changes)
	})
}

// writeExplanations writes a row for each change. The commits of packages that are never released get one line in all,
// because they pile up forever.
func writeExplanations(r *cli.Remote, page *cli.Page, changes []plan.Explanation) {
	var (
		rows     [][]string
		excluded []string
		omitted  int
	)
	for _, x := range changes {
		if x.IsAboutExcluded() {
			excluded = append(excluded, x.Packages...)
			omitted++
			continue
		}
		name := fmt.Sprintf("%.7s", x.Commit)
		if x.Changeset != "" {
			name = path.Base(x.Changeset)
		}
		if x.Remark != "" {
			x.Scope += ": " + x.Remark
		}
		rows = append(rows, []string{name, cmp.Or(phrase.List(x.Packages), "-"), cmp.Or(x.Scope, "none: "+x.Reason), x.Title})
	}
	if rows != nil {
		fmt.Fprint(page, "\n")
		writeExplanationTable(r, page, rows)
	}
	if omitted > 0 {
		slices.Sort(excluded)
		fmt.Fprintf(page, "\nNot listed: %s to %s, which the settings leave out.\n", cli.Count(omitted, "commit", "commits"), cli.Printable(phrase.List(slices.Compact(excluded))))
	}
}

func writeExplanationTable(r *cli.Remote, page *cli.Page, rows [][]string) {
	if r.Format != cli.FormatMarkdown {
		page.Table([]string{"CHANGE", "PACKAGES", "SCOPE", "TITLE"}, rows)
		return
	}
	fmt.Fprint(page, "| Change | Packages | Scope | Title |\n| --- | --- | --- | --- |\n")
	for _, row := range rows {
		for _, cell := range row {
			fmt.Fprint(page, "| "+strings.ReplaceAll(changelog.EscapeLine(cli.Printable(cell)), "|", `\|`)+" ")
		}
		fmt.Fprint(page, "|\n")
	}
}

// checkCoverage prints which packages have changed since a ref, and fails unless each change is described.
func checkCoverage(ctx context.Context, r *cli.Remote, o checkout.Options, since string) error {
	coverage, err := checkout.CheckCoverage(ctx, o, since)
	if err != nil {
		return checkoutError(err)
	}
	source := "conventional commit"
	advice := `Give a commit a title such as "fix: ...", or "chore: ..." if it needs no release.`
	if coverage.ByChangesets {
		source = "changeset"
		advice = `Run "tesd changeset", or "tesd changeset --empty" if no release is needed.`
	}
	err = r.Print(r.Format, coverage, func(page *cli.Page) {
		if len(coverage.Changed) == 0 {
			fmt.Fprintf(page, "No package has changed since %s.\n", cli.Printable(since))
		} else if len(coverage.Undescribed) == 0 {
			fmt.Fprintf(page, "Each package that has changed since %s has a %s.\n", cli.Printable(since), source)
		}
	})
	if err != nil || len(coverage.Undescribed) == 0 {
		return err
	}
	return fmt.Errorf("these packages have changed since %s without a %s: %s\n%s", since, source, strings.Join(coverage.Undescribed, ", "), advice)
}
