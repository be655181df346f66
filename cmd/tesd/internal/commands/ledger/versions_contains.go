package ledger

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
	"github.com/tesd/tesd/internal/wire"
)

// checkContains rejects a malformed value of --contains. Only the scheme of the component can judge the constraint.
func checkContains(text string) error {
	id, within, _ := wire.SplitRelease(text)
	if fsm.CheckEntityID(id) != nil || within == "" {
		return cli.Usagef("--contains %q is not ENTITY@CONSTRAINT, such as auth@1.7.3 or 'auth@<1.7.4'", text)
	}
	if err := lookup.Contradiction(within); err != nil {
		return cli.Usagef("--contains: %v", err)
	}
	return nil
}

// printContaining prints the versions that q selects and that contain one of the components.
func printContaining(ctx context.Context, r *cli.Remote, q versionQuery, components []string) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	found, err := findContaining(ctx, r, c, q, components)
	if err != nil {
		return err
	}
	warnOfDoubts(r, found.Unknown)
	if r.Format == cli.FormatVersion {
		return printReleases(r, releasesIn(found), q.ReleasesOptions, found.Releases)
	}
	if r.Format == cli.FormatJSON {
		return r.Print(r.Format, found, nil)
	}
	if err := printMatches(r, q, found); err != nil || !r.NewPage().IsTerminal() {
		return err
	}
	return printAffected(ctx, r, c, q, found)
}

// releasesIn returns the versions that a search has matched, without their paths.
func releasesIn(found *client.ContainingResponse) (list []client.ReleaseInfo) {
	for _, v := range found.Releases {
		list = append(list, v.ReleaseInfo)
	}
	return list
}

// printMatches prints the table of a search. A pipe gets only one path for each version, so the others go to standard error.
func printMatches(r *cli.Remote, q versionQuery, found *client.ContainingResponse) error {
	isTerminal := r.NewPage().IsTerminal()
	for _, v := range found.Releases {
		if others := pathLines(v)[1:]; !isTerminal && len(others) > 0 {
			r.Tell("tesd: %s %s also contains: %s\n", v.EntityID, cli.Printable(v.Version), cli.Printable(strings.Join(others, ", ")))
		}
	}
	// Scripts may rely on the usual sentence, so a pipe loses it only where it is wrong.
	preventsAllClear := func(v client.Containing) bool { return v.Doubt == client.DoubtWithdrawn || isTerminal }
	if len(found.Releases) == 0 && slices.ContainsFunc(found.Unknown, preventsAllClear) {
		return r.Write([]byte("no released version is known to match, but see the warnings\n"))
	}
	return printReleases(r, releasesIn(found), q.ReleasesOptions, found.Releases)
}

// printAffected ends a search in a terminal with a line for each entity whose current version is a match or in doubt.
func printAffected(ctx context.Context, r *cli.Remote, c *client.Client, q versionQuery, found *client.ContainingResponse) error {
	lines := make(map[string]string)                                 // by the id that the entity has now
	for _, v := range slices.Concat(found.Unknown, found.Releases) { // after a merge, a match replaces the doubt of an equal version
		if !isCurrent(v) {
			continue
		}
		verdict := "Affected now"
		if v.Doubt != "" {
			verdict = "Possibly affected now"
		}
		id := lookup.LatestID(ctx, r, c, v.EntityID)
		lines[id] = strings.TrimSpace(fmt.Sprintf("%s: %s %s  %s", verdict, id, v.Version, render.LabelsText(v.Labels)))
	}
	if len(lines) == 0 && len(found.Releases) == 0 {
		return nil
	}
	p := r.NewPage()
	p.Line("")
	if q.Limit != 0 || q.within != "" || q.Ref != "" || !q.since.IsZero() {
		p.Line("The filters may hide versions that are affected now.")
	} else if len(lines) == 0 {
		p.Line("None of these products is affected now.")
	}
	for _, line := range slices.Sorted(maps.Values(lines)) {
		p.Line("%s", line)
	}
	return r.Write(p.Bytes())
}

func isCurrent(v client.Containing) bool { return v.Current != nil && *v.Current }

