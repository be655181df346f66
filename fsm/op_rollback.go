package fsm

import (
	"math"
	"slices"

	"github.com/tesd/tesd/fsm/internal/codec"
)

// Rollback tells the cluster that it has lost a part of its log, because its disks were put back to
// an earlier state. As after a restore, all registries get the general freeze, and revisions jump.
//
// Any number of backups can report the same loss, at any time. Each jump raises firstRevision, so a
// lost state with a lower one is older than the last jump, which has then dealt with its loss:
//
//	state 0, lost state 0   the first report: jump to A
//	state A, lost state 0   a repeat, or a second backup: nothing happens
//	state 0, lost state A   the same disk snapshot was put back again: jump to B
//	state B, lost state B   a snapshot from after that jump was put back: jump to C
//
// The exception is the jump at the start of a restored cluster, which has dealt with no loss. A lower
// lost state is then that of another copy of the restored directory.
type Rollback struct {
	FirstRevision uint64 // FirstRevision is that of the lost state's [Mark].
	Reason        string // Reason is the reason for the freezes.
}

// rollbackAction is what the audit log says about a [Rollback].
const rollbackAction = "cluster.rollback"

// maxFirstRevision is far above what any clock gives, and far below what JSON keeps exact.
const maxFirstRevision = 1 << 50

func (Rollback) kind() Kind                      { return kindRollback }
func (Rollback) appendRequest(dst []byte) []byte { return dst }

// reach gives the command a log entry of its own, so that the leader sees the freezes before it
// admits a command that creates a registry.
func (Rollback) reach(*registry) int { return math.MaxInt32 }

func (op Rollback) check(c *checker) {
	c.require(op.FirstRevision <= maxFirstRevision, "firstRevision", "is too high")
	c.text("reason", op.Reason, MaxReason)
}

func (op Rollback) encode(e *codec.Encoder) {
	e.Uint(op.FirstRevision)
	e.String(op.Reason)
}

func decodeRollback(d *codec.Decoder) Op {
	return Rollback{
		FirstRevision: d.Uint(),
		Reason:        d.String(),
	}
}

// IsKnown reports whether the cluster has dealt with a rollback, so that the command does nothing.
func (op Rollback) IsKnown(v View) bool {
	return op.FirstRevision < v.s.firstRevision && v.s.lastJump != byStart
}

func (op Rollback) administer(m *Machine, c *Command) *Refusal {
	if op.IsKnown(View{&m.state}) {
		return nil
	}
	m.audit(c, Audit{Action: rollbackAction, Subject: m.cluster.ClusterID, Detail: op.Reason})
	m.skipRevisionsOf(&state{firstRevision: op.FirstRevision, registries: m.registries}, min(m.stamp, latestRestore))
	if m.has(startsSkipRevisions) {
		m.lastJump = byRollback
	}
	m.FreezeAll(m.stamp, op.Reason)
	for r := range m.View().Registries() { // another run may have received the versions of a reservation since
		d := draft{m: m, r: m.writable(r.registry)}
		for _, v := range slices.Collect(d.r.holds.after(0)) {
			if v.exclusive {
				d.share(v)
			}
		}
	}
	return nil
}
