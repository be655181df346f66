package archive_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestRollbackCostsNoVersion checks that no version that the continuous backup has stored is handed
// out again after a rollback, while a job at each node keeps asking for one.
//
// Each seed takes disk snapshots of the running nodes, and puts them back after more bumps. The seeds
// go through all accidents and all changes, and choose the rest at random.
func TestRollbackCostsNoVersion(t *testing.T) {
	accidents := []accident{
		{name: "one node", size: oneNode, rolledBack: 1},
		{name: "all disks", size: threeNodes, rolledBack: 3},
		{name: "two disks, and the third node restarts", size: threeNodes, rolledBack: 2, restartsAll: true},
		{name: "two disks, and the third node runs on", size: threeNodes, rolledBack: 2},
		{name: "two disks, and the third node lags", size: threeNodes, rolledBack: 2, lags: true},
	}
	changes := []change{
		{"nothing else", func(*site) {}},
		{"a new leader", (*site).restartLeader},
		{"a new token", func(s *site) { s.followWithToken("newer") }},
		{"a new signing key", func(s *site) { s.run("", must(s.Leader().Current().KeyRotation(s.t.Context(), true))) }},
		{"a slow backup", func(s *site) { s.delayRequests(1500 * time.Millisecond) }},
	}
	freezes := 0
	for seed := range testenv.Scale(10, 25, 500) {
		a, c := accidents[seed%len(accidents)], changes[(seed+seed/len(accidents))%len(changes)]
		t.Run(fmt.Sprintf("%d %s after %s", seed, a.name, c.name), func(t *testing.T) {
			withRunningBackup(t, a.size, func(t *testing.T, s *site) {
				if s.playRollback(rand.New(rand.NewPCG(uint64(seed), 0)), a, c) {
					freezes++
				}
			})
		})
	}
	if freezes == 0 {
		t.Error("too little has happened: no cluster has frozen itself")
	}
}

// An accident puts the disks of the first nodes back.
type accident struct {
	name             string
	size, rolledBack int
	restartsAll      bool
	lags             bool // the last node is cut off from just after the snapshots until the accident
}

// A change happens between the snapshots and the accident.
type change struct {
	name   string
	happen func(*site)
}

// playRollback plays one seed, and reports whether the cluster has frozen itself.
func (s *site) playRollback(rng *rand.Rand, a accident, c change) (hasFrozen bool) {
	wait := func(limit time.Duration) { advanceTime(time.Duration(rng.Int64N(int64(limit)))) }
	s.run("bank", fsm.Put{Entity: entity("app", "", "1.0.0")})
	s.followWithToken("older")
	jobs := s.startJobs(rng.Uint64())
	defer jobs.stop()

	wait(time.Second)
	var disks []func()
	for _, n := range s.Nodes[:a.rolledBack] {
		disks = append(disks, n.SnapshotDisk())
	}
	wait(100 * time.Millisecond)
	c.happen(s)
	last := s.Nodes[a.size-1]
	if a.lags {
		s.Net.Isolate(last.ID)
	}
	advanceTime(6 * time.Second)

	down := s.Nodes[:a.rolledBack]
	if a.restartsAll {
		down = s.Nodes
	}
	s.crash(down...)
	stored := must(s.replay(toTheEnd)).View
	for _, rollBack := range disks {
		rollBack()
	}
	s.Net.Rejoin(last.ID)
	wait(3 * time.Second)
	for _, i := range rng.Perm(len(down)) {
		s.start(down[i])
		wait(1500 * time.Millisecond)
	}
	advanceTime(20 * time.Second)
	jobs.stop()

	for _, repeat := range jobs.repeats() {
		r, _ := stored.Registry(repeat.registry)
		if app, _ := r.Entity("app"); patchOf(repeat.version) <= patchOf(app.CurrentVersion) {
			s.t.Fatalf("%v was handed out twice, although the backup had %s; the follower said:\n%s", repeat, app.CurrentVersion, s.followerLog)
		}
	}
	isRollback := func(e fsm.AuditEntry) bool { return e.Action == "cluster.rollback" }
	hasFrozen = slices.ContainsFunc(s.Nodes[0].View().AuditLog(), isRollback)
	if !hasFrozen && time.Since(jobs.lastSuccess) > 5*time.Second {
		s.t.Errorf("the cluster is not frozen, but no job has had a version for %v", time.Since(jobs.lastSuccess))
	}
	s.stopFollower() // it may have lost its token
	return hasFrozen
}

func patchOf(version string) (patch int) {
	must(fmt.Sscanf(version, "%d.%d.%d", new(int), new(int), &patch))
	return patch
}

func (s *site) start(n *clustertest.Node) {
	s.Start(n)
	s.setRoutes(n, handler(s.t, n.Current()))
}

func (s *site) restartLeader() {
	s.crash(s.Leader())
	s.startAll()
}

// followWithToken restarts the follower with a new admin token.
func (s *site) followWithToken(token string) {
	s.run("", fsm.AllowAccess{Grant: fsm.Grant{Name: token, Secret: sha256.Sum256([]byte(token)), Rules: []fsm.Rule{{Verb: fsm.VerbAdmin}}}})
	s.token = token
	s.restartFollower()
	advanceTime(time.Second)
}

// delayRequests delays each request for the log.
func (s *site) delayRequests(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gate = func(r *http.Request) {
		if r.URL.Path == "/cluster/log" {
			select {
			case <-time.After(d):
			case <-r.Context().Done():
			}
		}
	}
}

// jobs bump app in two registries, and remember what they were told.
type jobs struct {
	stop func()

	mu          sync.Mutex
	told        []handout
	lastSuccess time.Time
}

type handout struct{ registry, version string }

// startJobs starts a job for each node.
func (s *site) startJobs(seed uint64) *jobs {
	ctx, cancel := context.WithCancel(s.t.Context())
	var group sync.WaitGroup
	j := &jobs{stop: func() {
		cancel()
		group.Wait()
	}}
	for i, n := range s.Nodes {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		group.Go(func() {
			for ; ctx.Err() == nil; <-time.After(time.Duration(rng.IntN(200)) * time.Millisecond) {
				j.bump(ctx, n, []string{"shop", "bank"}[rng.IntN(2)])
			}
		})
	}
	return j
}

func (j *jobs) bump(ctx context.Context, n *clustertest.Node, registry string) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	result, err := n.Propose(ctx, system(registry, fsm.Bump{EntityID: "app", Scope: fsm.Patch}))
	if err == nil && result.Refusal == nil {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.told = append(j.told, handout{registry, result.Transaction.Changes[0].NewVersion})
		j.lastSuccess = time.Now()
	}
}

// repeats returns the versions that were handed out more than once. The jobs must have stopped.
func (j *jobs) repeats() (repeated []handout) {
	seen := make(map[handout]bool)
	for _, h := range j.told {
		if seen[h] {
			repeated = append(repeated, h)
		}
		seen[h] = true
	}
	return repeated
}
