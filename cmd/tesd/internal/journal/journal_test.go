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

// A site is a node and the path of its journal.
type site struct {
	tb     testing.TB
	node   *solo.Node
	routes transport
	path   string
}

func newSite(tb testing.TB, clusterID string, historyKeep uint64) *site {
	node := solo.New(solo.Config{
		NodeID: "n1", Now: time.Now, ClusterID: clusterID, Registry: client.DefaultRegistry, HistoryKeep: historyKeep, Key: []byte(signingKey),
	})
	return &site{tb, node, serve(tb, node), filepath.Join(tb.TempDir(), "journal")}
}

// run applies commands without idempotency keys, which would keep the history from being trimmed.
func (s *site) run(registry string, ops ...fsm.Op) {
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
	app   = put("app", "", "1.0.0")
	minor = fsm.Bump{EntityID: "app", Scope: fsm.Minor}
)

// once does what "tesd journal --once" does.
func (s *site) once(after *fsm.View) error {
	f, err := journal.Open(s.path, s.routes.client(), after)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.CatchUp(context.Background())
}

func (s *site) catchUp() []byte {
	s.tb.Helper()
	wantError(s.tb, s.once(nil), nil, "")
	return s.lines()
}

func (s *site) lines() []byte  { return must(os.ReadFile(s.path)) }
func (s *site) backup() []byte { return backupOf(s.node.View()) }

func (s *site) write(text []byte) {
	if err := os.WriteFile(s.path, text, 0o600); err != nil {
		s.tb.Fatal(err)
	}
}

func wantError(tb testing.TB, err, class error, text string) {
	tb.Helper()
	if !errors.Is(err, class) || err != nil && !strings.Contains(err.Error(), text) {
		tb.Fatalf("got %v, want %v with %q", err, class, text)
	}
}

// wantGaps restores a backup, and returns the state.
func wantGaps(t *testing.T, backup, lines []byte, gaps ...string) fsm.View {
	t.Helper()
	view, replayed, err := restore(backup, lines, []byte(signingKey))
	if err != nil || !slices.Equal(replayed.Gaps, gaps) {
		t.Fatalf("got %+v and %v, want the gaps %q", replayed, err, gaps)
	}
	return view
}

// wantVersions compares the ledger of an entity, in which * marks the current version.
func wantVersions(t *testing.T, view fsm.View, registry, entity, want string) {
	t.Helper()
	r, _ := view.Registry(registry)
	e, _ := r.Entity(entity)
	var got []string
	for v := range r.Versions(fsm.VersionFilter{EntityID: entity}) {
		got = append(got, fmt.Sprint(v.Version, " ", v.State))
		if v.Version == e.CurrentVersion {
			got[len(got)-1] += "*"
		}
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("%s has %s, want %s", entity, strings.Join(got, ", "), want)
	}
}

// story returns a backup, and a journal with the lines header, definitions, four receipts, a checkpoint, a deletion and
// a checkpoint.
func story(tb testing.TB) (s *site, backup []byte) {
	s = newSite(tb, "c1", 0)
	backup = s.backup()
	s.run("shop", app, minor, fsm.Reserve{Bump: minor}, fsm.Revert{Revision: 2})
	s.catchUp()
	s.run("trial", app, minor, fsm.DeleteRegistry{})
	s.catchUp()
	return s, backup
}

// TestKillAtAnyByte checks that a journal that was cut off at any byte is continued, and then restores everything that
// story did.
func TestKillAtAnyByte(t *testing.T) {
	s, backup := story(t)
	whole := s.lines()
	for size := range len(whole) {
		if size > 100 && size%97 != 0 && !bytes.Contains(whole[size-1:size+1], []byte("\n")) {
			continue // the middle of a line is like any other
		}
		s.write(whole[:size])
		view := wantGaps(t, backup, s.catchUp())
		wantVersions(t, view, "shop", "app", "1.2.0 abandoned, 1.1.0 reverted, 1.0.0 released*")
		if deleted := view.DeletedRegistries(); !slices.Equal(deleted, []string{"trial"}) {
			t.Fatalf("after %d bytes, the deleted registries are %q", size, deleted)
		}
	}
}

