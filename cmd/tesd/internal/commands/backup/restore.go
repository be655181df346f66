package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/nodesettings"
	"github.com/tesd/tesd/cmd/tesd/internal/restore"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/signing"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

const restoreHelp = `Creates the data directory of one node from the backup in FILE. Use "-" to read
standard input.

Stop the old cluster before you restore, and fence its machines: make sure that
no old node can start again, even one that is down now. Otherwise both clusters
can hand out the same versions.

Afterwards, start this node with "tesd serve", and start the other --peers with
empty data directories; they join automatically. The cluster begins serving
requests once every node has the data. Without --node-id and --peers, the result
is a single-node cluster.

You can also restore from a DIR written by "tesd backup --follow". This recovers
the exact state up to the time shown in the output. Use --until to go back to an
earlier time. Versions that were allocated after that time stay allocated, and
later revocations stay in effect. After a rollback of the nodes' disks, the
restore uses the history from before it, unless that would lose something.

With --only, just the named registries go back, and everything else is as it was
at the end of the backup. To bring back a deleted registry in its last state,
use --only without --until. To preview any restore, add --dry-run.

The backup lacks the versions that were allocated after its end. So all
registries, including new ones, start frozen: they reject bumps and reservations
until you run "tesd registry unfreeze -A". First record those versions with
"tesd record --tags" in each checkout, or with "tesd record ENTITY VERSION", and
raise each counter. If no version can be missing, pass --frozen=false.

Exit code 3 means that something is missing from the backup. If a restore fails,
its last line says whether it wrote a usable data directory.

Revisions, receipts and idempotency keys are preserved. The cluster gets a new
id, and its next revisions are taken from this machine's clock, so that none of
the lost ones is used again. The new nodes need the signing key that was in use
when the backup was taken. The output names that key. If it is lost,
--new-signing-key keeps everything except the signatures of existing receipts.`

const restoreExamples = `  tesd restore /var/backups/tesd --data-dir data
  tesd restore /var/backups/tesd --only team --dry-run
  tesd restore /var/backups/tesd --only team --data-dir data
  tesd restore /var/backups/tesd --until 2026-12-01T09:00:00Z --data-dir data
  tesd restore tesd.backup --node-id n1 --data-dir /var/lib/tesd \
    --peers n1=127.0.0.1:9001,n2=127.0.0.1:9002,n3=127.0.0.1:9003`

// restoreOptions holds the flags and the argument of "tesd restore".
type restoreOptions struct {
	restore.Options
	format string
	dryRun bool
	given  func(flag string) bool // reports whether the command line has a flag

	// check and complete turn these flags into fields of Options.
	peersFlag       string
	untilFlag       string
	historyKeepFlag uint64
	hasNewKey       bool
}

// Restore returns the command that makes a data directory from a backup.
func Restore(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "restore FILE|DIR [flags]",
		Short:   "Start a new cluster from a backup",
		Long:    restoreHelp,
		Example: restoreExamples,
	}
	o := restoreOptions{given: c.Flags().Changed}
	cli.AddFormat(c, &o.format)
	c.Flags().StringVar(&o.NodeID, "node-id", "", "`id` of the node to restore")
	c.Flags().StringVar(&o.DataDir, "data-dir", "", "data `dir` of the node, which must be empty or not exist yet")
	c.Flags().StringVar(&o.peersFlag, "peers", "", "all `nodes` of the new cluster and their raft addresses, as for \"tesd serve\"")
	c.Flags().BoolVar(&o.Freeze, "frozen", true, "freeze all registries, so that you can record lost versions first")
	c.Flags().StringVar(&o.Journal, "journal", "", "also restore the versions in this journal `file`; prefer \"tesd backup --follow\"")
	c.Flags().StringVar(&o.untilFlag, "until", "", "with DIR, undo the changes made after this `time`, such as 2026-12-01T09:00:00Z")
	c.Flags().StringArrayVar(&o.Only, "only", nil, "with DIR, take back only this `registry` (repeatable); without --until, undo its deletion")
	c.Flags().BoolVar(&o.ResetClock, "reset-clock", false, "reset the cluster's time to now; use this if a node's clock was running ahead")
	c.Flags().BoolVar(&o.hasNewKey, "new-signing-key", false, "replace a lost signing key with the one in "+cli.DefaultKeyEnv)
	c.Flags().Uint64Var(&o.historyKeepFlag, "history-keep", 0, "keep this `number` of transactions in each registry, 0 for all (defaults to the backup's setting)")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what would be restored and undone, without writing a data directory")
	return a.Command(c, func(ctx context.Context, args []string) error {
		o.Backup = args[0]
		if err := o.check(a); err != nil {
			return err
		}
		o.complete(a)
		if o.dryRun {
			return previewRestore(ctx, a, o.Options, o.format)
		}
		return restoreAndPrint(ctx, a, o.Options, o.format)
	})
}

