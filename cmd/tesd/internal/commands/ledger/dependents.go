package ledger

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

// Dependents returns the command that lists the users of a package.
func Dependents(a *cli.App) *cobra.Command {
	var behind bool
	c := &cobra.Command{
		Use:   "dependents NAME [flags]",
		Short: "List a package's dependents, and show which are behind",
		Long: `Lists the current versions that require the package NAME, in all registries that
your token can read. "tesd publish" and "tesd record --tags" store what each
version requires. The list includes the products that directly contain NAME.

The ACCEPTS column shows whether the range accepts the package's current
version. It is "-" if no registry contains the package, if several other
registries contain it, or if the requirement is not a version range (a URL, for
example).`,
		Example: `  tesd dependents @harbor/ui
  tesd dependents @harbor/ui --behind -o json`,
	}
	r := a.RemoteCluster(c)
	r.AddStale(c)
	c.ValidArgsFunction = cli.CompleteOne(r.CompleteEntity())
	c.Flags().BoolVar(&behind, "behind", false, "only dependents whose range does not accept the current version")
	return a.Command(c, func(ctx context.Context, args []string) error {
		name := args[0]
		if err := fsm.CheckPackageName(name); err != nil {
			return cli.Usagef("the name %v", err)
		}
		var contested []client.Provider // set if a dependent has no verdict for that reason
		return cli.CallAndPrint(r, func(c *client.Client) (*client.DependentsResponse, error) {
			list := &client.DependentsResponse{Dependents: []client.Dependent{}}
			for d, err := range c.Dependents(ctx, []string{name}, r.Freshness()...) {
				if err != nil {
					return nil, err
				}
				if d.Providers != nil {
					contested = *d.Providers
				}
				if !behind || isBehind(d) {
					list.Dependents = append(list.Dependents, d)
				}
			}
			if contested != nil {
				r.Tell("%s\n", cli.Printable(contestedText(name, contested)))
			}
			return list, nil
		}, func(p *cli.Page, list *client.DependentsResponse) {
			switch {
			case len(list.Dependents) > 0:
				writeDependents(p, list.Dependents)
			case behind && contested != nil:
				p.Line("no dependent of %s is known to be behind", name)
			case behind:
				p.Line("no dependent of %s is behind", name)
			default:
				p.Line("no current version requires %s", name)
			}
		})
	})
}

// contestedText explains why the dependents of a package that several registries provide get no verdict.
func contestedText(name string, providers []client.Provider) string {
	var texts []string
	for _, p := range providers {
		texts = append(texts, fmt.Sprintf("%s (%s)", p.RegistryID, p.Version))
	}
	return fmt.Sprintf("Several registries provide %s: %s. Dependents in other registries cannot be checked.", name, phrase.List(texts))
}

func isBehind(d client.Dependent) bool { return d.Accepts != nil && !*d.Accepts }

// writeDependents writes the versions that require a package. A terminal gets the products that contain it in a table of their own.
func writeDependents(p *cli.Page, list []client.Dependent) {
	var others []client.Dependent
	var products [][]string
	for _, d := range list {
		if p.IsTerminal() && d.Ecosystem == wire.ContentsEcosystem {
			products = append(products, []string{d.RegistryID, d.EntityID, d.Version, d.Name + "@" + d.Range, currentVersion(d)})
		} else {
			others = append(others, d)
		}
	}
	if others != nil {
		writeRequirers(p, others)
	}
	if products != nil {
		p.Gap()
		p.Table([]string{"REGISTRY", "PRODUCT", "VERSION", "CONTAINS", "CURRENT"}, products)
	}
}

// currentVersion returns the version that the package of a dependent has now, or "-".
func currentVersion(d client.Dependent) string {
	if d.Provider == nil {
		return "-"
	}
	return d.Provider.Version
}

func writeRequirers(p *cli.Page, list []client.Dependent) {
	header := []string{"REGISTRY", "ENTITY", "VERSION", "RANGE", "CURRENT", "ACCEPTS"}
	if slices.ContainsFunc(list, func(d client.Dependent) bool { return d.Ecosystem != list[0].Ecosystem }) {
		header = append(header, "ECOSYSTEM")
	}
	var rows [][]string
	for _, d := range list {
		accepts := "-"
		if d.Accepts != nil {
			accepts = cli.YesNo(*d.Accepts)
		}
		row := []string{d.RegistryID, d.EntityID, d.Version, cmp.Or(d.Range, "*"), currentVersion(d), accepts, d.Ecosystem}
		rows = append(rows, row[:len(header)])
	}
	p.Table(header, rows)
}