// TestOtherFilesAreNotWritten checks that a file that is not a journal of this format is refused for writing and for
// restoring, and stays unchanged.
func TestOtherFilesAreNotWritten(t *testing.T) {
	s, backup := story(t)
	for _, text := range []string{"notes", "notes\n", "\n", `{"name":"app"}`, "{}\n", `{"journal":2,"clusterId":"c1"}` + "\n", string(backup), strings.Repeat("\x00", 1<<17)} {
		s.write([]byte(text))
		wantError(t, s.once(nil), client.ErrVerification, "not a journal")
		_, _, err := restore(backup, []byte(text))
		wantError(t, err, client.ErrVerification, "not a journal")
		if string(s.lines()) != text {
			t.Errorf("%.80q was changed", text)
		}
	}
	_, _, err := restore(backup, nil)
	wantError(t, err, client.ErrVerification, "empty")
}

// TestDamage checks that a changed or missing line is reported as a gap by a restore, and keeps the journal from being
// continued. Line 1 is the header, 2 has definitions, 3 to 6 are receipts, 8 is a deletion, and 7 and 9 are
// checkpoints.
func TestDamage(t *testing.T) {
	s, backup := story(t)
	whole := strings.SplitAfter(string(s.lines()), "\n")
	for name, c := range map[string]struct {
		line     int
		old, new string // the whole line if old is empty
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
			wantGaps(t, backup, damaged, c.gaps...)
			s.write(damaged)
			wantError(t, s.once(nil), client.ErrVerification, c.gaps[0])
			if !bytes.Equal(s.lines(), damaged) {
				t.Error("the file was changed")
			}
		})
	}

	// A journal that ends before its first checkpoint is incomplete too.
	wantGaps(t, backup, []byte(strings.Join(whole[:6], "")), "the journal had not yet caught up with the cluster")
}

// TestDamagedHeader checks that a restore still uses the other lines, unless they are of another cluster.
func TestDamagedHeader(t *testing.T) {
	s, backup := story(t)
	_, rest, _ := strings.Cut(string(s.lines()), "\n")
	for header, gap := range map[string]string{"\x00\x00\n": "line 1 is damaged", "": "the first line is missing"} {
		s.write([]byte(header + rest))
		wantError(t, s.once(nil), client.ErrVerification, "its beginning is damaged")
		wantVersions(t, wantGaps(t, backup, s.lines(), gap), "shop", "app", "1.2.0 abandoned, 1.1.0 reverted, 1.0.0 released*")
		_, _, err := restore(newSite(t, "c2", 0).backup(), s.lines())
		wantError(t, err, client.ErrVerification, "the backup belongs to cluster c2")
	}
}

// TestOnlyValuesMatter checks that a journal still restores without gaps after a tool has sorted its keys and changed
// its white space.
func TestOnlyValuesMatter(t *testing.T) {
	s, backup := story(t)
	var sorted []byte
	for text := range bytes.Lines(s.lines()) {
		var value any
		wantError(t, json.Unmarshal(text, &value), nil, "")
		sorted = append(append(sorted, must(json.Marshal(value))...), " \r\n"...)
	}
	wantGaps(t, backup, sorted)
}

// TestSignatures checks that a restore with the signing key finds a forged signature in the first receipt, which is
// line 3. Without the key, it counts all four receipts as unverified.
func TestSignatures(t *testing.T) {
	s, backup := story(t)
	forged := bytes.Replace(s.lines(), []byte(`"signature":"`), []byte(`"signature":"0`), 1)
	if _, replayed, _ := restore(backup, forged, []byte(signingKey)); replayed.Gaps[0] != "line 3 is damaged" || replayed.Unverified != 0 {
		t.Errorf("with the key: %+v", replayed)
	}
	if _, replayed, _ := restore(backup, forged); len(replayed.Gaps) != 0 || replayed.Unverified != 4 {
		t.Errorf("without the key: %+v", replayed)
	}
}

// TestMissingSignatures checks that zeros pass for a lost key only in receipts that the backup already has.
func TestMissingSignatures(t *testing.T) {
	s, earlier := story(t)
	stripped := regexp.MustCompile(`"signature":"\w+`).ReplaceAll(s.lines(), []byte(`"signature":"`+strings.Repeat("0", 64)))
	if _, replayed, err := restore(earlier, stripped, []byte(signingKey)); err != nil || len(replayed.Gaps) == 0 || replayed.Versions != 0 {
		t.Errorf("with an earlier backup: %+v, %v; want gaps and no versions", replayed, err)
	}
	if _, replayed, err := restore(s.backup(), stripped, []byte(signingKey)); err != nil || len(replayed.Gaps) != 0 {
		t.Errorf("with a backup that has the receipts: %+v, %v; want no gaps", replayed, err)
	}
}

