package lookup

import (
	"cmp"
	"context"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// LatestID returns the id that an entity has now. If that cannot be found out, it returns id.
func LatestID(ctx context.Context, r *cli.Remote, c *client.Client, id string) string {
	_, err := c.Entity(ctx, id, r.Freshness()...)
	return cmp.Or(client.RenamedTo(err), id)
}

// LatestEntity returns an entity under the id that it has now. If there is no such entity, it returns an empty response.
func LatestEntity(ctx context.Context, r *cli.Remote, c *client.Client, id string) (*client.EntityResponse, error) {
	resp, err := c.Entity(ctx, id, r.Freshness()...)
	if latest := client.RenamedTo(err); latest != "" {
		resp, err = c.Entity(ctx, latest, r.Freshness()...)
	}
	if cli.ExitCode(err) == cli.ExitNotFound {
		return &client.EntityResponse{}, nil
	}
	return resp, err
}

// IndexOfEntity returns the position of an entity among the versions at a point, under whichever id it had then, or -1.
func IndexOfEntity(ctx context.Context, r *cli.Remote, c *client.Client, versions []client.EntityVersion, id string) (int, error) {
	if i := slices.IndexFunc(versions, func(v client.EntityVersion) bool { return v.EntityID == id }); i >= 0 {
		return i, nil
	}
	ids, _, err := AllIDs(ctx, r, c, id)
	return slices.IndexFunc(versions, func(v client.EntityVersion) bool { return slices.Contains(ids, v.EntityID) }), err
}

// AllIDs returns the ids that an entity has had, and whether it exists. A deleted entity does not tell its other ids, so
// the result has only those under which it got a version.
func AllIDs(ctx context.Context, r *cli.Remote, c *client.Client, id string) (ids []string, exists bool, _ error) {
	resp, err := LatestEntity(ctx, r, c, id)
	if err != nil {
		return nil, false, err
	} else if resp.Entity.ID != "" {
		return append([]string{resp.Entity.ID}, resp.FormerIDs...), true, nil
	}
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