// findContaining searches for any number of components, although one request takes only a few.
func findContaining(ctx context.Context, r *cli.Remote, c *client.Client, q versionQuery, components []string) (*client.ContainingResponse, error) {
	var hits []client.Containing
	for some := range slices.Chunk(components, wire.MaxComponents) {
		more, err := search(ctx, r, c, q, some)
		if err != nil {
			return nil, err
		}
		hits = append(hits, more...)
	}
	if len(components) > wire.MaxComponents {
		var err error
		if hits, err = mergeHits(ctx, r, c, q.ReleasesOptions, hits); err != nil {
			return nil, err
		}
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

// mergeHits lists each version of several searches once, in the cluster's order. A match wins over a doubt, and has the paths
// of all searches. A withdrawn match wins over other doubts.
func mergeHits(ctx context.Context, r *cli.Remote, c *client.Client, o client.ReleasesOptions, hits []client.Containing) (merged []client.Containing, _ error) {
	byName := make(map[string]client.Containing)
	for _, hit := range hits {
		name := hit.EntityID + "@" + hit.Version
		if other, seen := byName[name]; !seen || other.Doubt != "" && other.Doubt != client.DoubtWithdrawn {
			byName[name] = hit
		} else {
			byName[name] = addPaths(other, hit)
		}
	}
	o.Limit, o.State = 0, client.StateAll
	for v, err := range c.Releases(ctx, o, r.Freshness()...) {
		if err != nil || len(byName) == 0 {
			return merged, err
		}
		name := v.EntityID + "@" + v.Version
		if hit, ok := byName[name]; ok {
			merged = append(merged, hit)
			delete(byName, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) { // the list may show equal versions of merged entities only once
		merged = append(merged, byName[name])
	}
	return merged, nil
}

// addPaths returns a match with the paths that another search has found for the same version.
func addPaths(match, other client.Containing) client.Containing {
	const maxPaths = 16 // as in a response
	match.MorePaths = match.MorePaths || other.MorePaths
	for _, path := range other.Paths {
		switch {
		case slices.ContainsFunc(match.Paths, func(known []client.EntityVersion) bool { return slices.Equal(known, path) }):
		case len(match.Paths) == maxPaths:
			match.MorePaths = true
		default:
			match.Paths = append(match.Paths, path)
		}
	}
	return match
}

// search returns the matches and the doubts of all pages of one search.
func search(ctx context.Context, r *cli.Remote, c *client.Client, q versionQuery, components []string) (hits []client.Containing, _ error) {
	o := q.ReleasesOptions
	if !q.since.IsZero() || q.within != "" {
		o.Limit = 0 // this command applies these filters
	}
	selects := newSelector(ctx, r, c, q)
	for page, err := range c.Containing(ctx, o, components, r.Freshness()...) {
		if refused, ok := errors.AsType[*client.Error](err); ok && len(refused.Details) == 1 && refused.Details[0].Path == "?component" {
			return nil, cli.Usagef("--contains %s", strings.TrimSuffix(refused.Details[0].Message, wire.PlusAdvice))
		} else if err != nil {
			return nil, err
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

// warnOfDoubts names the versions that a search could not clear, with one warning for each product and cause.
func warnOfDoubts(r *cli.Remote, unknown []client.Containing) {
	type group struct{ product, cause string }
	var groups []group
	versions := make(map[group][]string)
	for _, v := range unknown {
		g := group{v.EntityID, doubtText(v)}
		if versions[g] == nil {
			groups = append(groups, g)
		}
		if v.State == client.StateReverted && v.Doubt != client.DoubtWithdrawn {
			v.Version += " (withdrawn)"
		}
		versions[g] = append(versions[g], v.Version)
	}
	for _, g := range groups {
		r.Tell("tesd: warning: check %s %s by hand: %s.\n", g.product, cli.Printable(strings.Join(versions[g], ", ")), cli.Printable(g.cause))
	}
}

func doubtText(v client.Containing) string {
	switch {
	case v.Doubt == client.DoubtTooLarge:
		return "too many components to search"
	case v.Doubt == client.DoubtPrerelease && endsInPrerelease(v.Path):
		return "the pin " + pathText(v.Path) + " is a pre-release, and constraints skip most pre-releases"
	case v.Doubt == client.DoubtPrerelease:
		return "the pin " + pathText(v.Path) + " does not fit the scheme that its entity has now, so constraints may miss it"
	case v.Doubt == client.DoubtWithdrawn:
		return "withdrawn with " + pathText(v.Path) + " inside, which customers may still run"
	case len(v.Path) > 0:
		return "no contents are stored for " + pathText(v.Path)
	}
	return "no contents are stored"
}

// endsInPrerelease reports whether the last pin of a path is a pre-release. A search gives the same
// doubt to a pin that dates from another scheme.
func endsInPrerelease(path []client.EntityVersion) bool {
	return len(path) > 0 && version.ParseAny(path[len(path)-1].Version).IsPrerelease()
}

// pathLines returns a line for each path of a match, and one that says if there are more.
func pathLines(v client.Containing) []string {
	lines := []string{pathText(v.Path)}
	for _, path := range v.Paths {
		if !slices.Equal(path, v.Path) {
			lines = append(lines, pathText(path))
		}
	}
	if v.MorePaths {
		lines = append(lines, "and more")
	}
	return lines
}

// pathText returns the pins that lead from a version to a component.
func pathText(path []client.EntityVersion) string {
	var pins []string
	for _, pin := range path {
		pins = append(pins, pin.EntityID+"@"+pin.Version)
	}
	return strings.Join(pins, " > ")
}
