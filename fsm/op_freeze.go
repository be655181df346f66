package fsm

import (
	"cmp"

	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// Freeze makes a registry refuse new bumps and reservations, or accept them again. It creates no
// transaction.
//
// A registry has two freezes, so that a recovery does not lift that of a team. The general one is
// set and lifted for all registries together, and lies above the registry's own. Below
// freezesHaveLayers, every freeze is general.
type Freeze struct {
	Frozen bool
	Reason string

	// General limits the command to the general freeze. Without it, a freeze sets the registry's
	// own, and an unfreeze lifts both.
	General bool
}

// freezes holds the two freezes of a registry. Neither has General set.
type freezes struct{ general, own Freeze }

// top returns the freeze that callers see.
func (f freezes) top() Freeze { return cmp.Or(f.general, f.own) }

func (Freeze) kind() Kind { return kindFreeze }

func (op Freeze) check(c *checker) {
	c.text("reason", op.Reason, MaxReason)
	c.require(op.Frozen || op.Reason == "", "reason", "applies only to a freeze")
}

// The flags of an encoded Freeze.
const (
	freezeFrozen codec.Flags = 1 << iota
	freezeGeneral
)

func (op Freeze) encode(e *codec.Encoder) {
	e.Flags(freezeFrozen.If(op.Frozen), freezeGeneral.If(e.Since(freezesHaveLayers, op.General)))
	e.String(op.Reason)
}

func decodeFreeze(d *codec.Decoder) Op {
	flags := d.Flags(freezeFrozen | freezeGeneral)
	return Freeze{
		Frozen:  flags.Has(freezeFrozen),
		General: flags.Has(freezeGeneral),
		Reason:  d.String(),
	}
}

func (op Freeze) appendRequest(dst []byte) []byte {
	o := canonical.Open(dst)
	o.Bool("frozen", op.Frozen)
	o.Flag("general", op.General)
	o.Optional("reason", op.Reason)
	return o.Close()
}

func (op Freeze) execute(d *draft) (Result, *Refusal) {
	next := d.r.freezes
	switch layer := (Freeze{Frozen: op.Frozen, Reason: op.Reason}); {
	case op.General || !d.m.has(freezesHaveLayers):
		next.general = layer
	case op.Frozen:
		next.own = layer
	default:
		next = freezes{}
	}
	if d.r.freezes == next {
		return Result{Revision: d.r.revision}, nil
	}
	r := d.m.writable(d.r)
	r.freezes = next
	d.m.rehash(r)
	action := "registry.unfreeze"
	if op.Frozen {
		action = "registry.freeze"
	}
	d.m.audit(d.c, Audit{Action: action, Subject: r.id, Detail: op.Reason})
	return Result{Revision: r.revision}, nil
}

// Frozen reports whether the registry is frozen, and why. If it has both freezes, the reason is
// that of the general one.
func (r Registry) Frozen() (reason string, frozen bool) {
	top := r.registry.freezes.top()
	return top.Reason, top.Frozen
}

// HasGeneralFreeze reports whether the registry has the general freeze; see [Freeze].
func (r Registry) HasGeneralFreeze() bool { return r.registry.freezes.general.Frozen }

// OwnFreeze reports whether the registry has a freeze of its own, and why; see [Freeze].
func (r Registry) OwnFreeze() (reason string, frozen bool) {
	return r.registry.freezes.own.Reason, r.registry.freezes.own.Frozen
}

// FreezeAll gives every registry the general freeze at a time in Unix milliseconds, first raising
// the feature level if necessary. Outside a [Rollback], call it only on a machine that [Restore]
// made, before it applies any log.
func (m *Machine) FreezeAll(now int64, reason string) {
	m.stamp = max(m.stamp, now)
	m.upgradeTo(registriesCanBeFrozen)
	freeze := Freeze{Frozen: true, Reason: reason, General: true}
	for r := range m.View().Registries() {
		freeze.execute(&draft{m: m, r: r.registry, c: &Command{Actor: System.Actor}})
	}
}
