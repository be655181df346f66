package chaos

import (
	"fmt"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/historycheck"
)

// jobLevel is the feature level from which jobs hold leases, and commits are never freed.
const jobLevel = 12

// A matrix is the runs of "tesd release" that share one reservation.
type matrix struct {
	*releaser
	number uint64
	runs   int

	// heldUntil has the time until which each run may rely on its lease. It counts from the sending
	// of the last acknowledged join or renewal, so it needs nothing that the cluster says about leases.
	heldUntil map[string]time.Time
}

// releaseWithLeases runs the jobs of a matrix. They join, renew, fail and pause past their leases,
// while an operator tries to free their versions.
func (u *releaser) releaseWithLeases() {
	if oneOf(u.rng, u.Nodes...).View().Level() < jobLevel {
		return
	}
	result, ok := u.allocate(u.name, u.name, fsm.Reserve{Bump: u.request()})
	if !ok {
		return
	}
	m := &matrix{releaser: u, number: result.Revision, heldUntil: make(map[string]time.Time)}
	m.join()
	for range u.rng.IntN(8) {
		run := m.runName(1 + u.rng.IntN(m.runs))
		switch u.rng.IntN(8) {
		case 0:
			m.join()
		case 1:
			m.hold(run, fsm.Renew{Reservation: m.number, Run: run})
		case 2:
			delete(m.heldUntil, run)
			u.send("", fsm.Abandon{Reservation: m.number, Run: run})
		case 3:
			u.send("", fsm.Abandon{Reservation: m.number})
		case 4:
			time.Sleep(upTo(u.rng, 8*fsm.MinLease*time.Millisecond))
		default:
			if m.tryToFree() {
				return
			}
		}
	}
	if dies := u.rng.IntN(8) == 0; !dies {
		m.commitAndRevert()
	}
}

func (m *matrix) runName(n int) string { return fmt.Sprint(m.name, "/", n) }

// join starts another run.
func (m *matrix) join() {
	m.runs++
	lease := fsm.Lease{Run: m.runName(m.runs), Millis: jobLease}
	m.hold(lease.Run, fsm.Join{Reservation: m.number, Lease: lease})
}

const jobLease = 3 * fsm.MinLease

// hold sends a join or a renewal.
func (m *matrix) hold(run string, op fsm.Op) {
	sent := time.Now()
	if _, ok := m.send("", op, fsm.CodeLeaseLost, fsm.CodeReservationEnded); ok {
		m.heldUntil[run] = sent.Add(jobLease * time.Millisecond)
	}
}

// tryToFree acts as the operator, and reports whether the versions are free.
func (m *matrix) tryToFree() bool {
	m.waive(m.number)
	_, freed := m.send("", fsm.Abandon{Reservation: m.number, Reuse: true}, fsm.CodeReservationShared)
	for run, until := range m.heldUntil {
		if time.Now().After(until) {
			continue
		}
		m.count("release: attempt to free a job's version", 1)
		if freed {
			m.fail("%s: reservation %d was freed while %s had its lease", historycheck.Held, m.number, run)
		}
	}
	return freed
}

// commitAndRevert commits, and then asks for the reuse that a commit rules out.
func (m *matrix) commitAndRevert() {
	commit, ok := m.send("", fsm.Commit{Reservation: m.number, Ref: m.name}, fsm.CodeReservationEnded)
	if !ok {
		return
	}
	m.mu.Lock()
	delete(m.allocations.Waived, m.number)
	m.mu.Unlock()
	m.send("", fsm.Revert{Revision: commit.Revision, Reuse: true}, fsm.CodeVersionConflict, fsm.CodeReverted)
}
