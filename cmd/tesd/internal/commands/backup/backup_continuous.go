package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/prometheus/common/model"
	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir() && path != "-"
}

// isFile reports whether a path exists and is not a directory. A missing path should get its own error.
func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir() || path == "-"
}

// A longDuration is a flag for a duration that also accepts days, as in 7d or 1d12h.
type longDuration time.Duration

func addLongDuration(c *cobra.Command, value *time.Duration, name string, fallback time.Duration, usage string) {
	*value = fallback
	c.Flags().Var((*longDuration)(value), name, usage)
}

func (d *longDuration) Set(text string) error {
	if value, err := time.ParseDuration(text); err == nil { // unlike the other parser, it accepts fractions
		*d = longDuration(value)
		return nil
	}
	value, err := model.ParseDuration(text)
	if err != nil {
		return errors.New("not a duration such as 5m, 36h or 7d")
	}
	*d = longDuration(value)
	return nil
}

func (d *longDuration) String() string {
	if *d == 0 {
		return "0" // the help omits this default
	}
	return model.Duration(*d).String()
}

func (*longDuration) Type() string { return "period" }

// followCluster keeps a continuous backup until ctx is done.
func followCluster(ctx context.Context, r *cli.Remote, dir string, baseEvery, keep time.Duration) error {
	c, err := r.Client()
	if err != nil {
		return err
	}
	f := &archive.Follower{Dir: dir, Client: c, BaseEvery: baseEvery, Keep: keep}
	f.Tell = func(format string, args ...any) { r.Tell("%s\n", cli.Printable(fmt.Sprintf(format, args...))) }
	f.Warn = func(format string, args ...any) { f.Tell("tesd: warning: "+format, args...) }
	return f.Follow(ctx)
}

// checkArchive verifies a continuous backup. maxAge may be 0.
func checkArchive(ctx context.Context, r *cli.Remote, dir string, maxAge time.Duration) error {
	began := time.Now() // the replay takes a while
	end := r.Progress().Start("verifying the backup")
	replayed, err := archive.Check(ctx, dir)
	end()
	if err != nil {
		return err
	}
	warnOfWrongKey(r.App, newBackupState(replayed.View))
	warnOfArchive(r.App, replayed)
	err = r.Print(r.Format, replayed, func(p *cli.Page) {
		writeReplayed(p, replayed)
		for _, c := range replayed.Continued {
			p.Line("%s is never pruned. Remove it once you no longer need to restore to a time before %s.",
				c.Generation, cli.TimeText(c.NextBase.UnixMilli()))
		}
		for _, period := range replayed.Restorable {
			p.Line("You can restore to any time from %s to %s.", cli.TimeText(period.From.UnixMilli()), cli.TimeText(period.Until.UnixMilli()))
		}
		writeCompleteness(p, replayed)
	})
	written := replayed.CompleteUntil
	for _, l := range replayed.LeftOut { // the backup process may be writing one of these
		if l.CompleteUntil.After(written) {
			written = l.CompleteUntil
		}
	}
	switch {
	case err != nil:
		return err
	case len(replayed.Forks) > 0:
		return replayed.ForkError()
	case len(replayed.Problems) > 0:
		return cli.NewError(cli.ExitVerification, "the backup is damaged")
	case maxAge > 0 && began.Sub(written) > maxAge:
		return cli.NewError(cli.ExitUnavailable, fmt.Sprintf(`the backup is more than %v behind; check that "tesd backup --follow" is running and can reach the cluster`, maxAge))
	case maxAge > 0 && time.Until(written) > maxAge:
		return cli.NewError(cli.ExitUnavailable, "the age of the backup is unknown, because the cluster's clock is ahead of this machine's")
	}
	return nil
}

func warnOfArchive(a *cli.App, r *archive.Replayed) {
	for _, path := range r.MissingAfter {
		a.Tell("tesd: warning: the generation after %s is missing, so --until cannot go back to that period. "+
			"If you did not remove it, look for it in another copy of the backup.\n", cli.Printable(path))
	}
	if r.Undoes() { // the following are among its problems
		return
	}
	if r.TokenRefused {
		a.Tell("tesd: warning: the backup ends where the cluster refused the backup's token. If that token was revoked, revoke it again after a restore.\n")
	}
	if r.EndsInZeros {
		a.Tell("tesd: warning: the log ends in zeros, so versions and revocations may be missing. If you have another copy of the backup, check that too.\n")
	}
}

func writeReplayed(p *cli.Page, r *archive.Replayed) {
	p.Line("Replayed %s to index %d of cluster %s, with state hash %s.", r.Generation, r.Index, r.ClusterID, r.StateHash)
	if r.Proven {
		p.Line("The replay matches the hash that the cluster has reported.")
	} else {
		p.Line("The log ends before the cluster's next hash, so only checksums protect its last entries.")
	}
	for _, l := range r.LeftOut {
		p.Line("Left out %s. It follows a rollback, and has no transaction or change of access that the history before it lacks.", l.Generations)
	}
}

// writeCompleteness prints the problems of a replay, and how far it goes.
func writeCompleteness(p *cli.Page, r *archive.Replayed) {
	for _, problem := range r.Problems {
		p.Line("Problem: %s", problem)
	}
	if r.CompleteUntil.IsZero() {
		return
	}
	extent := "The backup is complete until"
	if r.Damaged {
		extent = "The readable part of the backup ends at"
	}
	age := time.Since(r.CompleteUntil).Round(time.Second)
	ago := fmt.Sprintf("That was %v ago.", age)
	if age < 0 {
		ago = fmt.Sprintf("That is %v ahead of this machine's clock.", -age)
	}
	p.Line("%s %s, by the cluster's clock. %s", extent, cli.TimeText(r.CompleteUntil.UnixMilli()), ago)
}
