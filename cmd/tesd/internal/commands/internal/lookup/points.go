package lookup

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

// CheckPoints rejects arguments that cannot be points, such as file names.
func CheckPoints(points ...string) error {
	for _, point := range points {
		_, version, _ := wire.SplitRelease(point)
		if point != "" && !isPoint(point) || len(strings.Fields(version)) > 1 {
			const forms = "a revision (12), a time (2026-12-01 or 2026-12-01T09:00:00Z) or a release (ENTITY@VERSION)"
			if fsm.CheckEntityID(point) == nil && !unicode.IsDigit(rune(point[0])) {
				return cli.Usagef("%q is not %s; for an entity, run: %s", point, forms, phrase.Tesd("get", []string{point}))
			}
			return cli.Usagef("%q is not %s", point, forms)
		}
	}
	return nil
}

// isPoint reports whether a text has the form of a revision, a date, a time or a release.
func isPoint(text string) bool {
	_, revisionErr := strconv.ParseUint(text, 10, 64)
	_, isTime := wire.ParseTime(text)
	_, _, isRelease := wire.SplitRelease(text)
	return revisionErr == nil || isTime || isRelease
}

// VersionsAt returns the versions that were current at a point.
func VersionsAt(ctx context.Context, r *cli.Remote, c *client.Client, point string) (*client.AtResponse, error) {
	at, _, err := VersionsAtRelease(ctx, r, c, point)
	if err == nil {
		WarnOfJumps(r, at.Jumps)
	}
	if id, version, isRelease := wire.SplitRelease(point); err == nil && isRelease && HasContents(ctx, r, c, id, version) {
		r.Tell("tesd: these are the versions that were current when %s was added to the registry, not its contents. To see its contents, run %q.\n",
			cli.Printable(point), r.Suggest("show", []string{point}))
	}
	return at, err
}

// VersionsAtRelease is like [VersionsAt]. If the point names a version that was not current at its
// revision, as a hotfix is not, it also returns that version, with the id that its entity had then.
func VersionsAtRelease(ctx context.Context, r *cli.Remote, c *client.Client, point string) (_ *client.AtResponse, notCurrent *client.EntityVersion, _ error) {
	if err := CheckPoints(point); err != nil {
		return nil, nil, err
	}
	at, err := c.At(ctx, point, r.Freshness()...)
	if _, isTime := wire.ParseTime(point); err == nil && isTime && at.Revision == 0 {
		r.Tell("tesd: the registry was still empty at %s. Imported versions appear here only from the time they were imported.\n", point)
	}
	id, version, isRelease := wire.SplitRelease(point)
	if err != nil || !isRelease {
		return at, nil, err
	}
	i, err := IndexOfEntity(ctx, r, c, at.Versions, id)
	if err != nil || i < 0 || at.Versions[i].Version == version {
		return at, nil, err
	}
	named, err := FindRelease(ctx, r, c, id, version) // the cluster may spell the version differently, as without a "v"
	if err != nil || named.Version == at.Versions[i].Version {
		return at, nil, err
	}
	r.Tell("%s is revision %d, where the current version of %s was %s.\n", point, at.Revision, id, at.Versions[i].Version)
	return at, &client.EntityVersion{EntityID: at.Versions[i].EntityID, Version: named.Version}, nil
}

// WarnOfJumps says that an answer may be incomplete, because it touches the time that the jumps have lost.
func WarnOfJumps(r *cli.Remote, jumps []client.Jump) {
	for _, j := range jumps {
		lost := "that time" // a node of 0.14.0 sends no times
		if j.Since != 0 {
			lost = cli.TimeText(j.Since) + " to " + cli.TimeText(j.Until)
		} else if j.Until != 0 {
			lost = "before " + cli.TimeText(j.Until)
		}
		when := ""
		if j.First > 1 {
			when = " after revision " + cli.Number(j.First-1)
		}
		r.WarnOnce("the cluster was restored or rolled back%s, so changes from %s may be missing.", when, lost)
	}
}

// WarnOfLostTime is [WarnOfJumps] for the period between two points, and returns its jumps. An empty b means now.
func WarnOfLostTime(ctx context.Context, r *cli.Remote, c *client.Client, a, b string) ([]client.Jump, error) {
	page, err := c.History(ctx, client.HistoryOptions{Since: a, Until: b, Limit: 1}, r.Freshness()...)
	if wire.HasCode(err, client.CodeRevisionCompacted) { // the period begins before the history, so all of that counts
		page, err = c.History(ctx, client.HistoryOptions{Until: b, Limit: 1}, r.Freshness()...)
	}
	if err != nil {
		return nil, err
	}
	WarnOfJumps(r, page.Jumps)
	return page.Jumps, nil
}

// PointHelp explains points in the help of the commands that take one.
const PointHelp = `A POINT is a revision (12), a time (RFC 3339, or a date such as 2026-12-01,
meaning 00:00 UTC), or a release (@harbor/ui@5.1.0).`

// EventAt returns the transaction with a revision.
func EventAt(ctx context.Context, c *client.Client, revision uint64) (client.Event, error) {
	page, err := c.History(ctx, client.HistoryOptions{Until: strconv.FormatUint(revision, 10), Last: 1})
	if err != nil {
		return client.Event{}, err
	}
	if len(page.Events) == 0 || page.Events[0].Revision != revision {
		return client.Event{}, cli.NewError(cli.ExitNotFound, fmt.Sprintf("the history has no revision %d", revision))
	}
	return page.Events[0], nil
}
