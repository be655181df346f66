package bump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/render"
	"github.com/tesd/tesd/cmd/tesd/internal/contents"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

const revertHelp = `Restores the versions from before a bump, batch, commit, record or revert.
"tesd history" shows the revisions. If you specify a version, its whole release
is reverted, including the other entities in it. The reverted versions stay
allocated, because someone may have seen them. --reuse frees those of a bump,
but never those of a committed release.

The command changes only the registry. For a release made with "tesd publish",
it prints what remains to be done in git and in the package index.

If some of the entities have moved since then, the command lists them, changes
nothing, and exits with code 4.`

const revertExamples = `  tesd revert @harbor/ui@6.0.0
  tesd revert 17 --rest --reason "wrong entity"`

// Revert returns the command that reverts a transaction. remainingSteps returns the advice to print after a release was withdrawn,
// or "" if there is none.
func Revert(a *cli.App, remainingSteps func(Withdrawal) string) *cobra.Command {
	var req client.RevertRequest
	c := &cobra.Command{
		Use:     "revert <REVISION | ENTITY@VERSION> [flags]",
		Short:   "Revert a bump, or withdraw a release",
		Long:    revertHelp,
		Example: revertExamples,
	}
	r := a.RemoteWrite(c)
	c.Flags().BoolVar(&req.DryRun, "dry-run", false, "show what would be reverted without changing anything")
	c.Flags().BoolVar(&req.Rest, "rest", false, "skip the entities that have moved since then, and revert the rest")
	c.Flags().BoolVar(&req.Reuse, "reuse", false, "assert that nothing was published, so the versions of a bump can be allocated again; freeing them is final")
	c.Flags().StringVar(&req.Reason, "reason", "", "`text` to store in the signed receipt")
	return a.Command(c, func(ctx context.Context, args []string) (err error) {
		if _, _, isRelease := wire.SplitRelease(args[0]); isRelease {
			return revertAndPrint(ctx, r, req, args[0], remainingSteps)
		}
		req.Revision, err = cli.ParseNumber("revision", args[0])
		if err != nil {
			return cli.Usagef("%v, nor a release such as core@2.0.0", err)
		}
		return revertAndPrint(ctx, r, req, "", remainingSteps)
	})
}

// revertAndPrint reverts the transaction that has released ENTITY@VERSION, or req.Revision if release is empty. After the result,
// it says what the revert has left out, and what remains to be done.
func revertAndPrint(ctx context.Context, r *cli.Remote, req client.RevertRequest, release string, remainingSteps func(Withdrawal) string) error {
	id, text, isRelease := wire.SplitRelease(release)
	var skipped, recorded, remaining string
	err := cli.WriteAndPrint(r, func(c *client.Client, key client.WriteOption) (resp *client.BumpResponse, err error) {
		if isRelease {
			if req.Revision, err = revisionOfRelease(ctx, r, c, id, text); err != nil {
				return nil, err
			}
		}
		published := publishedIn(ctx, r, c, req.Revision) // before --reuse removes them
		resp, err = c.Revert(ctx, req, key)
		isKeyReused := wire.HasCode(err, client.CodeIdempotencyKeyReused) && !errors.Is(err, client.ErrUnknownOutcome)
		if isRelease && isKeyReused { // the usual advice, a new key, would revert the new release
			return nil, cli.NewError(cli.ExitConflict, fmt.Sprintf("the idempotency key has been used, perhaps to revert an earlier release of %s. "+
				`Check "tesd history" before you use a new key (%s)`, release, client.CodeIdempotencyKeyReused))
		}
		if err != nil {
			return nil, err
		}
		if req.Rest {
			skipped = describeSkipped(ctx, r, c, req.Revision, resp)
		}
		recorded = describeRecorded(ctx, r, c, req.Revision)
		if !req.DryRun {
			remaining = remainingSteps(withdrawalOf(ctx, r, c, published, resp, req.Reuse))
		}
		if req.Reuse && !req.DryRun && remaining == "" {
			remaining = describeKept(ctx, r, c, resp)
		}
		return resp, nil
	}, func(p *cli.Page, resp *client.BumpResponse) {
		if len(resp.Changes) == 0 {
			p.Line("No entity moved: none has its current version from revision %d.", req.Revision)
		}
		WriteResponse(p, resp)
	})
	if skipped != "" {
		r.Tell("%s\n", cli.Printable(skipped))
	}
	if advice := recorded + remaining; advice != "" {
		r.Tell("%s", cli.Printable(advice, '\n'))
	}
	return err
}

