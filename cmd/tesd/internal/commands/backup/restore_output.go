package backup

import (
	"encoding/hex"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/journal"
	"github.com/tesd/tesd/cmd/tesd/internal/restore"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
)

// restoredState is the result of a restore as JSON.
type restoredState struct {
	backupState

	// BackupStateHash is the hash of a backup file. StateHash differs from it, because it also
	// covers the freeze and the other edits.
	BackupStateHash string `json:"backupStateHash,omitzero"`

	Journal *journal.Replayed `json:"journal,omitzero"`
	Log     *restoredLog      `json:"log,omitzero"`

	// See [restore.Report] for these.
	Freezes   []replacedFreeze `json:"freezes,omitempty"`
	Deleted   []string         `json:"deletedRegistries,omitempty"`
	LostKeyID string           `json:"lostKeyId,omitzero"`
}

type replacedFreeze struct {
	RegistryID string `json:"registryId"`
	Reason     string `json:"reason"`
	Command    string `json:"command"` // brings the freeze back
}

func newReplacedFreeze(f restore.Freeze) replacedFreeze {
	flags := []string{"--registry", f.RegistryID}
	if f.Reason != "" {
		flags = append(flags, "--reason", f.Reason)
	}
	return replacedFreeze{RegistryID: f.RegistryID, Reason: f.Reason, Command: phrase.Tesd("registry freeze", nil, flags...)}
}

// restoredLog is what a restore prints about a continuous backup.
type restoredLog struct {
	*archive.Replayed
	Undone *fsm.Undone `json:"undone,omitzero"` // nil without an undo
}

// printRestore prints the warnings and the result of a restore.
func printRestore(a *cli.App, format string, o restore.Options, r *restore.Report) error {
	state := restoredState{backupState: newBackupState(r.View), Journal: r.Journal, Deleted: r.Deleted, LostKeyID: r.LostKeyID}
	state.DataDir = o.DataDir
	for _, f := range r.Freezes {
		state.Freezes = append(state.Freezes, newReplacedFreeze(f))
	}
	if r.Log != nil {
		state.Log = &restoredLog{r.Log, r.Undone}
		warnOfRestoredLog(a, state.Log)
	} else {
		state.BackupStateHash = hex.EncodeToString(r.BackupHash[:])
		warnOfRestoredFile(a, r.Journal)
	}
	warnOfClock(a, r.BackupStamp, r.View.Stamp())
	warnOfWrongKey(a, state.backupState)
	return a.Print(format, state, func(p *cli.Page) {
		isDryRun := o.DataDir == ""
		writeState(p, state.backupState)
		p.Gap()
		if r.Log != nil {
			writeRestoredLog(p, r, isDryRun)
		} else {
			p.Line("The backup itself has the state hash %s.", state.BackupStateHash)
		}
		if r.Journal != nil {
			writeRestoredJournal(p, r.Journal)
		}
		if isDryRun {
			p.Line("Dry run: nothing was restored.")
			return
		}
		if r.LostKeyID != "" {
			writeLostKey(p, r.LostKeyID, state.KeyID)
		}
		p.Line("Unless this is a drill, fence the old machines: if old nodes start again, even ones that are down now, versions can repeat.")
		if o.Freeze {
			p.Line("All registries are frozen. After recording any missing versions, run: tesd registry unfreeze -A")
		}
		for _, f := range state.Freezes {
			p.Line("Registry %s has lost an earlier freeze. To keep it frozen, first run: %s", f.RegistryID, f.Command)
		}
		if len(o.Peers) == 1 {
			p.Line("Restored to %s. Now start node %s there: tesd serve --data-dir %s", o.DataDir, o.NodeID, phrase.ShellQuote(o.DataDir))
			return
		}
		p.Line("Restored to %s. Now start node %s there, and the other peers with empty directories.", o.DataDir, o.NodeID)
	})
}

// writeLostKey says what --new-signing-key has cost.
func writeLostKey(p *cli.Page, oldID, newID string) {
	p.Line("The key %s replaces the lost key %s. Versions, history and tokens are kept. Save the new key outside the cluster.", newID, oldID)
	p.Line("Lost: the signatures of all existing receipts, which now read as zeros, and the old public keys. Saved receipts stay valid.")
	p.Line("Give verifiers the new key. It vouches for the history of a registry after the next write there.")
}

