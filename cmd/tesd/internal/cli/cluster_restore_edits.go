package cli

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/journal"
	"github.com/tesd/tesd/fsm"
)

// backupEdits are the changes that a restore makes to the state of a backup.
type backupEdits struct {
	*App
	freeze      bool
	journal     string // its path, or empty
	resetClock  bool
	historyKeep *uint64      // nil to leave it as it is
	log         *restoredLog // nil unless the backup is continuous

	// These are set by apply.
	replayed *journal.Replayed // nil without a journal
	stamp    int64             // of the backup, in Unix milliseconds
	frozen   []string          // the registries that were frozen on purpose, each with its reason
}

// apply returns a copy of a backup with the changes.
func (e *backupEdits) apply(backup io.Reader) (io.ReadCloser, error) {
	undoes := e.log != nil && e.log.Undo != nil
	if !undoes && !e.freeze && !e.resetClock && e.historyKeep == nil {
		return io.NopCloser(backup), nil
	}
	m, err := fsm.Restore(backup)
	if err != nil {
		return nil, fmt.Errorf("reading the backup: %w", err)
	}
	now := time.Now().UnixMilli()
	e.stamp = m.View().Stamp()
	if e.resetClock {
		m.ResetClock(now)
	}
	if undoes {
		e.noteFreezes(e.log.Undo.Later())
		if err := e.log.undo(m, now); err != nil {
			return nil, err
		}
	}
	if e.freeze {
		e.noteFreezes(m.View())
		m.FreezeAll(now, cluster.RestoredReason)
	}
	if e.journal != "" {
		e.replayed, err = e.replay(m)
		if err != nil {
			return nil, aboutJournal(e.journal, err)
		}
		m.FreezeAll(now, cluster.RestoredReason) // also the registries that the journal added
	}
	if e.historyKeep != nil {
		if err := m.SetHistoryKeep(*e.historyKeep); err != nil {
			return nil, Usagef("--history-keep: %v", err)
		}
	}
	return streamBackup(m.View()), nil
}

// streamBackup returns a view as a backup, without holding that backup in memory. Once it has been read, nothing refers to the view.
func streamBackup(view fsm.View) io.ReadCloser {
	r, w := io.Pipe()
	go func() {
		_, err := view.WriteTo(w)
		w.CloseWithError(err)
	}()
	return r
}

// noteFreezes remembers the registries that somebody froze on purpose.
func (e *backupEdits) noteFreezes(view fsm.View) {
	for r := range view.Registries() {
		reason, frozen := r.Frozen()
		text := r.ID()
		if reason != "" {
			text += fmt.Sprintf(" (%q)", reason)
		}
		if frozen && reason != cluster.RestoredReason && !slices.Contains(e.frozen, text) {
			e.frozen = append(e.frozen, text)
		}
	}
}

func (e *backupEdits) replay(m *fsm.Machine) (*journal.Replayed, error) {
	f, err := os.Open(e.journal)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return journal.Replay(m, f, []byte(e.Getenv(DefaultKeyEnv)), []byte(e.Getenv(DefaultKeyEnv+NextKeyEnv)))
}

func (e *backupEdits) hasGaps() bool { return e.replayed != nil && len(e.replayed.Gaps) > 0 }

// checkComplete returns an error if the restored state lacks something that the backup should have had.
func (e *backupEdits) checkComplete() error {
	switch {
	case e.hasGaps():
		return NewError(ExitNotFound, "the directory is usable, but the journal has gaps; record the missing versions before you unfreeze")
	case e.log != nil && len(e.log.Problems) > 0:
		return NewError(ExitNotFound, "the data directory is usable, but the restore had problems; resolve them before you unfreeze")
	}
	return nil
}

// warn says what the restored state may lack, which freezes it replaced, and what stays wrong after a wrong clock.
func (e *backupEdits) warn(restored fsm.View) {
	after := "the backup"
	if e.replayed != nil && !e.hasGaps() {
		after = timeText(e.replayed.CompleteUntil.UnixMilli())
		e.warnOfFutureCheckpoint(e.replayed.CompleteUntil)
	}
	if e.log != nil { // its output says how far it goes
		e.warnOfRestoredLog(e.log)
	} else {
		e.Tell("tesd: warning: versions allocated after %s can be allocated again; before releases resume, record them with %q or %q\n",
			after, "tesd record --tags", "tesd record ENTITY VERSION")
	}
	if e.replayed != nil && len(e.replayed.Dropped) > 0 {
		e.Tell("tesd: warning: the journal does not restore %s. Add them again with \"tesd record --contents\" or \"tesd apply\".\n",
			Printable(strings.Join(e.replayed.Dropped, ", ")))
	}
	if len(e.frozen) > 0 {
		e.Tell("tesd: warning: the backup already contains frozen registries, so check that they are still frozen when releases resume "+
			"(\"tesd registry unfreeze -A\" unfreezes them too): %s\n", strings.Join(e.frozen, ", "))
	}
	switch stamp := restored.Stamp(); {
	case e.stamp > stamp:
		e.Tell("tesd: warning: transactions and open reservations keep their signed timestamps, some as late as %s, so queries by date are unreliable. "+
			"Future-dated calendar versions stay current until you undo them with \"tesd revert\".\n", timeText(e.stamp))
	case time.Until(time.UnixMilli(stamp)) > time.Hour:
		e.Tell("tesd: warning: the backup is dated %s, which is in the future. "+
			"If this machine's clock is right, restore it again with --reset-clock.\n", timeText(stamp))
	}
}

func (e *backupEdits) print(p *Page, restored fsm.View) {
	if e.log != nil {
		p.restoredLog(e.log, restored)
	}
	if r := e.replayed; r != nil {
		added := "Restored " + Count(r.Versions, "version", "versions") + " from the journal."
		switch until := timeText(r.CompleteUntil.UnixMilli()); {
		case !e.hasGaps():
			added += " It is complete until " + until + "."
		case !r.CompleteUntil.IsZero():
			added += " It has gaps, and its last checkpoint was at " + until + "."
		}
		p.Line("%s", added)
		for _, gap := range r.Gaps {
			p.Line("Gap: %s", gap)
		}
		if r.Unverified > 0 {
			p.Line("The signatures of %s were not checked, because %s does not contain their key.", Count(r.Unverified, "receipt", "receipts"), DefaultKeyEnv)
		}
	}
	if e.freeze {
		p.Line("All registries are frozen. After recording any missing versions, run: tesd registry unfreeze -A")
	}
}
