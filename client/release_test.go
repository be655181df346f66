package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
)

// job releases a minor version of the entity a, and returns what publish saw.
type job struct {
	t       *testing.T
	c       *client.Client
	options client.ReleaseOptions
	seen    []string
}

func (j *job) releaseWithResult(publish error) (*client.BumpResponse, error) {
	j.t.Helper()
	return j.c.Release(j.t.Context(), client.BumpRequest{Scope: client.Minor, EntityID: "a"}, j.options,
		func(_ context.Context, r *client.ReserveResponse) error {
			j.seen = append(j.seen, fmt.Sprint(r.Version(), " replayed=", r.Replayed))
			return publish
		})
}

func (j *job) wantPublishCalls(seen ...string) {
	j.t.Helper()
	if !slices.Equal(j.seen, seen) {
		j.t.Errorf("publish saw %q, want %q", j.seen, seen)
	}
	j.seen = nil
}

// startA starts a registry with the entity a and its children.
func startA(t *testing.T, children ...client.Entity) *clienttest.Server {
	t.Helper()
	srv := clienttest.New(t)
	a := client.Entity{ID: "a", Type: "global", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: "A"}
	srv.Seed(append(children, a)...)
	return srv
}

func childOfA(id, version string) client.Entity {
	return client.Entity{ID: id, Type: "component", CurrentVersion: version, ParentVersionID: "a", UpdateStrategy: "linked-to-parent", DisplayName: id}
}

// TestReleaseAgain checks that a job that is rerun with its key keeps its version, even after another job has released a higher
// one. Committing it does not take the entity back, and a rerun after the commit publishes nothing.
func TestReleaseAgain(t *testing.T) {
	srv := startA(t)
	c := srv.Client()
	first := &job{t: t, c: c, options: client.ReleaseOptions{Key: "1", Reuse: true}}
	second := &job{t: t, c: c}

	// The first job reserves 1.1.0 in revision 2, and is killed. The second job then releases 1.2.0.
	if _, err := c.Reserve(t.Context(), client.BumpRequest{Scope: client.Minor, EntityID: "a"}, client.IdempotencyKey("1")); err != nil {
		t.Fatal(err)
	}
	if _, err := second.releaseWithResult(nil); err != nil {
		t.Fatal(err)
	}
	second.wantPublishCalls("1.2.0 replayed=false")

	// The first job runs three more times. It fails, succeeds, and then has nothing left to publish.
	full := errors.New("the disk is full")
	_, err := first.releaseWithResult(full)
	failed, ok := errors.AsType[*client.ReleaseError](err)
	if !errors.Is(err, full) || !ok || failed.Reservation != 2 || failed.Reusable || failed.AbandonErr != nil {
		t.Errorf("the release failed with %+v", err) // the killed run may have published, so the version stays taken
	}
	for range 2 { // the second time, it is committed already
		resp, err := first.releaseWithResult(nil)
		if err != nil || len(resp.Reserved) != 1 || len(resp.Changes) != 0 { // 1.2.0 is above
			t.Errorf("the release returned %+v, %v", resp, err)
		}
	}
	first.wantPublishCalls("1.1.0 replayed=true", "1.1.0 replayed=true")
	if got := srv.Version("a"); got != "1.2.0" {
		t.Errorf("a is at %s", got)
	}
	for r, err := range c.Reservations(t.Context(), client.ReservationOptions{EntityID: "a", State: "all", Limit: 2}) {
		if err != nil || r.State != "committed" {
			t.Errorf("got %+v, %v", r, err)
		}
	}

	// The history can be verified, and that covers the reserved versions too.
	page, err := c.History(t.Context(), client.HistoryOptions{Receipts: true})
	if err != nil {
		t.Fatal(err)
	}
	verifier := client.Verifier{Key: srv.SigningKey()}
	if _, err := verifier.VerifyHistory(page.Events); err != nil {
		t.Error(err)
	}
	page.Events[1].Reserved[0].NewVersion = new("9.0.0")
	if _, err := verifier.VerifyHistory(page.Events); !errors.Is(err, client.ErrVerification) {
		t.Errorf("a forged reservation: %v", err)
	}
}

// TestReleaseReuse checks that with Reuse, a release whose function fails frees its version, so that the next one gets 1.1.0
// again.
func TestReleaseReuse(t *testing.T) {
	j := &job{t: t, c: startA(t).Client(), options: client.ReleaseOptions{Reuse: true}}
	_, err := j.releaseWithResult(errors.New("no compiler"))
	if failed, ok := errors.AsType[*client.ReleaseError](err); !ok || !failed.Reusable {
		t.Errorf("the release failed with %+v", err)
	}
	if _, err := j.releaseWithResult(nil); err != nil {
		t.Error(err)
	}
	j.wantPublishCalls("1.1.0 replayed=false", "1.1.0 replayed=false")
}

