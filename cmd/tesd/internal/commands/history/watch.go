package history

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/verify"
	"github.com/tesd/tesd/cmd/tesd/internal/shell"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/glob"
	"github.com/tesd/tesd/internal/text/phrase"
)

// watchOptions are the flags of watch.
type watchOptions struct {
	client.WatchOptions
	limit  int
	kinds  []string
	exec   string
	verify bool
	keys   verify.KeyFlags
}

// Watch returns the command that shows transactions as they commit.
func Watch(a *cli.App) *cobra.Command {
	var o watchOptions
	c := &cobra.Command{
		Use:   "watch [flags]",
		Short: "Stream transactions, or run a command for each",
		Long: `Prints transactions as they commit, in order and exactly once, until
interrupted. If a node fails, the watch resumes on another. --filter does not
follow a rename, so the watch warns if its entity gets a new id.

--exec runs a shell command for each transaction, one at a time, with JSON on
standard input and the revision in TESD_REVISION. If the command fails, the
watch stops and prints the flags to retry with. After SIGINT or SIGTERM, the
watch waits for a running command to finish; a second signal ends the wait.

The exit code is 5 if --timeout expires, 8 if --verify fails, and 3 if the watch
would miss transactions. That happens if the --since revision has been compacted
or is in the future, or if the cluster is replaced during the watch.

A restored cluster gets a new id, and skips the revisions that it has lost, so
--since refuses those. To notice any other cluster too, save its id from
"tesd status" along with the revision, and pass it to --cluster.`,
		Example: `  tesd watch
  tesd watch --since 0 -o json
  tesd watch --filter 'component:*' --exec 'jq -r .changes[].newVersion'
  tesd watch --cluster "$CLUSTER" --since 41 --limit 1 --timeout 10m
  tesd watch --cluster "$(cat cluster)" --since "$(cat seen)" \
    --exec 'notify && echo $TESD_REVISION > seen'`,
		Annotations: map[string]string{cli.ForEntity: "tesd watch --filter"},
	}
	r := a.Remote(c)
	timeout := c.Flags().Lookup("timeout")
	timeout.Usage = "timeout for the whole watch (default none)"
	timeout.DefValue = "0s" // which help does not show
	c.Flags().Uint64Var(&o.Since, "since", 0, "start after this `revision`; 0 for the whole history (default now)")
	c.Flags().StringVar(&o.ClusterID, "cluster", "", "exit with code 3 unless the cluster has this `id`")
	c.Flags().StringVar(&o.Entity, "filter", "", "only transactions that involve an entity matching this `glob` (* and ?)")
	cli.AddTypeFlag(c, &o.Type, "only transactions that involve an entity")
	kinds := []string{"bump", "batch", "commit", "record", "revert", "reserve", "join", "progress", "abandon", "describe", "contents", "put", "delete", "apply", "migrate"}
	c.Flags().StringSliceVar(&o.kinds, "kind", nil, "only transactions of these comma-separated `kinds`: "+phrase.AnyOf(kinds))
	cli.CompleteFlag(c, "kind", cobra.FixedCompletions(kinds, cobra.ShellCompDirectiveNoFileComp))
	c.Flags().IntVar(&o.limit, "limit", 0, "exit after `N` transactions")
	c.Flags().StringVar(&o.exec, "exec", "", "run this shell `command` for each transaction")
	c.Flags().BoolVar(&o.verify, "verify", false, "verify the receipts, and their signatures if a key is available")
	o.keys.Add(c)
	return a.Command(c, func(ctx context.Context, _ []string) error {
		o.Now = !r.Given("since")
		for _, kind := range o.kinds {
			if !slices.Contains(kinds, kind) {
				return cli.Usagef("--kind %q is not %s", kind, phrase.AnyOf(kinds))
			}
		}
		switch {
		case r.Given("kind") && len(o.kinds) == 0:
			return cli.Usagef("--kind is empty")
		case r.Given("limit") && o.limit < 1:
			return cli.Usagef("--limit must be positive, not %d", o.limit)
		case !o.verify && o.keys.AnyGiven(r):
			return cli.Usagef("a key was given without --verify")
		}
		if err := watchCommand(o.exec).Err; err != nil && o.exec != "" {
			return cli.Usagef("--exec: %v", err)
		}
		if o.verify {
			v, err := o.keys.Verifier(r)
			if err != nil {
				return err
			}
			o.Verifier = v
		}
		return watch(ctx, r, o)
	})
}

