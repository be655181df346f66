package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

// What "tesd restore" and "tesd serve" must agree on.
const (
	DefaultNodeID      = "n1" // of a single-node cluster
	DefaultRaftAddress = "127.0.0.1:9001"
	SettingsFile       = "settings.json" // in the data directory
)

// SaveSettings stores settings in a data directory, so that "tesd serve" needs only --data-dir.
func SaveSettings(dataDir string, values map[string]string) error {
	text, _ := json.MarshalIndent(values, "", "  ") // cannot fail for strings
	return ReplaceFile(filepath.Join(dataDir, SettingsFile), append(text, '\n'), 0o600)
}

// Restore returns the command that makes a data directory from a backup.
func Restore(a *App) *cobra.Command {
	var format, nodeID, dataDir, peers, untilText string
	var historyKeep uint64
	edits := &backupEdits{App: a}
	c := &cobra.Command{
		Use:   "restore FILE|DIR [flags]",
		Short: "Start a new cluster from a backup",
		Long: `Creates the data directory of one node from the backup in FILE. Use "-" to read standard input.

Stop the old cluster before you restore. Afterwards, start this node with "tesd serve", and start
the other --peers with empty data directories; they join automatically. The cluster begins serving
requests once every node has the data. Without --node-id and --peers, the result is a single-node
cluster.

You can also restore from a DIR written by "tesd backup --follow". This recovers the exact state up
to the time shown in the output, and implies --frozen. Use --until to go back to an earlier time.
Versions that were allocated after that time stay allocated, and later revocations stay in effect.

Warning: versions that were allocated after the end of the backup can be handed out a second time.
Before releases resume, record them with "tesd record --tags" in each checkout, or with
"tesd record ENTITY VERSION", and raise each counter. With --frozen, all registries, including new
ones, reject bumps and reservations until you run "tesd registry unfreeze -A".

Exit code 3 means that something is missing from the backup. The message says whether the restore
wrote a usable data directory.

Revisions, receipts and idempotency keys are preserved; only the cluster id changes. The new nodes
need the signing key that was in use when the backup was taken. The output names that key.`,
		Example: `  tesd restore /var/backups/tesd --data-dir data
  tesd restore /var/backups/tesd --until 2026-12-01T09:00:00Z --data-dir data
  tesd restore tesd.backup --frozen --node-id n1 --data-dir /var/lib/tesd \
    --peers n1=127.0.0.1:9001,n2=127.0.0.1:9002,n3=127.0.0.1:9003`,
	}
	addFormat(c, &format)
	c.Flags().StringVar(&nodeID, "node-id", "", "`id` of the node to restore")
	c.Flags().StringVar(&dataDir, "data-dir", "", "data `dir` of the node, which must be empty or not exist yet")
	c.Flags().StringVar(&peers, "peers", "", "all `nodes` of the new cluster and their raft addresses, as for \"tesd serve\"")
	c.Flags().BoolVar(&edits.freeze, "frozen", false, "freeze all registries, so that you can record lost versions first")
	c.Flags().StringVar(&edits.journal, "journal", "", "also restore the versions in this journal `file`, and freeze all registries; prefer \"tesd backup --follow\"")
	c.Flags().StringVar(&untilText, "until", "", "with DIR, undo the changes made after this `time`, such as 2026-12-01T09:00:00Z")
	c.Flags().BoolVar(&edits.resetClock, "reset-clock", false, "reset the cluster's time to now; use this if a node's clock was running ahead")
	c.Flags().Uint64Var(&historyKeep, "history-keep", 0, "keep this `number` of transactions in each registry, 0 for all (defaults to the backup's setting)")
	return a.Command(c, func(ctx context.Context, args []string) error {
		switch {
		case dataDir == "":
			return Usagef("--data-dir is required")
		case nodeID == "" && peers == "":
			nodeID, peers = DefaultNodeID, DefaultNodeID+"="+DefaultRaftAddress
		case nodeID == "" || peers == "":
			return Usagef("--node-id and --peers must be given together")
		}
		if err := CheckValue(dataDir); err != nil {
			return Usagef("--data-dir %q: %v", dataDir, err)
		}
		members, err := ParsePeers(peers)
		if err != nil {
			return Usagef("--peers: %v", err)
		}
		until, isTime := wire.ParseTime(untilText)
		isContinuous := isDir(args[0])
		switch {
		case c.Flags().Changed("until") && (!isTime || until.IsZero()):
			return Usagef("--until %q is not a time such as 2026-12-01T09:00:00Z", untilText)
		case isTime && isFile(args[0]):
			return Usagef(`--until needs a directory written by "tesd backup --follow", but %s is a file`, args[0])
		case isContinuous && edits.journal != "":
			return Usagef("--journal needs a backup file, but %s is a directory", args[0])
		}
		frozenByDefault := isContinuous && !c.Flags().Changed("frozen")
		edits.freeze = edits.freeze || frozenByDefault || edits.journal != ""
		if c.Flags().Changed("history-keep") {
			edits.historyKeep = &historyKeep
		}
		load := func(backup io.Reader) (fsm.View, error) {
			edited, err := edits.apply(backup)
			if err != nil {
				return fsm.View{}, err
			}
			defer edited.Close()
			if err := ctx.Err(); err != nil {
				return fsm.View{}, err
			}
			return cluster.RestoreDir(dataDir, nodeID, members, edited, nil)
		}
		var view fsm.View
		if isContinuous {
			if err := cluster.CheckRestoreDir(dataDir); err != nil { // the replay can take minutes
				return err
			}
			view, err = edits.readArchive(ctx, args[0], until, load)
		} else {
			view, err = readBackup(a, args[0], load)
		}
		if err != nil {
			return err
		}
		self := members[slices.IndexFunc(members, func(p cluster.Peer) bool { return p.ID == nodeID })]
		settings := map[string]string{"node-id": nodeID, "raft": self.Address, "registry-id": view.Cluster().RegistryID}
		if keep := view.Cluster().HistoryKeep; keep > 0 {
			settings["history-keep"] = number(keep)
		}
		if err := SaveSettings(dataDir, settings); err != nil {
			return err
		}
		edits.warn(view)
		state := newBackupState(view)
		state.DataDir, state.Journal, state.Log = dataDir, edits.replayed, edits.log
		a.warnOfWrongKey(state)
		err = a.Print(format, state, func(p *Page) {
			p.backup(state)
			p.Gap()
			edits.print(p, view)
			if len(members) == 1 {
				p.Line("Restored to %s. Now start node %s there: tesd serve --data-dir %s", dataDir, nodeID, phrase.ShellQuote(dataDir))
				return
			}
			p.Line("Restored to %s. Now start node %s there, and the other peers with empty directories.", dataDir, nodeID)
		})
		return cmp.Or(err, edits.checkComplete())
	})
}

