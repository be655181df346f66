package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
)

func minorOfA() client.BumpRequest { return client.BumpRequest{Scope: client.Minor, EntityID: "a"} }

// release runs a job that releases a minor version of the entity a, and returns its error.
func (b *branch) release(o client.ReleaseOptions, publish func(number uint64) error) error {
	_, err := b.Release(b.t.Context(), minorOfA(), o, func(_ context.Context, r *client.ReserveResponse) error {
		return publish(r.Reservation)
	})
	return err
}

func (b *branch) free(number uint64) error {
	_, err := b.Abandon(b.t.Context(), number, client.AbandonRequest{Reuse: true})
	return err
}

// wantUnfinished compares the unfinished reservations, each given as its state and the status of its job.
func (b *branch) wantUnfinished(want ...string) {
	b.t.Helper()
	var got []string
	for r, err := range b.Reservations(b.t.Context(), client.ReservationOptions{State: client.StateUnfinished}) {
		b.wantOK(err)
		got = append(got, fmt.Sprintf("%s/%s", r.State, r.JobStatus))
	}
	if !slices.Equal(got, want) {
		b.t.Fatalf("the unfinished reservations are %q, want %q", got, want)
	}
}

// TestJobHoldsItsVersions checks that nobody frees the versions of a running job or of its rerun,
// and that the list of reservations follows both.
func TestJobHoldsItsVersions(t *testing.T) {
	b := newBranch(t)
	broken := errors.New("no compiler")
	for range 2 {
		err := b.release(client.ReleaseOptions{Key: "job"}, func(number uint64) error {
			b.wantUnfinished("open/running")
			b.wantCode(b.free(number), client.CodeReservationShared)
			return broken
		})
		if failed, ok := errors.AsType[*client.ReleaseError](err); !ok || failed.Err != broken || failed.AbandonErr != nil {
			t.Fatalf("the release failed with %#v", err)
		}
		b.wantUnfinished("abandoned/failed")
	}
	b.wantOK(b.free(2))
	b.wantUnfinished()
}

// TestJobOutlivesItsLease checks that an expiry leaves the reservation open, and that the job can
// still commit it.
func TestJobOutlivesItsLease(t *testing.T) {
	b := newBranch(t)
	b.wantOK(b.release(client.ReleaseOptions{}, func(uint64) error {
		b.wantUnfinished("open/running")
		b.expireLeases()
		b.wantUnfinished("open/")
		return nil
	}))
	b.wantUnfinished()
}

// TestJobsOfAMatrix checks that a failed job leaves the versions to the one that still runs, and
// that a job also runs once the reservation is committed.
func TestJobsOfAMatrix(t *testing.T) {
	b := newBranch(t)
	o := client.ReleaseOptions{Key: "matrix", AlwaysRun: true, Reuse: true}
	broken := errors.New("no compiler")

	b.wantOK(b.release(o, func(number uint64) error {
		if err := b.release(o, func(uint64) error { return broken }); !errors.Is(err, broken) {
			t.Errorf("the second job ended with %v", err)
		}
		b.wantUnfinished("open/running")
		b.wantCode(b.free(number), client.CodeReservationShared)
		return nil
	}))

	hasRun := false
	b.wantOK(b.release(o, func(uint64) error { hasRun = true; return nil }))
	if !hasRun {
		t.Error("the last job has not run")
	}
}

// TestFreezeStopsTheRerunOfAFailedJob checks that a freeze also stops a rerun while the lease of a
// killed job keeps the failed reservation open.
func TestFreezeStopsTheRerunOfAFailedJob(t *testing.T) {
	b := newBranch(t)
	o := client.ReleaseOptions{Key: "job"}
	b.wantOK(b.release(o, func(uint64) error { // its lease stands for that of the killed job
		b.release(o, func(uint64) error { return errors.New("no compiler") })
		_, err := b.Freeze(t.Context(), client.FreezeRequest{})
		b.wantOK(err)

		b.wantCode(b.release(o, func(uint64) error { return nil }), client.CodeRegistryFrozen)
		return nil
	}))
}

// TestJobBeyondTheLimitOfRuns checks that the 101st job of a matrix runs without a lease.
func TestJobBeyondTheLimitOfRuns(t *testing.T) {
	t.Parallel()
	b := newBranch(t)
	started := 0
	var start func(uint64) error
	start = func(uint64) error {
		if started++; started > fsm.MaxRuns {
			return nil
		}
		return b.release(client.ReleaseOptions{Key: "matrix"}, start)
	}

	b.wantOK(b.release(client.ReleaseOptions{Key: "matrix"}, start))

	if started != 101 {
		t.Errorf("%d jobs have run, want 101", started)
	}
}

// TestJobFreesAfterAResentReserve checks that a lost response does not count as a second run.
func TestJobFreesAfterAResentReserve(t *testing.T) {
	srv := startA(t)
	srv.LoseAnswers(1)
	j := &job{t: t, c: srv.Client(), options: client.ReleaseOptions{Reuse: true}}

	_, err := j.releaseWithResult(errors.New("no compiler"))

	if failed, ok := errors.AsType[*client.ReleaseError](err); !ok || !failed.Reusable {
		t.Errorf("the release failed with %+v", err)
	}
}

// TestJobKeepsTryingForItsLease checks which requests a job of 40 seconds sends, and when.
func TestJobKeepsTryingForItsLease(t *testing.T) {
	reserved := answer(200, `{"success":true,"reservation":7,"reserved":[{"entityId":"a","newVersion":"1.1.0"}]}`)
	lost := refuse(409, client.CodeLeaseLost, client.OutcomeRejected)
	freed := refuse(409, client.CodeReservationEnded, client.OutcomeRejected)
	for name, c := range map[string]struct {
		nodes []node
		want  []string
	}{
		"it renews its lease": {
			nodes: []node{done},
			want:  []string{"join at 0s", "publish at 0s", "renew at 30s", "commit at 40s"},
		},
		"it joins again after an expiry": {
			nodes: []node{done, lost, done},
			want:  []string{"join at 0s", "publish at 0s", "renew at 30s", "join at 30s", "commit at 40s"},
		},
		"it begins during an outage": {
			nodes: []node{hang, hang, lost, done},
			want: []string{
				"join at 0s", "join at 3s", "publish at 5s", "renew at 6s", "join at 6s", "renew at 36s", "commit at 45s",
			},
		},
		"its versions were freed before it began": {
			nodes: []node{freed},
			want:  []string{"join at 0s"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				events := make(chan string, 100)
				note := func(event string) { events <- fmt.Sprint(event, " at ", time.Since(start).Round(time.Second)) }
				nodes := []node{reserved}
				for _, n := range c.nodes {
					nodes = append(nodes, func(r *http.Request) (*http.Response, error) {
						note(path.Base(r.URL.Path))
						return n(r)
					})
				}
				cl, _ := scriptedClient(t, oneEndpoint, nodes...)

				_, err := cl.Release(t.Context(), minorOfA(), client.ReleaseOptions{}, func(context.Context, *client.ReserveResponse) error {
					note("publish")
					time.Sleep(40 * time.Second)
					synctest.Wait()
					return nil
				})

				close(events)
				var got []string
				for event := range events {
					got = append(got, event)
				}
				if mustFail := len(c.want) == 1; !slices.Equal(got, c.want) || (err != nil) != mustFail {
					t.Errorf("the job did %q and returned %v, want %q", got, err, c.want)
				}
			})
		})
	}
}
