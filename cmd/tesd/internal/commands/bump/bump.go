// Package bump implements the commands bump, batch and revert. It exports the flags and the
// arguments of a bump, because a reservation takes the same ones.
package bump

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/product"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
)

// Bump returns the command that increments a version.
func Bump(a *cli.App) *cobra.Command {
	var (
		req          client.BumpRequest
		all          bool
		contentsFile string
	)
	c := &cobra.Command{
		Use:   "bump <SCOPE | VERSION> [ENTITY] [flags]",
		Short: "Increment the version of an entity and everything linked to it",
		Long: `Bumps ENTITY and every entity linked to it in one transaction, each from its own
version. Versions that are already allocated are skipped. SCOPE works as in npm:

  major, minor, patch           1.2.3 becomes 2.0.0, 1.3.0 or 1.2.4
  premajor, preminor, prepatch  the first pre-release of that version: 1.3.0-0
  prerelease                    1.3.0-rc.0 becomes 1.3.0-rc.1
  release                       1.3.0-rc.1 becomes 1.3.0
  next                          the next build number, calendar version or patch

If a linked entity has a pre-release version, it gets another pre-release,
unless SCOPE is release. A bump to an exact VERSION or with --from does not
cascade. To bump several entities, each at most once, list them as ENTITY=SCOPE,
ENTITY=VERSION or ENTITY=SCOPE@FROM.`,
		Example: `  tesd bump patch component:booking-service
  tesd bump @harbor/ui=minor component:booking-service=patch --dry-run
  tesd bump preminor @harbor/ui --preid rc --reason "new tariff model"
  tesd bump patch api --from 1.4.x
  BUILD=$(tesd bump next app:build --ref "$SHA" --once -o version)`,
	}
	r := a.RemoteWrite(c)
	r.AllowFormat(c, cli.FormatVersion)
	AddFlags(c, &req)
	c.Flags().BoolVar(&all, "all", false, "bump every entity in the registry")
	c.Flags().BoolVar(&req.DryRun, "dry-run", false, "show the cascade as a tree without changing anything")
	c.Flags().BoolVar(&req.Once, "once", false, "if the same bump was already made for --ref, return its version")
	product.AddContentsFlag(c, &contentsFile)
	c.ValidArgsFunction = Complete(r, &all)
	a.Command(c, func(ctx context.Context, args []string) error {
		if err := ParseArguments(&req, args[0], args[1:]); err != nil {
			return err
		}
		switch named := req.EntityID != "" || req.Targets != nil; {
		case !named && !all:
			return cli.Usagef("name an entity, or use --all to bump every entity in the registry")
		case named && all:
			return cli.Usagef("an entity and --all are mutually exclusive")
		case req.EntityID == "" && r.Format == cli.FormatVersion:
			return cli.Usagef("-o version needs a single entity")
		}
		if _, err := product.AddContents(ctx, r, &req, contentsFile); err != nil {
			return err
		}
		return cli.WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (*client.BumpResponse, error) {
			lookup.CheckBuilds(ctx, r, c, req.EntityID+"@"+req.From)
			send := c.Bump
			if all {
				send = c.BumpAll
			}
			resp, err := send(ctx, req, key)
			if err == nil && req.Once {
				warnOfSecondNumbers(ctx, r, c, req, resp)
			}
			if err == nil && r.Format == cli.FormatTable {
				tellOfChildrenLeftBehind(ctx, r, c, req, resp)
			}
			return resp, ExplainConflict(ctx, c, req, err)
		}, WriteResponse)
	})
	c.Args = func(_ *cobra.Command, args []string) error { return CheckArguments(args) }
	return c
}

// tellOfChildrenLeftBehind says so if a bump to an exact version has not moved a linked child. The
// bump has succeeded, so this hint neither fails nor waits for long.
func tellOfChildrenLeftBehind(ctx context.Context, r *cli.Remote, c *client.Client, req client.BumpRequest, resp *client.BumpResponse) {
	if req.Version == "" || req.Cascade != nil || len(resp.Changes) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	children, err := c.Registry(ctx, client.RegistryOptions{Parent: req.EntityID, Limit: 100})
	if err != nil {
		return
	}
	for _, child := range children.Entities {
		if child.UpdateStrategy == "linked-to-parent" && render.NewVersion(resp.Changes, child.ID) == "" {
			r.Tell("An exact version does not cascade to linked entities, such as %s. A scope such as minor does.\n", cli.Printable(child.ID))
			return
		}
	}
}

// AddFlags adds the flags that bump, reserve and release share.
func AddFlags(c *cobra.Command, req *client.BumpRequest) {
	c.Flags().BoolFunc("no-cascade", "do not bump linked entities", func(text string) error {
		no, err := strconv.ParseBool(text)
		if req.Cascade = nil; no {
			req.Cascade = new(false)
		}
		return err
	})
	c.Flags().StringVar(&req.ExpectedVersion, "expected-version", "", "fail unless ENTITY is at this `version`")
	c.Flags().StringVar(&req.From, "from", "", "bump from this `version` or release line, such as 1.4.x, instead of the current one")
	c.Flags().StringVar(&req.Preid, "preid", "", "pre-release `identifier`, such as rc")
	c.Flags().StringVar(&req.Ref, "ref", "", "git `commit` or digest to store in the signed receipt")
	c.Flags().StringVar(&req.Reason, "reason", "", "`text` to store in the signed receipt")
}

// Complete completes a scope and an entity, unless all is set.
func Complete(r *cli.Remote, all *bool) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		switch {
		case len(args) == 0:
			return version.ScopeNames(), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
		case len(args) == 1 && (all == nil || !*all):
			return r.CompleteEntity()(c, args, typed)
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}

// ExplainConflict turns a refusal into a usage error if the exact version does not fit the entity's scheme, or if
// --expected-version is only misspelled, as v1.4.0 for 1.4.0.
func ExplainConflict(ctx context.Context, c *client.Client, req client.BumpRequest, err error) error {
	refused, _ := errors.AsType[*client.Error](err)
	if refused != nil && !refused.Replayed && len(refused.Details) == 1 && refused.Details[0].Path == "version" {
		return cli.Usagef("%s: %s", req.EntityID, cli.Printable(refused.Details[0].Message))
	}
	if refused == nil || refused.Code != client.CodeVersionConflict || fsm.IsStrict(req.ExpectedVersion) {
		return err
	}
	resp, readErr := c.Entity(ctx, req.EntityID)
	if readErr != nil || resp.Entity.Scheme != "" {
		return err
	}
	expected, _ := fsm.ParseVersion(req.ExpectedVersion)
	if current, _ := fsm.ParseVersion(resp.Entity.CurrentVersion); expected.Compare(current) < 0 {
		return err
	}
	return cli.Usagef("--expected-version %q: %s has version %s, and tesd compares versions as text", req.ExpectedVersion, req.EntityID, resp.Entity.CurrentVersion)
}

// WriteResponse writes the versions that a bump, a commit or a revert has moved.
func WriteResponse(p *cli.Page, resp *client.BumpResponse) {
	versions := cli.AllVersions(resp.Allocated, resp.Changes)
	if resp.DryRun {
		render.Tree(p, resp.Bumped, versions)
	} else {
		render.Changes(p, "NEW", versions)
	}
	render.NotCurrent(p, resp.Allocated, resp.Changes)
	p.Outcome(resp, cli.Count(len(resp.Changes), "entity would move", "entities would move"))
}
