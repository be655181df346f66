package releasetool

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/product"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/inherit"
	"github.com/tesd/tesd/cmd/tesd/internal/release/publish"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

const recordHelp = `Marks versions as released, so that they are never allocated again. The highest
one becomes current if it is above the current version. Nothing cascades.
Versions that are already released or reverted are skipped, but from then on
"tesd revert --reuse" does not free them.

Release notes order imported versions by --date, which cannot be changed later.
To give a version a date of its own, write it as VERSION=DATE.

The version that an entity was created with already has a date. You can replace
that once, with a date from before the creation, or with any date along with the
version's first --ref.

With --contents, it also stores the components of a single product version, even
if that version is already released. The file lists one ENTITY@VERSION per line.
Use "-" to read standard input. To correct contents, add --replace and --reason.
This also requires the write permission. --ref then defaults to the commit or
the ref of the version.

With --from-entity, it copies the versions of the entity that ENTITY was split
from, with their refs, dates and details. Failed and reverted versions stay
allocated, and do not become current. If the command is interrupted, run it
again. To change the id of an entity, use "tesd rename" instead.

With --tags, it records the release tags of all branches of this checkout, and
creates missing entities. It also stores the commit, the notes and the
requirements of each tagged version that does not have them yet. Use it when you
first adopt tesd, and after a restore.`

const recordExamples = `  tesd record api 1.4.2 1.4.3
  tesd record postgresql 15.5.38 --date 2024-10-03
  tesd record redis 7.2.5=2024-05-19 7.4.0=2024-07-29
  tesd record shop 4.0.0 --ref "$SHA" --contents pins
  tesd record shop 4.0.0 --contents pins --replace --reason "wrong lock file"
  tesd record sessions --from-entity auth
  tesd record --tags --dry-run`

// recordOptions holds the flags and the arguments of "tesd record".
type recordOptions struct {
	// Each of these selects a mode. Without them, the command records the versions in its arguments.
	tags         bool
	fromEntity   string
	contentsFile string
	replace      bool // only with contentsFile

	ref      string
	date     string
	reason   string
	takeOver bool
	dryRun   bool

	// check sets these.
	entity   string
	versions []client.RecordedVersion
}

// Record returns the command that adds versions that were released elsewhere to the ledger.
func Record(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "record <ENTITY | --tags> [VERSION...] [flags]",
		Short:   "Record versions that were released elsewhere",
		Long:    recordHelp,
		Example: recordExamples,
	}
	r := a.RemoteWrite(c)
	c.ValidArgsFunction = r.CompleteEntity()
	var o recordOptions
	c.Flags().BoolVar(&o.tags, "tags", false, "record the release tags of this checkout")
	addTakeOverFlag(c, &o.takeOver)
	c.Flags().StringVar(&o.ref, "ref", "", "the git `commit` or digest of the versions")
	c.Flags().StringVar(&o.date, "date", "", "the `time` of the release: RFC 3339, or a date, meaning 00:00 UTC (default now)")
	product.AddContentsFlag(c, &o.contentsFile)
	c.Flags().BoolVar(&o.replace, "replace", false, "correct the contents of a released version; needs --reason")
	c.Flags().StringVar(&o.reason, "reason", "", "with --replace, the `text` to store in the signed receipt")
	c.Flags().StringVar(&o.fromEntity, "from-entity", "", "record all versions of this other `entity`, which may have been deleted")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would be recorded without changing anything")
	return a.Command(c, func(ctx context.Context, args []string) error {
		if err := o.check(args); err != nil {
			return err
		}
		if err := o.checkNoDates(ctx, r, args[min(1, len(args)):]); err != nil {
			return err
		}
		switch {
		case o.tags:
			return recordTags(ctx, r, o)
		case o.fromEntity != "":
			return recordFromEntity(ctx, r, o)
		case o.replace:
			return replaceContents(ctx, r, o)
		case o.contentsFile != "":
			return recordContents(ctx, r, o)
		default:
			return recordVersions(ctx, r, o)
		}
	})
}

// check returns a usage error unless the flags and the arguments fit exactly one mode. It also parses the arguments and the date.
func (o *recordOptions) check(args []string) error {
	hasContents, inherits := o.contentsFile != "", o.fromEntity != ""
	switch {
	case o.replace && (!hasContents || strings.TrimSpace(o.reason) == ""):
		return cli.Usagef("--replace needs --contents and --reason")
	case o.reason != "" && !o.replace:
		return cli.Usagef("--reason needs --replace")
	case o.date != "" && (o.tags || inherits || o.replace):
		return cli.Usagef("--date cannot be combined with --tags, --from-entity or --replace")
	case o.replace && len(args) != 2:
		return cli.Usagef("--replace needs an entity and one version")
	case hasContents && !o.replace && (len(args) != 2 || o.ref == ""):
		return cli.Usagef("--contents needs an entity, one version and --ref")
	case inherits && (len(args) != 1 || o.ref != ""):
		return cli.Usagef("--from-entity needs the new entity, and takes neither versions nor --ref")
	case o.tags && (len(args) > 0 || o.ref != ""):
		return cli.Usagef("--tags takes neither arguments nor --ref")
	case o.tags:
		return nil // the remaining checks are for the modes that name an entity
	case o.takeOver:
		return cli.Usagef("--take-over needs --tags")
	case len(args) < 2 && !inherits:
		return cli.Usagef("name an entity and its versions, or pass --tags")
	}
	o.entity = args[0]
	if err := fsm.CheckEntityID(o.entity); err != nil {
		return cli.Usagef("%v", err)
	}
	if inherits {
		if err := fsm.CheckEntityID(o.fromEntity); err != nil {
			return cli.Usagef("--from-entity: %v", err)
		}
		if o.fromEntity == o.entity {
			return cli.Usagef("--from-entity needs an entity other than %s", o.entity)
		}
	}
	return o.parseVersions(args[1:])
}

