package publish

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/history"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// A trackedRun has reserved a@1.1.0 and b@1.1.0 in a real registry. Its command is "upload".
type trackedRun struct {
	*fixture
	t       *testing.T
	client  *client.Client
	tracker *reservationTracker
}

func startTrackedRun(t *testing.T) *trackedRun {
	r := &trackedRun{fixture: scenario{args: "a=minor b=minor"}.open(t), t: t, client: clienttest.New(t).Client()}
	d := r.decide(t)
	allocator := &clusterAllocator{registry: &registry{r.client}, checkout: r.checkout}
	must(t, allocator.createEntities(t.Context(), d.project.Packages, nil, d.Releases))
	run := r.reserve(d.bump(), "1111111")
	r.tracker = &reservationTracker{
		decision: d, reservation: allocator.hold(d, run), uploader: r.uploader("upload"),
		progress: client.ProgressRequest{Commit: "2222222", Tree: "3333333"},
	}
	r.printed = nil
	return r
}

// reserve starts a release of a commit of the branch.
func (r *trackedRun) reserve(bump client.BumpRequest, commit string) *client.Run {
	owners, err := r.client.Owners(r.t.Context())
	must(r.t, err)
	bump.Ref = commit
	source := client.Source{Repository: "https://git.example/ui", Branch: "main", Commit: commit}
	claim := client.Claim{Source: source, Arguments: "tesd publish", Basis: owners.Revision}
	run, err := r.client.StartRun(r.t.Context(), bump, claim)
	must(r.t, err)
	r.finishAtEnd(run)
	return run
}

// finishAtEnd stops the renewals of a lease when the test ends.
func (r *trackedRun) finishAtEnd(run *client.Run) {
	r.t.Cleanup(func() { run.Finish(context.Background(), client.CommitRequest{}, client.ReleaseOptions{}, nil) })
}

func (r *trackedRun) read() *client.Reservation {
	now, err := r.client.Reservation(r.t.Context(), r.tracker.reservation.number())
	must(r.t, err)
	return now
}

// anotherRunUploadsWith lets another run report that a command has uploaded some packages.
func (r *trackedRun) anotherRunUploadsWith(command string, ids ...string) {
	other := *r.tracker
	other.uploader = r.uploader(command)
	progress := other.reportOf(other.decision.Releases)
	progress.Uploads = slices.DeleteFunc(progress.Uploads, func(u client.Upload) bool { return !slices.Contains(ids, u.EntityID) })
	must(r.t, r.client.ReportUploads(r.t.Context(), r.read(), progress))
}

// continueRelease makes the run a rerun, whose plan knows of the uploads so far.
func (r *trackedRun) continueRelease() {
	r.state = history.StateContinued
	r.tracker.reservation.response.Replayed = true
	r.earlier = &history.Release{Digests: history.DigestsOf(r.read().Release)}
}

// abandon ends the lease of the run.
func (r *trackedRun) abandon(req client.AbandonRequest) {
	_, err := r.client.Abandon(r.t.Context(), r.tracker.reservation.number(), req)
	must(r.t, err)
}

func (r *trackedRun) record(id, version string) {
	versions := []client.RecordedVersion{{EntityID: id, Version: version}}
	_, err := r.client.Record(r.t.Context(), client.RecordRequest{Versions: versions})
	must(r.t, err)
}

// reportedUploads returns the packages that the cluster has as uploaded by the command of the run.
func (r *trackedRun) reportedUploads() string {
	digests := history.DigestsOf(r.read().Release)
	own := r.tracker.digestOf(r.tracker.decision.Releases[0])
	maps.DeleteFunc(digests, func(_, digest string) bool { return digest != own })
	return strings.Join(slices.Sorted(maps.Keys(digests)), " ")
}

