package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/job"
	"github.com/tesd/tesd/cmd/tesd/internal/release"
)

// Plan returns the command that shows what a checkout would release.
func Plan(a *App) *cobra.Command {
	var (
		o              release.Options
		write, offline bool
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
"tesd publish" releases those versions as they are.`,
		Example: `  tesd plan
  tesd plan ui=minor core=patch
  tesd plan --preid rc -o json
  tesd plan --write -o markdown > ../pull-request.md`,
	}
	r := a.remote(c)
	r.addMarkdownFormat(c)
	addPlanFlags(c, &o)
	c.Flags().BoolVar(&write, "write", false, "write versions, ranges and changelogs, remove the changesets, and run prepare; do not commit")
	c.Flags().BoolVar(&offline, "offline", false, "do not ask the cluster which versions are allocated")
	return a.Command(c, func(ctx context.Context, args []string) (err error) {
		if o = a.checkoutOptions(o, nil, args); !offline {
			if o.Client, err = r.client(); err != nil {
				return err
			}
		}
		var plan *release.Plan
		if write {
			a.Graceful()
			plan, err = release.Write(ctx, o, func(dir, script string, env []string) error {
				cmd := a.prepareCommand(dir, script)
				cmd.Env = slices.Concat(cmd.Env, env)
				if err := job.Run(ctx, cmd, job.Options{Handling: a.passesSignals.Store}); err != nil {
					return fmt.Errorf("the files are written, but prepare of tesd.yaml failed: %w", err)
				}
				return nil
			})
		} else {
			plan, err = release.Preview(ctx, o)
		}
		if err != nil {
			return checkoutError(err)
		}
		return r.printPlan(plan)
	})
}

func (r *remote) printPlan(plan *release.Plan) error {
	return r.Print(r.format, plan, func(p *Page) {
		if r.format == formatMarkdown || len(plan.Releases) == 0 {
			p.out.WriteString(printable(plan.Markdown(), '\n', '\t'))
			return
		}
		var rows [][]string
		for _, release := range plan.Releases {
			why := release.Why
			if len(release.Notes) > 0 {
				first, _, _ := strings.Cut(release.Notes[0], "\n")
				why += ": " + strings.ReplaceAll(first, "**", "")
			}
			if len(release.Notes) > 1 {
				why += fmt.Sprintf(" (+%d)", len(release.Notes)-1)
			}
			rows = append(rows, []string{release.EntityID, release.OldVersion, "→", release.NewVersion, why})
		}
		p.Table([]string{"PACKAGE", "OLD", "", "NEW", "WHY"}, rows)
	})
}
