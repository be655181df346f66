package fsm

import (
	"encoding/json"
	"slices"
)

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

// RevertOf returns the revision that has reverted a transaction, and those of its versions that are
// still released, as ENTITY@VERSION. It returns 0 unless t is reverted.
func (r Registry) RevertOf(t *Transaction) (revision uint64, kept []string) {
	mark := r.registry.holds.mark(t.Revision)
	if !r.IsReverted(t.Revision) {
		return 0, nil
	}
	if mark.original != 0 { // t is a revert, and the next one in its chain has reverted it
		r.registry.holds.reverts.Ascend(t.Revision+1, func(later uint64, other revertMark) bool {
			revision = later
			return other.original != mark.original
		})
		return revision, nil
	}
	stands := func(e ledgerEntry) bool { return e.state == VersionReleased && e.revision == t.Revision }
	for _, c := range t.Changes {
		if r.state.has(ledgerIsComplete) && slices.ContainsFunc(r.registry.findAll(c.EntityID, c.NewVersion), stands) {
			kept = append(kept, EntityVersion{c.EntityID, c.NewVersion}.name())
		}
	}
	return mark.last, kept
}

// PreviousPut returns the request of the put that another one has replaced. A put keeps some fields
// if it omits them, so the result gets those that put sets from the puts before it, as far as the
// history has any. It is nil if the history no longer has that definition, or has only its hash.
func (r Registry) PreviousPut(put *Transaction) ([]byte, error) {
	var previous map[string]json.RawMessage
	set := fieldsOf(put)
	missing := slices.DeleteFunc([]string{"scheme", "group", "labels", "formerly"}, func(name string) bool {
		return set[name] == nil
	})
	reader := r.reader()
	for _, revision := range slices.Backward(slices.Collect(r.EntityRevisions(put.Changes[0].EntityID, 0))) {
		if revision >= put.Revision {
			continue
		}
		t, err := reader.transaction(revision)
		if err != nil {
			return nil, err
		}
		if t.Kind == KindApply || t.Kind == KindMigrate || t.Kind == KindDelete {
			break
		}
		if t.Kind != KindPut {
			continue
		}
		fields := fieldsOf(&t)
		if fields["sha256"] != nil {
			break
		}
		if previous == nil {
			previous = fields
		}
		missing = slices.DeleteFunc(missing, func(name string) bool {
			if fields[name] != nil {
				previous[name] = fields[name]
			}
			return fields[name] != nil
		})
		if len(missing) == 0 {
			break
		}
	}
	if previous == nil {
		return nil, nil
	}
	delete(previous, "edits")
	return json.Marshal(previous)
}

// fieldsOf returns the fields of a transaction's request.
func fieldsOf(t *Transaction) (fields map[string]json.RawMessage) {
	_ = json.Unmarshal(t.Request, &fields) // the machine has written it
	return fields
}
