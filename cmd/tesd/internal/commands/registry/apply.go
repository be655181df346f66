package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/entity"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// Apply returns the command that makes a registry match a file.
func Apply(a *cli.App) *cobra.Command {
	var req client.ApplyRequest
	c := &cobra.Command{
		Use:   "apply <FILE> [flags]",
		Short: "Make a registry match a file",
		Long: `Creates and updates the entities in FILE in one transaction. Existing entities
keep their version, and also their scheme, group, labels and former id if FILE
omits them. Applying the same file again changes nothing, so a pipeline can run
this after every merge. To rename an entity, change its id, add "formerly: OLD",
and use --prune. If the new id has versions of its own, that merges the two
entities permanently. --dry-run names merges and removed labels.

` + fileHelp,
		Example: `  tesd apply registry.yaml --dry-run
  tesd apply registry.yaml --prune`,
	}
	r := a.RemoteWrite(c)
	c.Flags().BoolVar(&req.Prune, "prune", false, "delete the entities that are not in FILE")
	c.Flags().BoolVar(&req.DryRun, "dry-run", false, "show what would change without changing anything")
	return a.Command(c, func(ctx context.Context, args []string) error {
		var source []byte
		entities, err := cli.ReadFile(r.App, args[0], "registry", func(text []byte) ([]fsm.Entity, error) {
			source = text
			entities, report := registryfile.ReadPartial(text)
			err := report.Err()
			if !req.Prune {
				err = report.Err(fsm.FindingMissingParent, fsm.FindingDependency) // they may be in the registry
			}
			if err != nil {
				return nil, entity.WithSwitchAdvice(err, wire.Entities(entities)...)
			}
			return entities, nil
		})
		if err != nil {
			return err
		}
		req.Entities = wire.Entities(entities)
		if err := checkSize(client.MigrateRequest{Entities: req.Entities}); err != nil {
			return fmt.Errorf("%s: %w", args[0], err)
		}
		var effects []string
		return cli.WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.ApplyResponse, error) {
			effects = effectsOf(ctx, r, c, req.Entities)
			resp, err := c.Apply(ctx, req, key)
			if err == nil {
				warnOfRaisedVersions(ctx, r, c, req.Entities)
				warnOfRenames(ctx, r, c, req.Entities, resp)
			} else if errors.Is(err, client.ErrInvalid) {
				err = cmp.Or(locateBadVersions(ctx, c, args[0], source), err)
			}
			if err != nil || resp.Replayed {
				effects = nil
			} else if r.Format == cli.FormatJSON && effects != nil {
				r.Tell("%s\n", cli.Printable(strings.Join(effects, " ")))
			}
			return resp, err
		}, func(p *cli.Page, resp *client.ApplyResponse) { writeApplied(p, req.Entities, resp, effects) })
	})
}

// storedEntities returns the entities of the registry by id, or none if it cannot be read.
func storedEntities(ctx context.Context, c *client.Client) map[string]client.Entity {
	stored := make(map[string]client.Entity)
	if resp, err := c.Registry(ctx, client.RegistryOptions{}); err == nil {
		for _, e := range resp.Entities {
			stored[e.ID] = e
		}
	}
	return stored
}

// effectsOf describes the merges and the removals of labels that applying some entities would cause.
func effectsOf(ctx context.Context, r *cli.Remote, c *client.Client, listed []client.Entity) (effects []string) {
	if !slices.ContainsFunc(listed, func(e client.Entity) bool { return e.Labels != nil || e.Formerly != nil }) {
		return nil
	}
	stored := storedEntities(ctx, c)
	for _, e := range listed {
		entity.WarnOfUnknownFormer(ctx, r, c, e)
		if entity.CheckMerge(ctx, r, c, e) {
			effects = append(effects, entity.MergeText(e))
		}
		if removed := removedLabels(e, stored); len(removed) > 0 {
			effects = append(effects, fmt.Sprintf("This removes labels from %s: %s.", e.ID, render.LabelsText(removed)))
		}
	}
	return effects
}

// warnOfRaisedVersions warns of each entity whose version is higher in a file than in the registry. Somebody has probably
// edited the file to change that version. The write has already succeeded, so a failure to read the registry is ignored.
func warnOfRaisedVersions(ctx context.Context, r *cli.Remote, c *client.Client, listed []client.Entity) {
	stored := storedEntities(ctx, c)
	for _, e := range listed {
		current, exists := stored[e.ID]
		entity.WarnIfBelowFormer(ctx, r, c, current)
		scheme, err := version.ParseScheme(cmp.Or(e.Scheme, current.Scheme))
		if !exists || err != nil || e.CurrentVersion == "" {
			continue
		}
		if version.Adopt(scheme, e.CurrentVersion).Compare(version.Adopt(scheme, current.CurrentVersion)) > 0 {
			command := r.Suggest("bump", []string{e.CurrentVersion, e.ID})
			r.Tell("tesd: warning: %s stays at %s, because apply does not change versions. To give it the version in the file, run %q.\n",
				e.ID, cli.Printable(current.CurrentVersion), command)
		}
	}
}

