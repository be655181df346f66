package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

// A branch starts releases of the entity a on a server whose clock only the test moves.
type branch struct {
	*client.Client
	t       *testing.T
	elapsed atomic.Int64
}

// upToDate is a basis above every revision in these tests, so that the plan is never outdated.
const upToDate = 99

func newBranch(t *testing.T) *branch {
	b := &branch{t: t}
	srv := clienttest.New(t, clienttest.WithClock(func() time.Time { return time.Unix(1_700_000_000, b.elapsed.Load()) }))
	srv.Seed(client.Entity{ID: "a", Type: "component", UpdateStrategy: "independent", DisplayName: "A", CurrentVersion: "1.0.0"})
	b.Client = srv.Client()
	return b
}

func (b *branch) start(source client.Source, basis uint64) (*client.Run, error) {
	source.Branch = "main"
	r, err := b.StartRun(b.t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: "a"}, client.Claim{Source: source, Basis: basis})
	if err == nil {
		b.t.Cleanup(func() {
			r.Finish(b.t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, errors.New("the test has ended"))
		})
	}
	return r, err
}

func (b *branch) expireLeases() { b.elapsed.Add(int64(client.DefaultLease)) }

func (b *branch) mustStart(commit string) *client.Run {
	b.t.Helper()
	owners, err := b.Owners(b.t.Context())
	b.wantOK(err)
	r, err := b.start(client.Source{Repository: "origin", Commit: commit}, owners.Revision)
	b.wantOK(err)
	return r
}

func (b *branch) reservation(r *client.Run) *client.Reservation {
	b.t.Helper()
	v, err := b.Reservation(b.t.Context(), r.Reserved.Reservation)
	b.wantOK(err)
	return v
}

func (b *branch) wantOK(err error) {
	b.t.Helper()
	b.wantCode(err, "")
}

func (b *branch) wantCode(err error, code client.Code) {
	b.t.Helper()
	if e, ok := errors.AsType[*client.Error](err); ok && e.Code != code || !ok && (err != nil || code != "") {
		b.t.Fatalf("got %v, want the code %q", err, code)
	}
}

func (b *branch) wantState(r *client.Run, state string) {
	b.t.Helper()
	if got := b.reservation(r).State; got != state {
		b.t.Fatalf("the release is %s, want %s", got, state)
	}
}

// TestRunThatLostItsLeaseContinuesUntilItIsSuperseded checks that a run whose lease has expired can take it again, but not once
// another release has started on the branch. The first run holds 1.0.1, so the next release gets 1.0.2.
func TestRunThatLostItsLeaseContinuesUntilItIsSuperseded(t *testing.T) {
	b := newBranch(t)
	paused := b.mustStart("c1")

	// While the lease lasts, commit c2 cannot start a release.
	_, err := b.start(client.Source{Repository: "origin", Commit: "c2"}, upToDate)
	b.wantCode(err, client.CodeBranchBusy)

	// The lease expires, and Confirm opens the reservation again.
	b.expireLeases()
	b.wantState(paused, "abandoned")
	b.wantOK(paused.Confirm(t.Context()))
	b.wantState(paused, "open")
	if !paused.Rejoined() {
		t.Error("the run does not know that it has lost its lease")
	}

	// It expires again, and this time c2 starts. The first run can do nothing more.
	b.expireLeases()
	if next := b.mustStart("c2"); next.Reserved.Version() != "1.0.2" || b.reservation(paused).Release.SupersededBy != next.Reserved.Reservation {
		t.Fatalf("the next release has %s, and the first is %+v", next.Reserved.Version(), b.reservation(paused).Release)
	}
	b.wantCode(paused.Confirm(t.Context()), client.CodeReservationEnded)
	b.wantCode(paused.Report(t.Context(), client.ProgressRequest{Commit: "r", Tree: "t"}), client.CodeReservationEnded)
	_, err = paused.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, nil)
	b.wantCode(err, client.CodeReservationEnded)
}

// TestFailedRunLeavesTheReleaseToTheOther checks that if one of two runs of a release fails, the reservation stays open
// for the other, even if the first asks to free its versions.
func TestFailedRunLeavesTheReleaseToTheOther(t *testing.T) {
	b := newBranch(t)
	first := b.mustStart("c1")
	second, err := b.JoinRun(t.Context(), b.reservation(first), client.JoinRequest{})
	b.wantOK(err)
	_, err = first.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{Reuse: true}, errors.New("prepare has failed"))
	if e, ok := errors.AsType[*client.ReleaseError](err); !ok || e.Reusable || e.AbandonErr != nil {
		t.Fatalf("got %+v, want versions that stay allocated", err)
	}
	b.wantState(second, "open")
	_, err = second.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, nil)
	b.wantOK(err)
	b.wantState(second, "committed")
}

// exitStatus is the error of a command, with a text that must not reach the cluster.
type exitStatus int

func (s exitStatus) Error() string { return "the token hunter2 was rejected" }
func (s exitStatus) ExitCode() int { return int(s) }

