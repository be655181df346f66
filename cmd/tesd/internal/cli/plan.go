package cli

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli/job"
	"github.com/tesd/tesd/internal/release/checkout"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/release/publish"
	"github.com/tesd/tesd/internal/text/phrase"
)

// Plan returns the command that shows what a checkout would release.
func Plan(a *App) *cobra.Command {
	var (
		o              publish.Options
		write, offline bool
		explain, check bool
		since          string
	)
	c := &cobra.Command{
		Use:   "plan [PACKAGE=SCOPE...] [flags]",
		Short: "Show what this checkout would release, and why",
		Long: `Shows what "tesd publish" would release from the npm, Cargo, Python and Go packages of this
checkout. It reserves nothing. The first of these that applies decides what moves:

  1. arguments: PACKAGE=major, minor, patch or an exact version; a single package needs no name
  2. the changesets in the folder .changeset
  3. the conventional commits since each package's last release

A dependent gets a patch when a new version leaves its range.

With --write, it updates manifests and changelogs for a pull request. After the merge,
"tesd publish" releases those versions as they are.

With --check, it exits with 1 if a package has changed since the merge base with --since,
but has no changeset or conventional commit. An empty changeset covers all packages.`,
		Example: `  tesd plan
  tesd plan ui=minor core=patch
  tesd plan --explain
  tesd plan --check --since origin/main
  tesd plan --preid rc -o json
  tesd plan --write -o markdown > ../pull-request.md`,
	}
	r := a.remote(c)
	r.addMarkdownFormat(c)
	addPlanFlags(c, &o)
	c.Flags().BoolVar(&write, "write", false, "write versions, ranges and changelogs, remove the changesets, and run prepare; do not commit")
	c.Flags().BoolVar(&offline, "offline", false, "do not ask the cluster which versions are allocated")
	c.Flags().StringVar(&o.Remote, "remote", "", "first fetch the tags and the marks of releases from the remote with this `name`, as publish --push does")
	c.Flags().BoolVar(&explain, "explain", false, "also list each commit or changeset, with its scope or the reason why it does not count")
	c.Flags().BoolVar(&check, "check", false, "instead of planning, check that the changes since --since are described; needs no cluster")
	c.Flags().StringVar(&since, "since", "", "the `ref` that a pull request targets, such as origin/main")
	return a.Command(c, func(ctx context.Context, args []string) (err error) {
		switch {
		case check != (since != ""):
			return Usagef("--check and --since go together, as in --check --since origin/main")
		case check && (write || explain || len(args) > 0):
			return Usagef("--check takes no arguments, and cannot be combined with --write or --explain")
		case check:
			return r.checkCoverage(ctx, a.checkoutOptions(o, nil, nil).Options, since)
		}
		settings, err := r.readFlagDefaults(ctx)
		if err != nil {
			return err
		}
		settings.useBool("offline", &offline, settings.Offline)
		settings.useString("preid", &o.Preid, settings.preid)
		if settings.lacksBranch {
			r.tell("tesd: HEAD is detached from any branch, so publish.preid does not apply, and \"tesd publish\" refuses final versions\n")
		}
		if o = a.checkoutOptions(o, nil, args); !offline {
			if o.Client, err = r.client(); err != nil {
				return err
			}
			if err := r.checkRegistry(ctx, o.Options); err != nil {
				o.Logf("%v", err)
			}
		}
		var planned *plan.Plan
		if write {
			a.Graceful()
			planned, err = publish.Write(ctx, o, func(dir, script string, env []string) error {
				return a.prepareUnreserved(ctx, dir, script, env)
			})
		} else {
			planned, err = publish.Preview(ctx, o)
		}
		if err != nil {
			return checkoutError(err)
		}
		if explain {
			return r.printExplainedPlan(planned)
		}
		return r.printPlan(planned)
	})
}

func (r *remote) printPlan(p *plan.Plan) error {
	return r.Print(r.format, p, func(page *Page) { r.writePlan(page, p) })
}

