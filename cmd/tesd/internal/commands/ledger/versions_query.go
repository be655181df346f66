package ledger

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/internal/version/constraint"
	"github.com/tesd/tesd/internal/wire"
)

// A versionQuery selects versions. Zero fields match everything.
type versionQuery struct {
	client.ReleasesOptions
	within string // a constraint
	since  time.Time

	isSearch bool // in contents
}

// contradiction returns an error if a range contradicts itself. A search may have an empty window.
func (q versionQuery) contradiction(text, scheme string) error {
	if q.isSearch {
		return constraint.WindowContradiction(text, scheme)
	}
	return constraint.Contradiction(text, scheme)
}

// reportContradiction refuses a search whose range contradicts itself, and only warns in other queries. problem may be nil.
func reportContradiction(r *cli.Remote, q versionQuery, problem error) error {
	if problem != nil && q.isSearch {
		return cli.Usagef("--range: %v", problem)
	} else if problem != nil {
		r.WarnOnce("--range: %v", problem)
	}
	return nil
}

// collectReleases returns the versions that q selects.
func collectReleases(ctx context.Context, r *cli.Remote, c *client.Client, q versionQuery) ([]client.ReleaseInfo, error) {
	list := []client.ReleaseInfo{}
	err := eachRelease(ctx, r, c, q, func(v client.ReleaseInfo) error {
		list = append(list, v)
		return nil
	})
	return list, err
}

// eachRelease calls visit for each version that q selects, until it returns an error.
func eachRelease(ctx context.Context, r *cli.Remote, c *client.Client, q versionQuery, visit func(client.ReleaseInfo) error) error {
	o := q.ReleasesOptions
	filtersByTime := !q.since.IsZero() && !r.AllRegistries
	if filtersByTime || q.within != "" {
		o.Limit = 0 // this command applies these filters
	}
	versions := c.Releases(ctx, o, r.Freshness()...)
	if r.AllRegistries {
		versions = c.AllReleases(ctx, client.AllReleasesOptions{ReleasesOptions: o, Since: q.since, SkipInitial: o.State == ""}, r.Freshness()...)
	}
	selects := newSelector(ctx, r, c, q)
	visited := 0
	for v, err := range versions {
		if err != nil {
			return err
		}
		selected, err := selects(v)
		if err != nil {
			return err
		}
		if !selected {
			continue
		}
		visited++
		if err := visit(v); err != nil || visited == q.Limit {
			return err
		}
	}
	return nil
}

// newSelector returns a function that applies --since and --range to a version.
func newSelector(ctx context.Context, r *cli.Remote, c *client.Client, q versionQuery) func(client.ReleaseInfo) (bool, error) {
	type entity struct{ registry, id string }
	constraints := make(map[entity]func(string) bool)
	return func(v client.ReleaseInfo) (_ bool, err error) {
		e := entity{v.RegistryID, v.EntityID}
		if q.within != "" && constraints[e] == nil {
			constraints[e], err = rangeFor(ctx, r, c, v, q)
			if err != nil {
				return false, err
			}
		}
		return !lookup.ReleaseTime(v).Before(q.since) && (q.within == "" || constraints[e](v.Version)), nil
	}
}

// rangeFor parses the constraint of --range in the scheme of v's entity.
func rangeFor(ctx context.Context, r *cli.Remote, c *client.Client, v client.ReleaseInfo, q versionQuery) (_ func(string) bool, err error) {
	if v.RegistryID != "" {
		if c, err = r.ClientOf(v.RegistryID); err != nil {
			return nil, err
		}
	}
	if resp, err := c.Entity(ctx, v.EntityID, r.Freshness()...); err == nil {
		if err := reportContradiction(r, q, q.contradiction(q.within, resp.Entity.Scheme)); err != nil {
			return nil, err
		}
		return lookup.ParseConstraint("--range", q.within, resp.Entity.Scheme)
	} else if !wire.HasCode(err, client.CodeEntityNotFound) {
		return nil, err
	}
	// Only the cluster knows the scheme of a deleted entity, so it selects the versions.
	matches := make(map[string]bool)
	for match, err := range c.Releases(ctx, client.ReleasesOptions{EntityID: v.EntityID, State: client.StateAll, Range: q.within}, r.Freshness()...) {
		if refused, ok := errors.AsType[*client.Error](err); ok && len(refused.Details) == 1 && refused.Details[0].Path == "?range" {
			return nil, cli.Usagef("--range %s", strings.TrimSuffix(refused.Details[0].Message, wire.PlusAdvice))
		} else if err != nil {
			return nil, err
		}
		matches[match.Version] = true
	}
	return func(version string) bool { return matches[version] }, nil
}
