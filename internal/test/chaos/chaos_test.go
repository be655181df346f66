package chaos_test

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/internal/test/chaos"
	"github.com/tesd/tesd/internal/test/testenv"
)

func TestMain(m *testing.M) {
	testenv.CollectLessGarbage()
	testenv.Run(m)
}

// What scripts/chaos sets, for a longer run.
var (
	seeds = flag.Int("chaos.seeds", 0, "how many seeds to run; 0 for the usual ones")
	first = flag.Uint64("chaos.first", 1, "the first of the seeds")
	light = flag.Bool("chaos.light", false, "inject more faults per CPU second: three nodes, few clients, no HTTP and no watchers")
)

// knownSeeds once exposed faults of the raft library or of our use of it.
func knownSeeds() []uint64 { return []uint64{54, 217, 5002, 10199, 300983, 600509, 900006} }

func seedRange(first uint64, count int) (seeds []uint64) {
	for i := range uint64(count) {
		seeds = append(seeds, first+i)
	}
	return seeds
}

// TestClusters checks that the cluster keeps its guarantees, each breach of which is a finding. The test has users
// bump, read and watch while faults strike clusters in virtual time.
func TestClusters(t *testing.T) {
	// Seed 12 has watchers and a far node. Seed 2 has users over HTTP, many releases and an upgrade.
	run := testenv.Sample([]uint64{12}, []uint64{2, 12})
	switch {
	case *seeds > 0:
		run = seedRange(*first, *seeds)
	case testenv.Full():
		run = append(seedRange(1, 48), knownSeeds()...)
	case testenv.Long():
		run = append(run, knownSeeds()...)
	}
	var mu sync.Mutex
	total := &chaos.Report{Counts: make(map[string]int)}
	t.Run("seeds", func(t *testing.T) {
		for _, seed := range run {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				r := runOnce(t, options(seed))
				t.Log(summary(r))
				for _, err := range r.Findings[:min(len(r.Findings), 10)] { // the rest follows from these
					t.Error(err)
				}
				mu.Lock()
				defer mu.Unlock()
				add(total, r)
			})
		}
	})
	t.Logf("%d seeds: %s", len(run), summary(total))
	for _, name := range slices.Sorted(maps.Keys(total.Counts)) {
		t.Logf("%6d %s", total.Counts[name], name)
	}
	checkEnough(t, total, len(run))
}

// TestFaultsOfConsensus checks that the cluster keeps its guarantees under each fault that needs a precise sequence of events.
// Each is injected alone, so that no other fault spoils the sequence, and must take effect at least once. A finding is a broken
// guarantee.
func TestFaultsOfConsensus(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for fault, o := range map[string]chaos.Options{
		"leader crashed after a peer restarted": {Storms: 6},
		"crashed while voting":                  {Storms: 8},
		"leader lost power while writing":       {Storms: 6},
		"given a late snapshot":                 {Storms: 3, Nodes: 4}, // three must remain after a removal
	} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			o.Faults, o.Direct = []string{fault}, 8
			r := runOnce(t, o)
			for _, err := range r.Findings[:min(len(r.Findings), 10)] {
				t.Error(err)
			}
			t.Log(summary(r))
			if effective, _ := r.Faults(); effective == 0 {
				t.Error("the fault never had an effect")
			}
		})
	}
}

// TestLargeMessagesLost checks that nodes report in time if a link loses their large messages, and
// that the cluster keeps its guarantees. Links are also slow, which must raise no alarm.
func TestLargeMessagesLost(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for fault, needsTLS := range map[string]bool{
		"large messages of the leader lost": false,
		"large messages of a follower lost": true,
	} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			effective := 0
			for _, seed := range seedRange(*first, max(*seeds, 4)) {
				r := runOnce(t, chaos.Options{
					Seed: seed, Storms: 3, Faults: []string{fault, fault, "messages overtake each other"},
					Nodes: 3 + 2*int(seed%2), TLS: needsTLS || seed%4 >= 2,
					DefaultTiming: true, Direct: 12, Think: time.Second,
				})
				for _, err := range r.Findings[:min(len(r.Findings), 10)] {
					t.Errorf("seed %d: %v", seed, err)
				}
				effective += r.Counts["fault: "+fault]
			}
			t.Logf("a node was stuck %d times", effective)
			if effective == 0 {
				t.Error("the fault never had an effect")
			}
		})
	}
}