// check returns a usage error if the options are invalid, or do not fit the kind of backup. It also parses the peers, which
// default to a single node, and the time.
func (o *restoreOptions) check(a *cli.App) (err error) {
	switch {
	case o.DataDir == "" && !o.dryRun:
		return cli.Usagef("--data-dir is required")
	case o.NodeID == "" && o.peersFlag == "":
		o.NodeID, o.peersFlag = nodesettings.DefaultNodeID, nodesettings.DefaultNodeID+"="+nodesettings.DefaultRaftAddress
	case o.NodeID == "" || o.peersFlag == "":
		return cli.Usagef("--node-id and --peers must be given together")
	}
	if err := cli.CheckValue(o.DataDir); err != nil {
		return cli.Usagef("--data-dir %q: %v", o.DataDir, err)
	}
	o.Peers, err = nodesettings.ParsePeers(o.peersFlag)
	if err != nil {
		return cli.Usagef("--peers: %v", err)
	}
	var isTime bool
	o.Until, isTime = wire.ParseTime(o.untilFlag)
	switch {
	case o.given("until") && (!isTime || o.Until.IsZero()):
		return cli.Usagef("--until %q is not a time such as 2026-12-01T09:00:00Z", o.untilFlag)
	case o.given("until") && isFile(o.Backup):
		return cli.Usagef(`--until needs a directory written by "tesd backup --follow", but %s is a file`, o.Backup)
	case o.Only != nil && isFile(o.Backup):
		return cli.Usagef(`--only needs a directory written by "tesd backup --follow", but %s is a file`, o.Backup)
	case o.Journal != "" && isDir(o.Backup):
		return cli.Usagef("--journal needs a backup file, but %s is a directory", o.Backup)
	}
	for _, id := range o.Only {
		if err := fsm.CheckRegistryID(id); err != nil {
			return cli.Usagef("--only %q: %v", id, err)
		}
	}
	if o.hasNewKey && len(a.Getenv(cli.DefaultKeyEnv)) < signing.MinPublic {
		return cli.Usagef("--new-signing-key needs a new key of at least %d bytes in %s", signing.MinPublic, cli.DefaultKeyEnv)
	}
	return nil
}

// complete adds what the checked options imply, and the signing keys from the environment.
func (o *restoreOptions) complete(a *cli.App) {
	o.Only = slices.Compact(slices.Sorted(slices.Values(o.Only)))
	o.Freeze = o.Freeze || o.Journal != ""
	if o.given("history-keep") {
		o.HistoryKeep = &o.historyKeepFlag
	}
	key, nextKey := []byte(a.Getenv(cli.DefaultKeyEnv)), []byte(a.Getenv(cli.DefaultKeyEnv+cli.NextKeyEnv))
	o.SigningKeys = [][]byte{key, nextKey}
	if o.hasNewKey {
		o.NewKey = key
	}
}

