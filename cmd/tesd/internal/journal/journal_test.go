package journal_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/journal"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/solo"
	"github.com/tesd/tesd/internal/test/testenv"
)

const signingKey = "0123456789abcdef0123456789abcdef"

// checkpointField occurs once in each checkpoint of a journal, and in no other line.
var checkpointField = []byte("completeUntil")

// A site is a node and the path of its journal.
type site struct {
	tb     testing.TB
	node   *solo.Node
	routes transport
	path   string
}

// Values for the historyKeep of newSite.
const (
	keepAllRevisions = 0
	keepTwoRevisions = 2
)

func newSite(tb testing.TB, clusterID string, historyKeep uint64) *site {
	node := solo.New(solo.Config{
		NodeID: "n1", Now: time.Now, ClusterID: clusterID, Registry: client.DefaultRegistry, HistoryKeep: historyKeep, Key: []byte(signingKey),
	})
	return &site{tb, node, serve(tb, node), filepath.Join(tb.TempDir(), "journal")}
}

// apply applies commands without idempotency keys, which would keep the history from being trimmed.
func (s *site) apply(registry string, ops ...fsm.Op) {
	s.tb.Helper()
	for _, op := range ops {
		c := fsm.Command{Registry: registry, Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: op}
		if r := must(s.node.Propose(context.Background(), c)); r.Refusal != nil {
			s.tb.Fatalf("%+v: %+v", op, r.Refusal)
		}
	}
}

func put(id, scheme, version string) fsm.Op {
	return fsm.Put{Entity: fsm.Entity{ID: id, Type: fsm.TypeComponent, UpdateStrategy: fsm.Independent, Scheme: scheme, CurrentVersion: version}}
}

var (
	createApp = put("app", "", "1.0.0")
	bumpMinor = fsm.Bump{EntityID: "app", Scope: fsm.Minor}
)

// runJournal does what "tesd journal --once" does.
func (s *site) runJournal() error { return s.runJournalAfter(nil) }

// runJournalAfter is like runJournal, but lets a new journal begin after a backup.
func (s *site) runJournalAfter(backup *fsm.View) error {
	f, err := journal.Open(s.path, s.routes.client(), backup)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.CatchUp(context.Background())
}

// updatedJournal brings the journal up to date, and returns its text.
func (s *site) updatedJournal() []byte {
	s.tb.Helper()
	wantNoError(s.tb, s.runJournal())
	return s.readJournal()
}

func (s *site) readJournal() []byte { return must(os.ReadFile(s.path)) }
func (s *site) backup() []byte      { return backupOf(s.node.View()) }

func (s *site) overwriteJournal(text []byte) {
	if err := os.WriteFile(s.path, text, 0o600); err != nil {
		s.tb.Fatal(err)
	}
}

