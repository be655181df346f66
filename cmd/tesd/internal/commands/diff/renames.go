package diff

import (
	"context"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/glob"
)

// joinRenames turns the removal of one id and the creation of another into one change, if they name the same entity.
func joinRenames(ctx context.Context, r *cli.Remote, c *client.Client, changes []client.PinChange) ([]client.PinChange, error) {
	var created []client.EntityVersion
	for _, change := range changes {
		if change.OldVersion == nil {
			created = append(created, client.EntityVersion{EntityID: change.EntityID})
		}
	}
	removals := make(map[string]client.PinChange) // by the new id
	joined := []client.PinChange{}
	for _, change := range changes {
		if change.NewVersion == nil && len(created) > 0 {
			i, err := lookup.IndexOfEntity(ctx, r, c, created, change.EntityID)
			if err != nil {
				return nil, err
			}
			if i >= 0 {
				removals[created[i].EntityID] = change
				created = slices.Delete(created, i, i+1)
				continue
			}
		}
		joined = append(joined, change)
	}
	for i, change := range joined {
		if old, ok := removals[change.EntityID]; ok {
			joined[i].OldEntityID, joined[i].OldVersion = old.EntityID, old.OldVersion
		}
	}
	return joined, nil
}

// lastID is like [lookup.LatestID], but also follows the renames of an entity that has been deleted.
func lastID(ctx context.Context, r *cli.Remote, c *client.Client, id string) string {
	ids, _, err := lookup.AllIDs(ctx, r, c, id)
	if err != nil {
		return id
	}
	return ids[0]
}

// keepMatching returns the changes of the entities that match a glob under any of their ids. An empty glob matches all.
// If the glob names an entity that exists, one call tells all ids that match. Otherwise each change needs a call.
func keepMatching(ctx context.Context, r *cli.Remote, c *client.Client, changes []client.PinChange, filter string) (_ []client.PinChange, err error) {
	if filter == "" {
		return changes, nil
	}
	var named []string
	var exists bool
	if fsm.CheckEntityID(filter) == nil {
		named, exists, err = lookup.AllIDs(ctx, r, c, filter)
		if err != nil {
			return nil, err
		}
	}
	matches := func(id string) bool { return id != "" && (glob.Match(filter, id) || slices.Contains(named, id)) }
	kept := []client.PinChange{}
	for _, change := range changes {
		ids := []string{change.EntityID, change.OldEntityID}
		if !exists && !slices.ContainsFunc(ids, matches) {
			ids, _, err = lookup.AllIDs(ctx, r, c, change.EntityID)
			if err != nil {
				return nil, err
			}
		}
		if slices.ContainsFunc(ids, matches) {
			kept = append(kept, change)
		}
	}
	return kept, nil
}
