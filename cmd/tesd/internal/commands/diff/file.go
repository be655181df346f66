package diff

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

// printFileDiff is [compareFile] with the exit codes of diff(1), for which a difference is an error too.
func printFileDiff(ctx context.Context, r *cli.Remote, path string) error {
	d, err := compareFile(ctx, r, path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && lookup.CheckPoints(path) == nil:
		return cli.Usagef("%v; to compare points, name two", err)
	case err != nil:
		return trouble(err)
	case !d.Same:
		return fmt.Errorf("%s differs from registry %s at revision %d", path, d.RegistryID, d.Revision)
	}
	return nil
}

// compareFile compares the file at path with the cluster, and prints the difference.
func compareFile(ctx context.Context, r *cli.Remote, path string) (d registryfile.Difference, err error) {
	var source []byte
	entities, err := cli.ReadFile(r.App, path, "registry", func(text []byte) ([]fsm.Entity, error) {
		source = text
		entities, report := registryfile.ReadPartial(text)
		return entities, report.Err(fsm.FindingEmpty) // an import needs entities, a comparison does not
	})
	if err != nil {
		return d, err
	}
	err = cli.CallAndPrint(r, func(c *client.Client) (*registryfile.Difference, error) {
		resp, err := c.Registry(ctx, client.RegistryOptions{}, r.Freshness()...)
		if err != nil {
			return nil, err
		}
		if err := registryfile.CheckNew(source, resp.Entities); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		d = registryfile.Compare(wire.Entities(entities), resp.Entities)
		d.RegistryID, d.Revision = resp.RegistryID, resp.Revision
		for _, field := range slices.Sorted(maps.Keys(d.Omitted)) {
			r.Tell("tesd: the field %q was not compared for %s, because the file leaves it out. Add it to the file to compare it.\n",
				field, phrase.List(d.Omitted[field]))
		}
		return &d, nil
	}, writeDifference)
	return d, err
}

// writeDifference writes a row for each difference. Both values are in one column, because some are long.
func writeDifference(p *cli.Page, d *registryfile.Difference) {
	var rows [][]string
	add := func(id, field string, file, cluster any) {
		rows = append(rows, []string{id, field, fieldText(file) + " → " + fieldText(cluster)})
	}
	for _, e := range d.OnlyInFile {
		add(e.ID, "only in the file", e.CurrentVersion, nil)
	}
	for _, e := range d.OnlyInCluster {
		add(e.ID, "only in the cluster", nil, e.CurrentVersion)
	}
	for _, e := range d.Changed {
		for _, f := range e.Fields {
			add(e.ID, f.Field, f.File, f.Cluster)
		}
	}
	slices.SortStableFunc(rows, func(a, b []string) int { return strings.Compare(a[0], b[0]) })
	if len(rows) > 0 {
		p.Table([]string{"ENTITY", "FIELD", "FILE → CLUSTER"}, rows)
		p.Gap()
	}
	for _, e := range d.OnlyInFile {
		if e.Formerly != nil && slices.ContainsFunc(d.OnlyInCluster, func(old client.Entity) bool { return old.ID == *e.Formerly }) {
			p.Line("The file renames %s to %s, which keeps its versions.", *e.Formerly, e.ID)
		}
	}
	verdict := "the same"
	if !d.Same {
		verdict = fmt.Sprintf("%d only in the file, %d only in the cluster, %d different",
			len(d.OnlyInFile), len(d.OnlyInCluster), len(d.Changed))
	}
	p.Line("%s; registry %s is at revision %d", verdict, d.RegistryID, d.Revision)
}

func fieldText(v any) string {
	switch v := v.(type) {
	case nil:
		return "-"
	case bool:
		return cli.YesNo(v)
	}
	return fmt.Sprint(v)
}
