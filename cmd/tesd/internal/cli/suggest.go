package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/text/phrase"
)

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
		if id, _, isRelease := splitRelease(e.Context.EntityID); isRelease && slices.Contains(ids, id) {
			return "; for a release, run: tesd show " + phrase.ShellQuote(e.Context.EntityID)
		}
		return cmp.Or(otherRegistry(ctx, c, e.Context.EntityID), phrase.DidYouMean(e.Context.EntityID, ids))
	case e.Code == client.CodeRegistryNotFound:
		if resp, err := c.Registries(ctx, client.Stale()); err == nil {
			for _, r := range resp.Registries {
				ids = append(ids, r.RegistryID)
			}
		}
	}
	return phrase.DidYouMean(registry, ids)
}

// otherRegistry names the registry in which a repository has last released an entity, unless that is the client's own.
func otherRegistry(ctx context.Context, c *client.Client, id string) string {
	own, err := c.Registry(ctx, client.RegistryOptions{Limit: 1}, client.Stale())
	if err != nil {
		return ""
	}
	o := client.AllReleasesOptions{ReleasesOptions: client.ReleasesOptions{EntityID: id, Limit: 1}}
	for v, err := range c.AllReleases(ctx, o, client.Stale()) {
		if published := err == nil && v.Commit != ""; published && v.RegistryID != own.RegistryID {
			return fmt.Sprintf("; did you mean --registry %s?", v.RegistryID)
		}
	}
	return ""
}
