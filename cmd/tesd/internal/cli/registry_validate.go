package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

// Validate returns the command that checks a registry file.
func Validate(a *App) *cobra.Command {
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
	addFormat(c, &format)
	return a.Command(c, func(_ context.Context, args []string) error {
		var report registryfile.Report
		entities, err := readFile(a, args[0], "registry", func(text []byte) (entities []fsm.Entity, err error) {
			entities, report = registryfile.Read(text)
			return entities, checkSize(client.MigrateRequest{Entities: wire.Entities(entities)})
		})
		if err != nil {
			return err
		}
		err = a.Print(format, report, func(p *Page) {
			p.findings(report.Validation())
			if entities == nil && report.Errors[0].Code == registryfile.Malformed {
				p.Line("%s in the file's structure. The entities cannot be checked until the structure is correct.", Count(len(report.Errors), "error", "errors"))
				return
			}
			verdict := map[bool]string{true: "valid", false: "invalid"}[report.Valid]
			p.Line("%s: %s, %s, %s, %d info", verdict, Count(len(entities), "entity", "entities"),
				Count(len(report.Errors), "error", "errors"), Count(len(report.Warnings), "warning", "warnings"), len(report.Info))
		})
		if err == nil && !report.Valid {
			err = fmt.Errorf("%s: the registry is invalid: %s", args[0], Count(len(report.Errors), "error", "errors"))
		}
		return err
	})
}

// findings writes a table of findings and a gap, or nothing if there are none.
func (p *Page) findings(v client.Validation) {
	if rows := findingRows(v); len(rows) > 0 {
		whole := Page{out: p.out, colour: p.colour} // a message that is cut off does not help
		whole.Table([]string{"SEVERITY", "CODE", "ENTITY", "MESSAGE"}, rows)
		p.Gap()
	}
}

// findingRows returns a row for each finding, errors first.
func findingRows(v client.Validation) [][]string {
	var rows [][]string
	add := func(severity string, findings []client.Finding) {
		for _, f := range findings {
			rows = append(rows, []string{severity, f.Code, cmp.Or(f.EntityID, "-"), f.Message})
		}
	}
	add("error", v.Errors)
	add("warning", v.Warnings)
	add("info", v.Info)
	return rows
}
