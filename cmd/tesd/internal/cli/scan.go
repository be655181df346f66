package cli

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/cmd/tesd/internal/scan"
)

// Scan returns the command that makes a registry file for a checkout.
func Scan(a *App) *cobra.Command {
	var update string
	c := &cobra.Command{
		Use:   "scan [DIR] [flags]",
		Short: "Make a registry file for a checkout",
		Long: `Prints a registry file with all packages below DIR, by default the current directory: workspaces
of npm, pnpm, Yarn, Cargo and uv, Go modules, and single packages. It asks no cluster.

The id of a package is its name. "files" has the places of its version, also in the ranges of
other manifests. A range changes only when a new version leaves it. "dependsOn" has the packages
whose new versions can leave the range that this one accepts: from "minor" means that a patch does
not. Development dependencies do not count.

Go modules get their versions from the tags of git, and follow each new version of a module that
they require. Standard error says what is left out, and why.

With --update, the result goes to FILE, which keeps what you wrote there: entities, fields, comments,
and "files" that are no manifests or have a description. It deletes nothing from "dependsOn". Where a
manifest has a range for the same package, this range decides "from".`,
		Example: `  tesd scan > registry.json
  tesd scan | tesd apply -
  tesd scan --update registry.json`,
	}
	c.Flags().StringVar(&update, "update", "", "refresh this registry `file`")
	return a.Command(c, func(_ context.Context, args []string) error {
		dir := "."
		if len(args) > 0 {
			dir = args[0]
		}
		found, err := scan.Scan(dir)
		for _, note := range found.Notes {
			a.tell("%s\n", printable(note))
		}
		if err != nil {
			return err
		}
		if update != "" {
			return a.updateRegistry(update, found.Entities)
		}
		return a.write(registryfile.Format(found.Entities))
	})
}
