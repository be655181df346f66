// Package backup implements the commands backup and restore.
package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/restore"
	"github.com/tesd/tesd/fsm"
	"golang.org/x/sync/errgroup"
)

const backupHelp = `Writes all registries, their history and the idempotency keys to FILE, without
blocking writes. Use "-" to write to standard output. FILE is readable only by
its owner, because it may contain the signing key. If FILE is a pipe or a
device, tesd writes to it directly; in that case, discard the output unless the
exit code is 0.

A normal backup needs a leader and includes every acknowledged write. If the
quorum is permanently lost, use --stale to back up a running node, or --data-dir
for a stopped one.

With --follow, tesd copies every write from the cluster to DIR until you
interrupt it. Run it outside the cluster. It survives outages, resumes after
being killed, and prunes data that is older than --keep. With --check, tesd
verifies DIR and prints the times to which you can restore it.

With --follow, or with --check on a DIR, the exit codes are:

  1  the disk failed or is full, or DIR is in use for something else
  3  DIR contains no base backup, or contains more than one history
  4  another process is writing to DIR
  5  DIR is further behind than --max-age
  6  the cluster refused the token
  8  DIR is damaged`

const backupExamples = `  tesd backup --follow /var/backups/tesd
  tesd backup --check /var/backups/tesd --max-age 5m
  tesd backup tesd-2026-11-24.backup
  tesd backup - | gzip > tesd.backup.gz
  tesd backup rescue.backup --stale --endpoints http://127.0.0.1:8002
  tesd backup rescue.backup --data-dir /var/lib/tesd`

// backupOptions holds the flags and the argument of "tesd backup".
type backupOptions struct {
	path string

	// Each of these selects a mode. Without them, the command downloads a backup.
	checkOnly bool
	follow    bool
	dataDir   string

	baseEvery, keep time.Duration // only with follow
	maxAge          time.Duration // only with checkOnly
}

// Backup returns the command that writes the state of the cluster to a file.
func Backup(a *cli.App) *cobra.Command {
	var o backupOptions
	c := &cobra.Command{
		Use:     "backup FILE|DIR [flags]",
		Short:   "Back up the cluster, once or continuously",
		Long:    backupHelp,
		Example: backupExamples,
	}
	r := a.RemoteCluster(c)
	r.AddStale(c)
	c.Flags().StringVar(&o.dataDir, "data-dir", "", "read the state from the data `dir` of a stopped node")
	c.Flags().BoolVar(&o.checkOnly, "check", false, "verify FILE or DIR instead of writing it; needs no cluster")
	c.Flags().BoolVar(&o.follow, "follow", false, "keep a continuous backup in DIR")
	addLongDuration(c, &o.baseEvery, "base-every", 24*time.Hour, "with --follow, how often to copy the whole state")
	addLongDuration(c, &o.keep, "keep", 7*24*time.Hour, "with --follow, how far back a restore can go, such as 36h or 30d")
	addLongDuration(c, &o.maxAge, "max-age", 0, "with --check, fail if DIR is further behind than this")
	return a.Command(c, func(ctx context.Context, args []string) error {
		o.path = args[0]
		if err := o.check(r); err != nil {
			return err
		}
		switch {
		case o.follow:
			return followCluster(ctx, r, o.path, o.baseEvery, o.keep)
		case o.checkOnly && (isDir(o.path) || o.maxAge > 0):
			return checkArchive(ctx, r, o.path, o.maxAge)
		case o.checkOnly:
			return checkFile(ctx, r, o.path)
		default:
			return backUpOnce(ctx, r, o)
		}
	})
}

// check returns a usage error unless the options fit exactly one mode.
func (o *backupOptions) check(r *cli.Remote) error {
	readsOneNode := r.Stale || o.dataDir != ""
	wantsFile := readsOneNode || o.path == "-"
	mayCheckDir := o.checkOnly && !isFile(o.path)
	switch err := cli.CheckValue(o.path); {
	case err != nil:
		return cli.Usagef("%q %v", o.path, err)
	case o.checkOnly && readsOneNode:
		return cli.Usagef("--check reads only FILE, and cannot be combined with --stale or --data-dir")
	case r.Stale && o.dataDir != "":
		return cli.Usagef("--stale and --data-dir cannot be combined: the first reads a running node, the second a stopped one")
	case o.follow && (o.checkOnly || wantsFile):
		return cli.Usagef("--follow needs a directory, and cannot be combined with --check, --stale or --data-dir")
	case !o.follow && (r.Given("keep") || r.Given("base-every")):
		return cli.Usagef("--keep and --base-every need --follow")
	case o.keep < 0 || o.baseEvery <= 0:
		return cli.Usagef("--base-every must be positive, and --keep must not be negative")
	case r.Given("max-age") && (!mayCheckDir || o.maxAge <= 0):
		return cli.Usagef("--max-age needs --check, a directory, and a positive duration")
	case !o.follow && !o.checkOnly && o.path != "-" && (isDir(o.path) || strings.HasSuffix(o.path, "/")):
		return cli.Usagef("%s is a directory; name a file in it, or pass --follow to keep a continuous backup there", o.path)
	}
	return nil
}

// checkFile verifies a backup file, and prints what it contains.
func checkFile(ctx context.Context, r *cli.Remote, path string) error {
	view, err := checkBackup(ctx, r.App, path)
	if err != nil {
		return err
	}
	state := newBackupState(view)
	state.File = path
	warnOfWrongKey(r.App, state)
	return r.Print(r.Format, state, func(p *cli.Page) { writeState(p, state) })
}

