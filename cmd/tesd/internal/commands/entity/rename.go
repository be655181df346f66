package entity

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/glob"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

// Rename returns the command that gives an entity a new id.
func Rename(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "rename OLD NEW [flags]",
		Short: "Give an entity a new id",
		Long: `Renames an entity in one transaction, and updates the entities that have it as
their parent or depend on it. The entity keeps its versions, and searches and
release notes follow the rename. No other entity can ever get the old id, but
you can rename this one back. Fails with exit code 4 if another entity has or
had the id NEW, or if the rename would change the entity's version.

The command needs the write permission for both ids and for the entities that it
updates. It cannot change registry files, pipelines or tokens, so it lists the
steps that are left for you. It is safe to repeat.`,
		Example: `  tesd rename auth identity --dry-run
  tesd rename auth identity`,
	}
	r := &renamer{Remote: a.Remote(c)}
	c.Flags().BoolVar(&r.dryRun, "dry-run", false, "show what would change without changing anything")
	c.ValidArgsFunction = cli.CompleteOne(r.CompleteEntity())
	return a.Command(c, func(ctx context.Context, args []string) error {
		r.oldID, r.newID = args[0], args[1]
		if err := cmp.Or(fsm.CheckEntityID(r.oldID), fsm.CheckEntityID(r.newID)); err != nil {
			return cli.Usagef("%v", err)
		}
		if r.oldID == r.newID {
			return cli.Usagef("the new id is the same as the old one")
		}
		return r.run(ctx)
	})
}

// A renamer is one run of "tesd rename".
type renamer struct {
	*cli.Remote
	oldID, newID string
	dryRun       bool
}

func (r *renamer) run(ctx context.Context) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	old, err := c.Entity(ctx, r.oldID)
	if err != nil && client.RenamedTo(err) != r.newID {
		return err
	}
	if err == nil && !slices.Contains(old.FormerIDs, r.newID) {
		if err := r.checkUnused(ctx, c, old.Entity); err != nil {
			return err
		}
	}
	resp, err := r.apply(ctx, c)
	if err != nil {
		return cli.WithoutKeyAdvice("the rename", err)
	}
	r.TellWarning(resp.Warning)
	if err := r.Print(r.Format, resp, func(p *cli.Page) { r.print(p, resp) }); err != nil {
		return err
	}
	r.Tell("\nA rename changes only the registry. What is left to do:\n%s", cli.Indented(r.remainingSteps(ctx, c, resp.RegistryID)))
	return nil
}

// checkUnused refuses an id under which another entity has versions. The two would be merged, which cannot be undone.
func (r *renamer) checkUnused(ctx context.Context, c *client.Client, old client.Entity) error {
	leftByUndo := false
	for v, err := range c.Releases(ctx, client.ReleasesOptions{EntityID: r.newID, State: client.StateAll, Details: true}, r.Freshness()...) {
		if cli.ExitCode(err) == cli.ExitNotFound {
			return nil
		} else if err != nil {
			return err
		}
		if v.State == client.StateAbandoned && v.Revision == 0 { // a restore undid a rename to this id, and keeps the version taken
			leftByUndo = true
			continue
		}
		return cli.NewError(cli.ExitConflict, fmt.Sprintf("the id %q belongs to an existing or deleted entity, with versions up to %s; choose another one.\n"+
			"If that entity continues %s, delete %[3]s and give that entity \"formerly: %[3]s\", which merges them permanently.", r.newID, v.Version, r.oldID))
	}
	if leftByUndo {
		return r.checkNotMoved(ctx, c, old)
	}
	return nil
}

// checkNotMoved refuses an id that a restore has left deleted at a higher version, because the rename would move the entity there.
// No route shows that version, but the cluster refuses to create the id below it.
func (r *renamer) checkNotMoved(ctx context.Context, c *client.Client, old client.Entity) error {
	probe := client.Entity{
		ID: r.newID, DisplayName: r.newID, Type: old.Type, UpdateStrategy: "independent", CurrentVersion: old.CurrentVersion, Scheme: old.Scheme,
	}
	_, err := c.Apply(ctx, client.ApplyRequest{Entities: []client.Entity{probe}, DryRun: true})
	if wire.HasCode(err, client.CodeVersionConflict) {
		return cli.NewError(cli.ExitConflict, fmt.Sprintf("a restore has left the id %q deleted at a version above %s, and the rename would move %s there; "+
			"choose another id, or first record the later versions of %[3]s", r.newID, old.CurrentVersion, r.oldID))
	}
	if cli.ExitCode(err) == cli.ExitUnavailable { // any other refusal concerns only the probe
		return err
	}
	return nil
}

