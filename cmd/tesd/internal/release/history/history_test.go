package history_test

import (
	"cmp"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

const (
	noTags       = "packages: {a: {tag: false}, b: {tag: false}}"
	noTagsForB   = "packages: {b: {tag: false}}"
	ignoringTags = "ignore-tags: [a@1.1.0, b@1.1.0]"
)

// A row has a scenario, what became of the two versions, and the state of a run that uploads.
type row struct {
	name string
	scenario
	wantVersions string
	wantRun      history.State
}

func checkRows(t *testing.T, rows []row) {
	for _, r := range rows {
		t.Run(r.name, func(t *testing.T) {
			e := r.evidence(t)
			before := describeVersions(e.Project)
			h := history.Reconcile(e)
			if got := describeVersions(h.Project); got != r.wantVersions {
				t.Errorf("the versions are %q, want %q", got, r.wantVersions)
			}
			state, earlier := h.Classify(history.Run{Command: plan.BareCommand, Uploader: uploadsAll})
			if state != r.wantRun {
				t.Errorf("the run is %v, want %v", state, r.wantRun)
			}
			if repeats := earlier != nil; repeats != (r.wantRun != history.StateNew && r.wantRun != history.StateCanceled) {
				t.Errorf("the run repeats %v", earlier)
			} else if repeats && len(earlier.Versions) != 2 {
				t.Errorf("the run repeats only %v", earlier.Names())
			}
			if after := describeVersions(e.Project); after != before {
				t.Errorf("the evidence has changed from %q to %q", before, after)
			}
		})
	}
}

// TestWithCluster checks that a run repeats an interrupted release of its own commit, and starts anew once the commit has changed
// or the release has been given up. The earlier release is that of a@1.1.0 and b@1.1.0. Unless a row says otherwise, HEAD is its
// release commit, and neither version has a tag. The head "source" is the commit before that.
//
// A pair such as "unrecorded abandoned" gives the states of a and b. "-" means that the version is free. An "unrecorded" version
// is published, but the cluster does not list it as released. An "orphaned" one was uploaded from a commit that the branch has
// lost.
//
// A continued run uploads what is missing. A restoring run only brings back the release commit and its tags.
func TestWithCluster(t *testing.T) {
	const (
		reserved  = "reserved reserved"
		abandoned = "abandoned abandoned"
		released  = "released released"
	)
	// A run stores the tree of its release commit in the reservation, so that a rerun can tell whether the commit was amended.
	running := &reservation{state: "open", versions: reserved, hasNoTree: true}
	failedEarly := &reservation{state: "abandoned", versions: abandoned, hasNoTree: true}
	failed := &reservation{state: "abandoned", versions: abandoned}
	partial := &reservation{state: "abandoned", versions: abandoned, uploaded: "a"}
	committed := &reservation{state: "committed", versions: released, uploaded: "a b"}
	superseded := &reservation{state: "abandoned", versions: abandoned, uploaded: "a", isSuperseded: true}
	freed := &reservation{state: "abandoned", versions: "- -"}
	// A legacy reservation comes from an older tesd, which stored neither the tree nor the uploads.
	legacy := &reservation{state: "abandoned", versions: abandoned, isLegacy: true}
	forgotten := &reservation{versions: released, isLegacy: true, isCompacted: true}
	finishedMark := &plan.Trace{Outcome: plan.Finished, HasUploads: true}

	checkRows(t, []row{
		{
			name: "killed after reserving",
			head: "source", cluster: running,
			wantVersions: reserved,
			wantRun:      history.StateContinued,
		},
		{name: "killed after the commit", cluster: running, wantVersions: reserved, wantRun: history.StateContinued},
		{
			name: "lease expired before the commit",
			head: "source", cluster: failedEarly,
			wantVersions: abandoned,
			wantRun:      history.StateContinued,
		},
		{
			name: "failed after storing the tree", cluster: failed, wantVersions: abandoned,
			wantRun: history.StateContinued,
		},
		{
			name: "failed after an upload, in a fresh clone",
			head: "source", isPushed: true, cluster: partial,
			wantVersions: "unrecorded abandoned",
			wantRun:      history.StateContinued,
		},
		{
			name:   "failed after its command has tagged",
			tagged: "a b", cluster: failed,
			wantVersions: abandoned,
			wantRun:      history.StateContinued,
		},
		{name: "committed without tags", cluster: committed, wantVersions: released, wantRun: history.StateRestoring},
		{
			name: "committed, in a fresh clone",
			head: "source", tagged: "a b", cluster: committed,
			wantVersions: released,
			wantRun:      history.StateRestoring,
		},
		{
			name:   "committed and tagged",
			tagged: "a b", cluster: committed,
			wantVersions: released,
			wantRun:      history.StateFinished,
		},
		{
			name:     "committed, and gets no tags",
			settings: noTags, cluster: committed,
			wantVersions: released,
			wantRun:      history.StateFinished,
		},
		{
			name: "later commit after a failure",
			head: "later", cluster: partial,
			wantVersions: "unrecorded abandoned",
			wantRun:      history.StateNew,
		},
		{
			name: "later commit after a success",
			head: "later", tagged: "a b", cluster: committed,
			wantVersions: released,
			wantRun:      history.StateNew,
		},

		{
			name: "superseded with an untagged upload",
			head: "source", cluster: superseded,
			wantVersions: "unrecorded abandoned",
			wantRun:      history.StateSuperseded,
		},
		{
			name:   "superseded with a tagged upload",
			tagged: "a", cluster: superseded,
			wantVersions: "unrecorded abandoned",
			wantRun:      history.StateNew,
		},
		{
			name:         "superseded without uploads",
			cluster:      &reservation{state: "abandoned", versions: abandoned, isSuperseded: true},
			wantVersions: abandoned,
			wantRun:      history.StateNew,
		},

		{
			name: "freed before the commit", head: "source", cluster: freed, wantVersions: "- -",
			wantRun: history.StateNew,
		},
		{
			name: "freed, so its trace uses up nothing",
			head: "later", cluster: freed,
			wantVersions: "- -",
			wantRun:      history.StateNew,
		},
		{
			name: "freed, and repeated on its commit", cluster: freed, wantVersions: "- -",
			wantRun: history.StateContinued,
		},
		{
			name:         "freed, except for what was uploaded",
			cluster:      &reservation{state: "abandoned", versions: "abandoned -", uploaded: "a", isFreed: true},
			wantVersions: "unrecorded -",
			wantRun:      history.StateNew,
		},

		{
			name: "amended after storing the tree",
			head: "amended", cluster: failed,
			wantVersions: abandoned,
			wantRun:      history.StateNew,
		},
		{
			name: "amended before storing the tree",
			head: "amended", cluster: failedEarly,
			wantVersions: abandoned,
			wantRun:      history.StateContinued,
		},
		{
			name: "source lost in a force-push",
			head: "rewritten", cluster: &reservation{state: "abandoned", versions: abandoned, uploaded: "a", sourceIsLost: true},
			wantVersions: "orphaned abandoned",
			wantRun:      history.StateNew,
		},

		{
			name:   "finished by an offline rerun",
			tagged: "a b", mark: finishedMark, cluster: failed,
			wantVersions: "unrecorded unrecorded",
			wantRun:      history.StateFinished,
		},
		{
			name: "trace of an offline run with the same number",
			head: "later", cluster: &reservation{state: "committed", versions: "- -", isOfOtherSource: true},
			wantVersions: abandoned,
			wantRun:      history.StateNew,
		},

		// The ledger is read in several requests, and before the reservation.
		{
			name:         "committed while it was read",
			cluster:      &reservation{state: "committed", versions: "reserved released"},
			wantVersions: "reserved released",
			wantRun:      history.StateContinued,
		},
		{
			name: "reserved while it was read",
			head: "source", cluster: &reservation{state: "open", versions: "- reserved"},
			wantVersions: "- reserved",
			wantRun:      history.StateContinued,
		},

		{name: "legacy", cluster: legacy, wantVersions: abandoned, wantRun: history.StateContinued},
		{
			name: "legacy and amended", head: "amended", cluster: legacy, wantVersions: abandoned,
			wantRun: history.StateNew,
		},
		{
			name: "legacy, and forgotten by the cluster",
			head: "source", tagged: "a b", cluster: forgotten,
			wantVersions: released,
			wantRun:      history.StateRestoring,
		},

		{
			name:   "withdrawn in the cluster",
			tagged: "a b", cluster: &reservation{state: "committed", versions: "reverted reverted"},
			wantVersions: "reverted reverted",
			wantRun:      history.StateNew,
		},
		{
			name: "withdrawn in the settings",
			head: "revert", tagged: "a b", settings: ignoringTags, cluster: committed,
			wantVersions: "reverted reverted",
			wantRun:      history.StateNew,
		},
		{
			name:   "ignored, but the files still have it",
			tagged: "a b", settings: ignoringTags, cluster: committed,
			wantVersions: released,
			wantRun:      history.StateFinished,
		},
		{
			name: "commit reverted after a failure",
			head: "revert", cluster: failed,
			wantVersions: abandoned,
			wantRun:      history.StateNew,
		},

		{
			name:     "reverted at the remote after an upload",
			canceled: "release", cluster: partial,
			wantVersions: "unrecorded abandoned",
			wantRun:      history.StateCanceled,
		},
		{
			name:     "reverted at the remote while it runs",
			canceled: "release", cluster: running,
			wantVersions: reserved,
			wantRun:      history.StateCanceled,
		},
		{
			name:     "reverted at the remote after all uploads",
			canceled: "release", cluster: committed,
			wantVersions: released,
			wantRun:      history.StateRestoring,
		},
	})
}

// TestWithoutCluster checks that git alone shows how an earlier release of a@1.1.0 and b@1.1.0 has ended: a version with its tag
// is released, and a release commit without its tags has failed, so that a rerun continues it. If tags are turned off, the mark
// decides, which is a record that the run leaves in git.
//
// Unless a row says otherwise, HEAD is the release commit, and neither version has a tag. The head "source" is the commit before
// that. wantVersions has the states of a and b, with "-" for a version of which this branch knows nothing.
func TestWithoutCluster(t *testing.T) {
	const (
		abandoned = "abandoned abandoned"
		released  = "released released"
		withdrawn = "reverted reverted"
	)
	uploading := &plan.Trace{HasUploads: true}
	started := &plan.Trace{Outcome: plan.Started, HasUploads: true}
	finished := &plan.Trace{Outcome: plan.Finished, HasUploads: true}
	rows := []row{
		{name: "killed before the commit", head: "source", wantVersions: "- -", wantRun: history.StateNew},
		{name: "failed after the commit", wantVersions: abandoned, wantRun: history.StateContinued},
		{
			name: "failed after the push, in a fresh clone",
			head: "source", isPushed: true,
			wantVersions: abandoned,
			wantRun:      history.StateContinued,
		},
		{
			name: "failed after one tag", tagged: "a", wantVersions: "released abandoned",
			wantRun: history.StateContinued,
		},
		{name: "tagged", tagged: "a b", wantVersions: released, wantRun: history.StateFinished},
		{
			name: "tagged, in a fresh clone",
			head: "source", isPushed: true, tagged: "a b",
			wantVersions: released,
			wantRun:      history.StateRestoring,
		},
		{name: "later commit after a failure", head: "later", wantVersions: abandoned, wantRun: history.StateNew},
		{
			name: "later commit after a success",
			head: "later", tagged: "a b",
			wantVersions: released,
			wantRun:      history.StateNew,
		},
		{
			name:   "the missing version was recorded",
			tagged: "a", recorded: "b",
			wantVersions: released,
			wantRun:      history.StateRestoring,
		},
		{
			name: "amended after its mark",
			head: "amended", mark: uploading,
			wantVersions: abandoned,
			wantRun:      history.StateNew,
		},
		{
			name: "failed, and lost in a force-push",
			head: "rewritten", mark: uploading,
			wantVersions: abandoned,
			wantRun:      history.StateNew,
		},
		{
			name: "tagged on another branch",
			head: "rewritten", tagged: "a b", mark: uploading,
			wantVersions: "- -",
			wantRun:      history.StateNew,
		},

		{
			name:     "no tags, and the mark says started",
			settings: noTags, mark: started,
			wantVersions: abandoned,
			wantRun:      history.StateContinued,
		},
		{
			name:     "no tags, and the mark says finished",
			settings: noTags, mark: finished,
			wantVersions: released,
			wantRun:      history.StateFinished,
		},
		{name: "no tags and no mark", settings: noTags, wantVersions: released, wantRun: history.StateContinued},
		{
			name: "no tags and no mark, at a later commit",
			head: "later", settings: noTags,
			wantVersions: released,
			wantRun:      history.StateNew,
		},
		{
			name:         "one package without tags fails with the other",
			settings:     noTagsForB,
			wantVersions: abandoned,
			wantRun:      history.StateContinued,
		},
		{
			name:     "one package without tags ends with the other",
			settings: noTagsForB, tagged: "a",
			wantVersions: released,
			wantRun:      history.StateFinished,
		},

		{
			name: "withdrawn in the settings",
			head: "revert", tagged: "a b", settings: ignoringTags,
			wantVersions: withdrawn,
			wantRun:      history.StateNew,
		},
		{
			name: "commit reverted, and no tags exist", head: "revert", wantVersions: withdrawn,
			wantRun: history.StateNew,
		},
		{
			name: "commit reverted, but the tags count",
			head: "revert", tagged: "a b",
			wantVersions: released,
			wantRun:      history.StateNew,
		},
		{
			name: "commit reverted, and one version recorded",
			head: "revert", recorded: "a",
			wantVersions: "released reverted",
			wantRun:      history.StateNew,
		},
		{
			name: "one package without tags is withdrawn with the other",
			head: "revert", settings: noTagsForB,
			wantVersions: withdrawn,
			wantRun:      history.StateNew,
		},

		{
			name: "reverted at the remote before any run",
			head: "source", canceled: "source",
			wantVersions: "- -",
			wantRun:      history.StateCanceled,
		},
		{
			name: "reverted at the remote after a failure",
			head: "source", isPushed: true, canceled: "release",
			wantVersions: abandoned,
			wantRun:      history.StateCanceled,
		},
		{
			name:   "reverted at the remote after its tags",
			tagged: "a b", canceled: "release",
			wantVersions: released,
			wantRun:      history.StateFinished,
		},
	}
	t.Run("offline", func(t *testing.T) { checkRows(t, rows) })

	// The rows also hold for a cluster that has lost the reservation.
	for i := range rows {
		rows[i].cluster = &reservation{isOfOtherSource: true}
	}
	t.Run("restored cluster", func(t *testing.T) { checkRows(t, rows) })
}

// TestKindsOfRun checks that a run does not continue an unfinished release if it has other arguments or only catches up. HEAD is
// the release commit, and by default it lacks its tags, so the release has failed. With tags turned off, its end is unknown, and a
// run that uploads nothing takes it for finished.
func TestKindsOfRun(t *testing.T) {
	uploadsNothing := func(*plan.Package, version.Version) bool { return false }
	for _, c := range []struct {
		name string
		scenario
		run  history.Run
		want history.State
	}{
		{name: "other arguments", run: history.Run{Command: "tesd publish a=major"}, want: history.StateNew},
		{name: "plan after an unknown end", settings: noTags, run: history.Run{}, want: history.StateFinished},
		{
			name:     "no uploads after an unknown end",
			settings: noTags,
			run:      history.Run{Uploader: uploadsNothing},
			want:     history.StateFinished,
		},
		{name: "catching up after a failure", run: history.Run{OnlyCatchesUp: true}, want: history.StateNew},
		{
			name:   "catching up after a success",
			tagged: "a b",
			run:    history.Run{OnlyCatchesUp: true},
			want:   history.StateFinished,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.run.Command = cmp.Or(c.run.Command, plan.BareCommand)
			if got, _ := history.Reconcile(c.evidence(t)).Classify(c.run); got != c.want {
				t.Errorf("the run is %v, want %v", got, c.want)
			}
		})
	}
}