// TestOtherHistories checks that a journal is neither continued from a cluster with another history, nor restored onto
// its backup. The journal has revisions 1 to 4 of shop in cluster c1.
func TestOtherHistories(t *testing.T) {
	s, _ := story(t)
	lines := s.lines()
	for _, c := range []struct {
		name               string
		clusterID          string
		bumps              int    // of the other cluster, after revision 1
		following, restore string // a part of the error of each; an empty one is not checked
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
			other := newSite(t, c.clusterID, 0)
			other.run("shop", app)
			other.run("shop", slices.Repeat([]fsm.Op{minor}, c.bumps)...)
			other.write(lines)
			wantError(t, other.once(nil), client.ErrGap, c.following)
			if !bytes.Equal(other.lines(), lines) {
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
	s, rolledBack := newSite(t, "c1", 0), newSite(t, "c1", 0)
	s.run("shop", app, minor)
	patch := fsm.Bump{EntityID: "app", Scope: fsm.Patch}
	rolledBack.run("shop", app, patch, patch)
	for _, lines := range [][]byte{s.catchUp(), slices.Concat(s.catchUp(), rolledBack.catchUp())} {
		_, _, err := restore(rolledBack.backup(), lines)
		wantError(t, err, client.ErrVerification, "the histories of registry shop differ at revision 2")
	}
}

// TestJournalsJoinedNewestFirst checks that the newest definition of an entity wins, even if its journal comes first in
// the file.
func TestJournalsJoinedNewestFirst(t *testing.T) {
	s := newSite(t, "c1", 0)
	s.run("shop", app)
	backup, older := s.node.View(), s.catchUp()

	// A second journal begins after the backup, and sees the scheme change.
	s.write(nil)
	s.run("shop", put("app", "numeric", "1.0.0"))
	wantError(t, s.once(&backup), nil, "")
	shop, _ := wantGaps(t, backupOf(backup), slices.Concat(s.lines(), older)).Registry("shop")
	if e, _ := shop.Entity("app"); e.Scheme != "numeric" {
		t.Errorf("app has the scheme %q, want numeric from the newer journal", e.Scheme)
	}
}

// TestTrimmedHistory checks that a journal reports a lasting gap if the cluster drops revisions before the journal has
// read them.
func TestTrimmedHistory(t *testing.T) {
	for name, isKnown := range map[string]bool{"of a known registry": true, "of a new registry": false} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "c1", 2) // keeps two revisions
			gap := "registry shop lacks the revisions 1 to 3"
			backup := s.backup()
			if !isKnown {
				s.catchUp()
			}
			if s.run("shop", app); isKnown {
				s.catchUp()
				gap = "registry shop lacks the revisions 2 to 3"
			}

			// Of revisions 1 to 5, the cluster now has only 4 and 5. Every run reports the gap, and adds no checkpoint.
			s.run("shop", minor, minor, minor, minor)
			for range 2 {
				wantError(t, s.once(nil), client.ErrGap, gap)
			}
			_, err := journal.Check(bytes.NewReader(s.lines()))
			wantError(t, err, client.ErrGap, gap)
			if n := bytes.Count(s.lines(), []byte("completeUntil")); n != 1 {
				t.Errorf("there are %d checkpoints", n)
			}

			// A restore reports the gap too, but still reaches the latest version.
			view, replayed, _ := restore(backup, s.lines())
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
	s := newSite(t, "c1", 2) // keeps two revisions
	s.run("shop", app)
	older := s.backup()                       // at revision 1
	s.run("shop", minor, minor, minor, minor) // revisions 2 to 5, of which 4 and 5 are kept
	if status := must(journal.Check(bytes.NewReader(s.catchUp()))); status.Trimmed != 1 {
		t.Errorf("the status is %+v, want one registry with a trimmed history", status)
	}
	wantGaps(t, older, s.lines(), "registry shop lacks the revisions 2 to 3")
	wantGaps(t, s.backup(), s.lines())
}

// TestTrimmedBeforeTheFirstCheckpoint checks that revisions that are dropped after a journal has begun are a gap, even
// before its first checkpoint. The test stops a journal after its header. A backup from that time would need the
// revisions that the cluster then drops.
func TestTrimmedBeforeTheFirstCheckpoint(t *testing.T) {
	for registry, gap := range map[string]string{"shop": "registry shop lacks the revisions 1 to 3", "young": "registry young lacks"} {
		s := newSite(t, "c1", 2)
		s.run("shop", app)
		header, _, _ := strings.Cut(string(s.catchUp()), "\n")
		s.write([]byte(header + "\n"))
		s.run(registry, app, minor, minor, minor, minor)
		wantError(t, s.once(nil), client.ErrGap, gap)
		if bytes.Contains(s.lines(), []byte("completeUntil")) {
			t.Errorf("there is a checkpoint:\n%s", s.lines())
		}
	}
}

// TestAfter checks that a new journal can begin after a backup. It then holds only the later revisions, so it completes
// that backup, but not an older one.
func TestAfter(t *testing.T) {
	s := newSite(t, "c1", 0)
	s.run("shop", app) // revision 1 is app 1.0.0
	backupAt1 := s.backup()
	s.run("shop", minor) // revision 2 is app 1.1.0
	stateAt2 := s.node.View()
	journalUpTo2 := s.catchUp()
	s.write(nil) // empties the file, so that the next run begins a new journal

	// The journal cannot begin after the backup of another cluster.
	otherCluster := newSite(t, "c2", 0).node.View()
	wantError(t, s.once(&otherCluster), client.ErrGap, "the backup belongs to cluster c2")

	// It begins after revision 2, so a restore of the older backup lacks that revision.
	wantError(t, s.once(&stateAt2), nil, "")
	wantGaps(t, backupAt1, s.lines(), "registry shop lacks the revisions 2 to 2")

	// Once the journal has begun, a newer backup does not move its start.
	s.run("shop", minor) // revision 3 is app 1.2.0
	stateAt3 := s.node.View()
	wantError(t, s.once(&stateAt3), nil, "")
	if n := bytes.Count(s.lines(), []byte(`"receipt"`)); n != 1 {
		t.Errorf("the file has %d receipts, want only that of revision 3", n)
	}

	// The journal completes its own backup. Together with the first journal, it also completes the older one.
	const all = "1.2.0 released*, 1.1.0 released, 1.0.0 released" // * marks the current version
	fromNewer := wantGaps(t, backupOf(stateAt2), s.lines())
	wantVersions(t, fromNewer, "shop", "app", all)
	fromOlder := wantGaps(t, backupAt1, slices.Concat(journalUpTo2, s.lines()))
	wantVersions(t, fromOlder, "shop", "app", all)
}

// TestListWithoutDeletedRegistries checks that a journal writes no checkpoint if the list of registries does not say
// which were deleted, since it may then be incomplete.
func TestListWithoutDeletedRegistries(t *testing.T) {
	s := newSite(t, "c1", 0)
	s.run("shop", app)
	node := s.routes

	// A token for only some registries gets such a list.
	s.routes = bug{list: func(l *client.RegistriesResponse) { l.Deleted = nil }}.inNode(node)
	wantError(t, s.once(nil), client.ErrNotAllowed, "only some registries")

	// A node of an older release also leaves out the cluster's id.
	s.routes = bug{list: func(l *client.RegistriesResponse) { l.Deleted, l.ClusterID = nil, "" }}.inNode(node)
	wantError(t, s.once(nil), client.ErrUnavailable, "older release")
	if !bytes.Contains(s.lines(), []byte("receipt")) || bytes.Contains(s.lines(), []byte("completeUntil")) {
		t.Errorf("want receipts without a checkpoint:\n%s", s.lines())
	}
}

// TestOneWriter checks that an open journal cannot be opened again, and that its writer notices when the file is moved
// away.
func TestOneWriter(t *testing.T) {
	testenv.SkipOnWindows(t, "to rename a file that is open")
	s := newSite(t, "c1", 0)
	f := must(journal.Open(s.path, s.routes.client(), nil))
	defer f.Close()
	wantError(t, s.once(nil), client.ErrConflict, "another process")
	wantError(t, os.Rename(s.path, s.path+".1"), nil, "")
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
		s, _ := story(t)
		f := must(journal.Open(s.path, s.routes.client(), nil))
		defer f.Close()
		changed := change(s.lines())
		s.write(changed)
		if err := f.CatchUp(t.Context()); err == nil || !strings.Contains(err.Error(), name) || !bytes.Equal(s.lines(), changed) {
			t.Errorf("%s: got %v and\n%s", name, err, s.lines())
		}
	}
}

