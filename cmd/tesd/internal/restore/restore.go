// Package restore makes the data directory of a new cluster from a backup, which is a file or a continuous backup. See
// docs/decisions/0012-restoring-as-a-new-cluster.md.
//
// [Run] has all the steps. Package archive replays a continuous backup, and package fsm has the edits of the state.
package restore

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"io"
	"slices"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/cmd/tesd/internal/journal"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/blockfile"
)

// Options say what to restore, and where.
type Options struct {
	Backup string    // the path of the backup
	File   io.Reader // its content, or nil if it is a continuous backup

	DataDir string
	NodeID  string
	Peers   []cluster.Peer // must include NodeID

	Progress archive.Progress // must not be nil

	Freeze      bool // must be set with Journal
	ResetClock  bool
	HistoryKeep *uint64 // nil to leave it as it is

	// These are for a continuous backup; see [archive.Replay].
	Until time.Time
	Only  []string

	// These are for a file.
	Journal     string   // the path of a journal with later versions, or empty
	SigningKeys [][]byte // verify the receipts in the journal
}

// A Report says what a restore has written.
type Report struct {
	View        fsm.View // the restored state
	BackupStamp int64    // the time of the state before the edits, in Unix milliseconds
	Freezes     []Freeze // those that somebody set on purpose, and that the restore has replaced or undone

	Log     *archive.Replayed // nil unless the backup is continuous
	Undone  *fsm.Undone       // nil without an undo
	Journal *journal.Replayed // nil without a journal
}

// A Freeze is a frozen registry.
type Freeze struct{ RegistryID, Reason string }

// A HistoryKeepError says why the state cannot have a setting of history-keep.
type HistoryKeepError struct{ error }

// Run loads a backup, edits its state, writes the data directory, and verifies what it has written. After an error, there is no
// usable data directory.
func Run(ctx context.Context, o Options) (*Report, error) {
	if err := cluster.CheckRestoreDir(o.DataDir); err != nil { // loading can take minutes
		return nil, err
	}
	r := &Report{}
	m, err := r.load(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := r.edit(m, o); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	o.Progress("Writing and verifying the data directory.")
	r.View, err = cluster.RestoreDirFrom(o.DataDir, o.NodeID, o.Peers, m, nil)
	if err != nil {
		return nil, err
	}
	return r, nil
}

// load returns a machine with the state that the restore edits.
func (r *Report) load(ctx context.Context, o Options) (m *fsm.Machine, err error) {
	if o.File != nil {
		return readFile(o.Backup, o.File, "reading", blockfile.Temporary())
	}
	r.Log, err = archive.Replay(ctx, o.Backup, o.Until, o.Progress, o.Only...)
	if err != nil {
		return nil, err
	}
	if r.Log.Machine != nil {
		return r.Log.Machine, nil
	}
	// The state of an undo shares its history with the later one, so only a copy can be edited.
	backup := streamBackup(r.Log.View)
	defer backup.Close()
	r.Log.View = fsm.View{} // so that the report does not keep it in memory
	return fsm.RestoreWith(backup, blockfile.Temporary())
}

// streamBackup returns a view as a backup, without holding that backup in memory.
func streamBackup(view fsm.View) io.ReadCloser {
	r, w := io.Pipe()
	go func() {
		_, err := view.WriteTo(w)
		w.CloseWithError(err)
	}()
	return r
}

// edit makes the changes that the options ask for.
func (r *Report) edit(m *fsm.Machine, o Options) (err error) {
	now := time.Now().UnixMilli()
	r.BackupStamp = m.View().Stamp()
	if o.ResetClock {
		m.ResetClock(now)
	}
	if o.Journal != "" {
		r.freeze(m, now) // also advances the clock, so that the records of the journal get the present time
		r.Journal, err = replayJournal(m, o.Journal, o.SigningKeys)
		if err != nil {
			return err
		}
	}
	if o.HistoryKeep != nil { // before the undo, whose transactions would trim the history by the old setting
		if err := m.SetHistoryKeep(*o.HistoryKeep); err != nil {
			return HistoryKeepError{err}
		}
	}
	if r.Log != nil && r.Log.Undo != nil {
		if err := r.undo(m, now); err != nil {
			return err
		}
	}
	if o.Freeze { // last, because the other edits can add registries
		r.freeze(m, now)
	}
	return nil
}

// undo keeps the versions taken that were handed out after the state of the machine, and the credentials withdrawn.
func (r *Report) undo(m *fsm.Machine, now int64) error {
	r.noteFreezes(r.Log.Undo.Later())
	var clusterID [16]byte
	rand.Read(clusterID[:])
	undone, err := r.Log.Undo.Finish(m, hex.EncodeToString(clusterID[:]), now)
	if err != nil {
		return err
	}
	r.Log.Undo = nil // frees its memory
	r.Log.Problems = append(r.Log.Problems, undone.Doubts...)
	r.Undone = &undone
	return nil
}

func (r *Report) freeze(m *fsm.Machine, now int64) {
	r.noteFreezes(m.View())
	m.FreezeAll(now, cluster.RestoredReason)
}

// noteFreezes remembers the registries that somebody froze on purpose.
func (r *Report) noteFreezes(view fsm.View) {
	for registry := range view.Registries() {
		reason, isFrozen := registry.Frozen()
		freeze := Freeze{registry.ID(), reason}
		if isFrozen && reason != cluster.RestoredReason && !slices.Contains(r.Freezes, freeze) {
			r.Freezes = append(r.Freezes, freeze)
		}
	}
}
