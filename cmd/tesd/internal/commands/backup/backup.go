// Package backup implements the commands backup, journal and restore.
package backup

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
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

// Backup returns the command that writes the state of the cluster to a file.
func Backup(a *cli.App) *cobra.Command {
	var dataDir string
	var check, follow bool
	var baseEvery, keep, maxAge time.Duration
	c := &cobra.Command{
		Use:   "backup FILE|DIR [flags]",
		Short: "Back up the cluster, once or continuously",
		Long: `Writes all registries, their history and the idempotency keys to FILE, without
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
  8  DIR is damaged`,
		Example: `  tesd backup --follow /var/backups/tesd
  tesd backup --check /var/backups/tesd --max-age 5m
  tesd backup tesd-2026-11-24.backup
  tesd backup - | gzip > tesd.backup.gz
  tesd backup rescue.backup --stale --endpoints http://127.0.0.1:8002
  tesd backup rescue.backup --data-dir /var/lib/tesd`,
	}
	r := a.RemoteCluster(c)
	r.AddStale(c)
	c.Flags().StringVar(&dataDir, "data-dir", "", "read the state from the data `dir` of a stopped node")
	c.Flags().BoolVar(&check, "check", false, "verify FILE or DIR instead of writing it; needs no cluster")
	c.Flags().BoolVar(&follow, "follow", false, "keep a continuous backup in DIR")
	addLongDuration(c, &baseEvery, "base-every", 24*time.Hour, "with --follow, how often to copy the whole state")
	addLongDuration(c, &keep, "keep", 7*24*time.Hour, "with --follow, how far back a restore can go, such as 36h or 30d")
	addLongDuration(c, &maxAge, "max-age", 0, "with --check, fail if DIR is further behind than this")
	return a.Command(c, func(ctx context.Context, args []string) error {
		readsOneNode := r.Stale || dataDir != ""
		wantsFile := readsOneNode || args[0] == "-"
		mayCheckDir := check && !isFile(args[0])
		switch err := cli.CheckValue(args[0]); {
		case err != nil:
			return cli.Usagef("%q %v", args[0], err)
		case check && readsOneNode:
			return cli.Usagef("--check reads only FILE, and cannot be combined with --stale or --data-dir")
		case r.Stale && dataDir != "":
			return cli.Usagef("--stale and --data-dir cannot be combined: the first reads a running node, the second a stopped one")
		case follow && (check || wantsFile):
			return cli.Usagef("--follow needs a directory, and cannot be combined with --check, --stale or --data-dir")
		case !follow && (r.Given("keep") || r.Given("base-every")):
			return cli.Usagef("--keep and --base-every need --follow")
		case keep < 0 || baseEvery <= 0:
			return cli.Usagef("--base-every must be positive, and --keep must not be negative")
		case r.Given("max-age") && (!mayCheckDir || maxAge <= 0):
			return cli.Usagef("--max-age needs --check, a directory, and a positive duration")
		case follow:
			return followCluster(ctx, r, args[0], baseEvery, keep)
		case check && isDir(args[0]), r.Given("max-age"):
			return checkArchive(ctx, r, args[0], maxAge)
		}
		var view fsm.View
		var err error
		switch {
		case check:
			view, err = checkBackup(ctx, a, args[0])
		case dataDir != "":
			view, err = saveBackup(a, args[0], func(w io.Writer) error { return salvage(w, dataDir) })
		default:
			view, err = downloadBackup(ctx, r, args[0])
		}
		if err != nil || args[0] == "-" && !check {
			return err
		}
		state := newBackupState(view)
		state.File = args[0]
		summary := a
		if check {
			warnOfWrongKey(a, state)
		} else {
			summary = printingBeside(a, args[0])
		}
		return summary.Print(r.Format, state, func(p *cli.Page) { writeState(p, state) })
	})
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

// backupState is what backup and restore print about the state that they wrote.
type backupState struct {
	File         string           `json:"file,omitzero"`
	DataDir      string           `json:"dataDir,omitzero"`
	ClusterID    string           `json:"clusterId"`
	AppliedIndex uint64           `json:"appliedIndex"`
	StateHash    string           `json:"stateHash"`
	Registries   []backupRegistry `json:"registries"`

	DefaultRegistry string `json:"defaultRegistry"`
	KeyID           string `json:"keyId"`
	KeyIncluded     bool   `json:"keyIncluded"` // the cluster generated the signing key
	HistoryKeep     uint64 `json:"historyKeep"`
}

type backupRegistry struct {
	RegistryID string `json:"registryId"`
	Revision   uint64 `json:"revision"`
	Entities   int    `json:"entities"`
}

func newBackupState(view fsm.View) backupState {
	hash := view.StateHash()
	s := backupState{
		ClusterID: view.Cluster().ClusterID, AppliedIndex: view.Index(), StateHash: hex.EncodeToString(hash[:]),
		Registries: []backupRegistry{}, DefaultRegistry: view.Cluster().RegistryID,
		KeyID: view.Cluster().KeyID, KeyIncluded: view.Cluster().Key != nil, HistoryKeep: view.Cluster().HistoryKeep,
	}
	for r := range view.Registries() {
		s.Registries = append(s.Registries, backupRegistry{r.ID(), r.Revision(), r.Len()})
	}
	return s
}

func writeState(p *cli.Page, s backupState) {
	var rows [][]string
	for _, r := range s.Registries {
		rows = append(rows, []string{r.RegistryID, cli.Number(r.Revision), strconv.Itoa(r.Entities)})
	}
	p.Table([]string{"REGISTRY", "REVISION", "ENTITIES"}, rows)
	p.Gap()
	key := s.KeyID + ", which restored nodes need in " + cli.DefaultKeyEnv
	if s.KeyIncluded {
		key = s.KeyID + ", which the cluster generated; it is in the backup"
	}
	registry := ""
	if s.DefaultRegistry != client.DefaultRegistry {
		registry = s.DefaultRegistry + ", which restored nodes need as --registry-id"
	}
	keep := "0 (all transactions)"
	if s.HistoryKeep > 0 {
		keep = cli.Number(s.HistoryKeep)
	}
	p.Facts("cluster", s.ClusterID, "applied index", cli.Number(s.AppliedIndex), "state hash", s.StateHash,
		"signing key", key, "default registry", registry, "history-keep", keep)
}

// warnOfWrongKey warns if a restored node would not serve with the signing keys of this environment. It cannot be an
// error, because the nodes may have another environment.
func warnOfWrongKey(a *cli.App, s backupState) {
	key, next := a.Getenv(cli.DefaultKeyEnv), a.Getenv(cli.DefaultKeyEnv+cli.NextKeyEnv)
	if client.KeyID([]byte(key)) == s.KeyID || client.KeyID([]byte(next)) == s.KeyID {
		return
	}
	variable := cli.DefaultKeyEnv
	if key == "" && !s.KeyIncluded { // after a rotation, a node may have only the next key
		key, variable = next, cli.DefaultKeyEnv+cli.NextKeyEnv
	}
	if key == "" {
		return
	}
	advice := "Start the restored nodes with the key that was in use when the backup was taken. If it is lost, restore with --new-signing-key."
	if s.KeyIncluded {
		advice = "Start the restored nodes without that variable, because the backup contains its key."
	}
	a.Tell("tesd: warning: the backup needs the signing key %s, but %s contains the key %s. %s\n",
		cli.Printable(s.KeyID), variable, client.KeyID([]byte(key)), advice)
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
