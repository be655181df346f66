package fsm

import (
	"fmt"
	"slices"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
	"github.com/tesd/tesd/fsm/internal/keylog"
	"github.com/tesd/tesd/fsm/internal/tree"
)

// The methods in this file are for a machine that [Restore] created, before it applies any log.

// upgradeTo raises the level until the state has a feature. It runs all steps of the backfill if that is necessary.
func (m *Machine) upgradeTo(f feature) {
	for !m.has(f) {
		m.upgrade(featureLevel(f))
	}
}

// fork returns a machine with the state of a view, upgraded so that it has ledgers. The machine shares the histories, the log of keys
// and the audit log with the machine of the view, so it must not append to them. Its indexes of keys are empty.
func (v View) fork() *Machine {
	m := New()
	m.state = *v.s
	m.registries = v.s.registries.Copy()
	m.epoch = 1 << 63 // no other machine gets this far, so writable copies each registry
	m.upgradeTo(ledgerIsComplete)
	return m
}

// dropKeys removes entries from the log of keys, and counts the remaining ones of each registry again. It copies the whole log.
func (m *Machine) dropKeys(drop func(*keyEntry) bool) {
	old := m.keys
	m.keys = keylog.StartAt[savedResult](old.Oldest())
	m.keyNumbers = make(map[keyName]uint64)
	m.keysOf = tree.New[keyToken, keyTally]()
	clear(m.repeatedEnds)
	living := make(map[uint32]uint64) // by the ordinal of the registry
	for n := old.Oldest(); n < old.End(); n++ {
		k := old.At(n)
		m.sum.Sub(hashKey(&k))
		m.size -= keySize(&k)
		if drop(&k) {
			continue
		}
		m.addKey(k)
		if k.Saved == nil {
			living[k.Registry]++
		}
	}
	for _, id := range m.names {
		if r, _ := m.registries.Get(id); r.keys.living != living[r.ordinal] {
			r = m.writable(r)
			r.keys.living = living[r.ordinal]
			m.rehash(r)
		}
	}
}

// runAsSystem executes a command outside the log.
func (m *Machine) runAsSystem(registry string, op Op) Result {
	return m.apply(&Command{Registry: registry, Actor: System.Actor, Grant: System.Grant, Op: op})
}

// retireRegistry deletes a registry, or keeps its id from being used if it does not exist.
func (m *Machine) retireRegistry(id string) {
	if r := m.registryOrEmpty(id).registry; !r.deleted {
		m.writable(r) // inserts the registry if it is new
		m.runAsSystem(id, DeleteRegistry{})
	}
}

// recordRequest returns the signed request of a record that a restore makes. Unlike that of a [Record], it has a reason.
func recordRequest(reason string, versions []Recorded) []byte {
	o := canonical.Open(nil)
	o.String("reason", reason)
	o.Name("versions")
	o.Dst = appendRecorded(o.Dst, versions)
	return o.Close()
}

// bareEntity returns a definition that is valid in any registry. A restore uses it for an id that the backup lacks, because the ledger
// can hold versions only for a known id. Its version is a placeholder.
func bareEntity(id string) *Entity {
	return &Entity{ID: id, Type: TypeComponent, UpdateStrategy: Independent, DisplayName: id, CurrentVersion: "0.0.0"}
}

// ResetClock sets the time of the state to now, in Unix milliseconds, even if that is earlier. Transactions keep their
// signed timestamps.
func (m *Machine) ResetClock(now int64) { m.stamp = now }

// SetHistoryKeep changes how many transactions each registry keeps, and drops the older ones. 0 keeps all.
//
// It refuses 0 once a transaction has been dropped, because with 0 a reservation that ends relies on the history.
func (m *Machine) SetHistoryKeep(keep uint64) error {
	for r := range m.View().Registries() {
		if err := r.checkHistoryKeep(keep); err != nil {
			return err
		}
	}
	if keep > 0 { // an older backup may omit the ledgers, and the backfill needs the history that is about to be dropped
		m.upgradeTo(ledgerIsComplete)
	}
	m.cluster.HistoryKeep = keep
	for _, id := range m.names {
		m.applyHistoryKeep(m.registryOrEmpty(id).registry)
	}
	return nil
}

func (r Registry) checkHistoryKeep(keep uint64) error {
	if keep == 0 && r.OldestRevision() > 1 {
		return fmt.Errorf("registry %q has already dropped transactions; to stop dropping them, use a large number instead of 0", r.ID())
	}
	return nil
}

// applyHistoryKeep adapts a registry that was made with another setting to that of the cluster.
func (m *Machine) applyHistoryKeep(r *registry) {
	r = m.writable(r)
	d := draft{m: m, r: r}
	history := d.view().reader()
	for _, v := range slices.Collect(r.holds.after(0)) {
		if v.data == nil && m.cluster.HistoryKeep > 0 { // the history may now drop the transaction, so the reservation needs a copy
			var e codec.Encoder
			new(intact(v.read(history))).encode(&e)
			withCopy := *v
			withCopy.data = e.Buf
			d.setReservation(&withCopy)
		}
	}
	m.trim(r)
	m.rehash(r)
}
