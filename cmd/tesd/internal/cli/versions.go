package cli

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// Versions returns the command that lists the ledger.
func Versions(a *App) *cobra.Command {
	var (
		o      client.ReleasesOptions
		within string
		all    bool
	)
	c := &cobra.Command{
		Use:   "versions [ENTITY] [flags]",
		Short: "List released versions with their dates and refs",
		Long: `Lists the released versions of ENTITY, or of all entities, highest first.
--range takes the constraints that "tesd get --help" describes.`,
		Example: `  tesd versions @harbor/ui
  tesd versions @harbor/ui --range 5.1.0          # which commit is 5.1.0?
  tesd versions --ref "$(git rev-parse HEAD)"     # what is this commit?
  tesd versions @harbor/ui --range 5.x --limit 1 -o version`,
	}
	r := a.remote(c)
	r.addVersionFormat(c)
	r.addStale(c)
	c.ValidArgsFunction = completeOne(r.completeEntity())
	c.Flags().StringVar(&within, "range", "", "only versions that satisfy this `constraint`, such as 1.4.x or '>=2'")
	c.Flags().StringVar(&o.Ref, "ref", "", "only versions whose ref starts with this `prefix`")
	c.Flags().BoolVar(&all, "all", false, "include reserved, abandoned and reverted versions")
	c.Flags().IntVar(&o.Limit, "limit", 0, "only the first `N`")
	return a.Command(c, func(ctx context.Context, args []string) error {
		if len(args) == 1 {
			o.EntityID = args[0]
			if err := fsm.CheckEntityID(o.EntityID); err != nil {
				return Usagef("%v", err)
			}
		}
		if all {
			o.State = "all"
		}
		if r.given("limit") && o.Limit < 1 {
			return Usagef("--limit must be positive, not %d", o.Limit)
		}
		if err := checkConstraint("--range", within); err != nil && within != "" {
			return err
		}
		return show(r, func(c *client.Client) (*client.ReleasesResponse, error) {
			list, err := r.releases(ctx, c, o, within)
			if err == nil && len(list) == 0 && r.format == formatVersion { // a script would go on with an empty version
				err = &codeError{ExitNotFound, "no version matches"}
			}
			return &client.ReleasesResponse{Releases: list}, err
		}, func(p *Page, resp *client.ReleasesResponse) { p.releases(resp.Releases, o) })
	})
}

// releases returns the versions that o selects and that satisfy the constraint within, unless it is empty.
func (r *remote) releases(ctx context.Context, c *client.Client, o client.ReleasesOptions, within string) ([]client.ReleaseInfo, error) {
	list, limit := []client.ReleaseInfo{}, o.Limit
	if within != "" {
		o.Limit = 0
	}
	entity, matches := "", func(string) bool { return true }
	for v, err := range c.Releases(ctx, o, r.freshness()...) {
		if err == nil && within != "" && v.EntityID != entity {
			entity = v.EntityID
			matches, err = r.rangeFor(ctx, c, v, within)
		}
		if err != nil {
			return nil, err
		}
		if !matches(v.Version) {
			continue
		}
		if list = append(list, v); len(list) == limit {
			break
		}
	}
	return list, nil
}

// rangeFor parses a constraint in the scheme of v's entity. That of a deleted entity is inferred from v.
func (r *remote) rangeFor(ctx context.Context, c *client.Client, v client.ReleaseInfo, within string) (func(string) bool, error) {
	scheme := ""
	if resp, err := c.Entity(ctx, v.EntityID, r.freshness()...); err == nil {
		scheme = resp.Entity.Scheme
	} else if !hasCode(err, client.CodeEntityNotFound) {
		return nil, err
	} else if !fsm.IsStrict(v.Version) {
		scheme = "pep440"
	}
	return parseConstraint("--range", within, scheme)
}

func (p *Page) releases(list []client.ReleaseInfo, o client.ReleasesOptions) {
	if len(list) == 0 {
		p.line("no version matches")
		return
	}
	header := []string{"ENTITY", "VERSION", "STATE", "REVISION", "TIME", "REF", "ACTOR", "REASON"}
	var rows [][]string
	for _, v := range list {
		when := "-" // unknown for a version from before the retained history
		if t, err := time.Parse(time.RFC3339, v.ReleaseTimestamp); err == nil {
			when = p.time(t.UnixMilli())
		}
		if p.isTerminal() && o.EntityID != "" {
			v.EntityID = ""
		}
		if p.isTerminal() && o.State == "" {
			v.State = ""
		}
		rows = append(rows, []string{v.EntityID, v.Version, v.State, number(v.Revision), when, p.ref(v.Ref), cmp.Or(v.Actor, "-"), why(v.Cause, v.Reason)})
	}
	p.Table(header, rows, "ACTOR", "REASON", "REVISION")
}
