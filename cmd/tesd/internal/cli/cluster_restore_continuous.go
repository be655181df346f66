package cli

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

// restoredLog is what a restore prints about a continuous backup.
type restoredLog struct {
	*archive.Replayed

	// These are set only with --until.
	Transactions int      `json:"undoneTransactions,omitzero"`
	Withheld     int      `json:"withheldVersions,omitzero"`
	Undone       []string `json:"undone,omitzero"`
	Ended        []string `json:"endedReservations,omitzero"`
	StillRevoked []string `json:"stillRevoked,omitzero"`
	Placeholder  string   `json:"unusableAdmin,omitzero"`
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
	e.log = &restoredLog{Replayed: replayed}
	progress("Writing and verifying the data directory.")
	var backup bytes.Buffer
	if _, err := replayed.View.WriteTo(&backup); err != nil {
		return fsm.View{}, err
	}
	replayed.View = fsm.View{} // frees its memory
	return load(&backup)
}

// undo finishes a restore with --until on the machine of its backup.
func (l *restoredLog) undo(m *fsm.Machine) error {
	var id [16]byte
	rand.Read(id[:])
	undone, err := l.Undo.Finish(m, hex.EncodeToString(id[:]))
	if err != nil {
		return err
	}
	l.Undo = nil // frees its memory
	l.Problems = append(l.Problems, undone.Doubts...)
	l.Withheld = undone.Versions
	l.Ended = undone.Ended
	l.StillRevoked = undone.Revoked
	l.Placeholder = undone.Placeholder
	for _, count := range undone.Transactions {
		l.Transactions += int(count)
	}
	l.Undone = listUndone(undone)
	return nil
}

// listUndone returns the changes in the order of their times, and then the number of those that are not listed.
func listUndone(undone fsm.Undone) (lines []string) {
	for _, a := range undone.Audit {
		lines = append(lines, fmt.Sprintf("%s %s %s by %s", timeText(a.Timestamp), a.Action, a.Subject, a.Actor))
	}
	unlisted := maps.Clone(undone.Transactions)
	for _, t := range undone.First {
		var versions []string
		for _, c := range t.Versions() {
			versions = append(versions, strings.TrimSuffix(c.EntityID+"@"+c.NewVersion, "@"))
		}
		lines = append(lines, fmt.Sprintf("%s %v %s in %s by %s", timeText(t.Timestamp), t.Kind, phrase.List(versions), t.RegistryID, t.Actor))
		unlisted[t.RegistryID]--
	}
	slices.Sort(lines)
	for _, id := range slices.Sorted(maps.Keys(unlisted)) {
		if count := int(unlisted[id]); count > 0 {
			lines = append(lines, Count(count, "more transaction", "more transactions")+" in "+id)
		}
	}
	return lines
}

func (a *App) warnOfRestoredLog(l *restoredLog) {
	a.warnOfArchive(l.Replayed)
	if !l.Until.IsZero() && len(l.Undone) == 0 {
		a.Tell("tesd: warning: nothing was undone, because the backup has nothing to undo after %s. To undo a change, give a time before it.\n",
			timeText(l.Until.UnixMilli()))
	}
	if l.Placeholder != "" {
		a.Tell("tesd: warning: no permanent administrator is left, because later revocations stay in effect. "+
			"Start the restored node once with --new-admin-token, and then revoke the placeholder %s.\n", l.Placeholder)
	}
}

func (p *Page) restoredLog(l *restoredLog, restored fsm.View) {
	p.replayed(l.Replayed)
	if !l.Until.IsZero() {
		p.Line("That is the state of %s. It undoes %s, but keeps %s taken, as abandoned.", timeText(l.Until.UnixMilli()),
			Count(l.Transactions, "later transaction", "later transactions"), Count(l.Withheld, "version", "versions"))
	}
	if len(l.StillRevoked) > 0 {
		p.Line("Still revoked: %s", strings.Join(l.StillRevoked, ", "))
	}
	for _, change := range l.Undone {
		p.Line("Undone: %s", change)
	}
	for _, reservation := range l.Ended {
		p.Line("Ended: %s, because its versions were freed later and may have gone to another job", reservation)
	}
	for r := range restored.Registries() {
		if count, _ := r.OpenReservations(); count > 0 {
			p.Line("Registry %s has %s.", r.ID(), Count(count, "open reservation", "open reservations"))
		}
	}
	p.completeness(l.Replayed)
	p.Line(`If a job got a version after that, record it with "tesd record", or it can be handed out again. Repeat any later revocations too.`)
	if len(l.Undone) > 0 {
		p.Line(`The new cluster has a different history, so move this backup away before "tesd backup --follow" starts again.`)
	}
}
