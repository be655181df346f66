package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/release/publish"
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
