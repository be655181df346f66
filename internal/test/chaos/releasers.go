package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/historycheck"
)

// releasers are the jobs that allocate versions in every supported way. They have a registry of their own.
type releasers struct {
	*run
	ended chan struct{}
	group sync.WaitGroup

	mu          sync.Mutex
	allocations historycheck.Allocations
	seen        map[string][]string // all versions that jobs have received, by entity
}

const releaseRegistry = "releases"

// A releaser runs one job after the other.
type releaser struct {
	*releasers
	rng *rand.Rand

	name     string // of the current job
	upgraded bool   // the cluster had the ledger when the job started
}

func (r *run) release() *releasers {
	all := &releasers{run: r, ended: make(chan struct{}), seen: make(map[string][]string)}
	all.allocations.Waived, all.allocations.Runs = make(map[uint64]bool), make(map[uint64]historycheck.RunOf)
	for i := range r.o.Releasers {
		u := &releaser{releasers: all, rng: rand.New(rand.NewPCG(r.o.Seed, uint64(5000+i)))}
		all.group.Go(func() {
			for job := 0; !closed(all.ended); job++ {
				u.name = fmt.Sprintf("job-%d/%d", i, job)
				u.upgraded = u.upgraded || oneOf(u.rng, r.Nodes...).View().Level() >= fsm.LedgerLevel
				oneOf(u.rng, u.reserve, u.reserve, u.reserve, u.publish, u.releaseWithLeases, u.bump, u.bump, u.build, u.maintain)()
				time.Sleep(upTo(u.rng, r.o.Think))
			}
		})
	}
	return all
}

// stop waits for the running jobs.
func (all *releasers) stop() {
	close(all.ended)
	all.group.Wait()
}

// reserve runs a job with a reservation. A run may die at any time and start again with the same key.
func (u *releaser) reserve() {
	op := fsm.Reserve{Bump: u.request()}
	result, ok := u.allocate(u.name, u.name, op)
	if !ok {
		return
	}
	u.countFeatures(op.Bump, result.Transaction)
	number, first, shared := result.Revision, result.Transaction.Reserved[0], false
	for u.rng.IntN(4) == 0 {
		time.Sleep(upTo(u.rng, u.unit))
		if _, shared = u.allocate(u.name, u.name, op); !shared && !closed(u.ended) {
			u.fail("%s: a rerun of %s was refused", historycheck.Once, u.name)
		}
	}
	// Recording a hotfix would vouch for its whole line, including history that was dropped.
	if u.upgraded && op.Bump.From == "" && u.rng.IntN(6) == 0 {
		record := fsm.Record{Versions: []fsm.Recorded{{EntityID: first.EntityID, Version: first.NewVersion}}}
		u.send("", record, fsm.CodeEntityNotFound, fsm.CodeInvalidRequest) // the entity may have been deleted or changed
	}
	switch u.rng.IntN(8) {
	case 0: // the job is never heard of again
	case 1:
		u.send("", fsm.Abandon{Reservation: number})
	case 2, 3: // this run published nothing, but with Exclusive another one may have
		if !shared || !u.upgraded {
			u.waive(number)
		}
		u.send("", fsm.Abandon{Reservation: number, Reuse: true, Exclusive: u.upgraded}, fsm.CodeReservationShared)
	default:
		if commit, ok := u.send("", fsm.Commit{Reservation: number, Ref: u.name}); ok {
			u.claim(u.name, number, commit.Transaction.Reserved)
			u.maybeRevert(commit.Revision, number)
		}
	}
}

// bump runs a job without a reservation.
func (u *releaser) bump() {
	request, key := u.request(), u.name
	if u.o.Keyless { // a key would keep the history from being dropped
		key = ""
	}
	if result, ok := u.allocate(u.name, key, oneOf[fsm.Op](u.rng, request, request, fsm.Batch{Requests: []fsm.Bump{request, u.request()}})); ok {
		u.countFeatures(request, result.Transaction)
		u.maybeRevert(result.Revision, result.Revision)
	}
}

// build runs one job of a build matrix. All jobs for a commit must get the same number.
func (u *releaser) build() {
	if !u.upgraded {
		return
	}
	commit := u.known.Load() / 32
	ref := fmt.Sprint("commit-", oneOf(u.rng, commit, u.rng.Uint64N(commit+1)))
	if result, ok := u.allocate(ref, "", fsm.Bump{EntityID: "build", Scope: fsm.Next, Ref: ref, Once: true}); ok && result.Replayed {
		u.count("release: once repeated", 1)
	}
}

// maintain renames or deletes an entity, or changes its scheme or group.
func (u *releaser) maintain() {
	e := u.entity()
	if e.ID == "installer" && oneOf(u.rng, u.Nodes...).View().Level() >= fsm.ProductLevel {
		u.releaseUnderOtherID(e)
	}
	if u.rng.IntN(4) == 0 {
		u.send("", fsm.Delete{EntityID: e.ID}, fsm.CodeRegistryNotFound, fsm.CodeEntityNotFound, fsm.CodeHasChildren)
		return
	}
	e.CurrentVersion = ""
	u.send("", fsm.Put{Entity: e}, fsm.CodeInvalidRequest, fsm.CodeRegistryInvalid)
}