// describeSkipped names the versions of a transaction that its revert has left out, or returns "" if there are none.
func describeSkipped(ctx context.Context, r *cli.Remote, c *client.Client, revision uint64, resp *client.BumpResponse) string {
	e, err := lookup.EventAt(ctx, c, revision)
	if err != nil { // a token may revert without the right to read
		return "--rest skips the entities that have moved since, but they cannot be listed: " + err.Error()
	}
	isReverted := make(map[string]bool)
	for _, change := range resp.Changes {
		isReverted[change.EntityID] = true
	}
	var skipped []string
	for _, change := range e.Changes {
		if !isReverted[change.EntityID] && !isReverted[lookup.LatestID(ctx, r, c, change.EntityID)] {
			skipped = append(skipped, change.EntityID+"@"+cli.OrDash(change.NewVersion))
		}
	}
	if skipped == nil {
		return ""
	}
	return "Not reverted, because the entity has moved since: " + strings.Join(skipped, ", ")
}

// describeRecorded returns a line for each version of a commit that was recorded while it was
// reserved. The record has released such a version, so reverting the commit does not withdraw it.
func describeRecorded(ctx context.Context, r *cli.Remote, c *client.Client, revision uint64) string {
	e, err := lookup.EventAt(ctx, c, revision)
	if err != nil || e.Kind != client.KindCommit { // a token may revert without the right to read
		return ""
	}
	var lines strings.Builder
	for _, change := range render.EventVersions(e) {
		if render.NewVersion(e.Changes, change.EntityID) != "" {
			continue
		}
		v, err := lookup.FindRelease(ctx, r, c, change.EntityID, cli.OrDash(change.NewVersion))
		if err == nil && v.State == client.StateReleased && v.Revision != revision {
			name := v.EntityID + "@" + v.Version
			fmt.Fprintf(&lines, "%s stays released, because revision %d recorded it. To withdraw it, run: tesd revert %s\n",
				name, v.Revision, phrase.ShellQuote(name))
		}
	}
	return lines.String()
}

// describeKept names the versions that a revert with --reuse has not freed, or returns "" if there are none.
func describeKept(ctx context.Context, r *cli.Remote, c *client.Client, resp *client.BumpResponse) string {
	var kept []client.ReleaseInfo
	for _, change := range cli.AllVersions(resp.Allocated, resp.Changes) {
		if v := (client.ReleaseInfo{EntityID: change.EntityID, Version: cli.OrDash(change.OldVersion)}); staysAllocated(ctx, r, c, v) {
			kept = append(kept, v)
		}
	}
	if kept == nil {
		return ""
	}
	return "--reuse did not free " + render.ListReleases(kept) + ", which a product has pinned, or which may have been published.\n"
}

