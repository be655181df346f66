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
	versions string
	state    history.State
}

func runRows(t *testing.T, rows []row) {
	for _, r := range rows {
		t.Run(r.name, func(t *testing.T) {
			e := r.evidence(t)
			before := describeVersions(e.Project)
			h := history.Reconcile(e)
			if got := describeVersions(h.Project); got != r.versions {
				t.Errorf("the versions are %q, want %q", got, r.versions)
			}
			state, earlier := h.Classify(history.Run{Command: plan.BareCommand, Uploader: uploadsAll})
			if state != r.state {
				t.Errorf("the run is %v, want %v", state, r.state)
			}
			if repeats := earlier != nil; repeats != (r.state != history.StateNew && r.state != history.StateCanceled) {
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

// TestWithCluster has the states and the crashes of decision 0028.
func TestWithCluster(t *testing.T) {
	const (
		reserved  = "reserved reserved"
		abandoned = "abandoned abandoned"
		released  = "released released"
	)
	running := &reservation{state: "open", versions: reserved, hasNoTree: true}
	failedEarly := &reservation{state: "abandoned", versions: abandoned, hasNoTree: true}
	failed := &reservation{state: "abandoned", versions: abandoned}
	partial := &reservation{state: "abandoned", versions: abandoned, uploaded: "a"}
	committed := &reservation{state: "committed", versions: released, uploaded: "a b"}
	superseded := &reservation{state: "abandoned", versions: abandoned, uploaded: "a", isSuperseded: true}
	freed := &reservation{state: "abandoned", versions: "- -"}
	legacy := &reservation{state: "abandoned", versions: abandoned, isLegacy: true}
	forgotten := &reservation{versions: released, isLegacy: true, isCompacted: true}
	finishedMark := &plan.Trace{Outcome: plan.Finished, HasUploads: true}

	runRows(t, []row{
		{"killed after reserving", scenario{head: "source", cluster: running}, reserved, history.StateContinued},
		{"killed after the commit", scenario{cluster: running}, reserved, history.StateContinued},
		{"lease expired before the commit", scenario{head: "source", cluster: failedEarly}, abandoned, history.StateContinued},
		{"failed after storing the tree", scenario{cluster: failed}, abandoned, history.StateContinued},
		{"failed after an upload, in a fresh clone", scenario{head: "source", isPushed: true, cluster: partial}, "unrecorded abandoned", history.StateContinued},
		{"failed after its command has tagged", scenario{tagged: "a b", cluster: failed}, abandoned, history.StateContinued},
		{"committed without tags", scenario{cluster: committed}, released, history.StateRestoring},
		{"committed, in a fresh clone", scenario{head: "source", tagged: "a b", cluster: committed}, released, history.StateRestoring},
		{"committed and tagged", scenario{tagged: "a b", cluster: committed}, released, history.StateFinished},
		{"committed, and gets no tags", scenario{settings: noTags, cluster: committed}, released, history.StateFinished},
		{"later commit after a failure", scenario{head: "later", cluster: partial}, "unrecorded abandoned", history.StateNew},
		{"later commit after a success", scenario{head: "later", tagged: "a b", cluster: committed}, released, history.StateNew},

		{"superseded with an untagged upload", scenario{head: "source", cluster: superseded}, "unrecorded abandoned", history.StateSuperseded},
		{"superseded with a tagged upload", scenario{tagged: "a", cluster: superseded}, "unrecorded abandoned", history.StateNew},
		{"superseded without uploads", scenario{cluster: &reservation{state: "abandoned", versions: abandoned, isSuperseded: true}}, abandoned, history.StateNew},

		{"freed before the commit", scenario{head: "source", cluster: freed}, "- -", history.StateNew},
		{"freed, so its trace uses up nothing", scenario{head: "later", cluster: freed}, "- -", history.StateNew},
		{"freed, and repeated on its commit", scenario{cluster: freed}, "- -", history.StateContinued},
		{
			"freed in part, on an older cluster",
			scenario{cluster: &reservation{state: "abandoned", versions: "abandoned -", uploaded: "a", wasRefused: true}},
			"unrecorded -", history.StateNew,
		},

		{"amended after storing the tree", scenario{head: "amended", cluster: failed}, abandoned, history.StateNew},
		{"amended before storing the tree", scenario{head: "amended", cluster: failedEarly}, abandoned, history.StateContinued},
		{
			"source lost in a force-push",
			scenario{head: "rewritten", cluster: &reservation{state: "abandoned", versions: abandoned, uploaded: "a", sourceIsLost: true}},
			"orphaned abandoned", history.StateNew,
		},

		{"finished by an offline rerun", scenario{tagged: "a b", mark: finishedMark, cluster: failed}, "unrecorded unrecorded", history.StateFinished},
		{
			"trace of an offline run with the same number",
			scenario{head: "later", cluster: &reservation{state: "committed", versions: "- -", isOfOtherSource: true}},
			abandoned, history.StateNew,
		},

		// The ledger is read in several requests, and before the reservation.
		{"committed while it was read", scenario{cluster: &reservation{state: "committed", versions: "reserved released"}}, "reserved released", history.StateContinued},
		{"reserved while it was read", scenario{head: "source", cluster: &reservation{state: "open", versions: "- reserved"}}, "- reserved", history.StateContinued},

		{"legacy", scenario{cluster: legacy}, abandoned, history.StateContinued},
		{"legacy and amended", scenario{head: "amended", cluster: legacy}, abandoned, history.StateNew},
		{"legacy, and forgotten by the cluster", scenario{head: "source", tagged: "a b", cluster: forgotten}, released, history.StateRestoring},

		{"withdrawn in the cluster", scenario{tagged: "a b", cluster: &reservation{state: "committed", versions: "reverted reverted"}}, "reverted reverted", history.StateNew},
		{"withdrawn in the settings", scenario{head: "revert", tagged: "a b", settings: ignoringTags, cluster: committed}, "reverted reverted", history.StateNew},
		{"ignored, but the files still have it", scenario{tagged: "a b", settings: ignoringTags, cluster: committed}, released, history.StateFinished},
		{"commit reverted after a failure", scenario{head: "revert", cluster: failed}, abandoned, history.StateNew},

		{"reverted at the remote after an upload", scenario{canceled: "release", cluster: partial}, "unrecorded abandoned", history.StateCanceled},
		{"reverted at the remote while it runs", scenario{canceled: "release", cluster: running}, reserved, history.StateCanceled},
		{"reverted at the remote after all uploads", scenario{canceled: "release", cluster: committed}, released, history.StateRestoring},
	})
}

// TestWithoutCluster has what git alone shows. The rows also hold for a cluster that has lost the reservation.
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
		{"killed before the commit", scenario{head: "source"}, "- -", history.StateNew},
		{"failed after the commit", scenario{}, abandoned, history.StateContinued},
		{"failed after the push, in a fresh clone", scenario{head: "source", isPushed: true}, abandoned, history.StateContinued},
		{"failed after one tag", scenario{tagged: "a"}, "released abandoned", history.StateContinued},
		{"tagged", scenario{tagged: "a b"}, released, history.StateFinished},
		{"tagged, in a fresh clone", scenario{head: "source", isPushed: true, tagged: "a b"}, released, history.StateRestoring},
		{"later commit after a failure", scenario{head: "later"}, abandoned, history.StateNew},
		{"later commit after a success", scenario{head: "later", tagged: "a b"}, released, history.StateNew},
		{"the missing version was recorded", scenario{tagged: "a", recorded: "b"}, released, history.StateRestoring},
		{"amended after its mark", scenario{head: "amended", mark: uploading}, abandoned, history.StateNew},
		{"failed, and lost in a force-push", scenario{head: "rewritten", mark: uploading}, abandoned, history.StateNew},
		{"tagged on another branch", scenario{head: "rewritten", tagged: "a b", mark: uploading}, "- -", history.StateNew},

		{"no tags, and the mark says started", scenario{settings: noTags, mark: started}, abandoned, history.StateContinued},
		{"no tags, and the mark says finished", scenario{settings: noTags, mark: finished}, released, history.StateFinished},
		{"no tags and no mark", scenario{settings: noTags}, released, history.StateContinued},
		{"no tags and no mark, at a later commit", scenario{head: "later", settings: noTags}, released, history.StateNew},
		{"one package without tags fails with the other", scenario{settings: noTagsForB}, abandoned, history.StateContinued},
		{"one package without tags ends with the other", scenario{settings: noTagsForB, tagged: "a"}, released, history.StateFinished},

		{"withdrawn in the settings", scenario{head: "revert", tagged: "a b", settings: ignoringTags}, withdrawn, history.StateNew},
		{"commit reverted, and no tags exist", scenario{head: "revert"}, withdrawn, history.StateNew},
		{"commit reverted, but the tags count", scenario{head: "revert", tagged: "a b"}, released, history.StateNew},
		{"commit reverted, and one version recorded", scenario{head: "revert", recorded: "a"}, "released reverted", history.StateNew},
		{"one package without tags is withdrawn with the other", scenario{head: "revert", settings: noTagsForB}, withdrawn, history.StateNew},

		{"reverted at the remote before any run", scenario{head: "source", canceled: "source"}, "- -", history.StateCanceled},
		{"reverted at the remote after a failure", scenario{head: "source", isPushed: true, canceled: "release"}, abandoned, history.StateCanceled},
		{"reverted at the remote after its tags", scenario{tagged: "a b", canceled: "release"}, released, history.StateFinished},
	}
	t.Run("offline", func(t *testing.T) { runRows(t, rows) })

	for i := range rows {
		rows[i].cluster = &reservation{isOfOtherSource: true}
	}
	t.Run("restored cluster", func(t *testing.T) { runRows(t, rows) })
}

func TestKindsOfRun(t *testing.T) {
	uploadsNothing := func(*plan.Package, version.Version) bool { return false }
	for _, c := range []struct {
		name string
		scenario
		run  history.Run
		want history.State
	}{
		{"other arguments", scenario{}, history.Run{Command: "tesd publish a=major"}, history.StateNew},
		{"plan after an unknown end", scenario{settings: noTags}, history.Run{}, history.StateFinished},
		{"no uploads after an unknown end", scenario{settings: noTags}, history.Run{Uploader: uploadsNothing}, history.StateFinished},
		{"catching up after a failure", scenario{}, history.Run{OnlyCatchesUp: true}, history.StateNew},
		{"catching up after a success", scenario{tagged: "a b"}, history.Run{OnlyCatchesUp: true}, history.StateFinished},
	} {
		c.run.Command = cmp.Or(c.run.Command, plan.BareCommand)
		if got, _ := history.Reconcile(c.evidence(t)).Classify(c.run); got != c.want {
			t.Errorf("%s: the run is %v, want %v", c.name, got, c.want)
		}
	}
}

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
		{"all uploads are reported", scenario{cluster: committed(reservation{reason: byRun, uploaded: "a b"})}, history.UploadsDone},
		{"a run has committed without uploads", scenario{cluster: committed(reservation{reason: byRun})}, history.UploadsForgotten},
		{"a rerun has dropped the rest", scenario{cluster: committed(reservation{reason: byRun, uploaded: "a"})}, history.UploadsForgotten},
		{"a person has committed after an upload", scenario{cluster: committed(reservation{reason: byPerson, uploaded: "a"})}, history.UploadsDone},
		{"a person has committed after a failed upload", scenario{cluster: committed(reservation{reason: byPerson, failedStep: "upload"})}, history.UploadsDone},
		{"a person has committed after a failed push", scenario{cluster: committed(reservation{reason: byPerson, failedStep: "push"})}, history.UploadsUnknown},
		{"a legacy reservation", scenario{cluster: committed(reservation{reason: byRun, isLegacy: true})}, history.UploadsUnknown},
		{
			"an offline run has uploaded late",
			scenario{mark: &plan.Trace{Outcome: plan.Finished, HasUploads: true}, cluster: committed(reservation{reason: byRun})},
			history.UploadsDone,
		},
		{"offline, in a fresh clone", scenario{}, history.UploadsUnknown},
		{"offline, in the same clone", scenario{isNoted: true}, history.UploadsForgotten},
		{"offline, with the mark of an upload", scenario{mark: &plan.Trace{HasUploads: true}}, history.UploadsDone},
		{"offline, with a mark without uploads", scenario{mark: &plan.Trace{}}, history.UploadsForgotten},
		{"offline, finished by a rerun without uploads", scenario{mark: &plan.Trace{Outcome: plan.Finished}}, history.UploadsForgotten},
	} {
		c.tagged = "a b"
		finished := history.Reconcile(c.evidence(t)).Finished
		if finished == nil {
			t.Errorf("%s: HEAD has no finished release", c.name)
		} else if got := finished.Uploads(uploadsAll); got != c.want {
			t.Errorf("%s: the uploads are %v, want %v", c.name, got, c.want)
		}
	}
}

// TestHasPublished takes the source for the merge of a release pull request.
func TestHasPublished(t *testing.T) {
	committed := &reservation{state: "committed", versions: "released released"}
	for _, c := range []struct {
		name string
		scenario
		want bool
	}{
		{"not started", scenario{head: "source"}, false},
		{"running", scenario{head: "source", cluster: &reservation{state: "open", versions: "reserved reserved"}}, false},
		{"failed", scenario{head: "source", mark: &plan.Trace{}}, false},
		{"committed without tags", scenario{head: "source", cluster: committed}, false},
		{"committed, and gets no tags", scenario{head: "source", settings: noTags, cluster: committed}, true},
		{"a later commit has a tag", scenario{tagged: "a"}, true},
	} {
		h := history.Reconcile(c.evidence(t))
		if got := h.HasPublished(h.Project.Ancestry.Get("source")); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
