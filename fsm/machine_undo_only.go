package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file has the part of an [Undo] that takes back only some registries. [Undo.Graft] puts their earlier states into the last
// state of the cluster. [Undo.Finish] then keeps their later versions taken, as it does for a whole cluster.

// registryUndoAction is what the audit log says about a registry that has gone back.
const registryUndoAction = "registry.undo"

// Only limits the undo to some registries.
func (u *Undo) Only(ids []string) {
	u.only = make(map[string]View)
	for _, id := range ids {
		u.only[id] = u.kept
	}
}

// OnlyDeletions is like [Undo.Only], but each registry goes back only to just before its deletion, so that it loses nothing.
func (u *Undo) OnlyDeletions(ids []string) {
	u.only = make(map[string]View)
	u.onlyDeletions = true
	for _, id := range ids {
		u.only[id] = View{}
	}
}

func (u *Undo) isNamed(id string) bool {
	_, ok := u.only[id]
	return ok
}

// undoesTransactionsOf reports whether the undo takes back what has happened within a registry.
func (u *Undo) undoesTransactionsOf(id string) bool {
	return u.only == nil || u.isNamed(id) && !u.onlyDeletions
}

// undoesAudited reports whether the undo takes back the kind of change that an entry of the audit log describes.
func (u *Undo) undoesAudited(a Audit) bool {
	switch {
	case u.only == nil:
		return true
	case u.onlyDeletions:
		return u.isNamed(a.Subject) && a.Action == "registry.delete"
	}
	return u.isNamed(a.Subject) && strings.HasPrefix(a.Action, "registry.")
}

// applyCommand executes a later command. If that deletes a registry which must return, it remembers the state before.
func (u *Undo) applyCommand(c *Command) Result {
	mayDelete := c.Kind() == kindDeleteRegistry && u.onlyDeletions && u.isNamed(c.Registry)
	if !mayDelete {
		return u.later.apply(c)
	}
	before := u.later.View()
	result := u.later.apply(c)
	if result.Refusal == nil && !result.Replayed {
		u.only[c.Registry] = before
	}
	return result
}

// Graft returns the last state, but with the earlier state of each registry that the undo is limited to. The result shares memory
// with both, so it must pass through a backup before [Undo.Finish] edits it. That also verifies it.
func (u *Undo) Graft() (View, error) {
	m := u.later.View().fork()
	m.reservationKeys = maps.Clone(u.later.reservationKeys)
	earlierKeys := make(map[keyName]int64) // those of the named registries, each with the age at which it was stored
	ids := slices.Sorted(maps.Keys(u.only))
	for _, id := range ids {
		if err := u.checkOrigin(id); err != nil {
			return View{}, err
		}
		origin := u.only[id].fork()
		m.upgradeTo(feature(origin.level))
		r := origin.registryOrEmpty(id).registry.clone(m.epoch)
		if origin.cluster.ClusterID != m.cluster.ClusterID { // a restore lies between the two states
			r.endEra(origin.cluster.ClusterID)
		}
		for n := origin.keys.Oldest(); n < origin.keys.End(); n++ {
			if k := origin.keys.At(n); k.Registry == r.ordinal {
				earlierKeys[k.Name] = k.Born
			}
		}
		m.replaceRegistry(r)
	}
	m.dropKeys(func(k *keyEntry) bool {
		if k.Registry == noRegistry || !u.isNamed(m.names[k.Registry]) {
			return false
		}
		born, wasStored := earlierKeys[k.Name]
		return !wasStored || born != k.Born // a key can expire, and be used again
	})
	for _, id := range ids {
		u.reclaimKeys(m, id)
	}
	return m.View(), nil
}

// checkOrigin returns an error if the undo has no earlier state of a named registry.
func (u *Undo) checkOrigin(id string) error {
	last, isKnown := u.later.registries.Get(id)
	lacksDeletion := u.only[id] == View{}
	switch {
	case !isKnown:
		return fmt.Errorf("the backup has no registry %s", id)
	case lacksDeletion && last.deleted:
		return fmt.Errorf("registry %s was deleted during a gap in the log, so its last state is unknown; to take it back to a time before the gap, add --until", id)
	case lacksDeletion:
		return fmt.Errorf("registry %s has not been deleted; to take it back to a time, add --until", id)
	}
	if u.only[id].s.registryOrEmpty(id).registry.deleted {
		return fmt.Errorf("there was no registry %s at %s, because it had been deleted; --until applies to every --only, "+
			"so choose a time before the first deletion", id, u.until)
	}
	if _, existed := u.only[id].Registry(id); !existed {
		return fmt.Errorf("there was no registry %s at %s", id, u.until)
	}
	return nil
}

// reclaimKeys gives the reservations of a grafted registry their idempotency keys back. Another registry may have taken the name of
// a key in the meantime, and keeps it. No scoped name can replace it here, because the state has only a hash of the key.
func (u *Undo) reclaimKeys(m *Machine, id string) {
	r := m.writable(m.registryOrEmpty(id).registry)
	for _, v := range slices.Collect(r.holds.after(0)) {
		switch {
		case v.key == keyName{}:
		case m.hasKey(v.key):
			bare := *v
			bare.key, bare.request = keyName{}, [16]byte{}
			d := draft{m: m, r: r}
			d.setReservation(&bare)
			u.note("Reservation %d of registry %s has lost its idempotency key, because another registry has used that key since. "+
				"A job that runs again gets a new reservation.", v.number, id)
		default:
			m.reservationKeys[v.key] = reservationName{r.ordinal, v.number}
		}
	}
}

// finishOnly is the part of [Undo.Finish] for a machine with the state of [Undo.Graft].
func (u *Undo) finishOnly(m *Machine) error {
	for _, id := range slices.Sorted(maps.Keys(u.only)) {
		if u.only[id].Cluster().HistoryKeep != m.cluster.HistoryKeep { // a restore has changed the setting since
			r := m.registryOrEmpty(id)
			if err := r.checkHistoryKeep(m.cluster.HistoryKeep); err != nil {
				return fmt.Errorf("the cluster keeps all history, so --history-keep is needed: %w", err)
			}
			m.applyHistoryKeep(r.registry)
		}
		detail := "restored to its state before the deletion"
		if !u.onlyDeletions {
			detail = "restored to the state of " + u.until
			u.noteRegistry(id) // the upgrade may have given it a ledger
			u.finishRegistry(m, u.registry(id))
		}
		m.audit(&Command{Actor: System.Actor}, Audit{Action: registryUndoAction, Subject: id, Detail: detail})
	}
	return nil
}