// warnOfRenames warns of each deleted entity that a created one may replace, because that would repeat its versions.
func warnOfRenames(ctx context.Context, r *cli.Remote, c *client.Client, listed []client.Entity, resp *client.ApplyResponse) {
	created, deleted := slices.Clone(resp.Created), slices.Clone(resp.Deleted)
	for _, e := range listed {
		if e.Formerly == nil {
			continue
		}
		if i := slices.Index(deleted, *e.Formerly); i >= 0 {
			deleted = slices.Delete(deleted, i, i+1)
			created = slices.DeleteFunc(created, func(id string) bool { return id == e.ID })
		}
	}
	if len(created) == 0 {
		return
	}
	successor := "NEW"
	if len(created) == 1 {
		successor = created[0]
	}
	for _, id := range deleted {
		if !hasOnlyInitialVersion(ctx, c, id) && lookup.LatestID(ctx, r, c, id) == id {
			command := r.Suggest("record", []string{successor}, "--from-entity", id)
			r.Tell("tesd: warning: %s has handed out versions, which a new entity would hand out again. "+
				"If %s replaces it, give that entity \"formerly: %[1]s\" and apply again; after a split, or if that is refused, run %[3]q.\n", id, successor, command)
		}
	}
}

// hasOnlyInitialVersion reports whether an entity is known to have had no version besides the one that it was created with.
func hasOnlyInitialVersion(ctx context.Context, c *client.Client, id string) bool {
	count := 0
	for _, err := range c.Releases(ctx, client.ReleasesOptions{EntityID: id, State: client.StateAll, Limit: 2}) {
		if err != nil {
			return false
		}
		count++
	}
	return count < 2
}

// locateBadVersions returns an error with the lines of new entities that lack a valid version, or nil if it finds none.
func locateBadVersions(ctx context.Context, c *client.Client, path string, text []byte) error {
	var stored []client.Entity
	if resp, err := c.Registry(ctx, client.RegistryOptions{}); err == nil {
		stored = resp.Entities
	} else if !errors.Is(err, client.ErrNotFound) {
		return nil
	}
	if err := registryfile.CheckNew(text, stored); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func writeApplied(p *cli.Page, listed []client.Entity, resp *client.ApplyResponse, effects []string) {
	var rows [][]string
	for _, list := range []struct {
		change string
		ids    []string
	}{{"create", resp.Created}, {"update", resp.Updated}, {"delete", resp.Deleted}} {
		for _, id := range list.ids {
			rows = append(rows, []string{list.change, id})
		}
	}
	if len(rows) > 0 {
		p.Table([]string{"CHANGE", "ENTITY"}, rows)
	}
	for _, e := range listed {
		if e.Formerly != nil && slices.Contains(resp.Deleted, *e.Formerly) && !slices.Contains(effects, entity.MergeText(e)) {
			p.Line("%s is the new id of %s, and keeps its versions.", e.ID, *e.Formerly)
		}
	}
	for _, effect := range effects {
		p.Line("%s", effect)
	}
	p.Line("%d created, %d updated, %d deleted, %d unchanged", len(resp.Created), len(resp.Updated), len(resp.Deleted), resp.Unchanged)
	if resp.TransactionID != "" {
		p.Outcome(resp, "")
	}
}

// removedLabels returns the labels that writing an entity would remove. stored has the existing entities by id.
func removedLabels(e client.Entity, stored map[string]client.Entity) map[string]string {
	var former client.Entity
	if e.Formerly != nil {
		former = stored[*e.Formerly]
	}
	old, exists := stored[e.ID]
	if !exists {
		old = former
	}
	kept := e.Labels
	if kept == nil {
		kept = old.Labels
	}
	removed := make(map[string]string)
	maps.Copy(removed, former.Labels)
	maps.Copy(removed, old.Labels)
	for key := range kept {
		delete(removed, key)
	}
	return removed
}

const fileHelp = `FILE is JSON or YAML: a list of entities, or the output of "tesd export". Use
"-" to read standard input.`

// checkSize returns an error if a registry is too large for the request that imports it.
func checkSize(registry client.MigrateRequest) error {
	body, err := json.Marshal(registry)
	if err == nil && len(body) > wire.MaxMigrateBody {
		err = fmt.Errorf("the entities take up %d MiB, but an import is limited to %d MiB; split them into several registries", len(body)>>20, wire.MaxMigrateBody>>20)
	}
	return err
}
