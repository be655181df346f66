package fsm

import (
	"github.com/tesd/tesd/fsm/internal/canonical"
	"github.com/tesd/tesd/fsm/internal/codec"
)

// Freeze makes a registry refuse new bumps and reservations, or accept them again. It creates no transaction.
type Freeze struct {
	Frozen bool
	Reason string
}

func (Freeze) kind() Kind { return kindFreeze }

func (op Freeze) check(c *checker) {
	c.text("reason", op.Reason, MaxReason)
	c.require(op.Frozen || op.Reason == "", "reason", "applies only to a freeze")
}

func (op Freeze) encode(e *codec.Encoder) {
	e.Bool(op.Frozen)
	e.String(op.Reason)
}

func decodeFreeze(d *codec.Decoder) Op {
	return Freeze{
		Frozen: d.Bool(),
		Reason: d.String(),
	}
}

func (op Freeze) appendRequest(dst []byte) []byte {
	o := canonical.Open(dst)
	o.Bool("frozen", op.Frozen)
	o.Optional("reason", op.Reason)
	return o.Close()
}

func (op Freeze) execute(d *draft) (Result, *Refusal) {
	if d.r.freeze == op {
		return Result{Revision: d.r.revision}, nil
	}
	r := d.m.writable(d.r)
	r.freeze = op
	d.m.rehash(r)
	action := "registry.unfreeze"
	if op.Frozen {
		action = "registry.freeze"
	}
	d.m.audit(d.c, Audit{Action: action, Subject: r.id, Detail: op.Reason})
	return Result{Revision: r.revision}, nil
}

// Frozen reports whether the registry is frozen, and why.
func (r Registry) Frozen() (reason string, frozen bool) {
	return r.registry.freeze.Reason, r.registry.freeze.Frozen
}

// FreezeAll freezes every registry at a time in Unix milliseconds, first raising the feature level if necessary. Call it
// on a machine that [Restore] made, before it applies any log.
func (m *Machine) FreezeAll(now int64, reason string) {
	m.stamp = max(m.stamp, now)
	m.upgradeTo(registriesCanBeFrozen)
	for r := range m.View().Registries() {
		Freeze{Frozen: true, Reason: reason}.execute(&draft{m: m, r: r.registry, c: &Command{Actor: System.Actor}})
	}
}
