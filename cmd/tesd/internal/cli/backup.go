package cli

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// Backup returns the command that writes the state of the cluster to a file.
func Backup(a *App) *cobra.Command {
	var dataDir string
	var check bool
	c := &cobra.Command{
		Use:   "backup FILE [flags]",
		Short: "Back up the cluster to a file",
		Long: `Writes all registries, their history and the idempotency keys to FILE, without blocking writes;
"-" is standard output. FILE is readable only by its owner, because it may contain the signing key.

A normal backup needs a leader and includes every acknowledged write. If the quorum is permanently
lost, use --stale to back up a running node, or --data-dir for a stopped one.`,
		Example: `  tesd backup tesd-2026-11-24.backup
  tesd backup - | gzip > tesd.backup.gz
  tesd backup rescue.backup --stale --endpoints http://127.0.0.1:8002
  tesd backup rescue.backup --data-dir /var/lib/tesd`,
		Args: cobra.ExactArgs(1),
	}
	r := a.remoteCluster(c)
	r.addStale(c)
	c.Flags().StringVar(&dataDir, "data-dir", "", "read the state from the data `dir` of a stopped node")
	c.Flags().BoolVar(&check, "check", false, "verify FILE instead of writing it; needs no cluster")
	return a.Command(c, func(ctx context.Context, args []string) error {
		if check && (r.stale || dataDir != "") {
			return Usagef("--check reads only FILE, and cannot be combined with --stale or --data-dir")
		}
		if r.stale && dataDir != "" {
			return Usagef("--stale and --data-dir cannot be combined: the first reads a running node, the second a stopped one")
		}
		if err := CheckValue(args[0]); err != nil {
			return Usagef("%q %v", args[0], err)
		}
		write := func(w io.Writer) error { return r.backup(ctx, w, dataDir) }
		var view fsm.View
		var err error
		switch {
		case check:
			view, err = readBackup(a, args[0], checkBackup)
		case args[0] == "-":
			return write(a.Stdout)
		default:
			view, err = writeBackup(args[0], write)
		}
		if err != nil {
			return err
		}
		state := newBackupState(view)
		state.File = args[0]
		return a.Print(r.format, state, func(p *Page) { p.backup(state) })
	})
}

// backup writes the state of the cluster, or that in a data directory, to w.
func (r *remote) backup(ctx context.Context, w io.Writer, dataDir string) error {
	if dataDir != "" {
		view, err := cluster.Salvage(dataDir, nil)
		if err == nil {
			_, err = view.WriteTo(w)
		}
		return err
	}
	c, err := r.client()
	if err != nil {
		return err
	}
	_, err = c.Backup(ctx, w, r.freshness()...)
	return err
}

// writeBackup replaces the file at path with a backup, after verifying it.
func writeBackup(path string, write func(io.Writer) error) (view fsm.View, err error) {
	err = fillFile(path, func(f *os.File) (err error) {
		if err = write(f); err == nil {
			view, err = checkBackup(io.NewSectionReader(f, 0, math.MaxInt64))
		}
		return err
	})
	return view, err
}

// checkBackup verifies a backup as a restore does, and returns its state.
func checkBackup(backup io.Reader) (fsm.View, error) {
	m, err := fsm.Restore(backup)
	if err != nil {
		return fsm.View{}, fmt.Errorf("checking the backup: %w", err)
	}
	return m.View(), nil
}

// backupState is what backup and restore print about the state that they wrote.
type backupState struct {
	File         string           `json:"file,omitzero"`
	DataDir      string           `json:"dataDir,omitzero"`
	ClusterID    string           `json:"clusterId"`
	AppliedIndex uint64           `json:"appliedIndex"`
	StateHash    string           `json:"stateHash"`
	Registries   []backupRegistry `json:"registries"`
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
		Registries: []backupRegistry{},
	}
	for r := range view.Registries() {
		s.Registries = append(s.Registries, backupRegistry{r.ID(), r.Revision(), r.Len()})
	}
	return s
}

func (p *Page) backup(s backupState) {
	var rows [][]string
	for _, r := range s.Registries {
		rows = append(rows, []string{r.RegistryID, number(r.Revision), strconv.Itoa(r.Entities)})
	}
	p.Table([]string{"REGISTRY", "REVISION", "ENTITIES"}, rows)
	p.gap()
	p.facts("cluster", s.ClusterID, "applied index", number(s.AppliedIndex), "state hash", s.StateHash)
}
