// Package diff implements the command diff. It compares two points in the history, the contents of
// two versions of a product, or a file with the registry.
package diff

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
)

const diffHelp = `With two points, lists the versions that differ and exits with code 0. With -o
markdown, it adds the notes of each version in between, or its reason if it has
no notes.

If the points are two versions of a product and both have contents, the command
compares their contents, including nested products. If they are two versions of
the same entity, it warns when the new version may be missing a hotfix. Without
contents, "changes" in -o json compares the versions that were current at the
two points, which a hotfix was not. "own" compares the two that you named.
--filter keeps the entities that match under their current or a former id.

With a registry FILE ("-" is standard input), lists the entities and fields that
differ from the cluster. As with diff(1), the exit code is 1 for a difference
and 2 for a general error. In -o json, null means absent or empty. Versions
count as differences, although "tesd apply" does not change them. To preview
that command, run "tesd apply FILE --dry-run". A group, a scheme or labels that
the file leaves out are not compared, and standard error says so.

` + lookup.PointHelp

const diffExamples = `  tesd diff global:platform@4.2.0 global:platform@4.3.0 -o markdown
  tesd diff auth@1.2.0 auth@1.4.0 --filter auth -o markdown
  tesd diff registry.json
  tesd export --registry staging | tesd diff -`

// Diff returns the command that compares two points, or a file with the registry.
func Diff(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "diff <FILE | POINT> [POINT] [flags]",
		Short:   "Compare two points in time, or a file with the registry",
		Long:    diffHelp,
		Example: diffExamples,
	}
	r := a.Remote(c)
	r.AllowFormat(c, cli.FormatMarkdown)
	r.AddStale(c)
	var filter string
	c.Flags().StringVar(&filter, "filter", "", "with two points, only the entities that match this `glob` (* and ?)")
	return a.Command(c, func(ctx context.Context, args []string) error {
		switch {
		case len(args) == 2:
			if err := printPointDiff(ctx, r, args, filter); err != nil {
				return trouble(err)
			}
			return nil
		case r.Format == cli.FormatMarkdown:
			return cli.Usagef("-o markdown needs two points")
		case filter != "":
			return cli.Usagef("--filter needs two points")
		default:
			return printFileDiff(ctx, r, args[0])
		}
	})
}

// trouble returns an error that kept the command from comparing. As in diff(1), its exit code is 2
// instead of 1, which means that there is a difference.
func trouble(err error) error { return cli.WithFailureCode(err, cli.ExitUsage) }
