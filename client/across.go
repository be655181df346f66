package client

import (
	"context"
	"iter"
	"net/url"
	"slices"
	"strings"
	"time"
)

// The methods in this file cover all registries that the caller may read, whichever one the client has selected. They do
// not accept [MinRevision]. Each sequence fetches pages as needed, and ends after the first error.

// An EntityMatch is an entity that a search of all registries has found.
type EntityMatch struct {
	RegistryID     string `json:"registryId" doc:"The registry in which the entity was found."`
	ID             string `json:"id" doc:"Identifies the entity in that registry."`
	DisplayName    string `json:"displayName" doc:"A human-readable name."`
	Type           string `json:"type" format:"entityType" doc:"What the entity stands for, as in its definition."`
	CurrentVersion string `json:"currentVersion" doc:"The version that the entity has now."`
	Description    string `json:"description,omitzero" doc:"The free-form text of its definition."`
	Version        string `json:"version,omitzero" doc:"The version that the search has named, if any."`
	State          string `json:"state,omitzero" format:"released|reserved|abandoned|reverted" doc:"The state of that version."`
}

// An AllEntitiesResponse is one page of a search of all registries.
type AllEntitiesResponse struct {
	Entities []EntityMatch `json:"entities" doc:"First those whose name, id or last part of the id is the text, then those with a word in the id or name that starts with it, then those whose id or name contains it, then the rest. Each part is sorted by registry and id."`
	Next     string        `json:"next,omitzero" doc:"The after parameter of the next page. Absent on the last page."`
}

// AllEntitiesOptions select the entities that [Client.AllEntities] returns.
type AllEntitiesOptions struct {
	// Query, if set, selects only entities whose id, name, description, labels or former ids
	// contain each word of this text, ignoring case. KEY=VALUE and NAME@VERSION need a whole value.
	Query string

	// Limit is the maximum number of entities. Zero means no limit.
	Limit int
}

// AllEntities iterates over the entities that o selects, best matches first.
func (c *Client) AllEntities(ctx context.Context, o AllEntitiesOptions, options ...ReadOption) iter.Seq2[EntityMatch, error] {
	fetch := func(after string, limit int) (*AllEntitiesResponse, error) {
		q := url.Values{}
		set(q, "q", o.Query)
		set(q, "after", after)
		set(q, "limit", limit)
		return read[AllEntitiesResponse](ctx, c, "/entities", q, options)
	}
	contents := func(r *AllEntitiesResponse) ([]EntityMatch, string) { return r.Entities, r.Next }
	return items(pages("", o.Limit, fetch, contents), contents)
}

// AllReleasesOptions select the versions that [Client.AllReleases] returns.
type AllReleasesOptions struct {
	ReleasesOptions

	// Since, if set, selects only versions from this time on.
	Since time.Time

	// SkipInitial omits versions that are known only as an entity's initial version.
	SkipInitial bool

	// Registry, if set, selects only versions in this registry.
	Registry string

	// Scheme, if set, selects only versions of entities that have one of these comma-separated
	// schemes: semver, counter, numeric, pep440 or calver.
	Scheme string
}

// AllReleases iterates over the versions that o selects, newest first. It omits those whose time is unknown.
func (c *Client) AllReleases(ctx context.Context, o AllReleasesOptions, options ...ReadOption) iter.Seq2[ReleaseInfo, error] {
	fetch := func(after string, limit int) (*ReleasesResponse, error) {
		q := o.query(after, limit)
		set(q, "registry", o.Registry)
		set(q, "scheme", o.Scheme)
		if !o.Since.IsZero() {
			q.Set("since", o.Since.UTC().Format(time.RFC3339Nano))
		}
		if o.SkipInitial {
			q.Set("initial", "false")
		}
		return read[ReleasesResponse](ctx, c, "/releases", q, options)
	}
	contents := func(r *ReleasesResponse) ([]ReleaseInfo, string) { return r.Releases, r.Next }
	return items(pages("", o.Limit, fetch, contents), contents)
}

// An AllReservationsResponse is one page of the reservations of all registries.
type AllReservationsResponse struct {
	Reservations []Reservation `json:"reservations" doc:"By registry, oldest first."`
	Next         string        `json:"next,omitzero" doc:"The after parameter of the next page. Absent on the last page."`
}

// AllReservationsOptions select the reservations that [Client.AllReservations] returns.
type AllReservationsOptions struct {
	// EntityID, if set, selects only reservations that have a version of this entity.
	EntityID string

	// State selects the reservations in this state, and may be [StateAll]. The default is the
	// unfinished reservations, which are running or have failed.
	State string

	// Limit is the maximum number of reservations. Zero means no limit.
	Limit int
}

// AllReservations iterates over the reservations that o selects, by registry and oldest first.
func (c *Client) AllReservations(ctx context.Context, o AllReservationsOptions, options ...ReadOption) iter.Seq2[Reservation, error] {
	fetch := func(after string, limit int) (*AllReservationsResponse, error) {
		q := url.Values{}
		set(q, "entityId", o.EntityID)
		set(q, "state", o.State)
		set(q, "after", after)
		set(q, "limit", limit)
		return read[AllReservationsResponse](ctx, c, "/reservations", q, options)
	}
	contents := func(r *AllReservationsResponse) ([]Reservation, string) { return r.Reservations, r.Next }
	return items(pages("", o.Limit, fetch, contents), contents)
}

// A Dependent is the current version of an entity that requires a package.
type Dependent struct {
	RegistryID string `json:"registryId" doc:"The registry of the entity that requires the package."`
	EntityID   string `json:"entityId" doc:"The entity that requires the package."`
	Version    string `json:"version" doc:"Its current version, which has the requirement."`
	Requirement
	Accepts  *bool     `json:"accepts,omitzero" doc:"Whether the range accepts the provider's version. Absent if there is no provider, or the range is a URL or the like."`
	Provider *Provider `json:"provider,omitzero" doc:"The entity that is the required package. One in the dependent's own registry takes precedence. Absent if no readable registry has one, or if only other registries do and there are several."`

	// Providers is a pointer so that the type is comparable.
	Providers *[]Provider `json:"providers,omitzero" doc:"Present instead of provider if several other registries provide the package."`
}

// A Provider is the current version of the entity that releases a package.
type Provider struct {
	RegistryID string `json:"registryId" doc:"The registry of the entity that provides the package."`
	EntityID   string `json:"entityId" doc:"The entity that provides the package."`
	Version    string `json:"version" doc:"Its current version, which the range is compared with."`
}

// A DependentsResponse is one page of dependents.
type DependentsResponse struct {
	Dependents []Dependent `json:"dependents" doc:"Sorted by the required name, the registry and the entity."`
	Next       string      `json:"next,omitzero" doc:"The after parameter of the next page. Absent on the last page."`
}

// Dependents iterates over the current versions that require one of the named packages.
func (c *Client) Dependents(ctx context.Context, names []string, options ...ReadOption) iter.Seq2[Dependent, error] {
	const namesPerRequest = 25 // keeps the URL within the 8 KiB that proxies allow
	contents := func(r *DependentsResponse) ([]Dependent, string) { return r.Dependents, r.Next }
	return func(yield func(Dependent, error) bool) {
		for some := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(names))), namesPerRequest) {
			fetch := func(after string, _ int) (*DependentsResponse, error) {
				q := url.Values{"name": {strings.Join(some, ",")}}
				set(q, "after", after)
				return read[DependentsResponse](ctx, c, "/dependents", q, options)
			}
			for d, err := range items(pages("", 0, fetch, contents), contents) {
				if !yield(d, err) || err != nil {
					return
				}
			}
		}
	}
}
