package chaos

import (
	"fmt"
	"time"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/historycheck"
)

// publish runs a job with a claim. Its runs join, renew, report and give up in any order, and some pause past their lease.
func (u *releaser) publish() {
	view := oneOf(u.rng, u.Nodes...).View()
	registry, ok := view.Registry(releaseRegistry)
	if !ok || view.Level() < fsm.ReleaseLevel {
		return
	}
	lease := func() fsm.Lease { return fsm.Lease{Run: fmt.Sprint(u.name, "/", u.rng.IntN(2)), Millis: fsm.MinLease} }
	source := fsm.Source{Repository: "origin", Branch: oneOf(u.rng, "main", "main", "1.x", "2.x"), Commit: u.name}
	claim := &fsm.ReleaseClaim{Source: source, Basis: registry.Revision(), Lease: lease()}
	result, ok := u.allocate(u.name, u.name, fsm.Reserve{Bump: u.request(), Claim: claim})
	if !ok {
		return
	}
	number, first := result.Revision, result.Transaction.Reserved[0]
	run := historycheck.RunOf{Branch: source.Branch}
	defer func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.allocations.Runs[number] = run
	}()
	for range u.rng.IntN(6) {
		switch u.rng.IntN(8) {
		case 0:
			u.send("", fsm.Join{Reservation: number, Lease: lease()}, fsm.CodeReservationEnded)
		case 1:
			u.send("", fsm.Renew{Reservation: number, Run: lease().Run}, fsm.CodeReservationEnded, fsm.CodeLeaseLost)
		case 2:
			u.send("", fsm.Abandon{Reservation: number, Run: lease().Run})
		case 3:
			time.Sleep(upTo(u.rng, 2*fsm.MinLease*time.Millisecond))
		default:
			upload := fsm.Upload{EntityID: first.EntityID, Version: first.NewVersion, Command: "upload"}
			op := fsm.Progress{Reservation: number, Commit: u.name, Tree: oneOf(u.rng, "one", "other"), Uploads: []fsm.Upload{upload}}
			if _, ok := u.send("", op, fsm.CodeReservationEnded, fsm.CodeTreeMismatch); ok {
				run.Trees = append(run.Trees, op.Tree)
			}
		}
	}
	if dies := u.rng.IntN(8) == 0; !dies {
		u.send("", fsm.Commit{Reservation: number, Ref: u.name}, fsm.CodeReservationEnded)
	}
}
