package cli

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

// restoredLog is what a restore prints about a continuous backup.
type restoredLog struct {
	*archive.Replayed
	Undone *fsm.Undone `json:"undone,omitzero"` // nil without --until

	lastChange int64 // the time of the last entry that was kept, in Unix milliseconds
}

// readArchive replays a continuous backup, and passes the result to load as an ordinary backup. That conversion matters: no
// reservation of a backup is exclusive, and the lost end of the log may have shared one.
func (e *backupEdits) readArchive(ctx context.Context, dir string, until time.Time, load func(io.Reader) (fsm.View, error)) (fsm.View, error) {
	progress, stop := e.showProgress()
	defer stop()
	replayed, err := archive.Replay(ctx, dir, until, progress)
	if err != nil {
		return fsm.View{}, fmt.Errorf("nothing was restored: %w", err)
	}
	e.log = &restoredLog{Replayed: replayed, lastChange: replayed.View.Stamp()}
	progress("Writing and verifying the data directory.")
	backup := streamBackup(replayed.View)
	defer backup.Close()
	replayed.View = fsm.View{} // frees its memory
	return load(backup)
}

// undo finishes a restore with --until on the machine of its backup.
func (l *restoredLog) undo(m *fsm.Machine, now int64) error {
	var id [16]byte
	rand.Read(id[:])
	undone, err := l.Undo.Finish(m, hex.EncodeToString(id[:]), now)
	if err != nil {
		return err
	}
	l.Undo = nil // frees its memory
	l.Undone = &undone
	l.Problems = append(l.Problems, undone.Doubts...)
	return nil
}

func (a *App) warnOfRestoredLog(l *restoredLog) {
	a.warnOfArchive(l.Replayed)
	if l.Undone == nil {
		return
	}
	if len(l.Undone.Changes) == 0 {
		a.Tell("tesd: warning: nothing was undone, because the backup contains nothing to undo after %s. To undo a change, specify a time before it.\n",
			timeText(l.Until.UnixMilli()))
	}
	if l.Undone.Placeholder != "" {
		a.Tell("tesd: warning: no permanent administrator is left, because later revocations stay in effect. "+
			"Start the restored node once with --new-admin-token, and then revoke the placeholder %s.\n", l.Undone.Placeholder)
	}
}

func (p *Page) restoredLog(l *restoredLog, restored fsm.View) {
	p.replayed(l.Replayed)
	if l.Undone != nil {
		p.undone(l)
		p.redoCommands(l.Undone)
		p.Gap()
	}
	for r := range restored.Registries() {
		if count, _ := r.OpenReservations(); count > 0 {
			p.Line("Registry %s has %s.", r.ID(), Count(count, "open reservation", "open reservations"))
		}
	}
	p.completeness(l.Replayed)
	p.Line(`If a job got a version after that, record it with "tesd record"; otherwise it can be handed out again. Repeat any later revocations too.`)
	if l.Undone != nil {
		p.Line(`An undo starts a new history, so move this backup elsewhere before "tesd backup --follow" starts again.`)
	}
}

// undone prints what --until undid, and what it kept.
func (p *Page) undone(l *restoredLog) {
	u := l.Undone
	summary := Count(u.Transactions, "later transaction", "later transactions")
	if u.AuditEntries > 0 {
		summary += " and " + Count(u.AuditEntries, "other change", "other changes")
	}
	if u.Withheld > 0 {
		summary += ", but keeps " + Count(u.Withheld, "version", "versions") + " taken, as abandoned"
	}
	p.Line("That is the state of %s. It undoes %s.", timeText(l.Until.UnixMilli()), summary)
	if l.lastChange == l.Until.UnixMilli() {
		p.Line("A change at exactly that time was kept. To undo it too, restore again with --until %s.", timeText(l.lastChange-1))
	}
	if len(u.Revoked) > 0 {
		p.Line("Still revoked: %s", strings.Join(u.Revoked, ", "))
	}
	for _, c := range u.Changes {
		what := strings.TrimSpace(c.Action + " " + phrase.List(c.Subjects))
		if c.RegistryID != "" {
			what += " in " + c.RegistryID
		}
		p.Line("Undone: %s %s by %s", timeText(c.Timestamp), what, c.Actor)
	}
	for _, note := range u.Notes {
		p.Line("%s", note)
	}
}

// redoCommands prints the commands that bring back the releases and reverts that were undone.
func (p *Page) redoCommands(u *fsm.Undone) {
	if len(u.Reverted) == 0 && len(u.Released) == 0 {
		return
	}
	p.Gap()
	p.Line("To reapply the later releases and reverts, run these commands on the new cluster. Leave out any that would repeat the mistake.")
	for _, v := range u.Reverted {
		p.Line("  tesd revert %s --registry %s", phrase.ShellQuote(v.EntityID+"@"+v.Version), v.RegistryID)
	}
	for _, v := range u.Released {
		if v.DeletedAt != "" {
			p.Line(`  # Before the next command, create %s again at version %s with "tesd apply".`, v.EntityID, v.DeletedAt)
		}
		command := phrase.ShellCommand("tesd", "record", v.EntityID, v.Version, "--registry", v.RegistryID)
		if v.ReleasedAt != 0 {
			command += " --date " + timeText(v.ReleasedAt)
		}
		p.Line("  %s", command)
	}
}
