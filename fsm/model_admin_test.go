package fsm_test

import (
	"fmt"
	"maps"

	"github.com/tesd/tesd/fsm"
)

// audit adds a line to the audit log. Details are prose, which the model leaves out.
func (m *model) audit(c fsm.Command, action, subject string) {
	if m.level >= fsm.LedgerLevel {
		m.auditLog = append(m.auditLog, fmt.Sprintln(len(m.auditLog)+1, m.stamp, c.Actor, action, subject))
	}
}

func auditLines(view fsm.View) (lines []string) {
	for _, e := range view.AuditLog() {
		lines = append(lines, fmt.Sprintln(e.Number, e.Timestamp, e.Actor, e.Action, e.Subject))
	}
	return lines
}

func (m *model) freeze(r *modelRegistry, c fsm.Command, op fsm.Freeze) outcome {
	freeze, beneath := r.freeze, r.beneath
	op.General = op.General || m.level < fsm.RecoveryLevel
	switch {
	case op.Frozen && op.General && !r.freeze.General: // it covers the registry's own
		r.freeze, r.beneath = op, r.freeze
	case op.Frozen && op.General == r.freeze.General:
		r.freeze = op
	case op.Frozen:
		r.beneath = op
	case !op.General:
		r.freeze, r.beneath = fsm.Freeze{}, fsm.Freeze{}
	case r.freeze.General:
		r.freeze, r.beneath = r.beneath, fsm.Freeze{}
	}
	if r.freeze != freeze || r.beneath != beneath {
		m.audit(c, map[bool]string{true: "registry.freeze", false: "registry.unfreeze"}[op.Frozen], c.Registry)
	}
	return outcome{Revision: r.revision()}
}

func (m *model) deleteRegistry(r *modelRegistry, c fsm.Command) outcome {
	if c.Registry == m.cluster.RegistryID {
		return outcome{Code: fsm.CodeInvalidRequest}
	}
	delete(m.registries, c.Registry)
	maps.DeleteFunc(m.keys, func(_ string, k modelKey) bool { return k.reserves && k.registry == c.Registry })
	m.deleted = append(m.deleted, c.Registry)
	m.audit(c, "registry.delete", c.Registry)
	return outcome{Revision: r.revision()}
}