// readBackup passes a backup file to load, and adds the likely cause if it is corrupt.
func readBackup(a *App, path string, load func(io.Reader) (fsm.View, error)) (fsm.View, error) {
	return readFile(a, path, "backup", func(backup []byte) (fsm.View, error) {
		view, err := load(bytes.NewReader(backup))
		if what := notBackup(backup); errors.Is(err, fsm.ErrBadSnapshot) && what != "" {
			err = fmt.Errorf("%s: %w", what, err)
		}
		return view, err
	})
}

// notBackup guesses why a backup is unreadable, or returns "".
func notBackup(text []byte) string {
	first, _, _ := bytes.Cut(text[:min(len(text), 64)], []byte("\n"))
	switch {
	case bytes.HasPrefix(text, []byte("\x1f\x8b")):
		return "it is compressed with gzip; decompress it with gunzip first"
	case bytes.HasPrefix(text, []byte("\xff\xfe")), bytes.HasSuffix(first, []byte("\r")), bytes.Contains(text, []byte("\uFFFD")):
		return "it was corrupted by a text conversion; copy the backup again in binary mode"
	}
	return ""
}

// ParsePeers parses the value of --peers, such as n1=127.0.0.1:9001,n2=127.0.0.1:9002.
func ParsePeers(s string) ([]cluster.Peer, error) {
	var peers []cluster.Peer
	for part := range strings.SplitSeq(s, ",") {
		id, address, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok || id == "" || address == "" {
			return nil, fmt.Errorf("%q is not id=host:port", part)
		}
		peers = append(peers, cluster.Peer{ID: id, Address: address})
	}
	return peers, nil
}