// TestDeadConnections checks that a busy cluster replaces connections that have silently died, and
// keeps its guarantees meanwhile.
func TestDeadConnections(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	for _, seed := range seedRange(*first, max(*seeds, 4)) {
		r := runOnce(t, chaos.Options{
			Seed: seed, Storms: 3, Faults: []string{"dead connections left to the nodes"},
			Nodes: 3 + 2*int(seed%2), TLS: seed%4 >= 2,
			DefaultTiming: true, Direct: 12, Think: time.Second,
		})
		for _, err := range r.Findings[:min(len(r.Findings), 10)] {
			t.Errorf("seed %d: %v", seed, err)
		}
		if effective, _ := r.Faults(); effective == 0 {
			t.Errorf("seed %d: no connection has died", seed)
		}
	}
}

// runOnce runs a cluster in a bubble of its own.
func runOnce(t *testing.T, o chaos.Options) (r *chaos.Report) {
	synctest.Test(t, func(t *testing.T) { r = chaos.Run(t, o) })
	return r
}

// options returns what a seed is like. Most seeds have three nodes and few users, who call the nodes directly, since
// those cost little time.
func options(seed uint64) chaos.Options {
	o := chaos.Options{Seed: seed, Storms: 20, Direct: 12, Think: 60 * time.Millisecond, Keyless: seed%4 == 1, Releasers: 3, Upgrade: seed%7 < 4}
	if seed%11 < 2 {
		o.Far = "n3"
	}
	if *light {
		o.Storms, o.Direct, o.Think = 40, 2, 150*time.Millisecond
		return o
	}
	switch {
	case seed%6 == 3: // many users, who share log entries
		o.Direct, o.Think, o.Storms = 160, 10*time.Millisecond, 10
	case seed%16 == 7: // a long history
		o.Storms = 60
	}
	if seed%5 == 0 {
		o.Nodes = 5
	}
	if seed%8 == 2 {
		o.Web = 4
	}
	if seed%6 == 2 {
		o.Releasers = 20
	}
	if seed%32 == 14 { // many releases in two hours
		o.Releasers, o.Direct, o.Think, o.Calm, o.Storms = 200, 4, time.Minute, 2*time.Minute, 120
	}
	if seed%8 == 4 { // half of these with a short history, and half with the timing of a real cluster
		o.Watchers, o.Keyless, o.DefaultTiming, o.Releasers = 5, seed%16 == 12, seed%16 == 4, 1
	}
	return o
}

func add(total, r *chaos.Report) {
	for name, n := range r.Counts {
		total.Counts[name] += n
	}
	total.Operations += r.Operations
	total.Writes += r.Writes
	total.Unknown += r.Unknown
	total.Virtual += r.Virtual
	total.Slowest = max(total.Slowest, r.Slowest)
}

func summary(r *chaos.Report) string {
	effective, without := r.Faults()
	return fmt.Sprintf("%v of virtual time, %d faults and %d without effect, %d operations, %d of %d writes unknown, writes accepted again within %v",
		r.Virtual.Round(time.Second), effective, without, r.Operations, r.Unknown, r.Writes, r.Slowest)
}

// checkEnough fails the test if too little happened to prove anything.
func checkEnough(t *testing.T, total *chaos.Report, seeds int) {
	t.Helper()
	if effective, _ := total.Faults(); total.Operations < 1000*seeds || effective < 20*seeds || total.Unknown > total.Writes/5 {
		t.Error("too little happened to prove anything")
	}
	least := make(map[string]int)
	if seeds >= 12 {
		least["clusters upgraded"] = seeds / 4
		least["keys of teams"] = seeds
		for _, name := range []string{
			"from", "targets", "once repeated", "record", "revert", "reuse", "delete", "VERSION_TAKEN", "RESERVATION_SHARED",
			"versions of build", "versions of image", "versions of installer", "versions of plugin", "versions of sdk",
			"attempt to free a job's version",
		} {
			least["release: "+name] = seeds
		}
		for _, name := range chaos.FaultNames(false) {
			least["fault: "+name] = 1
		}
	}
	if seeds >= 12 && !*light {
		maps.Copy(least, map[string]int{"events": 2000, "watches": 50, "bookmarks": 20, "gap REVISION_COMPACTED": 1, "snapshots taken": 2, "snapshots given": 1})
	}
	if seeds >= 40 {
		for _, name := range chaos.FaultNames(true) {
			least["fault: "+name] = 1
		}
	}
	for name, n := range least {
		if total.Counts[name] < n {
			t.Errorf("%q happened %d times, want %d at least", strings.TrimPrefix(name, "fault: "), total.Counts[name], n)
		}
	}
}