// TestFollow checks that following an idle cluster costs one request a second and few checkpoints, and that it outlasts
// an outage.
func TestFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, "c1", 0)
		s.run("shop", app)
		s.catchUp()
		requests, isDown := make(chan bool, 1000), make(chan bool, 1) // their lengths serve as a counter and a flag
		c := transport(func(r *http.Request) (*http.Response, error) {
			if requests <- true; len(isDown) > 0 {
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

		// Rounds run at seconds 0 to 25, and add three checkpoints to the one that the file had.
		<-time.After(25500 * time.Millisecond)
		if checkpoints := bytes.Count(s.lines(), []byte("completeUntil")); len(requests) != 26 || checkpoints != 1+3 {
			t.Errorf("26 idle rounds have made %d requests and %d checkpoints", len(requests), checkpoints-1)
		}

		// An outage is reported once, and so is its end. The bump that happened meanwhile is fetched.
		isDown <- true
		s.run("shop", minor)
		<-time.After(time.Minute)
		<-isDown
		<-time.After(5 * time.Second)
		stop()
		wantError(t, <-ended, nil, "")
		if len(reports) != 2 || reports[0] == nil || reports[1] != nil || !bytes.Contains(s.lines(), []byte("1.1.0")) {
			t.Errorf("after an outage, the reports are %v, and the file is\n%s", reports, s.lines())
		}
	})
}