// TestForgottenUploads checks that tesd concludes that a finished release of a and b has left out uploads only if there is proof.
// The proof can come from the cluster, from the mark that a run leaves in git, or from a note in the clone. A person who commits
// the reservation after the uploads have begun is trusted to have finished them.
func TestForgottenUploads(t *testing.T) {
	const byRun, byPerson = "tesd publish: a fix", "uploaded by hand"
	committed := func(r reservation) *reservation {
		r.state = "committed"
		r.versions = "released released"
		return &r
	}
	for _, c := range []struct {
		name string
		scenario
		want history.Uploads
	}{
		{
			name:    "all uploads are reported",
			cluster: committed(reservation{reason: byRun, uploaded: "a b"}),
			want:    history.UploadsDone,
		},
		{
			name:    "a run has committed without uploads",
			cluster: committed(reservation{reason: byRun}),
			want:    history.UploadsForgotten,
		},
		{
			name:    "a rerun has dropped the rest",
			cluster: committed(reservation{reason: byRun, uploaded: "a"}),
			want:    history.UploadsForgotten,
		},
		{
			name:    "a person has committed after an upload",
			cluster: committed(reservation{reason: byPerson, uploaded: "a"}),
			want:    history.UploadsDone,
		},
		{
			name:    "a person has committed after a failed upload",
			cluster: committed(reservation{reason: byPerson, failedStep: "upload"}),
			want:    history.UploadsDone,
		},
		{
			name:    "a person has committed after a failed push",
			cluster: committed(reservation{reason: byPerson, failedStep: "push"}),
			want:    history.UploadsUnknown,
		},
		{
			name:    "a legacy reservation",
			cluster: committed(reservation{reason: byRun, isLegacy: true}),
			want:    history.UploadsUnknown,
		},
		{
			name: "an offline run has uploaded late",
			mark: &plan.Trace{Outcome: plan.Finished, HasUploads: true}, cluster: committed(reservation{reason: byRun}),
			want: history.UploadsDone,
		},
		{name: "offline, in a fresh clone", want: history.UploadsUnknown},
		{name: "offline, in the same clone", notedNoUpload: true, want: history.UploadsForgotten},
		{
			name: "offline, with the mark of an upload",
			mark: &plan.Trace{HasUploads: true},
			want: history.UploadsDone,
		},
		{name: "offline, with a mark without uploads", mark: &plan.Trace{}, want: history.UploadsForgotten},
		{
			name: "offline, finished by a rerun without uploads",
			mark: &plan.Trace{Outcome: plan.Finished},
			want: history.UploadsForgotten,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.tagged = "a b"
			finished := history.Reconcile(c.evidence(t)).Finished
			if finished == nil {
				t.Error("HEAD has no finished release")
			} else if got := finished.Uploads(uploadsAll); got != c.want {
				t.Errorf("the uploads are %v, want %v", got, c.want)
			}
		})
	}
}

// TestHasPublished checks that a merged release pull request counts as published once its release has a tag, or is
// committed and needs none. The commit "source" stands for the merge.
func TestHasPublished(t *testing.T) {
	committed := &reservation{state: "committed", versions: "released released"}
	for _, c := range []struct {
		name string
		scenario
		want bool
	}{
		{name: "not started", head: "source", want: false},
		{
			name: "running",
			head: "source", cluster: &reservation{state: "open", versions: "reserved reserved"},
			want: false,
		},
		{name: "failed", head: "source", mark: &plan.Trace{}, want: false},
		{name: "committed without tags", head: "source", cluster: committed, want: false},
		{name: "committed, and gets no tags", head: "source", settings: noTags, cluster: committed, want: true},
		{name: "a later commit has a tag", tagged: "a", want: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := history.Reconcile(c.evidence(t))
			if got := h.HasPublished(h.Project.Ancestry.Get("source")); got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}
