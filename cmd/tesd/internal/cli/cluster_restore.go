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
	var format, nodeID, dataDir, peers string
	var historyKeep uint64
	edits := &backupEdits{App: a}
	c := &cobra.Command{
		Use:   "restore FILE [flags]",
		Short: "Start a new cluster from a backup",
		Long: `Creates the data directory of one node from the backup in FILE; "-" is standard input. Stop the
old cluster first. Then start this node with "tesd serve", and the other --peers with empty
directories; they join automatically. The cluster serves once all have the data. Without
--node-id and --peers, the result is a single-node cluster.

Versions that were allocated after the backup can be allocated again. --journal prevents that up
to the time that it prints. If the journal has gaps, the directory is usable, but the exit code
is 3. Before releases resume, skip the remaining versions with "tesd record --tags" in each
checkout, or with "tesd record ENTITY VERSION", and move each counter ahead.
With --frozen, all registries, including new ones, reject bumps and reservations until
"tesd registry unfreeze -A".

Revisions, receipts and idempotency keys are preserved; only the cluster id changes. The new nodes
need the signing key that was in use when the backup was taken. The output names that key.`,
		Example: `  tesd restore tesd.backup --journal tesd.journal --data-dir data
  tesd restore tesd.backup --frozen --node-id n1 --data-dir /var/lib/tesd \
    --peers n1=127.0.0.1:9001,n2=127.0.0.1:9002,n3=127.0.0.1:9003`,
	}
	addFormat(c, &format)
	c.Flags().StringVar(&nodeID, "node-id", "", "`id` of the node to restore")
	c.Flags().StringVar(&dataDir, "data-dir", "", "data `dir` of the node, which must be empty or missing")
	c.Flags().StringVar(&peers, "peers", "", "all `nodes` of the new cluster and their raft addresses, as for \"tesd serve\"")
	c.Flags().BoolVar(&edits.freeze, "frozen", false, "freeze all registries, so that you can record lost versions first")
	c.Flags().StringVar(&edits.journal, "journal", "", "enter the later versions from this `file` of \"tesd journal\"; implies --frozen")
	c.Flags().BoolVar(&edits.resetClock, "reset-clock", false, "set the cluster's time back to now, after a node's clock was ahead")
	c.Flags().Uint64Var(&historyKeep, "history-keep", 0, "keep this `number` of transactions in each registry, 0 for all (default that of the backup)")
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
		edits.freeze = edits.freeze || edits.journal != ""
		if c.Flags().Changed("history-keep") {
			edits.historyKeep = &historyKeep
		}
		view, err := readBackup(a, args[0], func(backup io.Reader) (fsm.View, error) {
			edited, err := edits.apply(backup)
			if err = cmp.Or(err, ctx.Err()); err != nil {
				return fsm.View{}, err
			}
			return cluster.RestoreDir(dataDir, nodeID, members, edited, nil)
		})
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
		state.DataDir, state.Journal = dataDir, edits.replayed
		a.warnOfWrongKey(state)
		err = a.Print(format, state, func(p *Page) {
			p.backup(state)
			p.Gap()
			edits.print(p)
			if len(members) == 1 {
				p.Line("Restored to %s. Now start node %s there: tesd serve --data-dir %s", dataDir, nodeID, phrase.ShellQuote(dataDir))
				return
			}
			p.Line("Restored to %s. Now start node %s there, and the other peers with empty directories.", dataDir, nodeID)
		})
		if err == nil && edits.hasGaps() {
			return NewError(ExitNotFound, "the directory is usable, but the journal has gaps; record their versions before you unfreeze")
		}
		return err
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
		return "it is compressed with gzip; decompress it first, with gunzip"
	case bytes.HasPrefix(text, []byte("\xff\xfe")), bytes.HasSuffix(first, []byte("\r")), bytes.Contains(text, []byte("\uFFFD")):
		return "it was changed as if it were text; copy the backup again in binary mode"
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