// TestRestoredVersions checks that a restore from a backup and a journal gives each version the right state. Revision 1
// creates app 1.0.0, and * marks the current version.
func TestRestoredVersions(t *testing.T) {
	side := &fsm.Source{Repository: "shop", Commit: "abcdef1", Side: true}
	for name, c := range map[string]struct {
		before, after []fsm.Op // the backup, and after the creation of app
		want          string
	}{
		"a pre-release of a side branch": {
			nil, []fsm.Op{fsm.Record{Versions: []fsm.Recorded{{EntityID: "app", Version: "2.0.0-rc.1"}}, Source: side}},
			"2.0.0-rc.1 released, 1.0.0 released*",
		},
		"a revert of what the backup has": {[]fsm.Op{minor}, []fsm.Op{fsm.Revert{Revision: 2, Reuse: true}}, "1.1.0 reverted, 1.0.0 released*"},
		"a revert of a revert":            {nil, []fsm.Op{minor, fsm.Revert{Revision: 2}, fsm.Revert{Revision: 3}}, "1.1.0 released*, 1.0.0 released"},
		"a commit of an open reservation": {[]fsm.Op{fsm.Reserve{Bump: minor}}, []fsm.Op{fsm.Commit{Reservation: 2}}, "1.1.0 released*, 1.0.0 released"},
		"a freed reservation": {
			[]fsm.Op{fsm.Reserve{Bump: minor}}, []fsm.Op{fsm.Abandon{Reservation: 2, Reuse: true}}, "1.1.0 abandoned, 1.0.0 released*",
		},
		"another scheme": {
			nil, []fsm.Op{put("app", "pep440", ""), fsm.Bump{EntityID: "app", Version: "1.0.0.post1"}}, "1.0.0.post1 released*, 1.0.0 released",
		},
		"a return with another scheme": {
			nil, []fsm.Op{fsm.Delete{EntityID: "app"}, put("app", "counter", "7"), fsm.Bump{EntityID: "app", Scope: fsm.Next}},
			"8 released*, 7 released, 1.0.0 released",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "c1", 0)
			s.run("shop", app)
			s.run("shop", c.before...)
			backup := s.backup()
			s.run("shop", c.after...)
			wantVersions(t, wantGaps(t, backup, s.catchUp()), "shop", "app", c.want)
		})
	}
}

