package journal_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

// TestRandomHistories checks that a restore gives the same entities and versions as it did in the
// release that wrote the journal. Each case had random requests to three nodes, and crashes.
func TestRandomHistories(t *testing.T) {
	for n := 1; n <= 8; n++ {
		name := fmt.Sprint("random-", n)
		view := restoreCase(t, name)
		if diff := cmp.Diff(string(recorded(name+"/state")), listState(view)); diff != "" {
			t.Errorf("%s: the restored state differs (-recorded +restored):\n%s", name, diff)
		}
	}
}

func listState(view fsm.View) string {
	var b strings.Builder
	for r := range view.Registries() {
		fmt.Fprintf(&b, "registry %s at revision %d\n", r.ID(), r.Revision())
		for e := range r.Entities("") {
			fmt.Fprintf(&b, "%s\n", e.AppendJSON(nil))
		}
		for v := range r.Versions(fsm.VersionFilter{}) {
			fmt.Fprintf(&b, "%s@%s %s %q\n", v.EntityID, v.Version, v.State, v.Ref)
		}
	}
	fmt.Fprintf(&b, "deleted %q\n", view.DeletedRegistries())
	return b.String()
}

// TestOtherHistories checks that a journal is not restored onto a backup with another history. The
// journal has revisions 1 to 4 of shop, and each backup has only bumps after revision 1. An error
// names the last revision that both have, because that is where their hashes are compared.
func TestOtherHistories(t *testing.T) {
	for name, want := range map[string]string{
		"other-cluster": "the backup belongs to cluster c2",
		"shorter":       "differ at revision 3",
		"same-length":   "differ at revision 4",
		"longer":        "differ at revision 4",
	} {
		_, _, err := restore(recorded(name+"/backup"), recorded("plain/journal"))
		wantError(t, err, client.ErrVerification, want)
	}

	// It does not help to append the backup's own journal.
	joined := slices.Concat(recorded("plain/journal"), recorded("longer/journal"))
	_, _, err := restore(recorded("longer/backup"), joined)
	wantError(t, err, client.ErrVerification, "differ at revision 4")
}

// TestJournalAfterABackup checks that a journal that began after a backup completes that backup,
// and an older one only together with the journal before it.
//
// The first backup is at revision 1, and the first journal ends with the bump at revision 2. The
// second journal begins after a backup of that revision. It has a change of scheme and a bump.
func TestJournalAfterABackup(t *testing.T) {
	const all = "1.2.0 released (current), 1.1.0 released, 1.0.0 released"
	older, newer := recorded("continued/first-backup"), recorded("continued/second-backup")
	first, second := recorded("continued/first-journal"), recorded("continued/second-journal")

	wantVersions(t, restoreWithGaps(t, newer, second), "app", all)
	restoreWithGaps(t, older, second, "registry shop lacks the revisions 2 to 2")
	wantVersions(t, restoreWithGaps(t, older, slices.Concat(first, second)), "app", all)

	// The newest definition of an entity wins, even if its journal comes first in the file.
	shop, _ := restoreWithGaps(t, newer, slices.Concat(second, first)).Registry("shop")
	if e, _ := shop.Entity("app"); e.Scheme != "numeric" {
		t.Errorf("app has the scheme %q, want numeric from the newer journal", e.Scheme)
	}
}

// TestTrimmedHistory checks that revisions which the cluster dropped before a journal had read them
// are a gap, but only for a backup that lacks them. After four bumps, the cluster kept only
// revisions 4 and 5. One journal began before the bumps, and the late one after them.
func TestTrimmedHistory(t *testing.T) {
	for _, name := range []string{"trimmed/journal", "trimmed/late-journal"} {
		view := restoreWithGaps(t, recorded("trimmed/backup"), recorded(name), "registry shop lacks the revisions 2 to 3")
		shop, _ := view.Registry("shop")
		if e, _ := shop.Entity("app"); e.CurrentVersion != "1.4.0" {
			t.Errorf("with %s, app is at %s, want 1.4.0", name, e.CurrentVersion)
		}
		restoreWithGaps(t, recorded("trimmed/latest-backup"), recorded(name))
	}
}

