package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestReleasesWhileLeadersDie checks that no two jobs get the same version, and no reservation stays open, while three
// leaders are killed. The test has 200 clients release versions of ten entities through all nodes. A third of the jobs
// fail at first and run again.
func TestReleasesWhileLeadersDie(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := newCluster(t)
	const clients, entities = 200, 10
	for i := range entities {
		id := fmt.Sprintf("component:r%d", i)
		if _, err := c.Client().Put(t.Context(), client.Entity{ID: id, Type: "component", CurrentVersion: "1.0.0", UpdateStrategy: "independent", DisplayName: id}); err != nil {
			t.Fatal(err)
		}
	}
	var (
		mu        sync.Mutex
		published = make(map[string]string) // job by entity and version
		runs      int
		group     sync.WaitGroup
	)
	ended := make(chan struct{})

	const failing, succeeding = true, false
	// release runs one job, and notes the version that it publishes.
	release := func(cl *client.Client, entity, job string, fails bool) error {
		_, err := cl.Release(t.Context(), client.BumpRequest{Scope: client.Minor, EntityID: entity}, client.ReleaseOptions{Key: job},
			func(_ context.Context, r *client.ReserveResponse) error {
				mu.Lock()
				defer mu.Unlock()
				runs++
				number := entity + " " + r.Version()
				if other := published[number]; other != "" && other != job {
					t.Errorf("%s got %s, which %s has published", job, number, other)
				}
				published[number] = job
				if fails {
					return errPublishing
				}
				return nil
			})
		return err
	}
	for i := range clients {
		cl := c.Client(c.Nodes[i%3], c.Nodes[(i+1)%3], c.Nodes[(i+2)%3])
		group.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-ended:
					return
				case <-time.After(300 * time.Millisecond): // else the nodes have no time for elections
				}
				entity, job := fmt.Sprintf("component:r%d", (i+n)%entities), fmt.Sprintf("job-%d/%d", i, n)
				if n%3 == 0 {
					if err := release(cl, entity, job, failing); !errors.Is(err, errPublishing) {
						t.Errorf("%s failed with %v", job, err)
					}
				}
				if err := release(cl, entity, job, succeeding); err != nil {
					t.Errorf("%s: %v", job, err)
				}
			}
		})
	}

	// Kill the leaders while the clients work.
	for range 3 {
		leader := c.Leader()
		c.Kill(leader)
		c.Wait("no other node leads", takeover, func() bool { return c.Leader() != leader })
		c.Start(leader)
		c.Ready()
	}
	close(ended)
	group.Wait()
	for reservation, err := range c.Client().Reservations(t.Context(), client.ReservationOptions{}) {
		if err != nil {
			t.Fatal(err)
		}
		t.Errorf("reservation %d is still open", reservation.Reservation)
	}
	if runs < 2*clients {
		t.Errorf("only %d jobs ran", runs)
	}
	t.Logf("%d versions released in %d runs", len(published), runs)
}

var errPublishing = errors.New("publishing failed")

// TestReleaseAcrossRestore restores a backup while three jobs run. The backup has only the reservation of the first, and
// the numbers of the others go to new reservations, which they must leave alone.
func TestReleaseAcrossRestore(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	c := newCluster(t)
	// Each job is a "tesd release patch" that waits for its step below. They reserve 1.0.1, 1.0.2 and 1.0.3.
	kept := startRelease(t, c, binary, "kept", nil)
	file := filepath.Join(t.TempDir(), "tesd.backup")
	run(t, c, "backup", file)
	succeeds, fails := startRelease(t, c, binary, "succeeds", nil), startRelease(t, c, binary, "fails", nil, "--reuse")
	wipeAndRestore(t, c, c.Nodes[0], file)
	run(t, c, "reserve", "major", hot)
	run(t, c, "reserve", "major", hot)

	for _, job := range []struct {
		run        *releaseRun
		step, want string
		code       int
	}{
		{kept, "exit 0", "is at 1.0.1", 0},
		{succeeds, "exit 0", "tesd record global:hot 1.0.2", exitNotFound},
		{fails, `"$BINARY" stamp --check || "$BINARY" commit "$TESD_RESERVATION"; exit`, "1.0.3 has lost its reservation", exitNotFound},
	} {
		job.run.do(job.step)
		if code, output := job.run.wait(); code != job.code || !strings.Contains(output, job.want) {
			t.Errorf("%s exited with %d, want %d and %q:\n%s", job.run.name, code, job.code, job.want, output)
		}
	}
	if open := run(t, c, "reservations"); strings.Count(open, " open ") != 2 {
		t.Errorf("the new reservations should both be open:\n%s", open)
	}
}
