package lookup

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// LatestID returns the id that an entity has now. If that cannot be found out, it returns id.
func LatestID(ctx context.Context, r *cli.Remote, c *client.Client, id string) string {
	_, err := c.Entity(ctx, id, r.Freshness()...)
	return cmp.Or(client.RenamedTo(err), id)
}

// IndexOfEntity returns the position of an entity among the versions at a point, under whichever id it had then, or -1.
func IndexOfEntity(ctx context.Context, r *cli.Remote, c *client.Client, versions []client.EntityVersion, id string) (int, error) {
	if i := slices.IndexFunc(versions, func(v client.EntityVersion) bool { return v.EntityID == id }); i >= 0 {
		return i, nil
	}
	ids, _, err := AllIDs(ctx, r, c, id)
	return slices.IndexFunc(versions, func(v client.EntityVersion) bool { return slices.Contains(ids, v.EntityID) }), err
}

// AllIDs returns the ids that an entity has had, the latest first, and whether it exists.
func AllIDs(ctx context.Context, r *cli.Remote, c *client.Client, id string) (ids []string, exists bool, _ error) {
	resp, err := c.Entity(ctx, id, r.Freshness()...)
	if latest := client.RenamedTo(err); latest != "" {
		resp, err = c.Entity(ctx, latest, r.Freshness()...)
	}
	refusal, isRefused := errors.AsType[*client.Error](err)
	switch {
	case err == nil:
		return append([]string{resp.Entity.ID}, resp.FormerIDs...), true, nil
	case cli.ExitCode(err) != cli.ExitNotFound:
		return nil, false, err
	case isRefused && refusal.IDs != nil:
		return refusal.IDs, false, nil
	}
	// A node of 0.14.0 tells only those ids of a deleted entity under which it got a version.
	ids = []string{id}
	for v, err := range c.Releases(ctx, client.ReleasesOptions{EntityID: id, State: client.StateAll}, r.Freshness()...) {
		if cli.ExitCode(err) == cli.ExitNotFound {
			break
		} else if err != nil {
			return nil, false, err
		}
		ids = append(ids, v.EntityID)
	}
	return slices.Compact(ids), false, nil
}
