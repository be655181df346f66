package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// A RecordRequest adds versions that were released elsewhere to the ledger.
type RecordRequest struct {
	Versions []RecordedVersion `json:"versions" doc:"An entity's highest one becomes current if it is above the current version. Nothing cascades."`
	DryRun   bool              `json:"dryRun,omitzero" doc:"Return the result without applying it."`
	Source   *Source           `json:"source,omitzero" doc:"The repository that has the versions. It must own the entities, or becomes their owner."`
}

// A RecordedVersion is a version of an existing entity that was released elsewhere.
type RecordedVersion struct {
	EntityID   string    `json:"entityId" doc:"The entity that has the version. It must exist."`
	Version    string    `json:"version" doc:"A version that was released elsewhere, and that tesd must not allocate again."`
	Ref        string    `json:"ref,omitzero" doc:"The git commit or artifact digest, up to 256 bytes."`
	ReleasedAt time.Time `json:"releasedAt,omitzero" doc:"An RFC 3339 time, a date, or Unix milliseconds, at most 24 hours ahead. Default: now."`
}

// Record marks versions as released. The highest version of each entity becomes current, and nothing cascades.
// Versions that are already released or reverted are skipped; if all are, the response has no transaction.
func (c *Client) Record(ctx context.Context, req RecordRequest, options ...WriteOption) (*BumpResponse, error) {
	replayed := func(r *BumpResponse) *bool { return &r.Replayed }
	return write(ctx, c, http.MethodPost, "/record", req, req.DryRun, options, replayed)
}

// A ReleaseInfo is one version in the ledger.
type ReleaseInfo struct {
	RegistryID       string `json:"registryId,omitzero" doc:"Only in a list of all registries."`
	EntityID         string `json:"entityId" doc:"The id under which the version was allocated. A later rename does not change it."`
	Version          string `json:"version" doc:"The allocated version, which need not be the current one."`
	State            string `json:"state" format:"released|reserved|abandoned|reverted" doc:"Reserved versions await a commit, abandoned ones were given up, and reverted ones were withdrawn."`
	Revision         uint64 `json:"revision" doc:"The transaction that released it, or else reserved it. 0 if unknown."`
	ReleaseTimestamp string `json:"releaseTimestamp,omitzero" doc:"RFC 3339. Absent if the history was dropped before the ledger existed."`
	Reservation      uint64 `json:"reservation,omitzero" doc:"The reservation that allocated it."`
	Ref              string `json:"ref,omitzero" doc:"The git commit or artifact digest, up to 256 bytes."`
	Actor            string `json:"actor,omitzero" doc:"Like reason and cause, it expires with the history."`
	Reason           string `json:"reason,omitzero" doc:"The reason that was given in the request. It expires with the history."`
	Cause            string `json:"cause,omitzero" doc:"The entity whose bump cascaded to this one."`
	Uploaded         bool   `json:"uploaded,omitzero" doc:"Whether its release has reported the upload."`
	Corrected        bool   `json:"corrected,omitzero" doc:"Whether its contents were replaced after its release."`
	Initial          bool   `json:"initial,omitzero" doc:"Only in a list of all registries: the entity was created with this version."`
	Scheme           string `json:"scheme,omitzero" format:"semver|counter|numeric|pep440|calver" doc:"Only in a list of all registries: the scheme that the entity has now."`
	Prerelease       bool   `json:"prerelease,omitzero" doc:"Only in a list of all registries: the version is a pre-release."`
	PreviousVersion  string `json:"previousVersion,omitzero" doc:"Only with previous, or in a list of all registries: the highest lower version that was released before."`
	Step             string `json:"step,omitzero" format:"major|minor|patch" doc:"The size of the step from previousVersion."`

	Details // Details has only the commit and the tag, unless [ReleasesOptions.Details] was set.
}

// A ReleasesResponse is one page of the ledger.
type ReleasesResponse struct {
	Releases []ReleaseInfo `json:"releases" doc:"The versions of this page: by entity id and highest first, or newest first in a list of all registries."`
	Next     string        `json:"next,omitzero" doc:"The after parameter of the next page. Absent on the last page."`
}

// ReleasesOptions select the versions that [Client.Releases] returns.
type ReleasesOptions struct {
	// EntityID, if set, selects only versions of this entity.
	EntityID string

	// Version, if set, selects only this version of EntityID.
	Version string

	// Ref, if set, selects only versions that have this tag, or whose ref or commit has
	// this prefix.
	Ref string

	// State selects the versions that are "reserved", "abandoned" or "reverted", or "all" versions.
	// The default is the released versions.
	State string

	// Limit is the maximum number of versions. Zero means no limit.
	Limit int

	// Details requests all details of each version.
	Details bool

	// Range selects the versions of EntityID that satisfy a constraint, such as "^1.4" or ">=2 <3", unless it is empty.
	// [Client.AllReleases] refuses it as invalid.
	Range string
}

func (o *ReleasesOptions) query(after string, limit int) url.Values {
	q := url.Values{}
	set(q, "entityId", o.EntityID)
	set(q, "version", o.Version)
	set(q, "range", o.Range)
	set(q, "ref", o.Ref)
	set(q, "state", o.State)
	set(q, "after", after)
	set(q, "limit", limit)
	set(q, "details", o.Details)
	return q
}

// Releases iterates over the versions that o selects, by entity and highest first, fetching pages as needed.
// The sequence ends after the first error.
func (c *Client) Releases(ctx context.Context, o ReleasesOptions, options ...ReadOption) iter.Seq2[ReleaseInfo, error] {
	fetch := func(after string, limit int) (*ReleasesResponse, error) {
		return read[ReleasesResponse](ctx, c, c.path("/releases"), o.query(after, limit), options)
	}
	contents := func(r *ReleasesResponse) ([]ReleaseInfo, string) { return r.Releases, r.Next }
	return items(pages("", o.Limit, fetch, contents), contents)
}

// An AtResponse lists the versions that were current at a revision, sorted by entity.
type AtResponse struct {
	Revision uint64          `json:"revision" doc:"The revision that the registry had at the point."`
	Versions []EntityVersion `json:"versions" doc:"The current version of each entity that existed then, sorted by id."`
	Jumps    []Jump          `json:"jumps,omitzero" doc:"Present if a restore or a rollback has lost that time. Other versions may then have been current."`
}

// An EntityVersion is the version of one entity.
type EntityVersion struct {
	EntityID string `json:"entityId" doc:"The entity that has the version."`
	Version  string `json:"version" doc:"One exact version, not a range."`
}

// At returns the versions that were current at a point: a revision ("12"), a date or RFC 3339 time ("2026-12-01"),
// or a release ("platform@4.3.0"). A date means its start in UTC.
func (c *Client) At(ctx context.Context, point string, options ...ReadOption) (*AtResponse, error) {
	return read[AtResponse](ctx, c, c.path("/at"), url.Values{"point": {point}}, options)
}