// TestTrack checks that a run which has reserved a@1.1.0 and b@1.1.0 uploads them, unless both are already published or the
// versions are no longer its own. Another run's upload counts only if it had the same command, which is "upload". After an earlier
// attempt or a lost lease, the command is told that it is a rerun. Both packages go in one call, as without --each.
func TestTrack(t *testing.T) {
	for _, c := range []struct {
		name   string
		before func(*trackedRun) // what happens between the reservation and the upload

		sent                   string // "first", "rerun", or "" if nothing is uploaded
		reported, printed, err string // the uploads that the cluster then has, a part of the output, and a part of the error
	}{
		{name: "first run", before: func(*trackedRun) {}, sent: "first", reported: "a b"},
		{name: "rerun", before: (*trackedRun).continueRelease, sent: "rerun", reported: "a b"},
		{
			name: "after a mark of tesd 0.3",
			before: func(r *trackedRun) {
				r.history.HasOldMark = true
				r.tracker.reservation.response.Replayed = true
			},
			sent: "rerun", reported: "a b",
		},
		{
			name: "an earlier run has uploaded all",
			before: func(r *trackedRun) {
				r.anotherRunUploadsWith("upload", "a", "b")
				r.continueRelease()
			},
			reported: "a b", printed: "which an earlier run has uploaded",
		},
		{
			name: "an earlier run has uploaded one",
			before: func(r *trackedRun) {
				r.anotherRunUploadsWith("upload", "a")
				r.continueRelease()
			},
			sent: "rerun", reported: "a b",
		},
		{
			name: "an earlier run has had another command",
			before: func(r *trackedRun) {
				r.anotherRunUploadsWith("other", "a", "b")
				r.continueRelease()
			},
			sent: "rerun", reported: "a b",
		},
		{
			name:     "a concurrent run has uploaded all",
			before:   func(r *trackedRun) { r.anotherRunUploadsWith("upload", "a", "b") },
			reported: "a b", printed: "which is already published",
		},
		{
			name:   "a concurrent run has another command",
			before: func(r *trackedRun) { r.anotherRunUploadsWith("other", "a", "b") },
			sent:   "first", reported: "a b",
		},
		{
			name: "a concurrent run has committed",
			before: func(r *trackedRun) {
				_, err := r.client.Commit(r.t.Context(), r.tracker.reservation.number(), client.CommitRequest{})
				must(r.t, err)
			},
			printed: "a concurrent run has released",
		},
		{
			name:   "the lease was lost",
			before: func(r *trackedRun) { r.abandon(client.AbandonRequest{}) },
			sent:   "rerun", reported: "a b",
		},
		{
			name: "a person has recorded one",
			before: func(r *trackedRun) {
				r.abandon(client.AbandonRequest{})
				r.record("b", "1.1.0")
			},
			sent: "rerun", reported: "a b",
		},
		{
			name: "a person has recorded all",
			before: func(r *trackedRun) {
				r.abandon(client.AbandonRequest{})
				r.record("a", "1.1.0")
				r.record("b", "1.1.0")
			},
			printed: "which is already published",
		},
		{
			name: "the plan has a recorded version, which is not reported",
			before: func(r *trackedRun) {
				b := r.tracker.decision.Releases[1]
				b.Base.History = plan.VersionHistory{b.New.Key(): allocation(r.t, "recorded")}
			},
			sent: "first", reported: "a",
		},
		{
			name: "freed",
			before: func(r *trackedRun) {
				r.abandon(client.AbandonRequest{Run: r.read().Release.Runs[0]}) // as if its lease had expired
				r.abandon(client.AbandonRequest{Reuse: true})
			},
			err: "somebody has freed the versions",
		},
		{
			name: "superseded",
			before: func(r *trackedRun) {
				r.abandon(client.AbandonRequest{})
				r.reserve(client.BumpRequest{Targets: &[]client.Target{{EntityID: "a", Version: "1.1.1", From: "1.0.0"}}}, "4444444")
			},
			err: "has superseded",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := startTrackedRun(t)
			c.before(r)
			sent := ""
			err := r.tracker.track(t.Context(), r.tracker.decision.Releases, func(j Job, isRerun bool) error {
				expect(t, describeReleases(j.Releases), "a@1.1.0 b@1.1.0")
				expect(t, j.Reserved.Replayed, isRerun)
				sent = "first"
				if isRerun {
					sent = "rerun"
				}
				return nil
			})
			expectError(t, err, c.err)
			expect(t, sent, c.sent)
			expect(t, r.reportedUploads(), c.reported)
			expectPart(t, r.output(), c.printed)
		})
	}
}

// TestFailedUploadIsNotReported checks that a failed upload is not recorded in the cluster, and that its error names
// the package where possible.
func TestFailedUploadIsNotReported(t *testing.T) {
	r := startTrackedRun(t)
	// The run has reserved a@1.1.0 and b@1.1.0, in that order.
	releases := r.tracker.decision.Releases
	failure := errors.New("over quota")
	fail := func(Job, bool) error { return failure }

	// Only the upload of a single package can say which one has failed.
	expect(t, r.tracker.track(t.Context(), releases, fail), failure)
	step, ok := errors.AsType[*client.StepError](r.tracker.track(t.Context(), releases[1:], fail))
	if !ok {
		t.Fatal("the error names no step")
	}
	expect(t, *step, client.StepError{Step: "upload", EntityID: "b", Err: failure})
	expect(t, r.reportedUploads(), "")
}

// TestUploadSeesHigherVersionReleasedSinceThePlan checks that a@1.1.0 is uploaded as a backport if 2.0.0 was released
// after the plan was made.
func TestUploadSeesHigherVersionReleasedSinceThePlan(t *testing.T) {
	r := startTrackedRun(t)
	r.record("a", "2.0.0")
	var sent *plan.Release
	must(t, r.tracker.track(t.Context(), r.tracker.decision.Releases[:1], func(j Job, _ bool) error {
		sent = j.Releases[0]
		return nil
	}))
	expect(t, sent.Backport, true)
	expect(t, sent.Current, "2.0.0")
	expect(t, r.reportedUploads(), "a")
}

// A turnTaker is a command that takes turns, as the package managers do.
type turnTaker struct{ *userCommand }

func (turnTaker) takesTurns() bool { return true }

// TestSecondRunAwaitsItsTurn checks that the second run of a release waits for the first if its uploader takes turns.
func TestSecondRunAwaitsItsTurn(t *testing.T) {
	r := startTrackedRun(t)
	second, err := r.client.JoinRun(t.Context(), r.read(), client.JoinRequest{})
	must(t, err)
	r.finishAtEnd(second)
	r.tracker.reservation.lease = second

	// The test cancels the run as soon as it says that it is waiting.
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r.tracker.reservation.logf = func(format string, _ ...any) {
		expectPart(t, format, "waiting for the run")
		cancel()
	}
	errSent := errors.New("both runs upload")
	send := func(Job, bool) error { return errSent }
	expect(t, r.tracker.track(ctx, r.tracker.decision.Releases, send), errSent) // a user's command does not wait

	r.tracker.uploader = turnTaker{r.uploader("upload")}
	expect(t, r.tracker.track(ctx, r.tracker.decision.Releases, send), context.Canceled)
}
