package cli

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// checkContains rejects a malformed value of --contains. Only the scheme of the component can judge the constraint.
func checkContains(text string) error {
	id, within, _ := splitRelease(text)
	if fsm.CheckEntityID(id) != nil || within == "" {
		return Usagef("--contains %q is not ENTITY@CONSTRAINT, such as auth@1.7.3 or 'auth@<1.7.4'", text)
	}
	return nil
}

// printContaining prints the versions that q selects and that contain one of the components.
func (r *Remote) printContaining(ctx context.Context, q versionQuery, components []string) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	found, err := r.containing(ctx, c, q, components)
	if err != nil {
		return err
	}
	r.warnOfDoubts(found.Unknown)
	if r.Format == FormatJSON {
		return r.Print(r.Format, found, nil)
	}
	var list []client.ReleaseInfo
	var paths []string
	for _, v := range found.Releases {
		list = append(list, v.ReleaseInfo)
		paths = append(paths, pathText(v.Path))
	}
	return r.printReleases(list, q.ReleasesOptions, paths)
}

// containing searches for any number of components, although one request takes only a few.
func (r *Remote) containing(ctx context.Context, c *client.Client, q versionQuery, components []string) (*client.ContainingResponse, error) {
	var hits []client.Containing
	for some := range slices.Chunk(components, wire.MaxComponents) {
		more, err := r.search(ctx, c, q, some)
		if err != nil {
			return nil, err
		}
		hits = append(hits, more...)
	}
	if len(components) > wire.MaxComponents {
		key := func(v client.Containing) string { return version.Adopt(version.SemVer{}, v.Version).Key() + v.Version }
		slices.SortFunc(hits, func(a, b client.Containing) int { // a match comes before a doubt about the same version
			return cmp.Or(cmp.Compare(a.EntityID, b.EntityID), cmp.Compare(key(b), key(a)), cmp.Compare(a.Doubt, b.Doubt))
		})
		hits = slices.CompactFunc(hits, func(a, b client.Containing) bool { return a.EntityID == b.EntityID && a.Version == b.Version })
	}
	found := &client.ContainingResponse{Releases: []client.Containing{}, Unknown: []client.Containing{}}
	for _, v := range hits {
		if v.Doubt != "" {
			found.Unknown = append(found.Unknown, v)
		} else if q.Limit == 0 || len(found.Releases) < q.Limit {
			found.Releases = append(found.Releases, v)
		}
	}
	return found, nil
}

// search returns the matches and the doubts of all pages of one search.
func (r *Remote) search(ctx context.Context, c *client.Client, q versionQuery, components []string) (hits []client.Containing, _ error) {
	o := q.ReleasesOptions
	if !q.since.IsZero() || q.within != "" {
		o.Limit = 0 // this command applies these filters
	}
	selects := r.selector(ctx, c, q)
	for page, err := range c.Containing(ctx, o, components, r.Freshness()...) {
		if refused, ok := errors.AsType[*client.Error](err); ok && len(refused.Details) == 1 && refused.Details[0].Path == "?component" {
			return nil, Usagef("--contains %s", refused.Details[0].Message)
		} else if err != nil {
			return nil, needsProductRoutes(err)
		}
		for _, v := range slices.Concat(page.Releases, page.Unknown) {
			selected, err := selects(v.ReleaseInfo)
			if err != nil {
				return nil, err
			}
			if selected {
				hits = append(hits, v)
			}
		}
	}
	return hits, nil
}

// warnOfDoubts names the versions that a search could not judge, with one warning for each product.
func (r *Remote) warnOfDoubts(unknown []client.Containing) {
	versions := make(map[string][]string)
	for _, v := range unknown {
		text := v.Version
		if v.Doubt == client.DoubtTooLarge {
			text += " (too large to search)"
		} else if v.Doubt == client.DoubtNoContents && len(v.Path) > 0 || len(v.Path) > 1 { // the cause is in a nested product
			text += " (in " + pathText(v.Path) + ")"
		}
		versions[v.EntityID] = append(versions[v.EntityID], text)
	}
	for _, id := range slices.Sorted(maps.Keys(versions)) {
		r.Tell("tesd: warning: check %s %s by hand: no contents, or a pre-release of the component.\n", id, Printable(strings.Join(versions[id], ", ")))
	}
}

// pathText returns the pins that lead from a version to a component.
func pathText(path []client.EntityVersion) string {
	var pins []string
	for _, pin := range path {
		pins = append(pins, pin.EntityID+"@"+pin.Version)
	}
	return strings.Join(pins, " > ")
}