func (r *remote) writePlan(page *Page, p *plan.Plan) {
	if r.format == formatMarkdown || len(p.Releases) == 0 {
		page.out.WriteString(printable(p.Markdown(), '\n', '\t'))
		return
	}
	var rows [][]string
	for _, release := range p.Releases {
		why := release.Why
		if len(release.Notes) > 0 {
			why += ": " + plainNote(release.Notes[0])
		}
		if len(release.Notes) > 1 {
			why += fmt.Sprintf(" (+%d)", len(release.Notes)-1)
		}
		rows = append(rows, []string{release.EntityID, release.ShownOld(), "→", release.NewVersion, why})
	}
	page.Table([]string{"PACKAGE", "OLD", "", "NEW", "WHY"}, rows)
}

// printExplainedPlan prints a plan, followed by what each change means for it.
func (r *remote) printExplainedPlan(p *plan.Plan) error {
	result := struct {
		*plan.Plan
		Changes []plan.Explanation `json:"changes"`
	}{p, p.Explain()}
	return r.Print(r.format, result, func(page *Page) {
		r.writePlan(page, p)
		r.writeExplanations(page, result.Changes)
	})
}

// writeExplanations writes a row for each change. The commits of packages that are never released get one line in all,
// because they pile up forever.
func (r *remote) writeExplanations(page *Page, changes []plan.Explanation) {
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
		rows = append(rows, []string{name, cmp.Or(phrase.List(x.Packages), "-"), cmp.Or(x.Scope, "none: "+x.Reason), x.Title})
	}
	if rows != nil {
		page.out.WriteString("\n")
		r.writeExplanationTable(page, rows)
	}
	if omitted > 0 {
		slices.Sort(excluded)
		fmt.Fprintf(page.out, "\nNot listed: %s to %s, which the settings leave out.\n", count(omitted, "commit", "commits"), printable(phrase.List(slices.Compact(excluded))))
	}
}

func (r *remote) writeExplanationTable(page *Page, rows [][]string) {
	if r.format != formatMarkdown {
		page.Table([]string{"CHANGE", "PACKAGES", "SCOPE", "TITLE"}, rows)
		return
	}
	page.out.WriteString("| Change | Packages | Scope | Title |\n| --- | --- | --- | --- |\n")
	for _, row := range rows {
		for _, cell := range row {
			page.out.WriteString("| " + strings.ReplaceAll(changelog.EscapeLine(printable(cell)), "|", `\|`) + " ")
		}
		page.out.WriteString("|\n")
	}
}

// checkCoverage prints which packages have changed since a ref, and fails unless each change is described.
func (r *remote) checkCoverage(ctx context.Context, o checkout.Options, since string) error {
	coverage, err := checkout.CheckCoverage(ctx, o, since)
	if err != nil {
		return checkoutError(err)
	}
	source, advice := "conventional commit", `Give a commit a title such as "fix: ...", or "chore: ..." if it needs no release.`
	if coverage.ByChangesets {
		source, advice = "changeset", `Run "changeset add", or "changeset add --empty" if no release is needed.`
	}
	err = r.Print(r.format, coverage, func(page *Page) {
		if len(coverage.Changed) == 0 {
			fmt.Fprintf(page.out, "No package has changed since %s.\n", printable(since))
		} else if len(coverage.Undescribed) == 0 {
			fmt.Fprintf(page.out, "Each package that has changed since %s has a %s.\n", printable(since), source)
		}
	})
	if err != nil || len(coverage.Undescribed) == 0 {
		return err
	}
	return fmt.Errorf("these packages have changed since %s without a %s: %s\n%s", since, source, strings.Join(coverage.Undescribed, ", "), advice)
}

// prepareUnreserved runs "prepare" for versions that have no reservation.
func (a *App) prepareUnreserved(ctx context.Context, dir, script string, env []string) error {
	cmd := a.prepareCommand(dir, script)
	cmd.Env = slices.Concat(cmd.Env, env)
	if err := job.Run(ctx, cmd, job.Options{Handling: a.passesSignals.Store}); err != nil {
		return fmt.Errorf("prepare of tesd.yaml failed: %w", err)
	}
	return nil
}
