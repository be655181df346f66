package bump

import (
	"context"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/version"
)

// warnOfSecondNumbers warns if a bump with --once gives its ref a second build number. The cluster recognizes only a repeat
// of the same bump, and not a cascade or another scope with the same effect.
func warnOfSecondNumbers(ctx context.Context, r *cli.Remote, c *client.Client, req client.BumpRequest, resp *client.BumpResponse) {
	counts := map[string]bool{req.EntityID: req.Scope == client.Next || req.Scope == client.Patch}
	for _, e := range resp.Bumped {
		if scheme, err := version.ParseScheme(e.Scheme); err == nil && !version.Adopt(scheme, e.CurrentVersion).HasLines() {
			counts[e.ID] = true // all scopes do the same
		}
	}
	for _, change := range cli.AllVersions(resp.Allocated, resp.Changes) {
		if !counts[change.EntityID] {
			continue
		}
		first := firstOfRef(ctx, c, change.EntityID, req.Ref)
		switch {
		case first.Version == "" || first.Version == cli.OrDash(change.NewVersion):
		case isRecord(ctx, c, first.Revision):
			r.Tell("tesd: warning: %s already has %s for this ref, but --once ignores recorded versions, such as those that a restore has undone. "+
				"To share one number, use that version instead.\n", change.EntityID, first.Version)
		default:
			r.Tell("tesd: warning: %s already got %s for this ref, from a bump that --once treats as a different bump. "+
				"To share one number, run the same bump in all jobs.\n", change.EntityID, first.Version)
		}
	}
}

// isRecord reports whether the history shows that a revision was a record.
func isRecord(ctx context.Context, c *client.Client, revision uint64) bool {
	page, err := c.History(ctx, client.HistoryOptions{After: max(revision, 1) - 1, Limit: 1, All: true})
	return err == nil && len(page.Events) == 1 && page.Events[0].Kind == client.KindRecord
}

// firstOfRef returns the first final version of an entity that has exactly this ref. The result is empty if there is
// none, or if the token may not read.
func firstOfRef(ctx context.Context, c *client.Client, id, ref string) client.ReleaseInfo {
	var first client.ReleaseInfo
	for v, err := range c.Releases(ctx, client.ReleasesOptions{EntityID: id, Ref: ref, Range: "*"}) {
		if err == nil && v.Ref == ref && (first.Version == "" || v.Revision < first.Revision) {
			first = v
		}
	}
	return first
}
