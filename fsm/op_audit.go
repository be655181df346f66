package fsm

import (
	"slices"

	"github.com/tesd/tesd/fsm/internal/codec"
	"github.com/tesd/tesd/fsm/internal/digest"
)

// Audit adds an entry to the audit log, for a change outside the state machine such as a new member. The machine
// itself logs changes to tokens, trusts, signing keys and registries.
type Audit struct {
	Action  string // Action says what was done, such as "token.create".
	Subject string // Subject says what the action applied to, such as the name of a token.
	Detail  string
}

// An AuditEntry says who changed the cluster, and when.
type AuditEntry struct {
	Number    uint64 // Number is the entry's place in the audit log, counting from 1.
	Timestamp int64  // Timestamp is the time of the change, in Unix milliseconds.
	Actor     string
	Audit
}

// MaxAudit is how many entries the audit log keeps.
const MaxAudit = 10_000

// AuditLog returns the audit log, oldest first. The caller must not modify it.
func (v View) AuditLog() []AuditEntry { return slices.Clip(v.s.auditLog) }

func (Audit) kind() Kind                      { return kindAudit }
func (Audit) appendRequest(dst []byte) []byte { return dst }

func (op Audit) check(c *checker) {
	c.text("action", op.Action, MaxText)
	c.text("subject", op.Subject, MaxText)
	c.text("detail", op.Detail, MaxText)
}

func (op Audit) encode(e *codec.Encoder) {
	e.String(op.Action)
	e.String(op.Subject)
	e.String(op.Detail)
}

func decodeAudit(d *codec.Decoder) Op {
	return Audit{
		Action:  d.String(),
		Subject: d.String(),
		Detail:  d.String(),
	}
}

func (op Audit) administer(m *Machine, c *Command) *Refusal {
	m.audit(c, op)
	return nil
}

// audit adds an entry with the next number to the audit log.
func (m *Machine) audit(c *Command, what Audit) {
	if !m.has(changesAreAudited) {
		return
	}
	m.appendAudit(AuditEntry{Number: m.lastAudit().Number + 1, Timestamp: m.stamp, Actor: c.Actor, Audit: what})
}

// lastAudit returns the last entry of the audit log, which is zero if there is none.
func (s *state) lastAudit() AuditEntry {
	if len(s.auditLog) == 0 {
		return AuditEntry{}
	}
	return s.auditLog[len(s.auditLog)-1]
}

// appendAudit adds an entry, and drops the oldest if the log is full.
func (m *Machine) appendAudit(entry AuditEntry) {
	m.auditLog = append(m.auditLog, entry)
	m.sum.Add(entry.hash())
	m.size += entry.size()
	if len(m.auditLog) > MaxAudit {
		oldest := m.auditLog[0]
		m.auditLog = m.auditLog[1:]
		m.sum.Sub(oldest.hash())
		m.size -= oldest.size()
	}
}

func (a AuditEntry) hash() Hash {
	return digest.New("tesd audit").Uint(a.Number).Uint(uint64(a.Timestamp)).
		String(a.Actor).String(a.Action).String(a.Subject).String(a.Detail).Hash()
}

// audit describes the creation of a grant.
func (g *Grant) audit() Audit {
	a := Audit{Action: "token.create", Subject: g.Name, Detail: "allow"}
	for _, rule := range g.Rules {
		a.Detail += " " + rule.String()
	}
	if g.Registries != "" {
		a.Detail += " in " + g.Registries
	}
	if g.Trust != nil {
		a.Action, a.Detail = "trust.add", a.Detail+" for "+g.Trust.Issuer
	}
	return a
}
