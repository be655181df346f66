package releasetool

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/internal/wire"
)

// parseVersions reads arguments of the form VERSION or VERSION=DATE. --date applies to the former.
func (o *recordOptions) parseVersions(args []string) (err error) {
	var common time.Time
	if o.date != "" {
		if common, err = parseDate("--date", o.date); err != nil {
			return err
		}
	}
	for _, arg := range args {
		version, date, hasDate := strings.Cut(arg, "=")
		v := client.RecordedVersion{EntityID: o.entity, Version: version, Ref: o.ref, ReleasedAt: common}
		if hasDate && o.replace {
			return cli.Usagef("--replace cannot change the date of %s", cli.Printable(version))
		}
		if hasDate {
			if v.ReleasedAt, err = parseDate(cli.Printable(version)+":", date); err != nil {
				return err
			}
		}
		o.versions = append(o.versions, v)
	}
	return nil
}

// datePattern matches an argument that is only a date, such as 2024-05-19 or 19-05-2024, or a time.
var datePattern = regexp.MustCompile(`^\d{1,4}-\d\d?-\d{1,4}($|[T ])`)

// checkNoDates refuses a date in place of a version, unless the entity has a calendar scheme. SemVer
// would read 2024-05-19 as 2024.0.0-05-19, which would then become the current version.
func (o *recordOptions) checkNoDates(ctx context.Context, r *cli.Remote, args []string) error {
	i := slices.IndexFunc(args, datePattern.MatchString)
	if i < 0 {
		return nil
	}
	c, err := r.Client()
	if err != nil {
		return err
	}
	resp, err := c.Entity(ctx, o.entity)
	switch code := cli.ExitCode(err); {
	case code == cli.ExitNotAllowed || code == cli.ExitNotFound: // a record needs no permission to read
		return cli.Usagef("%q looks like a date, and the scheme of %s cannot be read; give each version its date, as VERSION=DATE", args[i], o.entity)
	case err != nil || strings.HasPrefix(resp.Entity.Scheme, "calver:"):
		return err
	}
	return cli.Usagef("%q is a date, not a version of %s; to give a version its date, write VERSION=DATE", args[i], o.entity)
}

// parseDate reads a date, and begins an error with where it was written. It also accepts the zones
// of git and date(1), which have no colon.
func parseDate(where, text string) (time.Time, error) {
	normalized := strings.Replace(strings.TrimSpace(text), " ", "T", 1)
	t, ok := wire.ParseTime(normalized)
	if other, err := time.Parse("2006-01-02T15:04:05-0700", strings.Replace(normalized, " ", "", 1)); err == nil {
		t, ok = other, true
	}
	switch {
	case !ok || t.Year() < 1971:
		return t, cli.Usagef("%s %q is not a date (2026-12-01) or a time with a zone (2026-12-01T09:00:00Z), from 1971 on", where, text)
	case time.Until(t) > wire.MaxDateLead:
		return t, cli.Usagef("%s %q is in the future", where, text)
	}
	return t, nil
}

// warnOfIgnoredOrigins warns of each date and build that a record did not store, and with checkRefs also of each such ref.
func warnOfIgnoredOrigins(ctx context.Context, r *cli.Remote, c *client.Client, versions []client.RecordedVersion, resp *client.BumpResponse, checkRefs bool) {
	storedAllDates := max(len(resp.Allocated), len(resp.Changes)) == len(versions) // which saves a request for each
	for _, v := range versions {
		hasDate, hasRef := !v.ReleasedAt.IsZero(), checkRefs && v.Ref != ""
		if (!hasDate || storedAllDates) && !hasRef && !strings.Contains(v.Version, "+") {
			continue
		}
		stored, _ := contents.Find(ctx, c, v.EntityID, v.Version)
		lookup.WarnOfOtherBuild(r.App, v.Version, stored)
		if hasRef {
			warnOfOtherRef(r, stored, v.Ref)
		}
		date, isKnown := wire.ParseTime(stored.ReleaseTimestamp)
		switch {
		case !isKnown: // a token may record without the permission to read
		case hasDate && date.UnixMilli() != v.ReleasedAt.UnixMilli():
			r.Tell("tesd: warning: %s %s keeps the date %s, because it was already released.\n",
				v.EntityID, cli.Printable(stored.Version), stored.ReleaseTimestamp)
		case hasRef && stored.Ref == "" && stored.Commit == "":
			r.Tell("tesd: warning: %s %s was already released, so the ref was not stored. If the entity was created with it, add --date.\n",
				v.EntityID, cli.Printable(stored.Version))
		}
	}
}

// tellOfMissingDates names a date that release notes need to order the versions of a record. first is one of these versions.
func tellOfMissingDates(ctx context.Context, r *cli.Remote, c *client.Client, first client.RecordedVersion, resp *client.BumpResponse) {
	if len(resp.Allocated) == 0 || len(resp.Changes) > 0 { // nothing is new, or the record continues the current version
		return
	}
	if first.ReleasedAt.IsZero() {
		r.Tell("tesd: without a date, release notes treat a version below the current one as a hotfix made today. Pass --date when you import older versions, because it cannot be added later.\n")
		return
	}
	recent := client.ReleasesOptions{EntityID: first.EntityID, Limit: 100}
	for v, err := range c.AllReleases(ctx, client.AllReleasesOptions{Registry: resp.RegistryID, ReleasesOptions: recent}) {
		if err == nil && v.Initial && v.PreviousVersion != "" {
			r.Tell("tesd: %s %s has no release date, so release notes assume that it includes %s. To date it, run %q.\n",
				first.EntityID, cli.Printable(v.Version), cli.Printable(v.PreviousVersion),
				r.Suggest("record", []string{first.EntityID, v.Version}, "--date", "DATE"))
		}
	}
}