// restoreAndPrint writes the data directory and its settings, and prints the report. Each error says whether the directory is usable.
func restoreAndPrint(ctx context.Context, a *cli.App, o restore.Options, format string) error {
	report, err := runRestore(ctx, a, o)
	if err != nil {
		return nothingRestored(adviseOnDataDir(o.Backup, err))
	}
	if err := nodesettings.Save(o.DataDir, restoredSettings(o, report.View.Cluster())); err != nil {
		return failedRestore(cli.ExitCode(err), `the data directory is usable, but "tesd serve" needs all settings as flags`, err)
	}
	if err := printRestore(a, format, o, report); err != nil {
		return failedRestore(cli.ExitCode(err), "the data directory is usable, but the report is incomplete", err)
	}
	return checkComplete(report, "the data directory is usable")
}

// previewRestore prints the report of a restore, but writes no data directory.
func previewRestore(ctx context.Context, a *cli.App, o restore.Options, format string) error {
	o.DataDir = ""
	report, err := runRestore(ctx, a, o)
	if err != nil {
		return nothingRestored(adviseOnDataDir(o.Backup, err))
	}
	if err := printRestore(a, format, o, report); err != nil {
		return err
	}
	return checkComplete(report, "the data directory would be usable")
}

// adviseOnDataDir adds the way out to the error of a restore whose source is not a backup, but a
// node's data directory or its log.
func adviseOnDataDir(source string, err error) error {
	const logFile = "raft.db"
	dir := source
	if filepath.Base(source) == logFile {
		dir = filepath.Dir(source)
	}
	if !isFile(filepath.Join(dir, logFile)) {
		return err
	}
	return fmt.Errorf(`%w. A node's data directory is not a backup: stop the node, `+
		`run "tesd backup FILE --data-dir %s", and restore that file`, err, phrase.ShellQuote(dir))
}

// nothingRestored returns the error for a restore that has written no data directory.
func nothingRestored(cause error) error {
	code := cli.ExitCode(cause)
	if _, ok := errors.AsType[restore.OptionError](cause); ok {
		code = cli.ExitUsage
	} else if errors.Is(cause, context.Canceled) {
		cause = errors.New("interrupted")
	}
	return failedRestore(code, "nothing was restored", cause)
}

// failedRestore returns an error that is printed as one line with nothing after it, so that the last line says what became of the
// data directory.
func failedRestore(code int, outcome string, cause error) error {
	return cli.NewJobError(code, outcome+": "+strings.ReplaceAll(cause.Error(), "\n", "; "))
}

// runRestore runs a restore with the file or the directory that the options name.
func runRestore(ctx context.Context, a *cli.App, o restore.Options) (*restore.Report, error) {
	if !isDir(o.Backup) {
		file := openBackup(ctx, a, o.Backup)
		defer file.Close()
		o.File = file
	}
	defer a.Progress().Start("restoring the backup")()
	return restore.Run(ctx, o)
}

// restoredSettings returns the settings that "tesd serve" needs for a restored data directory.
func restoredSettings(o restore.Options, genesis fsm.Genesis) map[string]string {
	self := o.Peers[slices.IndexFunc(o.Peers, func(p cluster.Peer) bool { return p.ID == o.NodeID })]
	settings := map[string]string{"node-id": o.NodeID, "raft": self.Address, "registry-id": genesis.RegistryID}
	if genesis.HistoryKeep > 0 {
		settings["history-keep"] = cli.Number(genesis.HistoryKeep)
	}
	return settings
}

// checkComplete returns an error if the restored state lacks something that the backup should have had.
func checkComplete(r *restore.Report, outcome string) error {
	switch {
	case r.Journal != nil && len(r.Journal.Gaps) > 0:
		return cli.NewError(cli.ExitNotFound, outcome+", but the journal has gaps; record the missing versions before you unfreeze")
	case r.Log != nil && len(r.Log.Problems) > 0:
		return cli.NewError(cli.ExitNotFound, outcome+", but the restore had problems; resolve them before you unfreeze")
	}
	return nil
}
