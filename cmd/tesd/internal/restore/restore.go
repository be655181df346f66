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
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/cmd/tesd/internal/journal"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/blockfile"
)

// A Report says what a restore has written.
type Report struct {
	View        fsm.View // the restored state
	BackupStamp int64    // the time of the state before the edits, in Unix milliseconds
	BackupHash  fsm.Hash // the hash of the state before the edits
	Freezes     []Freeze // the freezes of teams that the restored state lacks
	Deleted     []string // the registries that stay deleted, although the backup could bring them back
	LostKeyID   string   // of the key that Options.NewKey has replaced

	Log     *archive.Replayed // nil unless the backup is continuous
	Undone  *fsm.Undone       // nil without an undo
	Journal *journal.Replayed // nil without a journal
}

// A Freeze is a frozen registry.
type Freeze struct{ RegistryID, Reason string }

// Run loads a backup, edits its state, writes the data directory, and verifies what it has written. After an error, there is no
// usable data directory.
func Run(ctx context.Context, o Options) (*Report, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	r := &Report{}
	m, err := r.load(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := r.applyOptions(m, o); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	r.View = m.View()
	if o.DataDir != "" {
		r.View, err = cluster.RestoreDir(o.DataDir, o.NodeID, o.Peers, m, nil)
		if err != nil {
			return nil, err
		}
	}
	if r.Log != nil {
		r.Deleted = r.Log.Revivable(r.View)
	}
	return r, nil
}

// catchReadFailure turns a panic with an error into the result of the function that defers it. The history is in a temporary
// file, and any edit of a machine panics if it cannot read that; see [fsm.Machine.TryApply]. Runtime errors still panic.
func catchReadFailure(result *error) {
	switch reason := recover().(type) {
	case nil:
	case runtime.Error:
		panic(reason)
	case error:
		*result = reason
	default:
		panic(reason)
	}
}

// load returns a machine with the state that the restore edits.
func (r *Report) load(ctx context.Context, o Options) (m *fsm.Machine, err error) {
	defer catchReadFailure(&err)
	if o.File != nil {
		return readFile(o.Backup, o.File, "reading", blockfile.Temporary())
	}
	r.Log, err = archive.Replay(ctx, o.Backup, o.Until, o.Only...)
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

// applyOptions changes the restored state m as the options ask, and records the outcome in r.
func (r *Report) applyOptions(m *fsm.Machine, o Options) (err error) {
	defer catchReadFailure(&err)
	now := time.Now().UnixMilli()
	r.BackupStamp = m.View().Stamp()
	r.BackupHash = m.View().StateHash()
	if o.ResetClock {
		m.ResetClock(now)
	}
	isUndo := r.Log != nil && r.Log.Undo != nil
	freezes := teamFreezes(m.View())
	if isUndo { // it skips revisions itself
		freezes = teamFreezes(r.Log.Undo.Later())
		for id, reasons := range freezes {
			freezes[id] = slices.DeleteFunc(reasons, func(reason string) bool { return reason == undoReason })
		}
	} else {
		m.SkipRevisions(now)
	}
	r.addLeftOutFreezes(freezes)
	if o.Journal != "" {
		m.FreezeAll(now, cluster.RestoredReason) // also advances the clock, so that the records of the journal get the present time
		r.Journal, err = replayJournal(m, o.Journal, o.SigningKeys)
		if err != nil {
			return err
		}
	}
	if o.HistoryKeep != nil { // before the undo, whose transactions would trim the history by the old setting
		if err := m.SetHistoryKeep(*o.HistoryKeep); err != nil {
			return OptionError{"--history-keep", err}
		}
	}
	if isUndo {
		if err := r.undo(m, now); err != nil {
			return err
		}
	}
	if o.NewKey != nil { // after the undo, which takes over the last key, and after the journal, which the new key must not sign
		if err := r.replaceKey(m, o, now); err != nil {
			return OptionError{"--new-signing-key", err}
		}
	}
	if o.Freeze { // last, because the other edits can add registries
		m.FreezeAll(now, cluster.RestoredReason)
	}
	r.Freezes = lostFreezes(freezes, m.View())
	return nil
}

// undo keeps the versions taken that were handed out after the state of the machine, and the credentials withdrawn.
func (r *Report) undo(m *fsm.Machine, now int64) error {
	var unique [16]byte
	rand.Read(unique[:])
	undone, err := r.Log.Undo.Finish(m, hex.EncodeToString(unique[:]), now)
	if err != nil {
		return err
	}
	r.Log.Undo = nil // frees its memory
	r.Log.Problems = append(r.Log.Problems, undone.Doubts...)
	r.Undone = &undone
	return nil
}

// undoReason is the reason of the general freeze that docs/cluster/undo.md sets for the time of an
// undo. Setting that freeze again would stop every team.
const undoReason = "undo"

// teamFreezes returns the [freezeReasons] of each registry, by id.
func teamFreezes(view fsm.View) map[string][]string {
	found := make(map[string][]string)
	for registry := range view.Registries() {
		found[registry.ID()] = freezeReasons(registry)
	}
	return found
}

// addLeftOutFreezes adds the freezes that people have set after a rollback.
func (r *Report) addLeftOutFreezes(freezes map[string][]string) {
	if r.Log == nil {
		return
	}
	for _, l := range r.Log.LeftOut {
		for id, reasons := range teamFreezes(l.View) {
			isKnown := func(reason string) bool { return slices.Contains(freezes[id], reason) }
			freezes[id] = append(freezes[id], slices.DeleteFunc(reasons, isKnown)...)
		}
	}
}

// freezeReasons returns the reasons of a registry's own freeze and its general one, as far as
// people have set them. The freeze of a restore replaces a general one.
func freezeReasons(registry fsm.Registry) (reasons []string) {
	if reason, isFrozen := registry.OwnFreeze(); isFrozen {
		reasons = append(reasons, reason)
	}
	if reason, _ := registry.Frozen(); registry.HasGeneralFreeze() {
		reasons = append(reasons, reason)
	}
	return slices.DeleteFunc(slices.Compact(reasons), cluster.IsRestoreReason)
}

// lostFreezes returns the registries of a state that lack one of their earlier freezes. Freezing a
// registry by name replaces its own freeze, so each result has all of its reasons.
func lostFreezes(earlier map[string][]string, view fsm.View) (lost []Freeze) {
	for registry := range view.Registries() {
		reasons, kept := earlier[registry.ID()], freezeReasons(registry)
		if slices.ContainsFunc(reasons, func(reason string) bool { return !slices.Contains(kept, reason) }) {
			lost = append(lost, Freeze{registry.ID(), strings.Trim(strings.Join(reasons, "; "), "; ")})
		}
	}
	return lost
}