// TestRestoredVersions checks that a restore gives each version of app the right state.
func TestRestoredVersions(t *testing.T) {
	for name, want := range map[string]string{
		// The journal records a pre-release of a side branch.
		"side-branch": "2.0.0-rc.1 released, 1.0.0 released (current)",
		// The backup has a bump, which the journal reverts and frees.
		"revert": "1.1.0 reverted, 1.0.0 released (current)",
		// The journal has a bump, its revert, and the revert of that.
		"revert-of-revert": "1.1.0 released (current), 1.0.0 released",
		// The backup has a bump of app and lib. The journal deletes app, and reverts the rest.
		"revert-rest": "1.1.0 released (current), 1.0.0 released",
		// The backup has an open reservation, which the journal commits.
		"commit": "1.1.0 released (current), 1.0.0 released",
		// The journal frees such a reservation, but a restore frees nothing.
		"freed": "1.1.0 abandoned, 1.0.0 released (current)",
		// The journal changes the scheme to pep440, and bumps.
		"other-scheme": "1.0.0.post1 released (current), 1.0.0 released",
		// The journal deletes app, creates it as a counter at 7, and bumps.
		"return-with-other-scheme": "8 released (current), 7 released, 1.0.0 released",
	} {
		t.Run(name, func(t *testing.T) { wantVersions(t, restoreCase(t, name), "app", want) })
	}
}

// TestRefsOfABatch checks that a restore never gives a version the ref of another bump in the same
// batch. The first bump of each batch names app and has the ref "a".
func TestRefsOfABatch(t *testing.T) {
	for name, want := range map[string][]string{ // the refs of 1.2.0, 1.1.0 and 1.0.0
		"batch-named":    {"b", "a", ""}, // the second names app too
		"batch-same-ref": {"a", "a", ""}, // the second moves all entities, with the same ref
		"batch-unnamed":  {"", "", ""},   // it moves all with another ref, so the receipt does not tell
	} {
		shop, _ := restoreCase(t, name).Registry("shop")
		var got []string
		for v := range shop.Versions(fsm.VersionFilter{EntityID: "app"}) {
			got = append(got, v.Ref)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: the refs are %q, want %q", name, got, want)
		}
	}
}

// TestFreedVersionOfAnotherJob checks that a job that repeats its bump after a restore is refused
// if its version has gone to another job. The job gets 1.1.0 between the two backups. Only the
// journal knows that the version was freed and handed out again, in another way in each case.
func TestFreedVersionOfAnotherJob(t *testing.T) {
	firstJob := fsm.Bump{EntityID: "app", Scope: fsm.Minor, Ref: "first", Once: true}
	for _, name := range []string{"reused-by-bump", "reused-by-batch", "reused-by-reservation", "reused-by-record"} {
		t.Run(name, func(t *testing.T) {
			apply := unfreezeShop(restoreCase(t, name))
			if r := apply(firstJob); r.Refusal == nil || r.Refusal.Code != fsm.CodeReverted {
				t.Errorf("the first job gets %+v", r)
			}

			// Whichever backup is restored, 1.1.0 no longer has the first job's ref.
			for _, backup := range []string{"/older-backup", "/backup"} {
				view := restoreWithGaps(t, recorded(name+backup), recorded(name+"/journal"))
				wantVersions(t, view, "app", "1.1.0 released (current), 1.0.0 released")
				shop, _ := view.Registry("shop")
				for v := range shop.Versions(fsm.VersionFilter{Ref: firstJob.Ref}) {
					t.Errorf("the first job's ref has %s", v.Version)
				}
			}
		})
	}
}