// warnOfRestoredFile says what the state of a backup file may lack. replayed is nil without a journal.
func warnOfRestoredFile(a *cli.App, replayed *journal.Replayed) {
	after := "the backup"
	if replayed != nil && len(replayed.Gaps) == 0 {
		after = cli.TimeText(replayed.CompleteUntil.UnixMilli())
		warnOfFutureCheckpoint(a, replayed.CompleteUntil)
	}
	a.Tell("tesd: warning: versions allocated after %s can be allocated again; before releases resume, record them with %q or %q\n",
		after, "tesd record --tags", "tesd record ENTITY VERSION")
	if replayed != nil && len(replayed.Dropped) > 0 {
		a.Tell("tesd: warning: the journal does not restore %s. Add them again with \"tesd record --contents\" or \"tesd apply\".\n",
			cli.Printable(strings.Join(replayed.Dropped, ", ")))
	}
}

// warnOfClock says what stays wrong after a wrong clock, given the times of the state before and after the restore.
func warnOfClock(a *cli.App, before, after int64) {
	switch {
	case before > after:
		a.Tell("tesd: warning: transactions and open reservations keep their signed timestamps, some as late as %s, so queries by date are unreliable. "+
			"Future-dated calendar versions stay current until you undo them with \"tesd revert\".\n", cli.TimeText(before))
	case time.Until(time.UnixMilli(after)) > time.Hour:
		a.Tell("tesd: warning: the backup is dated %s, which is in the future. "+
			"If this machine's clock is right, restore it again with --reset-clock.\n", cli.TimeText(after))
	}
}

func warnOfFutureCheckpoint(a *cli.App, t time.Time) {
	if time.Until(t) > time.Minute {
		a.Tell("tesd: warning: the journal's time %s is in the future, so the journal ends earlier than it says. "+
			"Compare this machine's clock with the clock of the machine that wrote the journal, and subtract the difference.\n", cli.TimeText(t.UnixMilli()))
	}
}

func writeRestoredJournal(p *cli.Page, r *journal.Replayed) {
	added := "Restored " + cli.Count(r.Versions, "version", "versions") + " from the journal."
	switch until := cli.TimeText(r.CompleteUntil.UnixMilli()); {
	case len(r.Gaps) == 0:
		added += " It is complete until " + until + "."
	case !r.CompleteUntil.IsZero():
		added += " It has gaps, and its last checkpoint was at " + until + "."
	}
	p.Line("%s", added)
	for _, gap := range r.Gaps {
		p.Line("Gap: %s", gap)
	}
	if r.Unverified > 0 {
		p.Line("The signatures of %s were not checked, because %s does not contain their key.", cli.Count(r.Unverified, "receipt", "receipts"), cli.DefaultKeyEnv)
	}
}

func warnOfRestoredLog(a *cli.App, l *restoredLog) {
	warnOfArchive(a, l.Replayed)
	if l.Undone == nil {
		return
	}
	if len(l.Undone.Changes) == 0 && !l.Until.IsZero() && !l.Damaged { // the damaged part may have the changes
		a.Tell("tesd: warning: nothing was undone, because the backup contains nothing to undo after %s. To undo a change, specify a time before it.\n",
			cli.TimeText(l.Until.UnixMilli()))
	}
	if l.Undone.Placeholder != "" {
		a.Tell("tesd: warning: no permanent administrator is left, because later revocations stay in effect. "+
			"Start the restored node once with --new-admin-token, and then revoke the placeholder %s.\n", l.Undone.Placeholder)
	}
}

// writeRestoredLog prints the result of a continuous backup. A dry run suggests no commands,
// because they would go to the old cluster.
func writeRestoredLog(p *cli.Page, report *restore.Report, isDryRun bool) {
	writeReplayed(p, report.Log)
	if report.Undone != nil {
		writeUndone(p, report.Log, report.Undone)
		if !isDryRun {
			writeRedoCommands(p, report.Undone)
		}
		p.Gap()
	}
	for r := range report.View.Registries() {
		if count, _ := r.OpenReservations(); count > 0 {
			p.Line("Registry %s has %s.", r.ID(), cli.Count(count, "open reservation", "open reservations"))
		}
	}
	for _, id := range report.Deleted {
		p.Line("Registry %s stays deleted. This backup can still bring it back, with --only %[1]s.", id)
	}
	if len(report.Deleted) > 0 && report.Undone != nil {
		p.Line("Decide that now. Once the new cluster has taken writes, no backup can bring these registries back without losing those writes.")
	}
	writeCompleteness(p, report.Log)
	if isDryRun {
		return
	}
	p.Line(`If a job got a version after that, record it with "tesd record"; otherwise it can be handed out again. Repeat any later revocations too.`)
	if len(report.Log.Problems) > 0 {
		for _, gap := range report.Log.Gaps {
			p.Line("The log has a gap from %s to %s. If a registry's versions are unknown because of that, record those from this period too.",
				cli.TimeText(gap.From.UnixMilli()), cli.TimeText(gap.Until.UnixMilli()))
		}
	}
	if report.Undone != nil {
		p.Line(`An undo starts a new history, so move this backup elsewhere before "tesd backup --follow" starts again.`)
	}
}

