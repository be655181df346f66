package lookup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/internal/wire"
)

// FindRelease returns one version with its details, in whatever state it is. An empty version means the highest.
func FindRelease(ctx context.Context, r *cli.Remote, c *client.Client, id, version string) (client.ReleaseInfo, error) {
	o := client.ReleasesOptions{EntityID: id, Version: version, State: client.StateAll, Details: true, Limit: 1}
	for v, err := range c.Releases(ctx, o, r.Freshness()...) {
		WarnOfOtherBuild(r.App, version, v)
		return v, err
	}
	return client.ReleaseInfo{}, cli.NewError(cli.ExitNotFound, fmt.Sprintf("%q has no version %q", id, version))
}

// CheckBuilds warns of each ENTITY@VERSION that names another build than the registry knows. It ignores other points, and errors.
func CheckBuilds(ctx context.Context, r *cli.Remote, c *client.Client, points ...string) {
	for _, point := range points {
		if id, version, _ := wire.SplitRelease(point); strings.Contains(version, "+") {
			_, _ = FindRelease(ctx, r, c, id, version)
		}
	}
}

// WarnOfOtherBuild warns if the registry has taken the version that a user gave for another build of it.
func WarnOfOtherBuild(a *cli.App, given string, known client.ReleaseInfo) {
	if known.Version != "" && contents.IsOtherBuild(given, known.Version) {
		a.WarnOnce("%s@%s is taken as %[1]s@%[3]s, the only build of that version that the registry knows. Check that you named the right version.",
			known.EntityID, given, known.Version)
	}
}

// ReleaseTime returns the zero time for a version from before the retained history.
func ReleaseTime(v client.ReleaseInfo) time.Time {
	t, _ := time.Parse(time.RFC3339, v.ReleaseTimestamp)
	return t
}

// HasContents reports whether a version is known to have contents.
func HasContents(ctx context.Context, r *cli.Remote, c *client.Client, id, version string) bool {
	v, err := FindRelease(ctx, r, c, id, version)
	return err == nil && len(contents.Of(v.Details)) > 0
}

// LastCorrection describes the last correction of a version's contents, if the recent history of its product has one.
func LastCorrection(ctx context.Context, r *cli.Remote, c *client.Client, v client.ReleaseInfo) (text string) {
	for e, err := range c.Events(ctx, client.HistoryOptions{EntityID: v.EntityID, Last: 1000}, r.Freshness()...) {
		isCorrection := err == nil && e.Kind == client.KindContents && e.Reason != ""
		if isCorrection && e.Revision > v.Revision && cli.OrDash(e.Allocated[0].NewVersion) == v.Version {
			text = fmt.Sprintf("in revision %d by %s: %s", e.Revision, e.Actor, e.Reason)
		}
	}
	return text
}