// request returns the request that records the versions in the arguments.
func (o *recordOptions) request() client.RecordRequest {
	return client.RecordRequest{Versions: o.versions, DryRun: o.dryRun}
}

// recordVersions records the versions in the arguments.
func recordVersions(ctx context.Context, r *cli.Remote, o recordOptions) error {
	req := o.request()
	var protected []client.ReleaseInfo // if no version is new, those that "tesd revert --reuse" can no longer free
	send := func(c *client.Client, key client.WriteOption) (*client.BumpResponse, error) {
		resp, err := c.Record(ctx, req, key)
		if err != nil {
			return nil, err
		}
		if !o.dryRun {
			warnOfIgnoredOrigins(ctx, r, c, req.Versions, resp, true)
			tellOfMissingDates(ctx, r, c, req.Versions[0], resp)
		}
		if len(resp.Allocated)+len(resp.Changes) == 0 {
			protected = protectedBy(ctx, r, c, req)
		}
		return resp, nil
	}
	return cli.WriteAndPrint(r, send, func(p *cli.Page, resp *client.BumpResponse) {
		switch {
		case protected == nil:
			writeRecorded(p, newlyRecorded(o, resp))
		case o.dryRun:
			p.Line(`Dry run: already released, and would be protected from "tesd revert --reuse": %s.`, render.ListReleases(protected))
		default:
			p.Line(`Already released, and now protected from "tesd revert --reuse": %s.`, render.ListReleases(protected))
		}
	})
}

// newlyRecorded returns the part of [recordOptions.request] that the cluster did not skip.
func newlyRecorded(o recordOptions, resp *client.BumpResponse) client.RecordRequest {
	changes := resp.Allocated
	if len(changes) == 0 {
		changes = resp.Changes
	}
	done := client.RecordRequest{DryRun: o.dryRun}
	for _, change := range changes {
		if change.NewVersion != nil {
			done.Versions = append(done.Versions, client.RecordedVersion{EntityID: change.EntityID, Version: *change.NewVersion, Ref: o.ref})
		}
	}
	return done
}

// recordFromEntity gives an entity all versions of an old one.
func recordFromEntity(ctx context.Context, r *cli.Remote, o recordOptions) error {
	id, old := o.entity, o.fromEntity
	return cli.CallAndPrint(r, func(c *client.Client) (client.RecordRequest, error) {
		plan, err := inherit.NewPlan(ctx, c, id, old)
		if err != nil {
			return client.RecordRequest{}, err
		}
		if len(plan.Clashes) > 0 {
			r.Tell("tesd: warning: %s and %s have both handed out %s. Check that one release has not replaced the other.\n",
				id, old, strings.Join(plan.Clashes, ", "))
		}
		if plan.Unshipped != "" {
			r.Tell("tesd: warning: %s stays at %s, which is a failed, running or reverted version of %s. Bump %[1]s before anything uses that version.\n",
				id, plan.Unshipped, old)
		}
		verb := "would skip"
		if !o.dryRun {
			verb = "will skip"
			if err := plan.Run(ctx, c); err != nil {
				r.Tell("tesd: warning: %s may still hand out versions of %s. Run this command again before the next release.\n", id, old)
				return client.RecordRequest{}, err
			}
		}
		if len(plan.Unreleased) > 0 {
			r.Tell("tesd: %s %s the failed, running and reverted versions of %s: %s.\n", id, verb, old, phrase.List(plan.Unreleased))
		}
		if o.dryRun && len(plan.Released) > 0 {
			warnIfFull(ctx, r.App, c)
		}
		return client.RecordRequest{Versions: plan.Released, DryRun: o.dryRun}, nil
	}, writeRecorded)
}

// recordTags records the release tags of the checkout.
func recordTags(ctx context.Context, r *cli.Remote, o recordOptions) error {
	return cli.CallAndPrint(r, func(c *client.Client) (client.RecordRequest, error) {
		options := checkoutOptions(r.App, publish.Options{TakeOver: o.takeOver}, nil)
		options.Client = c
		versions, err := publish.RecordTags(ctx, options, o.dryRun)
		if o.dryRun && len(versions) > 0 {
			warnIfFull(ctx, r.App, c)
		}
		return client.RecordRequest{Versions: versions, DryRun: o.dryRun}, checkoutError(err)
	}, writeRecorded)
}

func writeRecorded(p *cli.Page, done client.RecordRequest) {
	if len(done.Versions) == 0 {
		p.Line("Nothing new to record.")
		return
	}
	var rows [][]string
	for _, v := range done.Versions {
		rows = append(rows, []string{v.EntityID, v.Version, v.Ref})
	}
	p.Table([]string{"ENTITY", "VERSION", "REF"}, rows)
	p.Gap()
	verb := "Recorded"
	if done.DryRun {
		verb = "Dry run: would record"
	}
	p.Line("%s %s.", verb, cli.Count(len(rows), "version", "versions"))
}