// watch shows transactions. Being interrupted is not an error.
func watch(ctx context.Context, r *cli.Remote, o watchOptions) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	told := make(map[string]time.Time)
	o.Trouble = func(err error) { // repeats the same message once a minute at most
		text := cli.Printable(err.Error())
		if now := time.Now(); now.Sub(told[text]) > time.Minute {
			told[text] = now
			r.Tell("Disconnected, retrying: %s\n", text)
		}
	}
	if cli.Terminal(r.Stderr) != nil { // else it looks as if nothing happened until the next transaction
		started := false
		o.Progress = func(revision uint64) {
			if !started {
				started = true
				r.Tell("Watching %s after revision %d. Press Ctrl-C to stop.\n", cmp.Or(r.RegistryID(), "the default registry"), revision)
			}
		}
		if !o.Now {
			o.Progress(o.Since)
		}
	}
	interrupted, shown := ctx, 0
	if r.Given("timeout") {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.Timeout)
		defer cancel()
	}
	// This comes before any lookup, whose revision the client could take for the source of --since.
	events := c.Watch(ctx, o.WatchOptions)
	if fsm.CheckEntityID(o.Entity) == nil { // it is not a pattern
		warnOfOutdatedFilter(ctx, r, c, o.Entity, rename{EntityID: o.Entity, FormerID: o.Entity})
	}
	for event, err := range events {
		switch {
		case err != nil && interrupted.Err() != nil:
			return nil
		case errors.Is(err, context.DeadlineExceeded):
			text := fmt.Sprintf("the watch saw %s in %v", cli.Count(shown, "transaction", "transactions"), r.Timeout)
			return cli.NewError(cli.ExitUnavailable, text)
		case err != nil:
			return err
		}
		e := renamingEvent{Event: event}
		printsText := o.exec == "" && r.Format != cli.FormatJSON
		if printsText || o.Entity != "" {
			e.Renames = renamesIn(ctx, r, c, event)
		}
		for _, renamed := range e.Renames {
			warnOfOutdatedFilter(ctx, r, c, o.Entity, renamed)
		}
		if len(o.kinds) > 0 && !slices.Contains(o.kinds, e.Kind) {
			continue
		}
		err = showEvent(r, e, o)
		if err != nil && o.exec != "" {
			return fmt.Errorf("%w; to retry it, use %s", err, retryFlags(interrupted, c, e.Revision))
		} else if err != nil {
			return err
		}
		if shown++; shown == o.limit || interrupted.Err() != nil {
			break
		}
	}
	return nil
}

// retryFlags returns the flags with which a watch begins at a revision.
func retryFlags(ctx context.Context, c *client.Client, revision uint64) string {
	since := fmt.Sprint("--since ", revision-1)
	health, err := c.Health(ctx)
	if err != nil {
		return since
	}
	return since + " --cluster " + cli.Printable(health.ClusterID)
}

// warnOfOutdatedFilter warns if a filter matches the former id of an entity, but not the one that it has now. The entity may have
// been renamed again, so it asks for that id, but does not hold up the watch for long.
func warnOfOutdatedFilter(ctx context.Context, r *cli.Remote, c *client.Client, filter string, n rename) {
	if !glob.Match(filter, n.FormerID) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if latest := lookup.LatestID(ctx, r, c, n.EntityID); !glob.Match(filter, latest) {
		r.WarnOnce("%s was renamed to %s, so --filter misses its later transactions. Restart the watch with a filter that matches the new id.", n.FormerID, latest)
	}
}

// showEvent prints a transaction, or runs the command of --exec for it.
func showEvent(r *cli.Remote, e renamingEvent, o watchOptions) error {
	text, err := cli.EncodeJSON(e.Event, "")
	switch {
	case err != nil:
		return err
	case o.exec != "":
		return execute(r.App, o.exec, e.Revision, text)
	case r.Format == cli.FormatJSON:
		return r.Write(text)
	}
	// A table cannot be aligned before all rows are known, so the columns have fixed widths.
	line := fmt.Sprintf("%-6d  %s  %-7s  %s", e.Revision, cli.TimeText(e.Timestamp), e.Kind, e.text(o.Entity))
	if e.Reason != "" {
		line += "  " + e.Reason
	}
	return r.Write([]byte(cli.Printable(line) + "\n"))
}

// watchCommand returns the process for the script of --exec. Outside Windows, its shell does not depend on PATH.
func watchCommand(script string) *exec.Cmd {
	if runtime.GOOS == "windows" {
		return shell.Command(script)
	}
	return exec.Command("/bin/sh", "-c", script)
}

// execute runs a shell command for a transaction. An interrupted watch waits for it, so that no transaction is left half
// handled.
func execute(a *cli.App, command string, revision uint64, event []byte) error {
	cmd := watchCommand(command)
	cmd.Env = append(a.Environ, "TESD_REVISION="+cli.Number(revision))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(event), a.Stdout, a.Stderr
	a.Graceful()
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("the command for revision %d failed: %w", revision, err)
	}
	return nil
}
