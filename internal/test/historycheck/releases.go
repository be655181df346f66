package historycheck

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tesd/tesd/fsm"
)

// A RunOf describes a release from the view of its runs.
type RunOf struct {
	Branch string
	Trees  []string // of the reports that were acknowledged
}

// checkReleases verifies that a release starts only when the previous one of its entities and branch has ended or was
// abandoned, and that the previous one never continues afterwards. It may only report an upload.
func (a *Allocations) checkReleases(history []*fsm.Transaction) (found []error) {
	open := make(map[uint64]bool)
	latest := make(map[[2]string]uint64) // by entity and branch
	successors := make(map[uint64]uint64)
	for _, t := range history {
		var request struct{ Reservation uint64 }
		if err := json.Unmarshal(t.Request, &request); err != nil {
			return nil // checkOwners reports it
		}
		number := request.Reservation
		lateUpload := t.Kind == fsm.KindProgress && len(t.Reserved) > 0
		if next := successors[number]; next != 0 && t.Kind != fsm.KindAbandon && !lateUpload {
			found = append(found, fmt.Errorf("%s: the %v at revision %d continues release %d after release %d has begun", Serial, t.Kind, t.Revision, number, next))
		}
		if t.Kind != fsm.KindProgress {
			open[number] = t.Kind == fsm.KindJoin
		}
		run, claimed := a.Runs[t.Revision]
		if !claimed {
			continue
		}
		for _, c := range t.Reserved {
			line := [2]string{c.EntityID, run.Branch}
			if previous := latest[line]; open[previous] {
				found = append(found, fmt.Errorf("%s: releases %d and %d of %s on %s are open together", Serial, previous, t.Revision, c.EntityID, run.Branch))
			} else if previous != 0 {
				successors[previous] = t.Revision
			}
			latest[line] = t.Revision
		}
		open[t.Revision] = true
		if trees := slices.Compact(slices.Clone(run.Trees)); len(trees) > 1 {
			found = append(found, fmt.Errorf("%s: release %d has accepted the trees %q", Serial, t.Revision, trees))
		}
	}
	return found
}