func wantNoError(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func wantError(tb testing.TB, err, class error, text string) {
	tb.Helper()
	if !errors.Is(err, class) || err != nil && !strings.Contains(err.Error(), text) {
		tb.Fatalf("got %v, want %v with %q", err, class, text)
	}
}

// restoreWithoutGaps restores a backup with a journal that must lack nothing, and returns the state.
func restoreWithoutGaps(t *testing.T, backup, lines []byte) fsm.View {
	t.Helper()
	return restoreWithGaps(t, backup, lines)
}

// restoreWithGaps restores a backup with a journal, and returns the state. The restore must report exactly the given gaps.
func restoreWithGaps(t *testing.T, backup, lines []byte, gaps ...string) fsm.View {
	t.Helper()
	view, replayed, err := restore(backup, lines, []byte(signingKey))
	if err != nil || !slices.Equal(replayed.Gaps, gaps) {
		t.Fatalf("got %+v and %v, want the gaps %q", replayed, err, gaps)
	}
	return view
}

// wantVersions compares the versions of an entity and their states, highest first.
func wantVersions(t *testing.T, view fsm.View, registry, entity, want string) {
	t.Helper()
	r, _ := view.Registry(registry)
	e, _ := r.Entity(entity)
	var got []string
	for v := range r.Versions(fsm.VersionFilter{EntityID: entity}) {
		got = append(got, fmt.Sprint(v.Version, " ", v.State))
		if v.Version == e.CurrentVersion {
			got[len(got)-1] += " (current)"
		}
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("%s has %s, want %s", entity, strings.Join(got, ", "), want)
	}
}

// siteWithJournal returns a site of cluster c1, and a backup from when it was still empty. Its journal has these lines:
//
//	1     the header
//	2     the definition of app in the registry shop
//	3-6   the receipts of revisions 1 to 4: create app 1.0.0, bump to 1.1.0, reserve 1.2.0, revert the bump
//	7     a checkpoint
//	8     the deletion of the registry trial
//	9     a checkpoint
func siteWithJournal(tb testing.TB) (s *site, backup []byte) {
	s = newSite(tb, "c1", keepAllRevisions)
	backup = s.backup()
	s.apply("shop", createApp, bumpMinor, fsm.Reserve{Bump: bumpMinor}, fsm.Revert{Revision: 2})
	wantNoError(tb, s.runJournal())
	s.apply("trial", createApp, bumpMinor, fsm.DeleteRegistry{})
	wantNoError(tb, s.runJournal())
	return s, backup
}

// TestKillAtAnyByte checks that the next run completes a journal that was cut off at any byte, so that a restore loses nothing.
//
// The cluster has created app 1.0.0, released and reverted 1.1.0, reserved 1.2.0, and deleted the registry trial. A restore
// abandons a reservation that only the journal has.
func TestKillAtAnyByte(t *testing.T) {
	s, emptyBackup := siteWithJournal(t)
	whole := s.readJournal()
	for size := range len(whole) {
		if size > 100 && size%97 != 0 && !bytes.Contains(whole[size-1:size+1], []byte("\n")) {
			continue // the middle of a line is like any other
		}
		s.overwriteJournal(whole[:size])
		view := restoreWithoutGaps(t, emptyBackup, s.updatedJournal())
		wantVersions(t, view, "shop", "app", "1.2.0 abandoned, 1.1.0 reverted, 1.0.0 released (current)")
		if deleted := view.DeletedRegistries(); !slices.Equal(deleted, []string{"trial"}) {
			t.Fatalf("after %d bytes, the deleted registries are %q", size, deleted)
		}
	}
}

// TestOtherFilesAreNotWritten checks that a file that is not a journal of this format is refused for writing and for
// restoring, and stays unchanged.
func TestOtherFilesAreNotWritten(t *testing.T) {
	s, emptyBackup := siteWithJournal(t)
	for _, text := range []string{
		"notes", "notes\n", "\n", `{"name":"app"}`, "{}\n",
		`{"journal":2,"clusterId":"c1"}` + "\n", // a later format
		string(emptyBackup),
		strings.Repeat("\x00", 1<<17), // more than the read buffer holds, without a line break
	} {
		s.overwriteJournal([]byte(text))
		wantError(t, s.runJournal(), client.ErrVerification, "not a journal")
		_, _, err := restore(emptyBackup, []byte(text))
		wantError(t, err, client.ErrVerification, "not a journal")
		if string(s.readJournal()) != text {
			t.Errorf("%.80q was changed", text)
		}
	}
	_, _, err := restore(emptyBackup, nil)
	wantError(t, err, client.ErrVerification, "empty")
}

// TestDamage checks that a changed or missing line is reported as a gap by a restore, and keeps the journal from being
// continued.
//
// Line 1 is the header, 2 defines app, 3 to 6 are the receipts of revisions 1 to 4, and 8 deletes a registry. Lines 7 and 9 are
// checkpoints, which count the entries before them. So a removed line is noticed at the next checkpoint, which has moved up by
// one.
func TestDamage(t *testing.T) {
	s, emptyBackup := siteWithJournal(t)
	whole := strings.SplitAfter(string(s.readJournal()), "\n")
	for name, c := range map[string]struct {
		line     int
		old, new string // without old, new replaces the whole line; without both, the line is removed
		gaps     []string
	}{
		"a version": {
			line: 4,
			old:  "1.1.0",
			new:  "1.1.1",
			gaps: []string{"line 4 is damaged", "registry shop lacks the revisions 2 to 2"},
		},
		"a registry":       {line: 6, old: `"shop"`, new: `"ship"`, gaps: []string{"line 6 is damaged"}},
		"zeros":            {line: 8, new: "\x00\x00\n", gaps: []string{"line 8 is damaged"}},
		"no last receipt":  {line: 6, gaps: []string{"lines are missing before line 6"}},
		"no deletion":      {line: 8, gaps: []string{"lines are missing before line 8"}},
		"a second cluster": {line: 9, old: "c1", new: "c2", gaps: []string{"line 9 is damaged"}},
		"no definitions": {
			line: 2,
			gaps: []string{
				"lines are missing before line 6", `registry shop has the versions of app, but needs "tesd apply" for their definitions`,
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			lines := slices.Clone(whole)
			if lines[c.line-1] = c.new; c.old != "" {
				lines[c.line-1] = strings.Replace(whole[c.line-1], c.old, c.new, 1)
			}
			damaged := []byte(strings.Join(lines, ""))
			restoreWithGaps(t, emptyBackup, damaged, c.gaps...)
			s.overwriteJournal(damaged)
			wantError(t, s.runJournal(), client.ErrVerification, c.gaps[0])
			if !bytes.Equal(s.readJournal(), damaged) {
				t.Error("the file was changed")
			}
		})
	}

	// A journal that ends before its first checkpoint is incomplete too.
	restoreWithGaps(t, emptyBackup, []byte(strings.Join(whole[:6], "")), "the journal had not yet caught up with the cluster")
}

// TestDamagedHeader checks that a journal with a damaged or missing header cannot be continued, but that a restore still gets
// all three versions of app from the other lines. The checkpoints name cluster c1 too, so the backup of another cluster is still
// refused.
func TestDamagedHeader(t *testing.T) {
	s, emptyBackup := siteWithJournal(t)
	_, rest, _ := strings.Cut(string(s.readJournal()), "\n")
	for header, gap := range map[string]string{"\x00\x00\n": "line 1 is damaged", "": "the first line is missing"} {
		s.overwriteJournal([]byte(header + rest))
		wantError(t, s.runJournal(), client.ErrVerification, "its beginning is damaged")
		restored := restoreWithGaps(t, emptyBackup, s.readJournal(), gap)
		wantVersions(t, restored, "shop", "app", "1.2.0 abandoned, 1.1.0 reverted, 1.0.0 released (current)")
		_, _, err := restore(newSite(t, "c2", keepAllRevisions).backup(), s.readJournal())
		wantError(t, err, client.ErrVerification, "the backup belongs to cluster c2")
	}
}

// TestOnlyValuesMatter checks that a journal still restores without gaps after a tool has sorted its keys and changed
// its white space.
func TestOnlyValuesMatter(t *testing.T) {
	s, emptyBackup := siteWithJournal(t)
	var sorted []byte
	for text := range bytes.Lines(s.readJournal()) {
		var value any
		wantNoError(t, json.Unmarshal(text, &value))
		sorted = append(append(sorted, must(json.Marshal(value))...), " \r\n"...)
	}
	restoreWithoutGaps(t, emptyBackup, sorted)
}

// TestSignatures checks that a restore with the signing key finds a forged signature in the first receipt, which is
// line 3. Without the key, it counts all four receipts as unverified.
func TestSignatures(t *testing.T) {
	s, emptyBackup := siteWithJournal(t)
	forged := bytes.Replace(s.readJournal(), []byte(`"signature":"`), []byte(`"signature":"0`), 1)
	_, replayed, _ := restore(emptyBackup, forged, []byte(signingKey))
	if replayed.Gaps[0] != "line 3 is damaged" || replayed.Unverified != 0 {
		t.Errorf("with the key: %+v", replayed)
	}
	if _, replayed, _ := restore(emptyBackup, forged); len(replayed.Gaps) != 0 || replayed.Unverified != 4 {
		t.Errorf("without the key: %+v", replayed)
	}
}

// TestMissingSignatures checks that a restore takes no versions from receipts whose signatures are all zeros. A cluster that has
// lost its key sends such signatures, so they do not count as damage if the backup already has the transactions.
func TestMissingSignatures(t *testing.T) {
	s, emptyBackup := siteWithJournal(t)
	stripped := regexp.MustCompile(`"signature":"\w+`).ReplaceAll(s.readJournal(), []byte(`"signature":"`+strings.Repeat("0", 64)))
	_, replayed, err := restore(emptyBackup, stripped, []byte(signingKey))
	if err != nil || len(replayed.Gaps) == 0 || replayed.Versions != 0 {
		t.Errorf("with an earlier backup: %+v, %v; want gaps and no versions", replayed, err)
	}
	if _, replayed, err := restore(s.backup(), stripped, []byte(signingKey)); err != nil || len(replayed.Gaps) != 0 {
		t.Errorf("with a backup that has the receipts: %+v, %v; want no gaps", replayed, err)
	}
}

// TestOtherHistories checks that a journal is neither continued from a cluster with another history, nor restored onto its
// backup. The journal has revisions 1 to 4 of shop in cluster c1: a creation, a bump, a reservation and a revert. An error about
// differing histories names the last revision that both have, because that is where their hashes are compared.
func TestOtherHistories(t *testing.T) {
	s, _ := siteWithJournal(t)
	lines := s.readJournal()
	for _, c := range []struct {
		name               string
		clusterID          string
		bumps              int    // of the other cluster, after revision 1
		following, restore string // in the errors of continuing the journal and of the restore; not checked if empty
	}{
		{
			name: "another cluster", clusterID: "c2", bumps: 3,
			following: "it belongs to cluster c1, but the nodes belong to cluster c2",
			restore:   "the backup belongs to cluster c2",
		},
		{
			name: "a shorter history", clusterID: "c1", bumps: 2, following: "registry shop has lost revision 4",
			restore: "differ at revision 3",
		},
		{
			name: "a history of the same length", clusterID: "c1", bumps: 3, following: "differ at revision 4",
			restore: "differ at revision 4",
		},
		{name: "a longer history", clusterID: "c1", bumps: 4, following: "differ at revision 4"},
	} {
		t.Run(c.name, func(t *testing.T) {
			other := newSite(t, c.clusterID, keepAllRevisions)
			other.apply("shop", createApp)
			other.apply("shop", slices.Repeat([]fsm.Op{bumpMinor}, c.bumps)...)
			other.overwriteJournal(lines)
			wantError(t, other.runJournal(), client.ErrGap, c.following)
			if !bytes.Equal(other.readJournal(), lines) {
				t.Errorf("%+v: the file was changed", c)
			}
			if _, _, err := restore(other.backup(), lines); c.restore != "" {
				wantError(t, err, client.ErrVerification, c.restore)
			}
		})
	}
}

// TestBackupThatOvertookTheJournal checks that a restore notices a different history even if the backup has more
// revisions than the journal, and even if the backup's own journal is appended.
func TestBackupThatOvertookTheJournal(t *testing.T) {
	s, rolledBack := newSite(t, "c1", keepAllRevisions), newSite(t, "c1", keepAllRevisions)
	s.apply("shop", createApp, bumpMinor)
	patch := fsm.Bump{EntityID: "app", Scope: fsm.Patch}
	rolledBack.apply("shop", createApp, patch, patch)
	for _, lines := range [][]byte{s.updatedJournal(), slices.Concat(s.updatedJournal(), rolledBack.updatedJournal())} {
		_, _, err := restore(rolledBack.backup(), lines)
		wantError(t, err, client.ErrVerification, "the histories of registry shop differ at revision 2")
	}
}

// TestJournalsJoinedNewestFirst checks that the newest definition of an entity wins, even if its journal comes first in
// the file.
func TestJournalsJoinedNewestFirst(t *testing.T) {
	s := newSite(t, "c1", keepAllRevisions)
	s.apply("shop", createApp)
	backup, older := s.node.View(), s.updatedJournal()

	// A second journal begins after the backup, and sees the scheme change.
	s.overwriteJournal(nil)
	s.apply("shop", put("app", "numeric", "1.0.0"))
	wantNoError(t, s.runJournalAfter(&backup))
	shop, _ := restoreWithoutGaps(t, backupOf(backup), slices.Concat(s.readJournal(), older)).Registry("shop")
	if e, _ := shop.Entity("app"); e.Scheme != "numeric" {
		t.Errorf("app has the scheme %q, want numeric from the newer journal", e.Scheme)
	}
}

// TestTrimmedHistory checks that a journal reports a lasting gap if the cluster drops revisions before the journal has
// read them.
func TestTrimmedHistory(t *testing.T) {
	for name, isKnown := range map[string]bool{"of a known registry": true, "of a new registry": false} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "c1", keepTwoRevisions)
			gap := "registry shop lacks the revisions 1 to 3"
			backup := s.backup()
			if !isKnown { // the journal runs before shop exists
				wantNoError(t, s.runJournal())
			}
			s.apply("shop", createApp)
			if isKnown { // the journal gets revision 1
				wantNoError(t, s.runJournal())
				gap = "registry shop lacks the revisions 2 to 3"
			}

			// Of revisions 1 to 5, the cluster now has only 4 and 5. Every run reports the gap, and adds no checkpoint.
			s.apply("shop", bumpMinor, bumpMinor, bumpMinor, bumpMinor)
			for range 2 {
				wantError(t, s.runJournal(), client.ErrGap, gap)
			}
			_, err := journal.Check(bytes.NewReader(s.readJournal()))
			wantError(t, err, client.ErrGap, gap)
			if n := bytes.Count(s.readJournal(), checkpointField); n != 1 {
				t.Errorf("there are %d checkpoints, want only that of the first run", n)
			}

			// A restore reports the gap too, but still reaches the latest version.
			view, replayed, _ := restore(backup, s.readJournal())
			r, _ := view.Registry("shop")
			if e, _ := r.Entity("app"); replayed.Gaps[0] != gap || e.CurrentVersion != "1.4.0" {
				t.Errorf("the restore has %+v and %+v", e, replayed)
			}
		})
	}
}

