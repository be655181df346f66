package ledger

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/wire"
)

const versionsHelp = `Lists the released versions of ENTITY, or of all entities, highest first. With
-A, it covers all registries that your token can read, and lists the newest
first. In that case, the initial version that an entity was created with appears
only if you add --all.

--range and --contains take the constraints described in "tesd get --help".
--contains searches the contents stored by "tesd release --contents", including
nested products and former ids. It shows up to 16 paths for each version, and
the labels of its product, and ends with the entities whose current version is
affected. In a pipe, it prints only the table, with the shortest path. It warns
about withdrawn versions that match, and about versions that it cannot check.`

const versionsExamples = `  tesd versions @harbor/ui
  tesd versions @harbor/ui --range 5.1.0
  tesd versions --ref "$(git rev-parse HEAD)"
  tesd versions @harbor/ui --range 5.x --limit 1 -o version
  tesd versions shop --contains 'auth@<1.7.4'
  tesd versions -A --since 2026-12-21`

// versionsOptions holds the flags and the argument of "tesd versions".
type versionsOptions struct {
	query      versionQuery // most flags set its fields directly, and check sets the others
	since      string
	all        bool
	components []string // the values of --contains
}

// Versions returns the command that lists the ledger.
func Versions(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "versions [ENTITY] [flags]",
		Short:   "List released versions with their dates and refs",
		Long:    versionsHelp,
		Example: versionsExamples,
	}
	r := a.Remote(c)
	r.AllowFormat(c, cli.FormatVersion)
	r.AddStale(c)
	c.ValidArgsFunction = cli.CompleteOne(r.CompleteEntity())
	r.AddAllRegistries(c, "list the versions of all registries, newest first")
	var o versionsOptions
	c.Flags().StringVar(&o.query.within, "range", "", "only versions that satisfy this `constraint`, such as 1.4.x or '>=2'")
	c.Flags().StringVar(&o.query.Ref, "ref", "", "only versions whose ref or tagged commit starts with this `prefix`, or that have this tag")
	c.Flags().StringVar(&o.since, "since", "", "only versions at or after this `time`: RFC 3339, or a date (meaning 00:00 UTC)")
	c.Flags().StringArrayVar(&o.components, "contains", nil, "only versions that contain this `component`, as ENTITY@CONSTRAINT; repeat to match any of several")
	c.Flags().BoolVar(&o.all, "all", false, "include reserved, abandoned and reverted versions")
	c.Flags().BoolVar(&o.query.Details, "details", false, "with -o json, include the notes and the requirements")
	c.Flags().IntVar(&o.query.Limit, "limit", 0, "only the first `N` versions")
	return a.Command(c, func(ctx context.Context, args []string) error {
		if err := o.check(r, args); err != nil {
			return err
		}
		q := o.query
		if r.Format == cli.FormatTable {
			q.Details = r.AllRegistries || a.NewPage().IsTerminal() // these tables show notes
		}
		if err := o.warnOfLostTime(ctx, r); err != nil {
			return err
		}
		switch {
		case q.isSearch:
			return printContaining(ctx, r, q, o.components)
		case r.AllRegistries && r.Format != cli.FormatVersion: // that format prints one version, so there is nothing to stream
			return streamReleases(ctx, r, q)
		default:
			return listReleases(ctx, r, q)
		}
	})
}

// check returns a usage error if the options are invalid, and otherwise completes the query.
func (o *versionsOptions) check(r *cli.Remote, args []string) error {
	q := &o.query
	q.isSearch = o.components != nil
	if o.all {
		q.State = client.StateAll
	}
	if len(args) == 1 {
		q.EntityID = args[0]
		if err := fsm.CheckEntityID(q.EntityID); err != nil {
			return cli.Usagef("%v", err)
		}
	}
	if r.Given("limit") && q.Limit < 1 {
		return cli.Usagef("--limit must be positive, not %d", q.Limit)
	}
	if err := lookup.CheckConstraint("--range", q.within); err != nil && q.within != "" {
		return err
	}
	if err := reportContradiction(r, *q, lookup.InEveryScheme(q.within, q.contradiction)); err != nil {
		return err
	}
	if q.isSearch && r.AllRegistries {
		return cli.Usagef("--contains and --all-registries are mutually exclusive")
	}
	for _, component := range o.components {
		if err := checkContains(component); err != nil {
			return err
		}
	}
	var isTime bool
	q.since, isTime = wire.ParseTime(o.since)
	if r.Given("since") && !isTime {
		return cli.Usagef("--since %q is not a date (2026-12-01) or a time (2026-12-01T09:00:00Z)", o.since)
	}
	if q.Details && r.Format != cli.FormatJSON {
		return cli.Usagef(`--details needs -o json; "tesd show" prints the details of one version`)
	}
	return nil
}

// warnOfLostTime warns if --since reaches back into the time that the registry has lost.
func (o *versionsOptions) warnOfLostTime(ctx context.Context, r *cli.Remote) error {
	if o.since == "" || r.AllRegistries {
		return nil
	}
	c, err := r.Client()
	if err == nil {
		_, err = lookup.WarnOfLostTime(ctx, r, c, o.since, "")
	}
	if wire.HasCode(err, client.CodeRegistryNotFound) { // it has no versions
		return nil
	}
	return err
}

// listReleases prints the versions that q selects, once it has them all.
func listReleases(ctx context.Context, r *cli.Remote, q versionQuery) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	list, err := collectReleases(ctx, r, c, q)
	if err != nil {
		return err
	}
	return printReleases(r, list, q.ReleasesOptions, nil)
}

// streamReleases prints the versions of all registries in parts, as they arrive. There can be millions of them.
func streamReleases(ctx context.Context, r *cli.Remote, q versionQuery) error {
	const partSize = 100
	c, err := r.Client()
	if err != nil {
		return err
	}
	var (
		frame  = client.ReleasesResponse{Releases: []client.ReleaseInfo{}}
		part   []client.ReleaseInfo
		shown  int
		widths []int // of the table's columns
	)
	flush := func() (err error) {
		p := r.NewPage()
		if r.Format == cli.FormatJSON {
			err = cli.StreamElements(p, frame, part, shown)
		} else {
			widths = writeAllReleases(p, part, q.ReleasesOptions, widths)
		}
		shown += len(part)
		part = part[:0]
		return cmp.Or(err, r.Write(p.Bytes()))
	}
	err = eachRelease(ctx, r, c, q, func(v client.ReleaseInfo) error {
		part = append(part, v)
		if len(part) < partSize {
			return nil
		}
		return flush()
	})
	if err == nil && len(part) > 0 {
		err = flush()
	}
	switch {
	case err != nil:
		return err
	case shown == 0:
		return r.Print(r.Format, frame, func(p *cli.Page) { p.Line(noVersionMatches) })
	case r.Format != cli.FormatJSON:
		return nil
	}
	p := r.NewPage()
	return cmp.Or(p.EndStream(frame, shown), r.Write(p.Bytes()))
}
