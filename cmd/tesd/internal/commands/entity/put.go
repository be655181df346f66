package entity

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/version/schemechange"
)

// Put returns the command that creates or replaces an entity.
func Put(a *cli.App) *cobra.Command {
	var create bool
	c := &cobra.Command{
		Use:   "put FILE [flags]",
		Short: "Create or replace an entity",
		Long: `Creates or replaces the entity in FILE, a JSON or YAML object. Use "-" to read
standard input. The registry is created if it does not exist.

A new entity needs an id and a currentVersion. An existing entity keeps its
version; if FILE specifies a different one, the command fails with exit code 4.
The scheme, group, labels and former id are preserved if FILE omits them. All
other omitted fields are reset to their defaults.`,
		Example: `  tesd put berth-planner.json
  tesd put berth-planner.json --create
  tesd get component:booking-rules -o json |
    jq '.entity | .displayInUi = true' | tesd put -`,
	}
	r := a.RemoteWrite(c)
	c.Flags().BoolVar(&create, "create", false, "fail if the entity already exists")
	return a.Command(c, func(ctx context.Context, args []string) error {
		var report registryfile.Report
		entity, err := cli.ReadFile(a, args[0], "entity", func(text []byte) (entity client.Entity, err error) {
			entity, report = registryfile.ReadEntity(text)
			return entity, WithSwitchAdvice(report.Err(), entity)
		})
		if err != nil {
			return err
		}
		var merges bool
		return cli.WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.EntityWriteResponse, error) {
			WarnOfUnknownFormer(ctx, r, c, entity)
			merges = CheckMerge(ctx, r, c, entity)
			if create {
				return c.Put(ctx, entity, key, client.CreateOnly())
			}
			resp, err := c.Put(ctx, entity, key)
			if err == nil && resp.Entity != nil {
				WarnIfBelowFormer(ctx, r, c, *resp.Entity)
			}
			return resp, err
		}, func(p *cli.Page, resp *client.EntityWriteResponse) {
			if resp.Entity != nil && resp.Entity.Scheme != "" && entity.Scheme == "" { // the file was checked as SemVer
				report.Info = slices.DeleteFunc(report.Info, func(f registryfile.Finding) bool { return f.Code == fsm.FindingNotStrict })
			}
			render.Findings(p, report.Validation())
			if merges {
				p.Line("%s", MergeText(entity))
			}
			writeEntityChange(p, entity.ID, resp)
		})
	})
}

// WithSwitchAdvice extends the error of a file in which an entity has a calendar scheme, but still
// its version from SemVer. Such a file never reaches a node, which would give the same advice.
func WithSwitchAdvice(err error, entities ...client.Entity) error {
	if err == nil {
		return nil
	}
	for _, e := range entities {
		scheme, invalid := version.ParseScheme(e.Scheme)
		if invalid != nil || !version.IsCalendar(scheme) {
			continue
		}
		if advice := schemechange.AdviceFromSemVer(e.ID, e.CurrentVersion, scheme); advice != "" {
			return fmt.Errorf("%w%s", err, advice)
		}
	}
	return err
}

// writeEntityChange writes the response to a put or a delete of the entity id.
func writeEntityChange(p *cli.Page, id string, resp *client.EntityWriteResponse) {
	if len(resp.Changes) == 0 {
		p.Line("nothing was changed: %s is like that already", id)
	} else {
		p.Line("%s", render.ChangesText(resp.Changes, id))
	}
	p.Outcome(resp, "")
}