// TestNewJournalOfATrimmedHistory checks that a journal can begin when the cluster has already dropped revisions. Those
// are a gap only for a backup that lacks them.
func TestNewJournalOfATrimmedHistory(t *testing.T) {
	s := newSite(t, "c1", keepTwoRevisions)
	s.apply("shop", createApp)
	older := s.backup()                                         // at revision 1
	s.apply("shop", bumpMinor, bumpMinor, bumpMinor, bumpMinor) // revisions 2 to 5, of which 4 and 5 are kept
	if status := must(journal.Check(bytes.NewReader(s.updatedJournal()))); status.Trimmed != 1 {
		t.Errorf("the status is %+v, want one registry with a trimmed history", status)
	}
	restoreWithGaps(t, older, s.readJournal(), "registry shop lacks the revisions 2 to 3")
	restoreWithoutGaps(t, s.backup(), s.readJournal())
}

// TestTrimmedBeforeTheFirstCheckpoint checks that revisions that are dropped after a journal has begun are a gap, even
// before its first checkpoint. The test stops a journal after its header. A backup from that time would need the
// revisions that the cluster then drops.
func TestTrimmedBeforeTheFirstCheckpoint(t *testing.T) {
	for registry, gap := range map[string]string{"shop": "registry shop lacks the revisions 1 to 3", "young": "registry young lacks"} {
		s := newSite(t, "c1", keepTwoRevisions)
		s.apply("shop", createApp)
		header, _, _ := strings.Cut(string(s.updatedJournal()), "\n")
		s.overwriteJournal([]byte(header + "\n"))

		// The registry ends at revision 5, so 1 to 3 are dropped. In shop, which the header lists, app exists already.
		s.apply(registry, createApp, bumpMinor, bumpMinor, bumpMinor, bumpMinor)
		wantError(t, s.runJournal(), client.ErrGap, gap)
		if bytes.Contains(s.readJournal(), checkpointField) {
			t.Errorf("there is a checkpoint:\n%s", s.readJournal())
		}
	}
}

