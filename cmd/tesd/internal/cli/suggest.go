package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
)

// didYouMean returns a suggestion to append to a message, or "" if no name is close to the typed one.
func didYouMean(typed string, names []string) string {
	lower := strings.ToLower(typed)
	best, closest := min(2, (len(typed)+1)/3), []string(nil)
	for _, name := range names {
		other := strings.ToLower(name)
		d := min(distance(lower, other), distance(lower, other[strings.LastIndexAny(other, ":/")+1:]))
		if len(lower) > 2 && strings.Contains(other, lower) {
			d = min(d, 1)
		}
		if d < best {
			best, closest = d, nil
		}
		if d == best && len(closest) < 3 {
			closest = append(closest, name)
		}
	}
	if closest == nil || slices.Contains(names, typed) {
		return ""
	}
	return "; did you mean " + anyOf(closest) + "?"
}

// distance returns how many insertions, deletions, substitutions and transpositions turn a into b.
func distance(a, b string) int {
	older, previous, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for i := range len(a) + 1 {
		older, previous, row = previous, row, older
		for j := range row {
			switch {
			case i == 0 || j == 0:
				row[j] = i + j
			case a[i-1] == b[j-1]:
				row[j] = previous[j-1]
			case i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]:
				row[j] = 1 + min(older[j-2], previous[j], row[j-1])
			default:
				row[j] = 1 + min(previous[j-1], previous[j], row[j-1])
			}
		}
	}
	return row[len(b)]
}

// suggestID looks for an entity or registry like the one that was not found. It gives up after a second, and ignores errors.
func suggestID(ctx context.Context, c *client.Client, registry string, e *client.Error) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var ids []string
	switch {
	case e.Code == client.CodeEntityNotFound && e.Context.EntityID != "":
		for entity, err := range c.Entities(ctx, client.RegistryOptions{Limit: 10 * maxPage}, client.Stale()) {
			if err == nil {
				ids = append(ids, entity.ID)
			}
		}
		return didYouMean(e.Context.EntityID, ids)
	case e.Code == client.CodeRegistryNotFound:
		if resp, err := c.Registries(ctx, client.Stale()); err == nil {
			for _, r := range resp.Registries {
				ids = append(ids, r.RegistryID)
			}
		}
	}
	return didYouMean(registry, ids)
}