// TestJobsOfTheOldCluster checks that after a restore, a job of the old cluster can neither join,
// commit nor free a reservation that ended or began after the backup. The backup has release 2
// open, for 1.1.0.
func TestJobsOfTheOldCluster(t *testing.T) {
	lease := fsm.Lease{Run: "run", Millis: fsm.MaxLease}
	for name, number := range map[string]uint64{ // of the job's reservation
		"release-superseded":   2,
		"release-freed":        2,
		"release-reverted":     2,
		"release-after-backup": 5, // release 2 was freed, and this one took its version
	} {
		t.Run(name, func(t *testing.T) {
			apply := unfreezeShop(restoreCase(t, name))

			// New reservations must not get the job's number.
			for range 5 {
				apply(fsm.Reserve{Bump: fsm.Bump{EntityID: "app", Scope: fsm.Major}})
			}
			for _, op := range []fsm.Op{fsm.Join{Reservation: number, Lease: lease}, fsm.Commit{Reservation: number}} {
				if r := apply(op); r.Refusal == nil {
					t.Errorf("%+v is applied", op)
				}
			}
			apply(fsm.Abandon{Reservation: number, Reuse: true})
			if r := apply(fsm.Bump{EntityID: "app", Version: "1.1.0"}); r.Refusal == nil {
				t.Error("the job has freed its version")
			}
		})
	}
}

// TestProgressOfAnOpenRelease checks that a restore brings back the progress that an open release
// reported after the backup: which git tree it was built from, and what it has uploaded. Otherwise
// a rerun could upload the rest from other source code.
func TestProgressOfAnOpenRelease(t *testing.T) {
	uploads := []fsm.Upload{{EntityID: "app", Version: "1.1.0", Command: "c"}}
	inJournal := fsm.Progress{Reservation: 2, Commit: "abcdef2", Tree: "first", Uploads: uploads}

	apply := unfreezeShop(restoreCase(t, "release-progress"))

	// The release is still bound to the first tree.
	otherTree := fsm.Progress{Reservation: 2, Commit: "abcdef3", Tree: "second"}
	if r := apply(otherTree); r.Refusal == nil || r.Refusal.Code != fsm.CodeTreeMismatch {
		t.Errorf("a report about another tree gets %+v", r)
	}

	// The upload is already known, so repeating its report succeeds without a new transaction.
	if r := apply(inJournal); r.Refusal != nil || r.Transaction != nil {
		t.Errorf("the upload is not known: %+v", r)
	}
}

// TestEntityThatCameAndWent checks that a restore keeps the versions of entities that were created
// and deleted before the journal could read their definitions.
func TestEntityThatCameAndWent(t *testing.T) {
	view := restoreCase(t, "came-and-went")
	wantVersions(t, view, "app", "1.1.0 released, 1.0.0 released")
	wantVersions(t, view, "day", "2001-02-03 released")
}

// TestRenamesLabelsAndContents checks that a journal restores renames and labels, and that the
// restore lists what it cannot bring back.
//
// In the backup, app has become web. In the journal, it becomes site and then app again. Its child
// docs always has that id in the label "follows". Two versions get contents: 1.2.0 is released, and
// 1.3.0 is only reserved, so the restore abandons it.
func TestRenamesLabelsAndContents(t *testing.T) {
	view := restoreCase(t, "renames")
	wantVersions(t, view, "app", "1.3.0 abandoned, 1.2.0 released (current), 1.1.0 released, 1.0.0 released")
	shop, _ := view.Registry("shop")
	docs, _ := shop.Entity("docs")
	if shop.Len() != 2 || len(shop.Family("app")) != 3 || docs.ParentVersionID != "app" || docs.Labels["follows"] != "app" {
		t.Errorf("got %d entities, the ids %q and %+v, want docs below app, which has two former ids", shop.Len(), shop.Family("app"), docs)
	}

	// Contents are always dropped, and so are labels if the journal lacks them.
	withoutLabels := bytes.ReplaceAll(recorded("renames/journal"), []byte(`"labels":`), []byte(`"unknown":`))
	_, replayed, _ := restore(recorded("renames/backup"), withoutLabels)
	want := []string{"the contents of app@1.3.0 in shop", "the contents of app@1.2.0 in shop", "any new labels of docs in shop"}
	if !slices.Equal(replayed.Dropped, want) {
		t.Errorf("a journal without labels drops %q, want %q", replayed.Dropped, want)
	}
}