// TestAfter checks that a new journal can begin after a backup. It then holds only the later revisions, so it completes
// that backup, but not an older one.
func TestAfter(t *testing.T) {
	s := newSite(t, "c1", keepAllRevisions)
	s.apply("shop", createApp) // revision 1 is app 1.0.0
	backupAt1 := s.backup()
	s.apply("shop", bumpMinor) // revision 2 is app 1.1.0
	stateAt2 := s.node.View()
	journalUpTo2 := s.updatedJournal()
	s.overwriteJournal(nil) // empties the file, so that the next run begins a new journal

	// The journal cannot begin after the backup of another cluster.
	otherCluster := newSite(t, "c2", keepAllRevisions).node.View()
	wantError(t, s.runJournalAfter(&otherCluster), client.ErrGap, "the backup belongs to cluster c2")

	// It begins after revision 2, so a restore of the older backup lacks that revision.
	wantNoError(t, s.runJournalAfter(&stateAt2))
	restoreWithGaps(t, backupAt1, s.readJournal(), "registry shop lacks the revisions 2 to 2")

	// Once the journal has begun, a newer backup does not move its start.
	s.apply("shop", bumpMinor) // revision 3 is app 1.2.0
	stateAt3 := s.node.View()
	wantNoError(t, s.runJournalAfter(&stateAt3))
	if n := bytes.Count(s.readJournal(), []byte(`"receipt"`)); n != 1 {
		t.Errorf("the file has %d receipts, want only that of revision 3", n)
	}

	// The journal completes its own backup. Together with the first journal, it also completes the older one.
	const all = "1.2.0 released (current), 1.1.0 released, 1.0.0 released"
	fromNewer := restoreWithoutGaps(t, backupOf(stateAt2), s.readJournal())
	wantVersions(t, fromNewer, "shop", "app", all)
	fromOlder := restoreWithoutGaps(t, backupAt1, slices.Concat(journalUpTo2, s.readJournal()))
	wantVersions(t, fromOlder, "shop", "app", all)
}

