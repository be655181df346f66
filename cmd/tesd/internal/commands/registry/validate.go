package registry

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// Validate returns the command that checks a registry file.
func Validate(a *cli.App) *cobra.Command {
	var format string
	c := &cobra.Command{
		Use:   "validate FILE [flags]",
		Short: "Check a registry file without a cluster",
		Long: `Runs the same checks on FILE as an import. Exits with code 1 on errors, but not
on warnings.

` + fileHelp,
		Example: `  tesd validate registry.json
  tesd export | tesd validate - -o json`,
	}
	cli.AddFormat(c, &format)
	return a.Command(c, func(_ context.Context, args []string) error {
		var report registryfile.Report
		entities, err := cli.ReadFile(a, args[0], "registry", func(text []byte) (entities []fsm.Entity, err error) {
			entities, report = registryfile.Read(text)
			return entities, checkSize(client.MigrateRequest{Entities: wire.Entities(entities)})
		})
		if err != nil {
			return err
		}
		err = a.Print(format, report, func(p *cli.Page) {
			render.Findings(p, report.Validation())
			if entities == nil && report.Errors[0].Code == registryfile.Malformed {
				p.Line("%s in the file's structure. The entities cannot be checked until the structure is correct.", cli.Count(len(report.Errors), "error", "errors"))
				return
			}
			verdict := map[bool]string{true: "valid", false: "invalid"}[report.Valid]
			p.Line("%s: %s, %s, %s, %d info", verdict, cli.Count(len(entities), "entity", "entities"),
				cli.Count(len(report.Errors), "error", "errors"), cli.Count(len(report.Warnings), "warning", "warnings"), len(report.Info))
		})
		if err == nil && !report.Valid {
			err = fmt.Errorf("%s: the registry is invalid: %s", args[0], cli.Count(len(report.Errors), "error", "errors"))
		}
		return err
	})
}