// resume returns the machine of a restored cluster, as a function that applies a command to the unfrozen registry "shop".
func resume(view fsm.View) func(fsm.Op) fsm.Result {
	m := must(fsm.Restore(bytes.NewReader(backupOf(view))))
	apply := func(op fsm.Op) fsm.Result {
		c := fsm.Command{Registry: "shop", Actor: fsm.System.Actor, Grant: fsm.System.Grant, Op: op}
		return m.Apply(m.View().Index()+1, fsm.Entry{Commands: []fsm.Command{c}})[0]
	}
	apply(fsm.Freeze{})
	return apply
}

// TestFreedVersionOfAnotherJob checks that a job does not get back its version after that was freed and handed out again.
func TestFreedVersionOfAnotherJob(t *testing.T) {
	once := fsm.Bump{EntityID: "app", Scope: fsm.Minor, Ref: "first", Once: true}
	for name, next := range map[string][]fsm.Op{
		"a bump":        {minor},
		"a batch":       {fsm.Batch{Requests: []fsm.Bump{minor}}},
		"a reservation": {fsm.Reserve{Bump: minor}, fsm.Commit{Reservation: 4}},
		"a record":      {fsm.Record{Versions: []fsm.Recorded{{EntityID: "app", Version: "1.1.0"}}}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "c1", 0)
			s.run("shop", app)
			older := s.backup()
			s.run("shop", once) // the first job gets 1.1.0
			backup := s.backup()
			s.run("shop", fsm.Revert{Revision: 2, Reuse: true})
			s.run("shop", next...)
			if r := resume(wantGaps(t, backup, s.catchUp()))(once); r.Refusal == nil || r.Refusal.Code != fsm.CodeReverted {
				t.Errorf("the first job gets %+v", r)
			}

			// Whichever backup is restored, 1.1.0 no longer has the first job's ref.
			for _, backup := range [][]byte{older, backup} {
				view := wantGaps(t, backup, s.lines())
				wantVersions(t, view, "shop", "app", "1.1.0 released*, 1.0.0 released")
				r, _ := view.Registry("shop")
				for v := range r.Versions(fsm.VersionFilter{Ref: once.Ref}) {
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
	release := func(basis uint64) fsm.Op {
		source := fsm.Source{Repository: "shop", Branch: "main", Commit: fmt.Sprint("abcdef", basis)}
		return fsm.Reserve{Bump: minor, Claim: &fsm.ReleaseClaim{Source: source, Basis: basis, Lease: lease}}
	}
	for name, c := range map[string]struct {
		lost   []fsm.Op // after the backup, so only the journal has them
		number uint64   // of the job's reservation
	}{
		"superseded": {lost: []fsm.Op{fsm.Abandon{Reservation: 2, Run: lease.Run}, release(3)}, number: 2},
		"freed":      {lost: []fsm.Op{fsm.Abandon{Reservation: 2, Reuse: true}}, number: 2},
		"reverted":   {lost: []fsm.Op{fsm.Commit{Reservation: 2}, fsm.Revert{Revision: 3}}, number: 2},
		"reserved after the backup": {
			lost: []fsm.Op{fsm.Abandon{Reservation: 2}, fsm.Abandon{Reservation: 2, Reuse: true}, release(4)}, number: 5,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "c1", 0)
			s.run("shop", app, release(1))
			backup := s.backup()
			s.run("shop", c.lost...)
			apply := resume(wantGaps(t, backup, s.catchUp()))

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

// TestProgressOfAnOpenRelease checks that a rerun cannot finish a half-uploaded release from other content.
func TestProgressOfAnOpenRelease(t *testing.T) {
	s := newSite(t, "c1", 0)
	claim := &fsm.ReleaseClaim{Source: fsm.Source{Commit: "abcdef1"}, Basis: 1, Lease: fsm.Lease{Run: "run", Millis: fsm.MaxLease}}
	s.run("shop", app, fsm.Reserve{Bump: minor, Claim: claim})
	backup := s.backup()
	report := fsm.Progress{Reservation: 2, Commit: "abcdef2", Tree: "first", Uploads: []fsm.Upload{{EntityID: "app", Version: "1.1.0", Command: "c"}}}
	s.run("shop", report)
	apply := resume(wantGaps(t, backup, s.catchUp()))
	if r := apply(fsm.Progress{Reservation: 2, Commit: "abcdef3", Tree: "second"}); r.Refusal == nil || r.Refusal.Code != fsm.CodeTreeMismatch {
		t.Errorf("a report about another tree gets %+v", r)
	}
	if r := apply(report); r.Refusal != nil || r.Transaction != nil {
		t.Errorf("the upload is not known: %+v", r)
	}
}

// TestEntityThatCameAndWent checks that a restore keeps the versions of entities that were created and deleted between
// two runs of the journal.
func TestEntityThatCameAndWent(t *testing.T) {
	s := newSite(t, "c1", 0)
	backup := s.backup()
	s.run("shop", put("day", "calver:YYYY-0M-0D", "2001-02-03"), fsm.Delete{EntityID: "day"}, app, minor, fsm.Delete{EntityID: "app"})
	view := wantGaps(t, backup, s.catchUp())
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
	s := newSite(t, "c1", 0)
	s.run("shop", app, minor, rename("app", "web"))
	backup := s.backup()

	// After the backup, web becomes site and then app again, and two versions get contents.
	contents := fsm.Contents{{EntityID: "docs", Version: "1.0.0"}}
	s.run("shop", rename("web", "site"), fsm.Bump{EntityID: "site", Scope: fsm.Minor}, rename("site", "app"),
		fsm.Reserve{Bump: fsm.Bump{EntityID: "app", Scope: fsm.Minor, Ref: "c1", Contents: &contents}},
		fsm.SetContents{EntityID: "app", Version: "1.2.0", Ref: "c0", Contents: contents})

	view := wantGaps(t, backup, s.catchUp())
	wantVersions(t, view, "shop", "app", "1.3.0 abandoned, 1.2.0 released*, 1.1.0 released, 1.0.0 released")
	shop, _ := view.Registry("shop")
	if docs, _ := shop.Entity("docs"); shop.Len() != 2 || len(shop.Family("app")) != 3 || docs.ParentVersionID != "app" || docs.Labels["follows"] != "app" {
		t.Errorf("got %d entities, the ids %q and %+v, want docs below app, which has two former ids", shop.Len(), shop.Family("app"), docs)
	}

	// Contents are always dropped, and so are labels if the journal lacks them.
	_, replayed, _ := restore(backup, bytes.ReplaceAll(s.lines(), []byte(`"labels":`), []byte(`"unknown":`)))
	want := []string{"the contents of app@1.3.0 in shop", "the contents of app@1.2.0 in shop", "any new labels of docs in shop"}
	if !slices.Equal(replayed.Dropped, want) {
		t.Errorf("a journal without labels drops %q, want %q", replayed.Dropped, want)
	}
}

// FuzzJournal checks that no file makes a restore panic or write a state that cannot be read. The hashes are repaired, so
// that changes to a payload get past them.
func FuzzJournal(f *testing.F) {
	s, backup := story(f)
	s.run("shop", fsm.Commit{Reservation: 3}, put("build", "counter", "7"), fsm.Delete{EntityID: "app"})
	whole := s.catchUp()
	f.Add(whole, "", "")
	f.Add(whole, `"newVersion":"1.1.0"`, `"newVersion":null`)
	f.Add(whole, `"oldVersion":null`, `"oldVersion":"x"`)
	f.Add(whole, `"displayName":"","entityId":"app","newVersion":"1.0.0"`, `"entityId":"other"`)
	f.Add([]byte(`{"journal":1,"clusterId":"c1","after":{"shop":{"revision":9}}}`+"\n"), "", "")
	empty := must(fsm.Restore(bytes.NewReader(backup))).View()
	f.Fuzz(func(t *testing.T, lines []byte, old, new string) {
		if old != "" {
			lines = bug{payload: strings.NewReplacer(old, new)}.inFile(whole, empty)
		}
		status, checkErr := journal.Check(bytes.NewReader(lines))
		_, replayed, err := restore(backup, lines)
		if err == nil && len(replayed.Gaps) == 0 && (checkErr != nil || !status.CompleteUntil.Equal(replayed.CompleteUntil)) {
			t.Errorf("the restore finds %+v, but the check %+v and %v", replayed, status, checkErr)
		}
	})
}