func withEditedList(node transport, edit func(*client.RegistriesResponse)) transport {
	return bug{list: edit}.inNode(node)
}

// TestListWithoutDeletedRegistries checks that a journal writes no checkpoint if the list of registries does not say
// which were deleted, since it may then be incomplete.
func TestListWithoutDeletedRegistries(t *testing.T) {
	s := newSite(t, "c1", keepAllRevisions)
	s.apply("shop", createApp)
	node := s.routes

	// A token for only some registries gets such a list.
	s.routes = withEditedList(node, func(l *client.RegistriesResponse) { l.Deleted = nil })
	wantError(t, s.runJournal(), client.ErrNotAllowed, "only some registries")

	// A node of an older release also leaves out the cluster's id.
	s.routes = withEditedList(node, func(l *client.RegistriesResponse) { l.Deleted, l.ClusterID = nil, "" })
	wantError(t, s.runJournal(), client.ErrUnavailable, "older release")
	if !bytes.Contains(s.readJournal(), []byte("receipt")) || bytes.Contains(s.readJournal(), checkpointField) {
		t.Errorf("want receipts without a checkpoint:\n%s", s.readJournal())
	}
}

// TestOneWriter checks that an open journal cannot be opened again, and that its writer notices when the file is moved
// away.
func TestOneWriter(t *testing.T) {
	testenv.SkipOnWindows(t, "to rename a file that is open")
	s := newSite(t, "c1", keepAllRevisions)
	f := must(journal.Open(s.path, s.routes.client(), nil))
	defer f.Close()
	wantError(t, s.runJournal(), client.ErrConflict, "another process")
	wantNoError(t, os.Rename(s.path, s.path+".1"))
	if err := f.CatchUp(t.Context()); err == nil || !strings.Contains(err.Error(), "removed") {
		t.Errorf("after a rename: %v", err)
	}
}

// TestFileThatAnotherProgramChanges checks that the writer of a journal stops, and leaves the file alone, if another
// program has changed its length.
func TestFileThatAnotherProgramChanges(t *testing.T) {
	for name, change := range map[string]func([]byte) []byte{
		"extended":  func(lines []byte) []byte { return append(lines, "a note\n"...) },
		"truncated": func(lines []byte) []byte { return lines[:len(lines)-1] },
	} {
		s, _ := siteWithJournal(t)
		f := must(journal.Open(s.path, s.routes.client(), nil))
		defer f.Close()
		changed := change(s.readJournal())
		s.overwriteJournal(changed)
		if err := f.CatchUp(t.Context()); err == nil || !strings.Contains(err.Error(), name) || !bytes.Equal(s.readJournal(), changed) {
			t.Errorf("%s: got %v and\n%s", name, err, s.readJournal())
		}
	}
}

// TestFollow checks that following an idle cluster costs one request a second and few checkpoints, and that it outlasts
// an outage.
func TestFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, "c1", keepAllRevisions)
		s.apply("shop", createApp)
		wantNoError(t, s.runJournal())
		requests, isDown := make(chan bool, 1000), make(chan bool, 1) // their lengths serve as a counter and a flag
		c := transport(func(r *http.Request) (*http.Response, error) {
			requests <- true
			if len(isDown) > 0 {
				return nil, syscall.ECONNREFUSED
			}
			return s.routes(r)
		}).client()
		f := must(journal.Open(s.path, c, nil))
		defer f.Close()
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		var reports []error
		go func() { ended <- f.Follow(ctx, time.Second, func(err error) { reports = append(reports, err) }) }()

		// Rounds run at seconds 0 to 25, and those at 0, 10 and 20 add a checkpoint to the one that the file had.
		<-time.After(25500 * time.Millisecond)
		if checkpoints := bytes.Count(s.readJournal(), checkpointField); len(requests) != 26 || checkpoints != 1+3 {
			t.Errorf("26 idle rounds have made %d requests and %d checkpoints", len(requests), checkpoints-1)
		}

		// An outage is reported once, and so is its end. The bump that happened meanwhile is fetched.
		isDown <- true
		s.apply("shop", bumpMinor)
		<-time.After(time.Minute)
		<-isDown
		<-time.After(5 * time.Second)
		stop()
		wantNoError(t, <-ended)
		if len(reports) != 2 || reports[0] == nil || reports[1] != nil || !bytes.Contains(s.readJournal(), []byte("1.1.0")) {
			t.Errorf("after an outage, the reports are %v, and the file is\n%s", reports, s.readJournal())
		}
	})
}