// releaseUnderOtherID renames an entity that has no links, bumps it and renames it back, while other jobs use its usual id.
func (u *releaser) releaseUnderOtherID(e fsm.Entity) {
	rename := func(from, to string) bool {
		e.ID = to
		e.Formerly = &from
		op := fsm.Apply{Entities: []fsm.Entity{e}, Delete: []string{from}}
		_, ok := u.send("", op, fsm.CodeRegistryNotFound, fsm.CodeEntityNotFound, fsm.CodeRegistryInvalid)
		return ok
	}
	usual, other := e.ID, e.ID+"-renamed"
	if rename(usual, other) {
		u.count("release: rename", 1)
		u.allocate(u.name, "", fsm.Bump{EntityID: other, Scope: fsm.Patch})
	}
	rename(other, usual) // even after a refusal, which may be that of a retry
}

// maybeRevert sometimes reverts a transaction, and then perhaps the revert. origin allocated its versions.
func (u *releaser) maybeRevert(revision, origin uint64) {
	for reuse := u.rng.IntN(2) == 0; u.rng.IntN(3) == 0; {
		if reuse {
			u.waive(origin)
		}
		op := fsm.Revert{Revision: revision, Reuse: reuse, Rest: u.rng.IntN(2) == 0}
		result, ok := u.send("", op, fsm.CodeVersionConflict, fsm.CodeReverted)
		if !ok || reuse {
			return
		}
		revision = result.Revision
	}
}

// allocate requests versions for a job. If an entity is missing, it creates it for later jobs.
func (u *releaser) allocate(job, key string, op fsm.Op) (fsm.Result, bool) {
	result, ok := u.send(key, op, fsm.CodeRegistryNotFound, fsm.CodeEntityNotFound, fsm.CodeVersionTaken,
		fsm.CodeLineNotFound, fsm.CodeNotPrerelease, fsm.CodeInvalidRequest, fsm.CodeBranchBusy, fsm.CodePlanOutdated)
	switch r := result.Refusal; {
	case ok && result.Transaction == nil:
		u.claim(job, result.Revision, result.Allocated)
	case ok:
		u.claim(job, result.Revision, result.Transaction.Versions())
	case r != nil && (r.Code == fsm.CodeRegistryNotFound || r.Code == fsm.CodeEntityNotFound):
		u.create(r.EntityID)
	}
	return result, ok
}

// create creates an entity. It first tries a version that the entity had before it was deleted.
func (u *releaser) create(id string) {
	for _, e := range u.catalog() {
		if e.ID != id {
			continue
		}
		e.CurrentVersion = u.earlier(e)
		for range 4 {
			result, _ := u.send("", fsm.Put{Entity: e, CreateOnly: true},
				fsm.CodeEntityExists, fsm.CodeVersionConflict, fsm.CodeVersionTaken, fsm.CodeRegistryInvalid)
			r := result.Refusal
			if r == nil || r.Code == fsm.CodeEntityExists || r.Code == fsm.CodeRegistryInvalid {
				return
			}
			e.CurrentVersion = successor(r.Actual)
		}
	}
}

func (u *releaser) claim(job string, revision uint64, versions []fsm.Change) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.allocations.Claims = append(u.allocations.Claims, historycheck.Claim{Job: job, Revision: revision, Versions: versions})
	for _, c := range versions {
		u.seen[c.EntityID] = append(u.seen[c.EntityID], c.NewVersion)
	}
}

// waive notes that the versions of a revision may be allocated again.
func (u *releaser) waive(revision uint64) {
	u.count("release: reuse", 1)
	u.mu.Lock()
	defer u.mu.Unlock()
	u.allocations.Waived[revision] = true
}

func (u *releaser) countFeatures(b fsm.Bump, t *fsm.Transaction) {
	if b.From != "" {
		u.count("release: from", 1)
	}
	if b.Targets != nil {
		u.count("release: targets", 1)
	}
	for _, c := range t.Versions() {
		u.count("release: versions of "+c.EntityID, 1)
	}
}

// send retries a command until its outcome is known, and reports whether it succeeded. A refusal is a finding unless
// its code is expected.
func (u *releaser) send(key string, op fsm.Op, expected ...fsm.Code) (fsm.Result, bool) {
	if u.o.Keyless { // the history may be dropped between two attempts
		expected = append(expected, fsm.CodeCompacted, fsm.CodeReservationEnded)
	}
	c := fsm.Command{Registry: releaseRegistry, Actor: "anonymous", Key: key, Op: op}
	for !closed(u.ended) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*u.unit)
		result, err := u.node(oneOf(u.rng, u.Nodes...)).Propose(ctx, c)
		cancel()
		u.done.Add(1)
		switch refusal := result.Refusal; {
		case err != nil && !unavailable(err) && !errors.Is(err, cluster.ErrUnknownOutcome):
			u.fail("%s: %+v: unexpected error: %w", u.name, op, err)
			return result, false
		case err != nil || refusal != nil && refusal.Code == fsm.CodeNotReady:
			time.Sleep(upTo(u.rng, u.unit/4))
		case refusal != nil:
			if !slices.Contains(expected, refusal.Code) {
				u.fail("%s: %+v was refused: %w", u.name, op, refusal)
			}
			u.count("release: "+string(refusal.Code), 1)
			return result, false
		default:
			u.acked.Add(1)
			u.count("release: "+c.Kind().String(), 1)
			return result, true
		}
	}
	return fsm.Result{}, false
}
