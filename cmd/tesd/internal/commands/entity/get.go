package entity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

const (
	// defaultWait is the default timeout of --wait. Release jobs take minutes.
	defaultWait = 5 * time.Minute

	// --wait polls, backing off from firstPause to longestPause.
	firstPause   = 250 * time.Millisecond
	longestPause = 2 * time.Second
)

// Get returns the command that shows one entity.
func Get(a *cli.App) *cobra.Command {
	var constraint, at string
	c := &cobra.Command{
		Use:   "get ENTITY [flags]",
		Short: "Show an entity, or wait for it to reach a version",
		Long: `Shows an entity's version, parent, dependencies, labels and files. With --wait,
it first waits for ENTITY, which must already exist, to reach a version that
satisfies a constraint:

  1.4.0               this version
  >=1.4.0 <2          all of these
  ^1.4 || ^2          any of these
  ~1.4, 1.4.x, 1.4    any 1.4 version
  1.2 - 1.4           a range
  !=1.4.0             any other version
  >=1.4.0-0           includes pre-releases of 1.4.0, which the others exclude

Quote the constraint to protect it from the shell. The exit code is 5 if the
constraint is not satisfied within --timeout (5 minutes by default when
waiting).`,
		Example: `  tesd get component:booking-service
  tesd get @harbor/ui -o version
  tesd get @harbor/ui --at global:platform@4.2.0
  tesd get component:booking-service --wait '>=4.3.0' --timeout 10m`,
	}
	r := a.Remote(c)
	r.AllowFormat(c, cli.FormatVersion)
	r.AddStale(c)
	c.ValidArgsFunction = cli.CompleteOne(r.CompleteEntity())
	c.Flags().Lookup("timeout").Usage += "; with --wait, for the whole command"
	c.Flags().StringVar(&constraint, "wait", "", "wait until the version meets this `constraint`")
	c.Flags().StringVar(&at, "at", "", "show the version at this `point`: a revision, a time or ENTITY@VERSION")
	return a.Command(c, func(ctx context.Context, args []string) error {
		id := args[0]
		if err := fsm.CheckEntityID(id); err != nil {
			return cli.Usagef("%v", err)
		}
		if at != "" && constraint != "" {
			return cli.Usagef("--at and --wait are mutually exclusive")
		} else if at != "" {
			return cli.CallAndPrint(r, func(c *client.Client) (*pastEntity, error) { return entityAt(ctx, r, c, id, at) }, writePastEntity)
		}
		read := func(c *client.Client) (*client.EntityResponse, error) { return c.Entity(ctx, id, r.Freshness()...) }
		if r.Given("wait") {
			limit := defaultWait
			if r.Given("timeout") {
				limit = r.Timeout
			}
			r.Timeout = min(limit, client.DefaultTimeout) // of each call
			read = func(c *client.Client) (*client.EntityResponse, error) {
				return waitFor(ctx, r, c, id, constraint, limit)
			}
		}
		return cli.CallAndPrint(r, read, writeEntity)
	})
}

func writeEntity(p *cli.Page, resp *client.EntityResponse) {
	e := resp.Entity
	p.Facts(
		"id", e.ID,
		"version", e.CurrentVersion,
		"scheme", e.Scheme,
		"group", groupOf(e),
		"formerly", strings.Join(resp.FormerIDs, ", "),
		"name", e.DisplayName,
		"description", e.Description,
		"type", e.Type,
		"strategy", e.UpdateStrategy,
		"parent", e.ParentVersionID,
		"depends on", dependenciesText(e.DependsOn),
		"api prefix", e.APIEndpointPrefix,
		"command", e.CLICommandName,
		"in ui", cli.YesNo(e.DisplayInUI),
		"revision", cli.Number(resp.Revision),
	)
	render.Labels(p, e.Labels)
	if len(e.Files) == 0 {
		return
	}
	p.Gap()
	var rows [][]string
	for _, f := range e.Files {
		rows = append(rows, []string{f.Path, f.Pattern, cli.YesNo(f.Required), f.Description})
	}
	p.Table([]string{"FILE", "PATTERN", "REQUIRED", "DESCRIPTION"}, rows, "DESCRIPTION", "REQUIRED")
}

func groupOf(e client.Entity) string { return *cmp.Or(e.Group, new("")) }

func dependenciesText(all []client.Dependency) string {
	var texts []string
	for _, d := range all {
		text := d.ID
		if d.From != "patch" {
			text += " (from " + d.From + ")"
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}

// waitFor polls an entity until its version satisfies the constraint, for at most limit. It keeps trying while the cluster
// is unavailable; if no read succeeds, it returns the last error.
func waitFor(ctx context.Context, r *cli.Remote, c *client.Client, id, constraint string, limit time.Duration) (*client.EntityResponse, error) {
	if err := lookup.CheckConstraint("--wait", constraint); err != nil {
		return nil, err
	}
	if err := lookup.Contradiction(constraint); err != nil {
		r.WarnOnce("--wait: %v", err)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	version := "" // that the entity had at the last successful read
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		resp, readErr := c.Entity(ctx, id, r.Freshness()...)
		if readErr == nil {
			if matches, err := lookup.ParseConstraint("--wait", constraint, resp.Entity.Scheme); err != nil || matches(resp.Entity.CurrentVersion) {
				return resp, err
			}
			if version == "" {
				r.Tell("Waiting up to %v: %s has version %s, not %s.\n", limit, id, cli.Printable(resp.Entity.CurrentVersion), constraint)
			}
			version = resp.Entity.CurrentVersion
		} else if !errors.Is(readErr, client.ErrUnavailable) {
			return nil, readErr
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			if version == "" {
				return nil, readErr
			} else if errors.Is(ctx.Err(), context.Canceled) { // the user interrupted it
				return nil, ctx.Err()
			}
			text := fmt.Sprintf("entity %s has version %s, not %s, after %v", id, version, constraint, limit)
			if failed, ok := errors.AsType[*client.Error](readErr); ok {
				text += "; the last read failed: " + cli.ReasonOf(failed)
			}
			return nil, cli.NewError(cli.ExitUnavailable, text)
		}
	}
}

// entityAt returns the version that an entity had at a point. Its other fields are not kept in the history.
func entityAt(ctx context.Context, r *cli.Remote, c *client.Client, id, point string) (*pastEntity, error) {
	at, err := lookup.VersionsAt(ctx, r, c, point)
	if err != nil {
		return nil, err
	}
	i, err := lookup.IndexOfEntity(ctx, r, c, at.Versions, id)
	if err != nil {
		return nil, err
	}
	if i >= 0 {
		past := &pastEntity{Revision: at.Revision}
		past.Entity.ID, past.Entity.CurrentVersion = at.Versions[i].EntityID, at.Versions[i].Version
		return past, nil
	}
	var ids []string
	for _, v := range at.Versions {
		ids = append(ids, v.EntityID)
	}
	return nil, cli.NewError(cli.ExitNotFound, fmt.Sprintf("entity %q did not exist at revision %d%s", id, at.Revision, phrase.DidYouMean(id, ids)))
}

// pastEntity is the part of a [client.EntityResponse] that is known for the past.
type pastEntity struct {
	Entity struct {
		ID             string `json:"id"`
		CurrentVersion string `json:"currentVersion"`
	} `json:"entity"`
	Revision uint64 `json:"revision"`
}

// Version returns what -o version prints.
func (e *pastEntity) Version() string { return e.Entity.CurrentVersion }

func writePastEntity(p *cli.Page, e *pastEntity) {
	p.Facts("id", e.Entity.ID, "version", e.Entity.CurrentVersion, "revision", cli.Number(e.Revision))
}