// revisionOfRelease returns the transaction that has released a version. It refuses one that has only recorded the version
// among others, because "tesd record --tags" puts the whole past of a repository into one transaction.
func revisionOfRelease(ctx context.Context, r *cli.Remote, c *client.Client, id, text string) (uint64, error) {
	v, err := lookup.FindRelease(ctx, r, c, id, text)
	lacksOnlyVersion := cli.ExitCode(err) == cli.ExitNotFound && !errors.Is(err, client.ErrNotFound)
	if lacksOnlyVersion {
		return 0, fmt.Errorf("%w. An earlier revert with --reuse may already have freed it; see \"tesd history\"", err)
	}
	if err != nil {
		return 0, err
	}
	name := v.EntityID + "@" + v.Version
	if v.State == client.StateReserved || v.State == client.StateAbandoned {
		return 0, cli.NewError(cli.ExitConflict, fmt.Sprintf(`%s is %s, not released, so there is nothing to revert; see "tesd show %d"`, name, v.State, v.Reservation))
	}
	if v.Revision == 0 {
		return 0, cli.NewError(cli.ExitNotFound, "the history no longer contains the transaction for "+name)
	}
	e, err := lookup.EventAt(ctx, c, v.Revision)
	if err != nil {
		return 0, err
	}
	if others := len(render.EventVersions(e)) - 1; e.Kind == client.KindRecord && others > 0 {
		return 0, cli.NewError(cli.ExitConflict, fmt.Sprintf("%s was recorded together with %s, which would be reverted too.\n"+
			`If that is what you want, run "tesd revert %d". To withdraw only this version, add its tag to ignore-tags in %s.`+
			"\nIf that release was never pushed or uploaded, also delete its tag, or the next push sends it.",
			name, cli.Count(others, "other version", "other versions"), v.Revision, config.FileName))
	}
	return v.Revision, nil
}

// publishedIn returns the versions of a transaction with their details, if it has released a checkout. They serve only as
// advice, and a token may revert without the right to read, so an error ends the list.
func publishedIn(ctx context.Context, r *cli.Remote, c *client.Client, revision uint64) (published []client.ReleaseInfo) {
	e, err := lookup.EventAt(ctx, c, revision)
	if err != nil || e.Kind == client.KindRevert {
		return nil
	}
	for _, change := range render.EventVersions(e) {
		v, err := lookup.FindRelease(ctx, r, c, change.EntityID, cli.OrDash(change.NewVersion))
		if err != nil || v.Commit == "" || len(contents.Of(v.Details)) > 0 { // a product has details, but no checkout
			break
		}
		published = append(published, v)
	}
	return published
}

// A Withdrawal describes what a revert did to the versions that "tesd publish" had released.
type Withdrawal struct {
	Reverted  []client.ReleaseInfo
	Allocated []client.ReleaseInfo // the reverted versions that were not freed
	Skipped   []client.ReleaseInfo // the versions that --rest left alone
	Restored  map[string]string    // the versions that became current again, by entity
	Reuse     bool                 // whether --reuse was given
}

// withdrawalOf finds out what a revert has done to the versions that its transaction had published.
func withdrawalOf(ctx context.Context, r *cli.Remote, c *client.Client, published []client.ReleaseInfo, resp *client.BumpResponse, reuse bool) Withdrawal {
	w := Withdrawal{Restored: make(map[string]string), Reuse: reuse}
	for _, change := range resp.Changes {
		w.Restored[change.EntityID] = cli.OrDash(change.NewVersion)
	}
	for _, v := range published {
		latest := lookup.LatestID(ctx, r, c, v.EntityID)
		w.Restored[v.EntityID] = w.Restored[latest]
		isVersion := func(change client.Change) bool {
			return (change.EntityID == v.EntityID || change.EntityID == latest) && cli.OrDash(change.OldVersion) == v.Version
		}
		if !slices.ContainsFunc(resp.Changes, isVersion) && !slices.ContainsFunc(resp.Allocated, isVersion) {
			w.Skipped = append(w.Skipped, v)
			continue
		}
		w.Reverted = append(w.Reverted, v)
		if !reuse || staysAllocated(ctx, r, c, v) {
			w.Allocated = append(w.Allocated, v)
		}
	}
	return w
}

// staysAllocated reports whether the registry has kept a version despite --reuse, as it does if it knows of an upload.
func staysAllocated(ctx context.Context, r *cli.Remote, c *client.Client, v client.ReleaseInfo) bool {
	now, err := lookup.FindRelease(ctx, r, c, v.EntityID, v.Version)
	if err != nil {
		return v.Uploaded
	}
	return now.State == client.StateReverted
}