// TestReleaseKeepsVersionInDoubt checks that Reuse frees nothing that may have been published.
func TestReleaseKeepsVersionInDoubt(t *testing.T) {
	c, req := startA(t).Client(), client.BumpRequest{Scope: client.Minor, EntityID: "a"}
	for key, publish := range map[string]func() error{
		"canceled":  func() error { return context.Canceled },
		"timed out": func() error { return fmt.Errorf("uploading: %w", context.DeadlineExceeded) },
		"in doubt":  func() error { return client.ErrMaybePublished },
		"shared": func() error { // another run gets the version with the same key
			_, err := c.Reserve(t.Context(), req, client.IdempotencyKey("shared"))
			return errors.Join(err, errors.New("no compiler"))
		},
	} {
		_, err := c.Release(t.Context(), req, client.ReleaseOptions{Key: key, Reuse: true},
			func(context.Context, *client.ReserveResponse) error { return publish() })
		failed, ok := errors.AsType[*client.ReleaseError](err)
		if !ok || failed.Reusable || failed.AbandonErr != nil {
			t.Fatalf("%s: the release failed with %#v", key, err)
		}
		if next, err := c.Reserve(t.Context(), req); err != nil || next.Version() == failed.Version {
			t.Errorf("%s: the next reservation is %+v, %v", key, next, err)
		}
	}
}

// TestReleaseOfFamily checks that linked children follow their parent a from 1.0.0 through two release candidates to the final
// release. A deleted child drops out, and a new child that already has a final version keeps it.
func TestReleaseOfFamily(t *testing.T) {
	srv := startA(t, childOfA("b", "2.1.0"), childOfA("c", "0.3.0"))
	release := func(scope client.Scope, preid string, want ...string) {
		t.Helper()
		resp, err := srv.Client().Release(t.Context(), client.BumpRequest{Scope: scope, Preid: preid, EntityID: "a"}, client.ReleaseOptions{},
			func(context.Context, *client.ReserveResponse) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, change := range resp.Changes {
			got = append(got, change.EntityID+" "+*change.NewVersion)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s moved %q, want %q", scope, got, want)
		}
	}
	release(client.Preminor, "rc", "a 1.1.0-rc.0", "b 2.2.0-rc.0", "c 0.4.0-rc.0")
	if _, err := srv.Client().Delete(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	release(client.Prerelease, "", "a 1.1.0-rc.1", "b 2.2.0-rc.1")
	if _, err := srv.Client().Put(t.Context(), childOfA("d", "3.0.0")); err != nil {
		t.Fatal(err)
	}
	release(client.Release, "", "a 1.1.0", "b 2.2.0")
}

// TestRevertOfMistake checks that a revert is refused if some of its entities have been bumped since, and that with Rest it takes
// back the others. The mistake raises the root a from 1.0.0 to 2.0.0, along with 40 children. Ten of them move on, which leaves
// the root and 30 children to revert.
func TestRevertOfMistake(t *testing.T) {
	var children []client.Entity
	for i := range 40 {
		children = append(children, childOfA(fmt.Sprintf("a/%d", i), "1.4.2"))
	}
	srv := startA(t, children...)
	c := srv.Client()
	mistake, err := c.Bump(t.Context(), client.BumpRequest{Scope: client.Major, EntityID: "a"})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		if _, err := c.Bump(t.Context(), client.BumpRequest{Scope: client.Patch, EntityID: fmt.Sprintf("a/%d", i)}); err != nil {
			t.Fatal(err)
		}
	}
	_, err = c.Revert(t.Context(), client.RevertRequest{Revision: mistake.Revision})
	if refused, _ := errors.AsType[*client.Error](err); !errors.Is(err, client.ErrConflict) || len(refused.Details) != 10 {
		t.Errorf("the revert returned %v", err)
	}
	resp, err := c.Revert(t.Context(), client.RevertRequest{Revision: mistake.Revision, Rest: true})
	if err != nil || len(resp.Changes) != 31 {
		t.Errorf("the revert of the rest returned %+v, %v", resp, err)
	}
	for id, want := range map[string]string{"a": "1.0.0", "a/9": "2.0.1", "a/10": "1.4.2"} {
		if got := srv.Version(id); got != want {
			t.Errorf("%s is at %s, want %s", id, got, want)
		}
	}
}

// TestReleaseIsPatient checks that a release retries its commit for as long as Patience says, well beyond the 15 seconds of an
// ordinary call. Once the context has ended, it gets only those 15 seconds. If it gives up, the error names the published
// reservation.
func TestReleaseIsPatient(t *testing.T) {
	const reserved = `{"success":true,"reservation":7,"reserved":[{"entityId":"a","newVersion":"1.1.0"}]}`
	for name, c := range map[string]struct {
		cancel   bool
		downtime []node
		least    time.Duration // how long it takes
		most     time.Duration
		ok       bool
	}{
		"the cluster comes back": {
			downtime: append(slices.Repeat([]node{noLeader}, 300), done), least: 16 * time.Second, most: 5 * time.Minute, ok: true,
		},
		"it does not":       {downtime: []node{dead}, least: 4 * time.Minute, most: 5 * time.Minute},
		"the context ended": {cancel: true, downtime: []node{dead}, least: 14 * time.Second, most: 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl, _ := scriptedClient(t, threeEndpoints, append([]node{answer(200, reserved), done}, c.downtime...)...)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				start := time.Now()
				_, err := cl.Release(ctx, client.BumpRequest{Scope: client.Minor, EntityID: "a"}, client.ReleaseOptions{Patience: 5 * time.Minute},
					func(context.Context, *client.ReserveResponse) error {
						if c.cancel {
							cancel()
						}
						return nil
					})
				if took := time.Since(start); took < c.least || took > c.most {
					t.Errorf("it took %v", took)
				}
				failed, _ := errors.AsType[*client.ReleaseError](err)
				if (err == nil) != c.ok || err != nil && (failed == nil || !failed.Published || failed.Reservation != 7) {
					t.Errorf("the release returned %v", err)
				}
			})
		})
	}
}