// writeUndone prints what --until or --only undid, and what it kept.
func writeUndone(p *cli.Page, l *archive.Replayed, u *fsm.Undone) {
	summary := cli.Count(u.Transactions, "later transaction", "later transactions")
	if u.AuditEntries > 0 {
		summary += " and " + cli.Count(u.AuditEntries, "other change", "other changes")
	}
	if u.Withheld > 0 {
		summary += ", but keeps " + cli.Count(u.Withheld, "version", "versions") + " taken, as abandoned"
	}
	end := "the end of the backup"
	if l.Damaged {
		end = "the end of what could be read"
	}
	switch until, only := cli.TimeText(l.Until.UnixMilli()), strings.Join(l.Only, ", "); {
	case only == "":
		p.Line("That is the state of %s. It undoes %s.", until, summary)
	case l.Until.IsZero():
		p.Line("That is the state at %s. The restore undoes only the deletion of %s.", end, only)
	default:
		p.Line("That is the state at %s. The restore takes only %s back to %s. It undoes %s.", end, only, until, summary)
	}
	if l.LastKept == l.Until.UnixMilli() {
		p.Line("A change at exactly that time was kept. To undo it too, restore again with --until %s.", cli.TimeText(l.LastKept-1))
	}
	if len(u.Revoked) > 0 {
		p.Line("Still revoked: %s", strings.Join(u.Revoked, ", "))
	}
	for _, c := range u.Changes {
		what := strings.TrimSpace(c.Action + " " + phrase.List(c.Subjects))
		if c.RegistryID != "" {
			what += " in " + c.RegistryID
		}
		what += " by " + c.Actor
		if c.Reason != "" {
			what += ": " + cli.Printable(c.Reason)
		}
		p.Line("Undone: %s %s", cli.TimeText(c.Timestamp), what)
	}
	for _, note := range u.Notes {
		p.Line("%s", note)
	}
}

// writeRedoCommands prints the commands that bring back the releases and reverts that were undone.
func writeRedoCommands(p *cli.Page, u *fsm.Undone) {
	if len(u.Reverted) == 0 && len(u.Released) == 0 && len(u.Contents) == 0 {
		return
	}
	p.Gap()
	p.Line("To reapply the later releases and reverts, run these commands on the new cluster. Leave out any that would repeat the mistake.")
	for _, v := range u.Reverted {
		p.Line("  %s", phrase.Tesd("revert", []string{v.EntityID + "@" + v.Version}, "--registry", v.RegistryID))
	}
	for rest := u.Released; len(rest) > 0; {
		versions := firstRecord(rest)
		if v := versions[0]; v.DeletedAt != "" {
			p.Line(`  # Before the next command, create %s again at version %s with "tesd apply".`, v.EntityID, v.DeletedAt)
		}
		p.Line("  %s", recordCommand(versions))
		rest = rest[len(versions):]
	}
	for _, v := range u.Contents {
		flags := []string{"--registry", v.RegistryID, "--ref", v.Ref, "--contents", "-", "--replace", "--reason", "redone after a restore"}
		p.Line(`  printf '%%s\n' %s | %s`, phrase.ShellCommand(v.Pins...), phrase.Tesd("record", []string{v.EntityID, v.Version}, flags...))
	}
}

// firstRecord returns the versions at the start of a list that one command should record. They
// belong to one entity. Its highest version gets a command of its own, because a revert takes back
// a whole record, and the latest release should stay revertible.
func firstRecord(list []fsm.UndoneVersion) []fsm.UndoneVersion {
	const limit = 1000 // keeps a command well below the 128 KiB that Linux allows for "sh -c"

	// A version without a date would get that of the first.
	isAlike := func(a, b fsm.UndoneVersion) bool {
		return a.RegistryID == b.RegistryID && a.EntityID == b.EntityID && (a.ReleasedAt == 0) == (b.ReleasedAt == 0)
	}
	last := 0
	for last < min(len(list)-1, limit) && isAlike(list[last+1], list[0]) {
		last++
	}
	return list[:max(last, 1)]
}

// recordCommand returns the command that records the first version, and adds the others to it with
// dates of their own.
func recordCommand(versions []fsm.UndoneVersion) string {
	first := versions[0]
	args, flags := []string{first.EntityID, first.Version}, []string{"--registry", first.RegistryID}
	if first.ReleasedAt != 0 {
		flags = append(flags, "--date", cli.TimeText(first.ReleasedAt))
	}
	for _, v := range versions[1:] {
		if v.ReleasedAt != 0 {
			v.Version += "=" + cli.TimeText(v.ReleasedAt)
		}
		args = append(args, v.Version)
	}
	return phrase.Tesd("record", args, flags...)
}
