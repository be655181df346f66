package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/internal/text/phrase"
)

// This file finds the effects of an apply or a put that its response does not show. It must read before the write. It ignores a
// failure to read, because a token may write without that permission.

// merges reports whether writing an entity would join two histories. It warns if their equal versions have different contents.
func (r *Remote) merges(ctx context.Context, c *client.Client, e client.Entity) bool {
	if e.Formerly == nil || *e.Formerly == "" || r.latestID(ctx, c, *e.Formerly) == e.ID {
		return false
	}
	own, former := r.ownVersions(ctx, c, e.ID), r.ownVersions(ctx, c, *e.Formerly)
	var differing []string
	for _, text := range slices.Sorted(maps.Keys(own)) {
		twin, ok := former[text]
		if twin.EntityID == own[text].EntityID { // the two ids already share their history
			return false
		}
		if ok && !maps.Equal(contents.Of(twin.Details), contents.Of(own[text].Details)) {
			differing = append(differing, text)
		}
	}
	if differing != nil {
		r.warnOnce("%s and %s both have %s, with different contents, which comparisons and corrections can confuse after a merge. "+
			`To keep them apart, delete %[1]s instead of naming it in "formerly".`, *e.Formerly, e.ID, phrase.List(differing))
	}
	return len(own) > 0 && len(former) > 0
}

// ownVersions returns the versions of an entity by their text, except those that an undo only keeps taken.
func (r *Remote) ownVersions(ctx context.Context, c *client.Client, id string) map[string]client.ReleaseInfo {
	versions := make(map[string]client.ReleaseInfo)
	for v, err := range r.detailedReleases(ctx, c, client.ReleasesOptions{EntityID: id, State: client.StateAll}) {
		isLeftover := v.State == client.StateAbandoned && v.Revision == 0
		if err == nil && !isLeftover && v.EntityID > versions[v.Version].EntityID { // of equal versions, each id must pick the same
			versions[v.Version] = v
		}
	}
	return versions
}

func mergeText(e client.Entity) string {
	return fmt.Sprintf("This merges %s into %s. A merge is permanent: their versions become one history.", *e.Formerly, e.ID)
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