// TestRestoredVersions checks that a restore from a backup and a journal gives each version the right state. Revision 1 creates
// app 1.0.0, so the first command of a case is revision 2. The number of a reservation is its revision.
func TestRestoredVersions(t *testing.T) {
	side := &fsm.Source{Repository: "shop", Commit: "abcdef1", Side: true}
	for name, c := range map[string]struct {
		beforeBackup, afterBackup []fsm.Op
		want                      string
	}{
		"a pre-release of a side branch": {
			afterBackup: []fsm.Op{fsm.Record{Versions: []fsm.Recorded{{EntityID: "app", Version: "2.0.0-rc.1"}}, Source: side}},
			want:        "2.0.0-rc.1 released, 1.0.0 released (current)",
		},
		"a revert of what the backup has": {
			beforeBackup: []fsm.Op{bumpMinor},
			afterBackup:  []fsm.Op{fsm.Revert{Revision: 2, Reuse: true}},
			want:         "1.1.0 reverted, 1.0.0 released (current)",
		},
		"a revert of a revert": {
			afterBackup: []fsm.Op{bumpMinor, fsm.Revert{Revision: 2}, fsm.Revert{Revision: 3}},
			want:        "1.1.0 released (current), 1.0.0 released",
		},
		// Revision 3 bumps app and lib. Its revert leaves out app, because app was deleted in between.
		"a revert that left an entity out": {
			beforeBackup: []fsm.Op{put("lib", "", "1.0.0"), fsm.Bump{Scope: fsm.Minor, Cascade: true}},
			afterBackup:  []fsm.Op{fsm.Delete{EntityID: "app"}, fsm.Revert{Revision: 3, Rest: true}},
			want:         "1.1.0 released (current), 1.0.0 released",
		},
		"a commit of an open reservation": {
			beforeBackup: []fsm.Op{fsm.Reserve{Bump: bumpMinor}},
			afterBackup:  []fsm.Op{fsm.Commit{Reservation: 2}},
			want:         "1.1.0 released (current), 1.0.0 released",
		},
		// A restore frees nothing, so the version stays taken despite Reuse.
		"a freed reservation": {
			beforeBackup: []fsm.Op{fsm.Reserve{Bump: bumpMinor}},
			afterBackup:  []fsm.Op{fsm.Abandon{Reservation: 2, Reuse: true}},
			want:         "1.1.0 abandoned, 1.0.0 released (current)",
		},
		"another scheme": {
			afterBackup: []fsm.Op{put("app", "pep440", ""), fsm.Bump{EntityID: "app", Version: "1.0.0.post1"}},
			want:        "1.0.0.post1 released (current), 1.0.0 released",
		},
		"a return with another scheme": {
			afterBackup: []fsm.Op{fsm.Delete{EntityID: "app"}, put("app", "counter", "7"), fsm.Bump{EntityID: "app", Scope: fsm.Next}},
			want:        "8 released (current), 7 released, 1.0.0 released",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "c1", keepAllRevisions)
			s.apply("shop", createApp)
			s.apply("shop", c.beforeBackup...)
			backup := s.backup()
			s.apply("shop", c.afterBackup...)
			wantVersions(t, restoreWithoutGaps(t, backup, s.updatedJournal()), "shop", "app", c.want)
		})
	}
}

// TestRefsOfABatch checks that a restore never gives a version the ref of another bump in the same batch. The entity app starts at
// 1.0.0, and a bump without an entity moves it too.
func TestRefsOfABatch(t *testing.T) {
	bump := func(entity, ref string) fsm.Bump {
		return fsm.Bump{EntityID: entity, Scope: fsm.Minor, Cascade: true, Ref: ref}
	}
	for name, c := range map[string]struct {
		bumps []fsm.Bump
		want  []string // the refs of 1.2.0, 1.1.0 and 1.0.0
	}{
		"both bumps name the entity": {bumps: []fsm.Bump{bump("app", "a"), bump("app", "b")}, want: []string{"b", "a", ""}},
		"both have the same ref":     {bumps: []fsm.Bump{bump("app", "a"), bump("", "a")}, want: []string{"a", "a", ""}},
		"the receipt does not tell":  {bumps: []fsm.Bump{bump("app", "a"), bump("", "b")}, want: []string{"", "", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "c1", keepAllRevisions)
			backup := s.backup()
			s.apply("shop", createApp, fsm.Batch{Requests: c.bumps})

			shop, _ := restoreWithoutGaps(t, backup, s.updatedJournal()).Registry("shop")

			var got []string
			for v := range shop.Versions(fsm.VersionFilter{EntityID: "app"}) {
				got = append(got, v.Ref)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("the refs are %q, want %q", got, c.want)
			}
		})
	}
}

// unfreezeShop lifts the freeze that a restore puts on the registry "shop", and returns a function that applies commands to it.
func unfreezeShop(view fsm.View) func(fsm.Op) fsm.Result {
	m := must(fsm.Restore(bytes.NewReader(backupOf(view))))
	apply := func(op fsm.Op) fsm.Result {
		c := fsm.Command{Registry: "shop", Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: op}
		return m.Apply(m.View().Index()+1, fsm.Entry{Commands: []fsm.Command{c}})[0]
	}
	apply(fsm.Freeze{Frozen: false})
	return apply
}