// TestRunReportsItsUploadAndItsFailureAfterItWasSuperseded checks that the cluster still records what a superseded run
// has uploaded and where it failed. The text of the error, which contains the token hunter2, is not stored.
func TestRunReportsItsUploadAndItsFailureAfterItWasSuperseded(t *testing.T) {
	b := newBranch(t)
	paused := b.mustStart("c1")
	b.expireLeases()
	b.wantState(paused, "abandoned")
	b.mustStart("c2")

	upload := client.Upload{EntityID: "a", Version: "1.0.1", Command: "x"}
	b.wantOK(paused.Report(t.Context(), client.ProgressRequest{Commit: "r", Tree: "t", Uploads: []client.Upload{upload}}))
	failed := fmt.Errorf("publishing: %w", &client.StepError{Step: "upload", EntityID: "a", Err: exitStatus(3)})
	paused.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, failed)

	v := b.reservation(paused)
	want := client.Failure{Step: "upload", EntityID: "a", ExitStatus: 3}
	if v.Status() != client.StatusSuperseded || !v.Release.IsUploaded("a") || v.Release.Failure == nil || *v.Release.Failure != want {
		t.Errorf("the release is %+v", v.Release)
	}
	for e, err := range b.Events(t.Context(), client.HistoryOptions{Receipts: true}) {
		if b.wantOK(err); strings.Contains(e.Payload, "hunter2") {
			t.Errorf("the history has the text of the error: %s", e.Payload)
		}
	}
}

// TestRunWithRejectedURLReportsItsFailure checks that a job's URL that is too long for the cluster does not prevent the
// run from starting or from reporting its failure.
func TestRunWithRejectedURLReportsItsFailure(t *testing.T) {
	b := newBranch(t)
	claim := client.Claim{Source: client.Source{Commit: "c1"}, Basis: upToDate, URL: "https://ci.example/" + strings.Repeat("x", 5000)}
	r, err := b.StartRun(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: "a"}, claim)
	b.wantOK(err)
	r.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, &client.StepError{Step: "build", Err: exitStatus(1)})
	if v := b.reservation(r); v.Status() != client.StatusFailed || v.Release.Failure == nil {
		t.Errorf("the release is %+v", v.Release)
	}
}

// TestFrozenRegistryRepeatsNoFailedRelease checks that a freeze also stops the rerun of a failed release, whether it
// joins the reservation or repeats its idempotency key.
func TestFrozenRegistryRepeatsNoFailedRelease(t *testing.T) {
	b := newBranch(t)
	failed := b.mustStart("c1")
	failed.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, errors.New("the upload has failed"))
	calls := 0
	releaseWithKey := func() error {
		req := client.BumpRequest{Scope: client.Minor, EntityID: "a"}
		_, err := b.Release(t.Context(), req, client.ReleaseOptions{Key: "job"}, func(context.Context, *client.ReserveResponse) error {
			calls++
			return errors.New("the upload has failed")
		})
		return err
	}
	releaseWithKey()
	_, err := b.Freeze(t.Context(), client.FreezeRequest{})
	b.wantOK(err)

	_, err = b.JoinRun(t.Context(), b.reservation(failed), client.JoinRequest{})
	b.wantCode(err, client.CodeRegistryFrozen)
	b.wantCode(releaseWithKey(), client.CodeRegistryFrozen)
	if calls != 1 {
		t.Errorf("the function was called %d times, want only the call before the freeze", calls)
	}
}

// TestOldestLeaseIsFirst checks that among the runs of a release, the one that joined earliest is first, whatever its
// name. When it ends, the next takes its place.
func TestOldestLeaseIsFirst(t *testing.T) {
	b := newBranch(t)
	runs := []*client.Run{b.mustStart("c1")}
	for _, name := range []string{"z", "a"} {
		r, err := b.JoinRun(t.Context(), b.reservation(runs[0]), client.JoinRequest{Run: name})
		b.wantOK(err)
		runs = append(runs, r)
	}
	for ; len(runs) > 0; runs = runs[1:] {
		b.wantOK(runs[0].Confirm(t.Context())) // a renewal keeps the order
		for i, r := range runs {
			if first, err := r.IsFirst(t.Context()); err != nil || first != (i == 0) {
				t.Errorf("run %d of %d: IsFirst() = %v, %v", i, len(runs), first, err)
			}
		}
		runs[0].Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, errors.New("the upload has failed"))
	}
}

