package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

// This file finds the effects of an apply or a put that its response does not show. It must read before the write. A failure to read
// does not stop the write, because a token may lack that permission.

// checkMerge reports whether writing an entity would join two histories. It warns if their equal versions have different contents,
// or if it cannot tell.
func (r *Remote) checkMerge(ctx context.Context, c *client.Client, e client.Entity) (merges bool) {
	if e.Formerly == nil || *e.Formerly == "" || r.latestID(ctx, c, *e.Formerly) == e.ID {
		return false
	}
	var former map[string]client.ReleaseInfo
	own, err := r.ownVersions(ctx, c, e.ID)
	if len(own) > 0 {
		former, err = r.ownVersions(ctx, c, *e.Formerly)
	}
	if err != nil && (r.Given("dry-run") || !wire.HasCode(err, client.CodeForbidden)) {
		r.warnOnce(`cannot check whether this merges %s into %s (%v). To see if both have versions, use "tesd versions".`, *e.Formerly, e.ID, err)
	}
	var differing []string
	for _, text := range slices.Sorted(maps.Keys(own)) {
		twin, ok := former[text]
		if twin.EntityID == own[text].EntityID { // the two ids already share their history
			return false
		}
		if ok && haveOtherContents(twin, own[text]) {
			differing = append(differing, text)
		}
	}
	remedy := "Do not replace the contents of those versions."
	if r.Given("dry-run") {
		remedy = fmt.Sprintf(`To keep them apart, delete %s instead of naming it in "formerly".`, *e.Formerly)
	}
	if differing != nil {
		r.warnOnce("%s and %s both have %s, with different contents, which comparisons and corrections can confuse after a merge. %s",
			*e.Formerly, e.ID, phrase.List(differing), remedy)
	}
	return len(former) > 0
}

// haveOtherContents reports whether two versions differ in their contents. A copy with the same ref may simply lack them.
func haveOtherContents(a, b client.ReleaseInfo) bool {
	first, second := contents.Of(a.Details), contents.Of(b.Details)
	isCopy := cmp.Or(a.Ref, a.Commit) == cmp.Or(b.Ref, b.Commit) && (len(first) == 0 || len(second) == 0)
	return !isCopy && !maps.Equal(first, second)
}

// ownVersions returns the versions of an entity by their text, except those that an undo only keeps taken. If several of its ids
// have a version, the highest id wins, so that the result is the same under each id.
func (r *Remote) ownVersions(ctx context.Context, c *client.Client, id string) (map[string]client.ReleaseInfo, error) {
	versions := make(map[string]client.ReleaseInfo)
	for v, err := range r.detailedReleases(ctx, c, client.ReleasesOptions{EntityID: id, State: client.StateAll}) {
		if exitCode(err) == ExitNotFound {
			break
		} else if err != nil {
			return nil, err
		}
		isLeftover := v.State == client.StateAbandoned && v.Revision == 0
		if !isLeftover && v.EntityID > versions[v.Version].EntityID {
			versions[v.Version] = v
		}
	}
	return versions, nil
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
