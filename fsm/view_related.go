package fsm

import "slices"

// This file relates versions and transactions to others, however far away those are.

// PreviousReleases returns, for each version, the next one on its line of predecessors (see
// [Difference]), or "" if it has none. There must be one or more versions of one family,
// highest first. One walk down the ledger serves them all, because each may pass many hotfixes.
func (r Registry) PreviousReleases(versions []EntityVersion) ([]string, error) {
	previous := make([]string, len(versions))
	lines := make([]releaseLine, len(versions))
	var waiting []int // the indexes of the versions whose predecessor is still to be found
	for i, v := range versions {
		lines[i] = r.registry.lineFrom(new(r.registry.findNamed(v)))
		waiting = append(waiting, i)
	}
	for e := range r.registry.versionsDownFrom(&lines[0].tip) {
		if err := r.state.interrupted(); err != nil || len(waiting) == 0 {
			return previous, err
		}
		if r.registry.isDuplicate(&e) {
			continue
		}
		waiting = slices.DeleteFunc(waiting, func(i int) bool {
			found := lines[i].canContinueWith(&e) && !lines[i].prefersOtherBuild(&e)
			if found {
				previous[i] = e.text
			}
			return found
		})
	}
	return previous, nil
}

// IsReverted reports whether a transaction has been reverted, and not restored since.
func (r Registry) IsReverted(revision uint64) bool { return r.registry.holds.reverted(revision) }

// PreviousPut returns the request of the put that last defined an entity before a revision. It
// returns nil if the history no longer has that definition, or if it came from a list of entities,
// of which the history has only a hash.
func (r Registry) PreviousPut(id string, before uint64) ([]byte, error) {
	reader := r.reader()
	for _, revision := range slices.Backward(slices.Collect(r.EntityRevisions(id, 0))) {
		if revision >= before {
			continue
		}
		t, err := reader.transaction(revision)
		switch {
		case err != nil:
			return nil, err
		case t.Kind == KindPut:
			return t.Request, nil
		case t.Kind == KindApply, t.Kind == KindMigrate, t.Kind == KindDelete:
			return nil, nil
		}
	}
	return nil, nil
}
