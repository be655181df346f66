package releasetool

import (
	"bytes"
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/stamp"
)

// Scan returns the command that creates a registry file for a checkout.
func Scan(a *cli.App) *cobra.Command {
	var (
		update  string
		exclude []string
	)
	c := &cobra.Command{
		Use:   "scan [DIR] [flags]",
		Short: "Create a registry file for a checkout",
		Long: `Prints a registry file with the packages below DIR, by default the current
directory: npm, pnpm, Yarn, Bun, Cargo, Python and Go. It needs no cluster.
Standard error says what is left out, and why.

The id of a package is its name, and "files" says where its version is. Packages
that share a version have a "group". "dependsOn" lists the packages whose new
versions can leave a range: from "minor" means that a patch does not.
Development dependencies do not count. Go modules get their versions from git
tags, and follow each new version of a local module that they require. The
setting "dependents" of tesd.yaml applies only to plan and publish. To keep
"tesd bump" from moving dependents, remove "dependsOn" from the result.

With --update, the result is merged into FILE. That keeps ids, schemes,
comments, other entities and fields. A pattern in "files" can be removed if it
points into a manifest or looks like a result of a scan, unless it has a
description. Nothing is deleted from "dependsOn", but the range in a manifest
decides "from".`,
		Example: `  tesd scan > registry.json
  tesd scan | tesd apply -
  tesd scan --update registry.json`,
	}
	c.Flags().StringVar(&update, "update", "", "refresh this registry `file`")
	c.Flags().StringArrayVar(&exclude, "exclude", nil, "skip the directories that match this `pattern`; can be repeated")
	return a.Command(c, func(ctx context.Context, args []string) error {
		dir := "."
		if len(args) > 0 {
			dir = args[0]
		}
		cfg, err := config.Load(dir)
		if err != nil {
			return err
		}
		a.WarnMisnamed(cfg.Misnamed)
		cfg.Exclude = append(cfg.Exclude, exclude...)
		checkout := stamp.Checkout{Dir: dir, Config: cfg, Env: a.Environ}
		if update != "" {
			return updateRegistry(ctx, a, checkout, update)
		}
		found, notes, err := stamp.Scan(ctx, checkout, nil)
		if tellScanNotes(a, notes); err != nil {
			return err
		}
		return a.Write(registryfile.Format(found))
	})
}

func tellScanNotes(a *cli.App, notes []string) {
	for _, note := range notes {
		a.Tell("%s\n", cli.Printable(note))
	}
}

func updateRegistry(ctx context.Context, a *cli.App, checkout stamp.Checkout, path string) error {
	text, err := a.ReadInput(path, "registry")
	if err != nil {
		return err
	}
	updated, notes, err := stamp.Update(ctx, checkout, path, text)
	tellScanNotes(a, notes)
	switch {
	case err != nil:
		return err
	case path == "-":
		return a.Write(updated)
	case bytes.Equal(updated, text):
		return nil
	}
	info, err := os.Stat(path)
	if err == nil {
		err = cli.ReplaceFile(path, updated, info.Mode().Perm())
	}
	if err != nil {
		return fmt.Errorf("writing the registry: %w", err)
	}
	return nil
}