// TestUploadedVersionIsNeverFreed checks that a version stays taken once its upload is reported, even after an abandon or a revert
// that asks for reuse. Each release reserves the next patch of the entity a, which starts at 1.0.0.
func TestUploadedVersionIsNeverFreed(t *testing.T) {
	b := newBranch(t)
	r := b.mustStart("c1")
	report := func(tree, entity, version string) error {
		return r.Report(t.Context(), client.ProgressRequest{Commit: "r", Tree: tree, Uploads: []client.Upload{{EntityID: entity, Version: version, Command: "x"}}})
	}

	// A report must name the reserved entity and version, and the same tree as earlier reports.
	b.wantCode(report("t", "other", "1.0.1"), client.CodeInvalidRequest)
	b.wantCode(report("t", "a", "1.0.0"), client.CodeInvalidRequest)
	b.wantOK(report("t", "a", "1.0.1"))
	b.wantCode(report("other", "a", "1.0.1"), client.CodeTreeMismatch)

	// An abandon is refused while the run lives, and does not free 1.0.1 afterwards.
	_, err := b.Abandon(t.Context(), r.Reserved.Reservation, client.AbandonRequest{Reuse: true})
	b.wantCode(err, client.CodeReservationShared)
	r.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, errors.New("the upload failed"))
	_, err = b.Abandon(t.Context(), r.Reserved.Reservation, client.AbandonRequest{Reuse: true})
	b.wantOK(err)
	if r = b.mustStart("c2"); r.Reserved.Version() != "1.0.2" {
		t.Fatalf("after an abandon, the next release has %s", r.Reserved.Version())
	}

	// A revert does not free 1.0.2.
	b.wantOK(report("t", "a", "1.0.2"))
	committed, err := r.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, nil)
	b.wantOK(err)
	_, err = b.Revert(t.Context(), client.RevertRequest{Revision: committed.Revision, Reuse: true})
	b.wantOK(err)
	if next := b.mustStart("c3").Reserved.Version(); next != "1.0.3" {
		t.Errorf("after a revert, the next release has %s", next)
	}
}

// TestReportNamesItsReservation checks that a report cannot mark an upload in another reservation
// with the same number. A restored cluster reuses the numbers of the reservations that it has lost.
func TestReportNamesItsReservation(t *testing.T) {
	b := newBranch(t)
	current := b.mustStart("c1")
	lost := b.reservation(current)
	lost.TransactionID = "00000000-0000-8000-8000-000000000000"
	upload := client.Upload{EntityID: "a", Version: "1.0.1", Command: "x"}
	progress := client.ProgressRequest{Commit: "r", Tree: "t", Uploads: []client.Upload{upload}}

	err := b.ReportUploads(t.Context(), lost, progress)

	if b.reservation(current).Release.IsUploaded("a") {
		t.Error("a report for the lost reservation has marked an upload in the current one")
	}
	b.wantCode(err, client.CodeReservationNotFound)
}

// TestClaimsThatAreRefused checks each reason for which a release cannot start. The last argument of start is the revision on
// which the plan is based.
func TestClaimsThatAreRefused(t *testing.T) {
	b := newBranch(t)
	r := b.mustStart("c1") // from the repository "origin", which then owns the entity
	_, err := r.Finish(t.Context(), client.CommitRequest{}, client.ReleaseOptions{}, nil)
	b.wantOK(err)

	// The plan was made before the last release was committed.
	_, err = b.start(client.Source{Repository: "origin", Commit: "c2"}, r.Reserved.Revision)
	b.wantCode(err, client.CodePlanOutdated)

	// The entity belongs to another repository.
	_, err = b.start(client.Source{Repository: "other", Commit: "c2"}, upToDate)
	b.wantCode(err, client.CodeOtherRepository)

	// The lease is too short, or the revision too large.
	_, err = b.StartRun(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: "a"}, client.Claim{Source: client.Source{Commit: "c1"}, LeaseMillis: 999})
	if b.wantCode(err, client.CodeInvalidRequest); !strings.Contains(err.Error(), "claim.leaseMillis") {
		t.Errorf("the error does not name the field: %v", err)
	}
	_, err = b.start(client.Source{Repository: "origin", Commit: "c2"}, 1<<53) // its receipt would not be canonical JSON
	b.wantCode(err, client.CodeInvalidRequest)

	// Another repository can take the entity over if it says so.
	_, err = b.start(client.Source{Repository: "other", Commit: "c2", TakeOver: true}, upToDate)
	b.wantOK(err)
}

// TestSourceLosesItsCredentials checks that the user and password in a repository's URL are not stored, so that two
// jobs with different passwords count as one repository.
func TestSourceLosesItsCredentials(t *testing.T) {
	b := newBranch(t)
	const url = "https://git.example/shop"
	_, err := b.Record(t.Context(), client.RecordRequest{
		Versions: []client.RecordedVersion{{EntityID: "a", Version: "1.1.0"}},
		Source:   &client.Source{Repository: "https://job:first@git.example/shop", Commit: "c1"},
	})
	b.wantOK(err)
	r, err := b.start(client.Source{Repository: "https://job:second@git.example/shop", Commit: "c2"}, upToDate)
	b.wantOK(err)
	owners, err := b.Owners(t.Context())
	b.wantOK(err)
	if owner, source := owners.Owners[0].Repository, b.reservation(r).Release.Source.Repository; owner != url || source != url {
		t.Errorf("the owner is %s and the source is %s, want %s", owner, source, url)
	}
}
