package fsm

import "github.com/tesd/tesd/fsm/internal/codec"

// MaxLevel is the highest feature level that this build supports.
//
// The replicated state has a feature level, which selects the rules and formats in effect. A new release may
// bring new commands, new fields and changed rules. They take effect at the [Upgrade] in the log that
// raises the level. So all releases get the same results from the same log, and a cluster whose nodes run
// different releases agrees.
//
//	   since    what is new
//	1  2f76744  a release without a number
//	2  0.1.0    snapshots contain the level
//	3  0.1.0    a cascade does not finish pre-releases; ETags name the cluster
//	4  0.1.0    all scopes of npm, exact versions, reservations, reverts
//	5  0.1.0    tokens and trusts; the signing key can change; dependencies; apply; more than 64 files, and their steps
//	6  0.2.0    the ledger; schemes, groups, from, targets, once and record; reuse respects rights; holds expire;
//	            freezing and deleting registries; the audit log; the backup right; key quotas
//	7  0.3.0    releases with sources, owners, leases and progress; a record can be reverted; details of versions;
//	            a cascade skips a dependent that has no next version
//	8  0.4.0    an idempotency key belongs to its registry; replacing the provider of a package needs the right to bump it;
//	            the outcome of a release; late reports of uploads; a frozen registry reopens no release;
//	            a release does not expire through its own commit or abandon
//
// A released level never changes. To add a level, follow docs/decisions/0026-changing-the-state-machine.md.
const MaxLevel = 8

// The feature levels at which a rule changed. The earlier rules remain for old log entries and mixed clusters.
const (
	keepPrereleasesLevel = 3

	// LedgerLevel is the feature level from which every registry has a complete ledger.
	LedgerLevel = 6

	// ReleaseLevel is the feature level from which the cluster keeps the state of a release; see [ReleaseClaim].
	ReleaseLevel = 7

	// OutcomeLevel is the feature level from which the cluster keeps how a release went; see [Outcome].
	OutcomeLevel = 8

	// isolationLevel is the feature level from which idempotency keys and providers are protected from other teams.
	isolationLevel = 8
)

// Upgrade raises the feature level. It never lowers it. The leader proposes it when all members
// support the new level. A build that does not support the level stops at this command.
//
// Reaching [LedgerLevel] takes one Upgrade for each step of the backfill, so the leader repeats the command.
type Upgrade struct{ Level uint64 }

// Level returns the feature level that the state must have before a node may propose the command. Older builds
// would stop at the command or read it differently. The methods that encode commands say what is new, with
// codec.Encoder.Since.
func (c *Command) Level() uint64 { return max(c.encode(nil).Level, 1) }

func (Upgrade) kind() Kind                      { return kindUpgrade }
func (Upgrade) check(*checker)                  {}
func (Upgrade) appendRequest(dst []byte) []byte { return dst }

func (u Upgrade) encode(e *codec.Encoder) {
	e.Since(u.Level, true)
	e.Uint(u.Level)
}

func decodeUpgrade(d *codec.Decoder) Op { return Upgrade{d.Uint()} }

func (m *Machine) upgrade(level uint64) {
	if m.level < LedgerLevel && level >= LedgerLevel && !m.backfill() {
		level = LedgerLevel - 1
	}
	m.level = max(m.level, level)
}
