package releasetool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/reservation"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/stamp"
)

// Stamp returns the command that writes versions into the files of a checkout.
func Stamp(a *cli.App) *cobra.Command {
	var (
		dir string
		o   stamp.Options
	)
	c := &cobra.Command{
		Use:   "stamp [ENTITY...] [flags]",
		Short: "Write versions into the files of a checkout",
		Long: `Writes the current versions of all entities, or of each ENTITY, into a checkout.
Inside "tesd release", it writes the reserved versions, and only names other
versions that are out of date. It writes all files or none, keeps their encoding
and line endings, and never lowers a version that the cluster does not know.

For a package that "tesd scan" finds, it parses the manifests as they are now.
It updates the version, the lock files, and each range that the version leaves.
A pin of an older version stays.

Unless you or the release name an entity, it only replaces a placeholder such as
0.0.0, or a version that it has had. Other places are skipped with a note.

Other "files" of an entity have a "pattern", which must match once. The version
replaces its first group. A "replacement" replaces the whole match instead, with
$1 for the version; it can change more than versions only for an ENTITY or the
entity of the release. A file may be missing unless it is "required".`,
		Example: `  tesd stamp
  tesd stamp @harbor/ui --root ~/harbor
  tesd stamp --check
  tesd release minor @harbor/ui -- sh -c 'tesd stamp && npm publish'`,
	}
	r := a.Remote(c)
	r.AddStale(c)
	c.Flags().StringVar(&dir, "root", ".", "root `dir` of the checkout")
	c.Flags().Uint64Var(&o.Reservation, "reservation", 0, "write the versions of the reservation with this `number`, instead of the current ones")
	c.Flags().StringVar(&o.ReservationID, "reservation-id", "", "fail unless the reservation has this transaction `id`")
	c.Flags().BoolVar(&o.Check, "check", false, "change nothing, and exit with 1 if a file is out of date")
	c.ValidArgsFunction = r.CompleteEntity()
	return a.Command(c, func(ctx context.Context, ids []string) error {
		if err := cli.CheckValue(dir); err != nil {
			return cli.Usagef("--root %q: %v", dir, err)
		}
		if r.Given("reservation") && o.Reservation == 0 {
			return cli.Usagef("--reservation must be a positive integer")
		}
		if o.Implied = !r.Given("reservation"); o.Implied {
			o.Reservation = r.EnclosingReservation()
		}
		if o.Reservation == 0 && o.ReservationID != "" {
			return cli.Usagef("--reservation-id needs --reservation")
		}
		if o.Reservation == r.EnclosingReservation() {
			o.Released = strings.Fields(a.Getenv("TESD_ENTITIES"))
		}
		o.ReservationID = cmp.Or(o.ReservationID, reservation.ExpectedID(r, o.Reservation))
		o.IDs, o.Read, o.BeforeWrite = ids, r.Freshness(), a.Graceful
		return runStamp(ctx, r, dir, o)
	})
}

func runStamp(ctx context.Context, r *cli.Remote, dir string, o stamp.Options) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	cfg, err := config.Load(dir)
	if err != nil {
		return err
	}
	r.WarnMisnamed(cfg.Misnamed)
	result, err := stamp.Run(ctx, c, stamp.Checkout{Dir: dir, Config: cfg, Env: r.Environ}, o)
	if _, ok := errors.AsType[*stamp.UnknownError](err); ok {
		return cli.NewError(cli.ExitNotFound, err.Error())
	} else if err != nil {
		return err
	}
	for _, note := range result.Notes {
		r.Tell("tesd: %s\n", cli.Printable(note))
	}
	for _, path := range result.Missing {
		r.Tell("tesd: %s does not exist, and is not required.\n", cli.Printable(path))
	}
	done := "written"
	if o.Check {
		done = "out of date"
	}
	err = r.Print(r.Format, result, func(p *cli.Page) { writeStamped(p, result, done) })
	if err == nil && o.Check && len(result.Changes) > 0 {
		err = fmt.Errorf("%s out of date", cli.Count(len(result.Changes), "version is", "versions are"))
	}
	return err
}

func writeStamped(p *cli.Page, result stamp.Result, done string) {
	if len(result.Changes) > 0 {
		var rows [][]string
		for _, c := range result.Changes {
			if c.NewVersion == c.OldVersion { // only the quotes were missing
				c.NewVersion = `"` + c.NewVersion + `"`
			}
			rows = append(rows, []string{fmt.Sprintf("%s:%d", c.Path, c.Line), c.EntityID, c.OldVersion, "→", c.NewVersion})
		}
		p.Table([]string{"FILE", "ENTITY", "OLD", "", "NEW"}, rows)
		p.Gap()
	}
	p.Line("%d of %s %s", len(result.Changes), cli.Count(result.Places, "version", "versions"), done)
}