// apply sends the rename. The request repeats the definitions of entities, so it is conditional on the revision at which they were
// read. In a busy registry, that condition may never hold. So it is dropped once several reads in a row have given the same request.
func (r *renamer) apply(ctx context.Context, c *client.Client) (*client.ApplyResponse, error) {
	const conditionalAttempts = 3
	var previous client.ApplyRequest
	for attempt := 0; ; attempt++ {
		registry, err := c.Registry(ctx, client.RegistryOptions{})
		if err != nil {
			return nil, err
		}
		if lookup.LatestID(ctx, r.Remote, c, r.oldID) == r.newID {
			return &client.ApplyResponse{
				Success: true, DryRun: r.dryRun, RegistryID: registry.RegistryID, Revision: registry.Revision,
				Created: []string{}, Updated: []string{}, Deleted: []string{}, HSL: wire.SuccessColour,
			}, nil
		}
		req, err := r.request(registry.Entities)
		if err != nil {
			return nil, err
		}
		if attempt >= conditionalAttempts && reflect.DeepEqual(req, previous) {
			return c.Apply(ctx, req)
		}
		resp, err := c.Apply(ctx, req, client.IfMatch(registry.Revision))
		if !wire.HasCode(err, client.CodeRevisionMismatch) {
			return resp, err
		}
		previous = req
	}
}

// request returns the apply that replaces the old id wherever the entities have it.
func (r *renamer) request(entities []client.Entity) (client.ApplyRequest, error) {
	req := client.ApplyRequest{Delete: []string{r.oldID}, DryRun: r.dryRun}
	for _, e := range entities {
		if e.ID == r.newID {
			return req, cli.NewError(cli.ExitConflict, fmt.Sprintf("entity %q already exists", r.newID))
		}
		if e.ID == r.oldID {
			e.Formerly = &r.oldID
			if e.DisplayName == r.oldID { // the default
				e.DisplayName = r.newID
			}
		}
		ids := []*string{&e.ID, &e.ParentVersionID}
		for i := range e.DependsOn {
			ids = append(ids, &e.DependsOn[i].ID)
		}
		changed := false
		for _, id := range ids {
			if *id == r.oldID {
				*id = r.newID
				changed = true
			}
		}
		if changed {
			e.CurrentVersion = "" // the cluster keeps it
			req.Entities = append(req.Entities, e)
		}
	}
	return req, nil
}

func (r *renamer) print(p *cli.Page, resp *client.ApplyResponse) {
	if len(resp.Created) == 0 {
		p.Line("nothing was changed: %s is already called %s", r.oldID, r.newID)
		return
	}
	rows := [][]string{{"rename", r.oldID + " → " + r.newID}}
	for _, id := range resp.Updated {
		rows = append(rows, []string{"update", id})
	}
	p.Table([]string{"CHANGE", "ENTITY"}, rows)
	p.Outcome(resp, r.oldID+" would be renamed")
}

// remainingSteps lists what still uses the old id.
func (r *renamer) remainingSteps(ctx context.Context, c *client.Client, registry string) []string {
	steps := []string{
		fmt.Sprintf("in registry files, change the id to %s and add \"formerly: %s\"", r.newID, r.oldID),
		fmt.Sprintf("in pipelines and in the filters of watchers, replace %s with %s", r.oldID, r.newID),
	}
	if names, err := r.outdatedGrants(ctx, c, registry); err != nil { // only an administrator may list them
		steps = append(steps, fmt.Sprintf("ask an administrator to replace the tokens and trusts that allow %s but not %s", r.oldID, r.newID))
	} else if names != nil {
		steps = append(steps, fmt.Sprintf("replace the tokens and trusts that allow %s but not %s: %s", r.oldID, r.newID, strings.Join(names, ", ")))
	}
	for v, err := range c.Reservations(ctx, client.ReservationOptions{EntityID: r.oldID}) {
		if err == nil {
			steps = append(steps, fmt.Sprintf("reservation %d is open: its job can finish, but cannot be rerun under the old id", v.Reservation))
		}
	}
	var failed []string
	for v, err := range c.Releases(ctx, client.ReleasesOptions{EntityID: r.oldID, State: client.StateAbandoned}) {
		if err == nil && v.Reservation != 0 {
			failed = append(failed, fmt.Sprintf("%s (reservation %d)", cli.Printable(v.Version), v.Reservation))
		}
	}
	if failed != nil {
		steps = append(steps, "failed releases cannot be rerun, so use \"tesd commit\" if one was published: "+phrase.List(failed))
	}
	return steps
}

// outdatedGrants returns the names of the tokens and trusts that have a permission for the old id, but not for the new one.
func (r *renamer) outdatedGrants(ctx context.Context, c *client.Client, registry string) (names []string, _ error) {
	tokens, err := c.Tokens(ctx)
	if err != nil {
		return nil, err
	}
	trusts, err := c.Trusts(ctx)
	if err != nil {
		return nil, err
	}
	grants := tokens.Tokens
	for _, trust := range trusts.Trusts {
		grants = append(grants, client.Token{Name: trust.Name, Allow: trust.Allow, Registry: trust.Registry})
	}
	for _, g := range grants {
		loses := func(verb fsm.Verb) bool { return allows(g, verb, r.oldID) && !allows(g, verb, r.newID) }
		if glob.Match(cmp.Or(g.Registry, "*"), registry) && (loses(fsm.VerbBump) || loses(fsm.VerbWrite)) {
			names = append(names, g.Name)
		}
	}
	return names, nil
}

// allows reports whether a token has a permission for an entity.
func allows(token client.Token, verb fsm.Verb, id string) bool {
	return slices.ContainsFunc(token.Allow, func(text string) bool {
		rule, _ := fsm.ParseRule(text)
		return rule.Verb == fsm.VerbAdmin || rule.Verb == verb && glob.Match(cmp.Or(rule.Entities, "*"), id)
	})
}
