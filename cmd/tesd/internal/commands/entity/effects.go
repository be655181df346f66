package entity

import (
	"context"
	"fmt"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// This file finds the effects of an apply or a put that its response does not show. A failure to
// read does not stop the write, because a token may lack that permission.

// CheckMerge reports whether writing an entity would join two histories. It warns if it cannot
// tell. It must be called before the write.
func CheckMerge(ctx context.Context, r *cli.Remote, c *client.Client, e client.Entity) (merges bool) {
	if e.Formerly == nil || *e.Formerly == "" || lookup.LatestID(ctx, r, c, *e.Formerly) == e.ID {
		return false
	}
	var former []string
	own, err := idsWithVersions(ctx, r, c, e.ID)
	if own != nil {
		former, err = idsWithVersions(ctx, r, c, *e.Formerly)
	}
	if err != nil && (r.Given("dry-run") || !wire.HasCode(err, client.CodeForbidden)) {
		r.WarnOnce(`cannot check whether this merges %s into %s (%v). To see if both have versions, use "tesd versions".`, *e.Formerly, e.ID, err)
	}
	isShared := func(id string) bool { return slices.Contains(own, id) } // they are one entity already
	return former != nil && !slices.ContainsFunc(former, isShared)
}

// idsWithVersions returns the ids under which an entity has versions, other than those that an undo
// only keeps taken.
func idsWithVersions(ctx context.Context, r *cli.Remote, c *client.Client, id string) (ids []string, _ error) {
	for v, err := range c.Releases(ctx, client.ReleasesOptions{EntityID: id, State: client.StateAll}, r.Freshness()...) {
		if cli.ExitCode(err) == cli.ExitNotFound {
			break
		} else if err != nil {
			return nil, err
		}
		isLeftover := v.State == client.StateAbandoned && v.Revision == 0
		if !isLeftover && !slices.Contains(ids, v.EntityID) {
			ids = append(ids, v.EntityID)
		}
	}
	return ids, nil
}

// MergeText describes the merge that [CheckMerge] has found.
func MergeText(e client.Entity) string {
	return fmt.Sprintf("This merges %s into %s. A merge is permanent: their versions become one history.", *e.Formerly, e.ID)
}

// WarnOfUnknownFormer warns if a write is about to name a former id that the registry has never had.
func WarnOfUnknownFormer(ctx context.Context, r *cli.Remote, c *client.Client, e client.Entity) {
	if e.Formerly == nil || *e.Formerly == "" {
		return
	}
	if _, err := lookup.FindRelease(ctx, r, c, *e.Formerly, ""); !wire.HasCode(err, client.CodeEntityNotFound) || client.RenamedTo(err) != "" {
		return
	}
	if _, err := lookup.FindRelease(ctx, r, c, "", ""); err == nil { // an empty registry is probably importing an export
		r.Tell("tesd: warning: the registry has never contained %s, so %s inherits no versions from it. If that id is misspelled, correct \"formerly\".\n",
			*e.Formerly, e.ID)
	}
}

// WarnIfBelowFormer warns if an entity is below a release of a former id. That happens if it got the field formerly only after it
// was created. The write has already succeeded, so a failure to read is ignored.
func WarnIfBelowFormer(ctx context.Context, r *cli.Remote, c *client.Client, e client.Entity) {
	scheme, err := version.ParseScheme(e.Scheme)
	if err != nil || e.Formerly == nil {
		return
	}
	for v, err := range c.Releases(ctx, client.ReleasesOptions{EntityID: e.ID, Range: "*", Limit: 1}) {
		if err == nil && v.EntityID != e.ID && version.Adopt(scheme, v.Version).Compare(version.Adopt(scheme, e.CurrentVersion)) > 0 {
			r.Tell("tesd: warning: %s stays at %s, although it released %s under its former id %s. To continue from there, make its next release with --from %[3]s.\n",
				e.ID, cli.Printable(e.CurrentVersion), cli.Printable(v.Version), v.EntityID)
		}
	}
}
