package restore

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

// Options say what to restore, and where.
type Options struct {
	Backup string    // the path of the backup
	File   io.Reader // its content, or nil if it is a continuous backup

	DataDir string // empty for a dry run, which writes nothing
	NodeID  string
	Peers   []cluster.Peer // including NodeID

	Freeze      bool
	ResetClock  bool
	HistoryKeep *uint64 // nil to leave it as it is

	SigningKeys [][]byte // those that the operator has; they verify the receipts in the journal
	NewKey      []byte   // replaces the signing key of the backup, which was lost; nil to keep that one

	// These are for a continuous backup; see [archive.Replay].
	Until time.Time
	Only  []string

	Journal string // for a file, the path of a journal with later versions; it requires Freeze
}

// An OptionError says why an option is wrong, or does not suit the backup.
type OptionError struct {
	Flag string // of "tesd restore"
	Err  error
}

func (e OptionError) Error() string { return e.Flag + ": " + e.Err.Error() }

// check finds the mistakes that do not depend on the backup, because loading that can take minutes.
func (o Options) check() error {
	self := slices.IndexFunc(o.Peers, func(p cluster.Peer) bool { return p.ID == o.NodeID })
	if self < 0 {
		return OptionError{"--node-id", fmt.Errorf("node %q is not among the peers", o.NodeID)}
	}
	node := cluster.Config{
		NodeID: o.NodeID, RaftAddress: o.Peers[self].Address, Peers: o.Peers,
		RegistryID: client.DefaultRegistry, Storage: new(cluster.Storage), // placeholders, so that only the peers can be wrong
	}
	if err := node.Validate(); err != nil {
		return OptionError{"--peers", err}
	}
	if o.Journal != "" {
		if !o.Freeze {
			return OptionError{"--journal", errors.New("the registries must be frozen")}
		}
		if _, err := os.Stat(o.Journal); err != nil {
			return fmt.Errorf("the journal %s: %w", o.Journal, err)
		}
	}
	now := time.Now()
	if err := fsm.CheckRestoreTime(now.UnixMilli()); err != nil {
		return fmt.Errorf("this machine's clock shows %s; set it first, because %w", now.Format(time.DateOnly), err)
	}
	if o.DataDir == "" {
		return nil
	}
	return cluster.CheckRestoreDir(o.DataDir)
}