// TestFreedVersionOfAnotherJob checks that a job that repeats its bump after a restore is refused if its version has gone to
// another job. Only the journal knows that the version was freed and handed out again. Each case is a way to hand it out.
func TestFreedVersionOfAnotherJob(t *testing.T) {
	firstJob := fsm.Bump{EntityID: "app", Scope: fsm.Minor, Ref: "first", Once: true}
	for name, next := range map[string][]fsm.Op{
		"a bump":        {bumpMinor},
		"a batch":       {fsm.Batch{Requests: []fsm.Bump{bumpMinor}}},
		"a reservation": {fsm.Reserve{Bump: bumpMinor}, fsm.Commit{Reservation: 4}},
		"a record":      {fsm.Record{Versions: []fsm.Recorded{{EntityID: "app", Version: "1.1.0"}}}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "c1", keepAllRevisions)
			s.apply("shop", createApp)
			older := s.backup()
			s.apply("shop", firstJob) // revision 2 is app 1.1.0
			backup := s.backup()
			s.apply("shop", fsm.Revert{Revision: 2, Reuse: true}) // revision 3 frees it
			s.apply("shop", next...)                              // revision 4 gives it to another job
			restored := restoreWithoutGaps(t, backup, s.updatedJournal())
			apply := unfreezeShop(restored)
			if r := apply(firstJob); r.Refusal == nil || r.Refusal.Code != fsm.CodeReverted {
				t.Errorf("the first job gets %+v", r)
			}

			// Whichever backup is restored, 1.1.0 no longer has the first job's ref.
			for _, backup := range [][]byte{older, backup} {
				view := restoreWithoutGaps(t, backup, s.readJournal())
				wantVersions(t, view, "shop", "app", "1.1.0 released (current), 1.0.0 released")
				r, _ := view.Registry("shop")
				for v := range r.Versions(fsm.VersionFilter{Ref: firstJob.Ref}) {
					t.Errorf("the first job's ref has %s", v.Version)
				}
			}
		})
	}
}

// TestJobsOfTheOldCluster checks that after a restore, a job of the old cluster can neither join, commit nor free a
// reservation that ended or began after the backup. The backup has reservation 2 open, for 1.1.0.
func TestJobsOfTheOldCluster(t *testing.T) {
	lease := fsm.Lease{Run: "run", Millis: fsm.MaxLease}

	// reserveAfter starts a release that was planned at revision basis. Its number is that of the next revision.
	reserveAfter := func(basis uint64) fsm.Op {
		source := fsm.Source{Repository: "shop", Branch: "main", Commit: fmt.Sprint("abcdef", basis)}
		return fsm.Reserve{Bump: bumpMinor, Claim: &fsm.ReleaseClaim{Source: source, Basis: basis, Lease: lease}}
	}
	for name, c := range map[string]struct {
		lost   []fsm.Op // after the backup, so only the journal has them
		number uint64   // of the job's reservation
	}{
		"superseded": {lost: []fsm.Op{fsm.Abandon{Reservation: 2, Run: lease.Run}, reserveAfter(3)}, number: 2},
		"freed":      {lost: []fsm.Op{fsm.Abandon{Reservation: 2, Reuse: true}}, number: 2},
		"reverted":   {lost: []fsm.Op{fsm.Commit{Reservation: 2}, fsm.Revert{Revision: 3}}, number: 2},
		"reserved after the backup": {
			lost: []fsm.Op{fsm.Abandon{Reservation: 2}, fsm.Abandon{Reservation: 2, Reuse: true}, reserveAfter(4)}, number: 5,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "c1", keepAllRevisions)
			s.apply("shop", createApp, reserveAfter(1))
			backup := s.backup()
			s.apply("shop", c.lost...)
			restored := restoreWithoutGaps(t, backup, s.updatedJournal())
			apply := unfreezeShop(restored)

			// New reservations must not get the job's number.
			for range 5 {
				apply(fsm.Reserve{Bump: fsm.Bump{EntityID: "app", Scope: fsm.Major}})
			}
			for _, op := range []fsm.Op{fsm.Join{Reservation: c.number, Lease: lease}, fsm.Commit{Reservation: c.number}} {
				if r := apply(op); r.Refusal == nil {
					t.Errorf("%+v is applied", op)
				}
			}
			apply(fsm.Abandon{Reservation: c.number, Reuse: true})
			if r := apply(fsm.Bump{EntityID: "app", Version: "1.1.0"}); r.Refusal == nil {
				t.Error("the job has freed its version")
			}
		})
	}
}

// TestProgressOfAnOpenRelease checks that a restore brings back the progress that an open release reported after the backup:
// which git tree it was built from, and what it has uploaded. Otherwise a rerun could upload the rest from other source code.
func TestProgressOfAnOpenRelease(t *testing.T) {
	s := newSite(t, "c1", keepAllRevisions)
	claim := &fsm.ReleaseClaim{Source: fsm.Source{Commit: "abcdef1"}, Basis: 1, Lease: fsm.Lease{Run: "run", Millis: fsm.MaxLease}}
	s.apply("shop", createApp, fsm.Reserve{Bump: bumpMinor, Claim: claim}) // reservation 2 holds app 1.1.0
	backup := s.backup()
	uploads := []fsm.Upload{{EntityID: "app", Version: "1.1.0", Command: "c"}}
	report := fsm.Progress{Reservation: 2, Commit: "abcdef2", Tree: "first", Uploads: uploads}
	s.apply("shop", report)
	restored := restoreWithoutGaps(t, backup, s.updatedJournal())
	apply := unfreezeShop(restored)

	// The release is still bound to the first tree.
	otherTree := fsm.Progress{Reservation: 2, Commit: "abcdef3", Tree: "second"}
	if r := apply(otherTree); r.Refusal == nil || r.Refusal.Code != fsm.CodeTreeMismatch {
		t.Errorf("a report about another tree gets %+v", r)
	}

	// The upload is already known, so repeating its report succeeds without a new transaction.
	if r := apply(report); r.Refusal != nil || r.Transaction != nil {
		t.Errorf("the upload is not known: %+v", r)
	}
}

