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

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/commands/internal/lookup"
	"github.com/tesd/tesd/cmd/tesd/internal/shell"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/glob"
)

// lookupTimeout limits a lookup that only improves the output, so that it cannot hold up a watch.
const lookupTimeout = 5 * time.Second

// A watcher handles the transactions of one watch.
type watcher struct {
	watchOptions
	r *cli.Remote
	c *client.Client

	shown         int // how many transactions it has printed, or run the command for
	revisionWidth int // of the first column; 0 before the first line
}

// watch shows transactions. Being interrupted is not an error.
func watch(ctx context.Context, r *cli.Remote, o watchOptions) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	w := &watcher{watchOptions: o, r: r, c: c}
	w.tellTrouble()
	if cli.Terminal(r.Stderr) != nil { // else it looks as if nothing happened until the next transaction
		w.tellStart()
	}
	limited := ctx
	if r.Given("timeout") {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, r.Timeout)
		defer cancel()
	}
	// This comes before any lookup, whose revision the client could take for the source of --since.
	events := c.Watch(limited, w.WatchOptions)
	if fsm.CheckEntityID(o.Entity) == nil { // it is not a pattern
		w.warnOfOutdatedFilter(limited, rename{EntityID: o.Entity, FormerID: o.Entity})
	}
	for event, err := range events {
		switch {
		case err != nil && ctx.Err() != nil:
			return nil
		case errors.Is(err, context.DeadlineExceeded):
			text := fmt.Sprintf("the watch saw %s in %v", cli.Count(w.shown, "transaction", "transactions"), r.Timeout)
			return cli.NewError(cli.ExitUnavailable, text)
		case err != nil:
			return err
		}
		err = w.handle(limited, event)
		if err != nil && o.exec != "" {
			return fmt.Errorf("%w; to retry it, use %s", err, retryFlags(ctx, c, event.Revision))
		}
		isDone := o.limit > 0 && w.shown == o.limit
		if err != nil || isDone || ctx.Err() != nil {
			return err
		}
	}
	return nil
}

// tellTrouble makes the watch report lost connections, each message once a minute at most.
func (w *watcher) tellTrouble() {
	told := make(map[string]time.Time)
	w.Trouble = func(err error) {
		text := cli.Printable(err.Error())
		if now := time.Now(); now.Sub(told[text]) > time.Minute {
			told[text] = now
			w.r.Tell("Disconnected, retrying: %s\n", text)
		}
	}
}

// tellStart makes the watch say where it begins, as soon as that is known.
func (w *watcher) tellStart() {
	started := false
	w.Progress = func(revision uint64) {
		if !started {
			started = true
			w.r.Tell("Watching %s after revision %d. Press Ctrl-C to stop.\n", cmp.Or(w.r.RegistryID(), "the default registry"), revision)
		}
	}
	if !w.Now {
		w.Progress(w.Since)
	}
}

// handle prints a transaction, or runs the command of --exec for it, unless --kind leaves it out.
func (w *watcher) handle(ctx context.Context, event client.Event) error {
	e := renamingEvent{Event: event}
	printsText := w.exec == "" && w.r.Format != cli.FormatJSON
	if printsText || w.Entity != "" {
		e.Renames = renamesIn(ctx, w.r, w.c, event)
	}
	for _, renamed := range e.Renames {
		w.warnOfOutdatedFilter(ctx, renamed)
	}
	if len(w.kinds) > 0 && !slices.Contains(w.kinds, e.Kind) {
		return nil
	}
	w.shown++
	if printsText {
		return w.printLine(ctx, e)
	}
	text, err := cli.EncodeJSON(event, "")
	switch {
	case err != nil:
		return err
	case w.exec != "":
		return execute(w.r.App, w.exec, e.Revision, text)
	}
	return w.r.Write(text)
}

// printLine prints a transaction as text. A table cannot be aligned before all rows are known, so
// the columns have fixed widths. The first fits the registry's revision, which a restore makes long.
func (w *watcher) printLine(ctx context.Context, e renamingEvent) error {
	if w.revisionWidth == 0 {
		w.revisionWidth = max(6, len(cli.Number(w.latestRevision(ctx))))
	}
	line := fmt.Sprintf("%-*d  %s  %-7s  %s", w.revisionWidth, e.Revision, cli.TimeText(e.Timestamp), e.Kind, e.text(w.Entity))
	if e.Reason != "" {
		line += "  " + e.Reason
	}
	return w.r.Write([]byte(cli.Printable(line) + "\n"))
}

// latestRevision returns the revision of the registry, or 0 if no node tells it in time.
func (w *watcher) latestRevision(ctx context.Context) uint64 {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	page, err := w.c.History(ctx, client.HistoryOptions{Last: 1}, client.Stale())
	if err != nil {
		return 0
	}
	return page.Revision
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

// warnOfOutdatedFilter warns if the filter matches the former id of an entity, but not the one that
// it has now. The entity may have been renamed again, so it asks for that id.
func (w *watcher) warnOfOutdatedFilter(ctx context.Context, n rename) {
	if !glob.Match(w.Entity, n.FormerID) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if latest := lookup.LatestID(ctx, w.r, w.c, n.EntityID); !glob.Match(w.Entity, latest) {
		w.r.WarnOnce("%s was renamed to %s, so --filter misses its later transactions. Restart the watch with a filter that matches the new id.", n.FormerID, latest)
	}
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