// backUpOnce writes a backup of the cluster or of a stopped node. It then prints what the backup
// contains, unless the backup itself has gone to standard output.
func backUpOnce(ctx context.Context, r *cli.Remote, o backupOptions) error {
	var view fsm.View
	var err error
	if o.dataDir != "" {
		view, err = saveBackup(r.App, o.path, func(w io.Writer) error { return salvage(w, o.dataDir) })
	} else {
		view, err = downloadBackup(ctx, r, o.path)
	}
	if err != nil || o.path == "-" {
		return err
	}
	state := newBackupState(view)
	state.File = o.path
	return printingBeside(r.App, o.path).Print(r.Format, state, func(p *cli.Page) { writeState(p, state) })
}

// printingBeside returns an App whose output does not end up in the file at path.
func printingBeside(a *cli.App, path string) *cli.App {
	for _, w := range []io.Writer{a.Stdout, a.Stderr} {
		if !writesTo(w, path) {
			return &cli.App{Environ: a.Environ, Stdout: w}
		}
	}
	return &cli.App{Stdout: io.Discard}
}

// salvage writes the state in a data directory to w.
func salvage(w io.Writer, dataDir string) error {
	view, err := cluster.Salvage(dataDir, nil)
	if errors.Is(err, syscall.EROFS) {
		return fmt.Errorf("%w; the data may be intact, so copy %s to a writable disk, and back up the copy", err, dataDir)
	}
	if err == nil {
		_, err = view.WriteTo(w)
	}
	return err
}

// downloadBackup writes a backup of the cluster to path. If a download breaks off or is damaged, it starts again at the next
// endpoint, unless path is a stream, which cannot take back what it has received.
func downloadBackup(ctx context.Context, r *cli.Remote, path string) (fsm.View, error) {
	endpoints := r.Endpoints()
	for i := 0; ; i++ {
		c, err := r.ClientAt(slices.Concat(endpoints[i:], endpoints[:i]), r.RegistryID())
		if err != nil {
			return fsm.View{}, err
		}
		view, err := saveBackup(r.App, path, func(w io.Writer) error {
			_, err := c.Backup(ctx, w, r.Freshness()...)
			return err
		})
		canRewind := path != "-" && !cli.IsStream(path)
		canRepeat := canRewind && i+1 < len(endpoints) && ctx.Err() == nil
		if !canRepeat || !isBadDownload(err) {
			return view, err
		}
		r.Tell("tesd: warning: %s. Trying the next node.\n", cli.Printable(err.Error()))
	}
}

// isBadDownload reports whether a backup failed between a node and the file.
func isBadDownload(err error) bool {
	_, neverBegan := errors.AsType[*client.Error](err) // the client has already asked every endpoint
	_, inWriting := errors.AsType[*fs.PathError](err)
	_, inRenaming := errors.AsType[*os.LinkError](err)
	isLocal := inWriting || inRenaming || errors.Is(err, fsm.ErrNewerFormat) // another node would not help
	return err != nil && !neverBegan && !isLocal
}

// saveBackup writes a backup into the stream at path, or replaces the file at path once the backup is verified.
func saveBackup(a *cli.App, path string, write func(io.Writer) error) (view fsm.View, err error) {
	if path == "-" {
		return copyBackup(a.Stdout, write)
	}
	if !cli.IsStream(path) {
		a.TellOfLink(path)
		defer a.Progress().Start("saving the backup")()
		err = cli.FillFile(path, func(f *os.File) (err error) {
			view, err = copyBackup(f, write)
			return err
		})
		return view, err
	}
	if writesTo(a.Stdout, path) { // it may be a socket, or another user's pipe, which cannot be opened again
		return copyBackup(a.Stdout, write)
	}
	f, err := cli.OpenStream(path)
	if err != nil {
		return view, err
	}
	view, err = copyBackup(f, write)
	return view, errors.Join(err, f.Close())
}

// copyBackup writes a backup to w, and verifies it on the way. A proxy can cut a download short without any error.
func copyBackup(w io.Writer, write func(io.Writer) error) (view fsm.View, err error) {
	toCheck, copied := io.Pipe()
	var checking errgroup.Group
	checking.Go(func() (err error) {
		view, err = restore.Check("", toCheck)
		io.Copy(io.Discard, toCheck) // the check may stop early, and must not block the download
		return err
	})
	writeErr := write(io.MultiWriter(w, copied))
	copied.Close()
	checkErr := checking.Wait()
	return view, cmp.Or(writeErr, checkErr)
}

// checkBackup verifies the backup file at path, and returns its state.
func checkBackup(ctx context.Context, a *cli.App, path string) (fsm.View, error) {
	file := openBackup(ctx, a, path)
	defer file.Close()
	return restore.Check(path, file)
}

// openBackup streams a backup file, or standard input for "-". Opening or reading a pipe can block indefinitely, so another
// goroutine does both, and reads fail once ctx is done.
func openBackup(ctx context.Context, a *cli.App, path string) io.ReadCloser {
	r, w := io.Pipe()
	go func() {
		stop := context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
		defer stop()
		w.CloseWithError(a.CopyInput(w, path))
	}()
	return r
}

// writesTo reports whether w is the file at path.
func writesTo(w io.Writer, path string) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	opened, openedErr := file.Stat()
	named, namedErr := os.Stat(path)
	return openedErr == nil && namedErr == nil && os.SameFile(opened, named)
}
