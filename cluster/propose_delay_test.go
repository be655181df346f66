package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestReturningCallersShareEntries: eight callers bump again and again. All of them are in each
// entry, although they begin one after the other.
func TestReturningCallersShareEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, leader := clusterWith10msRoundTrip(t)
		const callers, rounds = 8, 50
		before := leader.View().Index()
		var all sync.WaitGroup
		for i := range callers {
			all.Go(func() {
				<-time.After(time.Duration(i) * 2 * time.Millisecond)
				for range rounds {
					mustBump(t, leader, "api:a", "")
					<-time.After(time.Duration(1+i%3) * 300 * time.Microsecond)
				}
			})
		}
		all.Wait()
		if entries := leader.View().Index() - before; entries > rounds+rounds/5 {
			t.Errorf("%d bumps by each of %d callers took %d entries", rounds, callers, entries)
		}
	})
}

// TestBackoffIsShortAcrossRegions checks that returning callers soon share entries again, after
// independent ones have taught a leader with slow entries that waiting does not pay.
func TestBackoffIsShortAcrossRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, near, far := ledByN1(t, seeded)
		setRoundTrip(c, leader, near, nearRegion)
		setRoundTrip(c, leader, far, farRegion)
		var all sync.WaitGroup
		for range 500 {
			<-time.After(22 * time.Millisecond)
			all.Go(func() { mustBump(t, leader, "api:a", "") })
		}
		all.Wait()

		began := time.Now()
		for i := range 8 {
			all.Go(func() {
				for range 50 {
					<-time.After(time.Duration(1+i) * 300 * time.Microsecond)
					mustBump(t, leader, "api:a", "")
				}
			})
		}
		all.Wait()

		if got := roundTripsSince(began, nearRegion); got > 70 {
			t.Errorf("50 bumps by each of 8 callers took %.0f round trips, want at most 70", got)
		}
	})
}

// TestIndependentCallersDoNotWait checks that callers who arrive at random and bump once are not held back to fill an entry.
// An entry takes 10 ms, and a bump waits for the current one and its own: about 15 ms on average, and 20 ms at most. The
// first quarter may take longer, while the leader learns that waiting does not pay.
func TestIndependentCallersDoNotWait(t *testing.T) {
	for _, perSecond := range testenv.Pick([]int{300}, []int{30, 100, 300, 1000}) {
		t.Run(fmt.Sprint(perSecond), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, leader := clusterWith10msRoundTrip(t)
				callers := max(1000, 4*perSecond)
				rng := rand.New(rand.NewPCG(1, 1))
				took := make([]time.Duration, callers)
				var all sync.WaitGroup
				for i := range callers {
					<-time.After(time.Duration(rng.ExpFloat64() * float64(time.Second) / float64(perSecond)))
					all.Go(func() {
						began := time.Now()
						mustBump(t, leader, "api:a", "")
						took[i] = time.Since(began)
					})
				}
				all.Wait()
				early, later := took[:callers/4], took[callers/4:]
				for _, part := range []struct {
					bumps []time.Duration
					most  time.Duration
				}{{early, 28 * time.Millisecond}, {later, 21 * time.Millisecond}} {
					slices.Sort(part.bumps)
					n := len(part.bumps)
					if p50, p95 := part.bumps[n/2], part.bumps[n*95/100]; p50 > 17*time.Millisecond || p95 > part.most {
						t.Errorf("of %d bumps half took up to %v, and all but a twentieth %v; an entry takes 10ms", n, p50, p95)
					}
				}
			})
		})
	}
}

// TestSlowCallersDelayNobody: a caller that pauses between bumps delays one that does not by no
// more than if entries did not wait for commands. Then each of the two would wait for the entry of
// the other and for its own.
func TestSlowCallersDelayNobody(t *testing.T) {
	testenv.SkipUnlessLong(t)

	// For each pause of the slow caller, the map has the highest mean time of the other's bumps. Both are in
	// milliseconds, and an entry takes 10.
	for pause, most := range map[time.Duration]time.Duration{2: 13, 4: 15, 8: 19, 15: 16, 19: 16, 30: 14} {
		t.Run((pause * time.Millisecond).String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, leader := clusterWith10msRoundTrip(t)
				ctx, cancel := context.WithCancel(t.Context())
				var slow sync.WaitGroup
				slow.Go(func() {
					for ctx.Err() == nil {
						mustBump(t, leader, "api:a", "")
						<-time.After(pause * time.Millisecond)
					}
				})
				began := time.Now()
				const bumps = 300
				for range bumps {
					mustBump(t, leader, "api:a", "")
				}
				if each := time.Since(began) / bumps; each > most*time.Millisecond {
					t.Errorf("a bump took %v beside a caller who pauses for %v; want at most %v", each, pause*time.Millisecond, most*time.Millisecond)
				}
				cancel()
				slow.Wait()
			})
		})
	}
}

// TestLastCaller: after all others have left, the last caller waits for them a few times at most.
// If the node stops during such a wait, the caller learns what became of its command.
func TestLastCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader := clusterWith10msRoundTrip(t)
		crowd := func() {
			var all sync.WaitGroup
			for range 8 {
				all.Go(func() {
					for range 20 {
						mustBump(t, leader, "api:a", "")
					}
				})
			}
			all.Wait()
		}
		crowd()
		began := time.Now()
		for range 10 {
			mustBump(t, leader, "api:a", "")
		}
		if late := time.Since(began) - 10*10*time.Millisecond; late > 25*time.Millisecond { // ten entries of 10 ms each
			t.Errorf("the last caller waited %v for callers that had left", late)
		}
		crowd()
		crowd() // the pause after the try that failed is over
		before := revision(leader)
		failed := make(chan error)
		go func() {
			_, err := leader.Propose(context.WithoutCancel(t.Context()), patch("api:a"))
			failed <- err
		}()
		<-time.After(2 * time.Millisecond)
		go c.Stop(leader)
		err := <-failed
		next := leaderExcept(c, leader)
		mustBump(t, next, "api:a", "")
		// Either both bumps were applied, or the first was refused and only the second was.
		switch after := revision(next); {
		case err == nil && after == before+2, errors.Is(err, cluster.ErrShuttingDown) && after == before+1:
		default:
			t.Errorf("a bump while the node stopped ended with %v; the revision was %d, and is %d one bump later", err, before, after)
		}
	})
}
