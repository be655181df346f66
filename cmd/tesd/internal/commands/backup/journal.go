package backup

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/journal"
	"github.com/tesd/tesd/fsm"
)

const journalHelp = `Prefer "tesd backup --follow", which restores the exact state. A journal
restores little more than the versions.

Appends the transactions of all registries to FILE until you interrupt it, so
that "tesd restore --journal FILE" can restore the versions that are missing
from a backup. Run it outside the cluster, with a token that can read all
registries. It survives outages, and resumes after being killed.

The exit codes are:

  3  the cluster has a different id, or its history does not continue from
     the end of FILE
  4  another process is writing to FILE
  5  FILE could not catch up, or is older than --max-age
  6  the token is not allowed to read all registries
  8  FILE is damaged`

const journalExamples = `  tesd journal tesd.journal
  tesd journal next.journal --after tesd.backup
  tesd journal tesd.journal --check --max-age 5m`

// journalOptions holds the flags and the argument of "tesd journal".
type journalOptions struct {
	path string

	checkOnly bool
	maxAge    time.Duration // only with checkOnly

	// These apply only without checkOnly.
	once     bool
	after    string
	interval time.Duration
}

// Journal returns the command that copies all transactions to a file.
func Journal(a *cli.App) *cobra.Command {
	var o journalOptions
	c := &cobra.Command{
		Use:     "journal FILE [flags]",
		Short:   "Keep a journal (replaced by backup --follow)",
		Long:    journalHelp,
		Example: journalExamples,
	}
	r := a.RemoteCluster(c)
	c.Flags().DurationVar(&o.interval, "interval", time.Second, "how often to poll the cluster")
	c.Flags().BoolVar(&o.once, "once", false, "exit once FILE contains every acknowledged transaction")
	c.Flags().StringVar(&o.after, "after", "", "if FILE is new, skip the transactions that this `backup` already contains")
	c.Flags().BoolVar(&o.checkOnly, "check", false, "verify FILE instead of writing it; needs no cluster")
	addLongDuration(c, &o.maxAge, "max-age", 0, "with --check, fail if FILE is further behind than this")
	return a.Command(c, func(ctx context.Context, args []string) error {
		o.path = args[0]
		if err := o.check(r); err != nil {
			return err
		}
		if o.checkOnly {
			return checkJournal(r, o.path, o.maxAge)
		}
		return keepJournal(ctx, r, o)
	})
}

// check returns a usage error if the options are invalid or contradict each other.
func (o *journalOptions) check(r *cli.Remote) error {
	switch {
	case o.checkOnly && (o.once || r.Given("after") || r.Given("interval")):
		return cli.Usagef("--check only reads FILE, and cannot be combined with --once, --after or --interval")
	case r.Given("max-age") && (!o.checkOnly || o.maxAge <= 0):
		return cli.Usagef("--max-age needs --check and a positive duration")
	case o.interval <= 0:
		return cli.Usagef("--interval must be positive")
	case o.path == "-":
		return cli.Usagef("FILE must be the name of a file")
	}
	return nil
}

// keepJournal appends transactions to the journal until ctx is done or, with --once, until the
// journal has caught up.
func keepJournal(ctx context.Context, r *cli.Remote, o journalOptions) error {
	f, err := openJournal(ctx, r, o.path, o.after)
	if err != nil {
		return err
	}
	defer f.Close()
	if !o.once {
		return aboutJournal(o.path, f.Follow(ctx, o.interval, func(err error) { tellOutage(r, err) }))
	}
	if err := f.CatchUp(ctx); err != nil {
		return aboutJournal(o.path, err)
	}
	return printJournal(r, f.Status())
}

// aboutJournal adds the name of the file to an error, which may be nil.
func aboutJournal(path string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the journal %s: %w", path, err)
}

func openJournal(ctx context.Context, r *cli.Remote, path, after string) (*journal.Follower, error) {
	c, err := r.Client()
	if err != nil {
		return nil, err
	}
	var backup *fsm.View
	if info, err := os.Stat(path); r.Given("after") && err == nil && info.Size() > 0 { // a service restarts with the same flags
		r.Tell("Continuing %s. --after applies only to a new file.\n", cli.Printable(path))
	} else if r.Given("after") {
		view, err := checkBackup(ctx, r.App, after)
		if err != nil {
			return nil, err
		}
		backup = &view
	}
	f, err := journal.Open(path, c, backup)
	return f, aboutJournal(path, err)
}

func tellOutage(r *cli.Remote, err error) {
	if err == nil {
		r.Tell("The journal has caught up.\n")
		return
	}
	r.Tell("tesd: warning: the journal is falling behind; still retrying: %s\n", cli.Printable(err.Error()))
}

func checkJournal(r *cli.Remote, path string, maxAge time.Duration) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	began := time.Now() // reading a large file takes a while
	status, err := journal.Check(f)
	if err != nil {
		return aboutJournal(path, err)
	}
	if err := printJournal(r, status); err != nil {
		return err
	}
	warnOfFutureCheckpoint(r.App, status.CompleteUntil)
	switch {
	case maxAge > 0 && began.Sub(status.CompleteUntil) > maxAge:
		return cli.NewError(cli.ExitUnavailable, fmt.Sprintf("the journal is more than %v behind; check that \"tesd journal\" is running and can reach the cluster", maxAge))
	case maxAge > 0 && time.Until(status.CompleteUntil) > maxAge:
		return cli.NewError(cli.ExitUnavailable, "the age of the journal is unknown, because its time is in the future")
	}
	return nil
}

func warnOfFutureCheckpoint(a *cli.App, t time.Time) {
	if time.Until(t) > time.Minute {
		a.Tell("tesd: warning: the journal's time %s is in the future, so the journal ends earlier than it says. "+
			"Compare this machine's clock with the clock of the machine that wrote the journal, and subtract the difference.\n", cli.TimeText(t.UnixMilli()))
	}
}

func printJournal(r *cli.Remote, s journal.Status) error {
	return r.Print(r.Format, s, func(p *cli.Page) {
		p.Line("The journal of cluster %s is complete until %s.", s.ClusterID, cli.TimeText(s.CompleteUntil.UnixMilli()))
		if s.Trimmed > 0 {
			p.Line("It lacks the oldest history of %s, so it needs a backup that was taken after it began.", cli.Count(s.Trimmed, "registry", "registries"))
		}
	})
}
