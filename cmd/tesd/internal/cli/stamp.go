package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/stamp"
)

// Stamp returns the command that writes versions into the files of a checkout.
func Stamp(a *App) *cobra.Command {
	var (
		dir         string
		reservation uint64
		check       bool
	)
	c := &cobra.Command{
		Use:   "stamp [ENTITY...] [flags]",
		Short: "Write versions into the files of a checkout",
		Long: `Writes the current versions into the "files" of all entities, or of each ENTITY. It writes all
files or none, and keeps their encoding and line ends.

The "pattern" of a file must match once, and its first group is the version. The new version takes
the place of this group. If there is a "replacement", that takes the place of the whole match, with
$1 for the new version. A file may be missing unless it is "required".`,
		Example: `  tesd stamp
  tesd stamp @harbor/ui --root ~/harbor
  tesd stamp --check
  tesd release minor @harbor/ui -- sh -c 'tesd stamp --reservation $TESD_RESERVATION && npm publish'`,
	}
	r := a.remote(c)
	r.addStale(c)
	c.Flags().StringVar(&dir, "root", ".", "`dir` where the paths of the files begin")
	c.Flags().Uint64Var(&reservation, "reservation", 0, "write the versions of the reservation with this `number`, instead of the current ones")
	c.Flags().BoolVar(&check, "check", false, "change nothing, and exit with 1 if a file is out of date")
	c.ValidArgsFunction = r.completeEntity()
	return a.Command(c, func(ctx context.Context, ids []string) error {
		if err := CheckValue(dir); err != nil {
			return Usagef("--root %q: %v", dir, err)
		}
		if r.given("reservation") && reservation == 0 {
			return Usagef("--reservation is a number from 1 up")
		}
		c, err := r.client()
		if err != nil {
			return err
		}
		entities, err := r.versionsToStamp(ctx, c, ids, reservation)
		if err != nil {
			return err
		}
		run, done := stamp.Write, "written"
		if check {
			run, done = stamp.Check, "out of date"
		}
		result, err := run(dir, entities)
		if err != nil {
			return err
		}
		for _, path := range result.Missing {
			a.tell("tesd: %s does not exist, and is not required.\n", printable(path))
		}
		err = a.Print(r.format, result, func(p *Page) { p.stamped(result, done) })
		if err == nil && check && len(result.Changes) > 0 {
			err = fmt.Errorf("%s out of date", count(len(result.Changes), "version is", "versions are"))
		}
		return err
	})
}

// versionsToStamp returns the entities with these ids, or all if there are none. Their CurrentVersion is the one to
// write: with a reservation, only its entities count, and have the reserved versions.
func (r *remote) versionsToStamp(ctx context.Context, c *client.Client, ids []string, reservation uint64) ([]client.Entity, error) {
	registry, err := c.Registry(ctx, client.RegistryOptions{}, r.freshness()...)
	if err != nil {
		return nil, err
	}
	entities, place := registry.Entities, "registry "+registry.RegistryID
	if reservation != 0 {
		found, err := c.Reservation(ctx, reservation, r.freshness()...)
		if err != nil {
			return nil, err
		}
		place = "reservation " + number(reservation)
		reserved := make(map[string]string)
		for _, change := range found.Reserved {
			reserved[change.EntityID] = *change.NewVersion
		}
		entities = slices.DeleteFunc(entities, func(e client.Entity) bool { return reserved[e.ID] == "" })
		for i := range entities {
			entities[i].CurrentVersion = reserved[entities[i].ID]
		}
	}
	if len(ids) == 0 {
		return entities, nil
	}
	unknown := slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return slices.ContainsFunc(entities, func(e client.Entity) bool { return e.ID == id })
	})
	if len(unknown) > 0 {
		return nil, &codeError{ExitNotFound, fmt.Sprintf("%s has no %s", place, strings.Join(unknown, ", "))}
	}
	return slices.DeleteFunc(entities, func(e client.Entity) bool { return !slices.Contains(ids, e.ID) }), nil
}

func (p *Page) stamped(result stamp.Result, done string) {
	if len(result.Changes) > 0 {
		var rows [][]string
		for _, c := range result.Changes {
			rows = append(rows, []string{fmt.Sprintf("%s:%d", c.Path, c.Line), c.EntityID, c.OldVersion, "→", c.NewVersion})
		}
		p.Table([]string{"FILE", "ENTITY", "OLD", "", "NEW"}, rows)
		p.gap()
	}
	p.line("%d of %s %s", len(result.Changes), count(result.Places, "version", "versions"), done)
}