// TestEntityThatCameAndWent checks that a restore keeps the versions of entities that were created and deleted between
// two runs of the journal.
func TestEntityThatCameAndWent(t *testing.T) {
	s := newSite(t, "c1", keepAllRevisions)
	backup := s.backup()
	s.apply("shop", put("day", "calver:YYYY-0M-0D", "2001-02-03"), fsm.Delete{EntityID: "day"})
	s.apply("shop", createApp, bumpMinor, fsm.Delete{EntityID: "app"})
	view := restoreWithoutGaps(t, backup, s.updatedJournal())
	wantVersions(t, view, "shop", "app", "1.1.0 released, 1.0.0 released")
	wantVersions(t, view, "shop", "day", "2001-02-03 released")
}

// TestRenamesLabelsAndContents checks that a journal restores renames and labels, and that the restore lists what it
// cannot bring back.
func TestRenamesLabelsAndContents(t *testing.T) {
	// rename also moves the child docs to the new id, and puts that id into its label.
	rename := func(from, to string) fsm.Op {
		e, docs := put(to, "", "1.0.0").(fsm.Put).Entity, put("docs", "", "1.0.0").(fsm.Put).Entity
		e.Formerly, docs.ParentVersionID = &from, to
		docs.Labels = map[string]string{"follows": to}
		return fsm.Apply{Entities: []fsm.Entity{e, docs}, Delete: []string{from}}
	}
	s := newSite(t, "c1", keepAllRevisions)
	s.apply("shop", createApp, bumpMinor, rename("app", "web"))
	backup := s.backup()

	// After the backup, web becomes site and then app again, and two versions get contents: 1.2.0 is released, and
	// 1.3.0 is only reserved, so the restore abandons it.
	contents := fsm.Contents{{EntityID: "docs", Version: "1.0.0"}}
	s.apply("shop", rename("web", "site"), fsm.Bump{EntityID: "site", Scope: fsm.Minor}, rename("site", "app"),
		fsm.Reserve{Bump: fsm.Bump{EntityID: "app", Scope: fsm.Minor, Ref: "c1", Contents: &contents}},
		fsm.SetContents{EntityID: "app", Version: "1.2.0", Ref: "c0", Contents: contents})

	view := restoreWithoutGaps(t, backup, s.updatedJournal())
	wantVersions(t, view, "shop", "app", "1.3.0 abandoned, 1.2.0 released (current), 1.1.0 released, 1.0.0 released")
	shop, _ := view.Registry("shop")
	docs, _ := shop.Entity("docs")
	if shop.Len() != 2 || len(shop.Family("app")) != 3 || docs.ParentVersionID != "app" || docs.Labels["follows"] != "app" {
		t.Errorf("got %d entities, the ids %q and %+v, want docs below app, which has two former ids", shop.Len(), shop.Family("app"), docs)
	}

	// Contents are always dropped, and so are labels if the journal lacks them.
	_, replayed, _ := restore(backup, bytes.ReplaceAll(s.readJournal(), []byte(`"labels":`), []byte(`"unknown":`)))
	want := []string{"the contents of app@1.3.0 in shop", "the contents of app@1.2.0 in shop", "any new labels of docs in shop"}
	if !slices.Equal(replayed.Dropped, want) {
		t.Errorf("a journal without labels drops %q, want %q", replayed.Dropped, want)
	}
}

// FuzzJournal checks that no file makes a restore panic or write a state that cannot be read, and that journal.Check accepts
// every file that restores without gaps. An input is either a whole file, or a replacement of old by new in the receipts of a
// valid journal. Their hashes are then repaired, so that the change is not simply rejected as damage.
func FuzzJournal(f *testing.F) {
	s, emptyBackup := siteWithJournal(f)
	s.apply("shop", fsm.Commit{Reservation: 3}, put("build", "counter", "7"), fsm.Delete{EntityID: "app"})
	whole := s.updatedJournal()
	f.Add(whole, "", "")
	f.Add(whole, `"newVersion":"1.1.0"`, `"newVersion":null`)
	f.Add(whole, `"oldVersion":null`, `"oldVersion":"x"`)
	f.Add(whole, `"displayName":"","entityId":"app","newVersion":"1.0.0"`, `"entityId":"other"`)
	f.Add([]byte(`{"journal":1,"clusterId":"c1","after":{"shop":{"revision":9}}}`+"\n"), "", "")
	empty := must(fsm.Restore(bytes.NewReader(emptyBackup))).View()
	f.Fuzz(func(t *testing.T, lines []byte, old, new string) {
		if old != "" {
			lines = bug{payload: strings.NewReplacer(old, new)}.inFile(whole, empty)
		}
		status, checkErr := journal.Check(bytes.NewReader(lines))
		_, replayed, err := restore(emptyBackup, lines)
		if err == nil && len(replayed.Gaps) == 0 && (checkErr != nil || !status.CompleteUntil.Equal(replayed.CompleteUntil)) {
			t.Errorf("the restore finds %+v, but the check %+v and %v", replayed, status, checkErr)
		}
	})
}
