package fsm

import "errors"

// A restore loses the transactions after its backup, but jobs and watchers still hold their
// revisions, which also number reservations. So the restored cluster skips all that the old one may
// have used. Suppose that the backup ends at 100, and the old cluster reached 150:
//
//	1 to 100                 kept, with their receipts
//	101 to 3,250,000,000,000 skipped, and refused for ever
//	3,250,000,000,001        the next transaction, which has the hash of 100
//
// Nobody knows how much was lost, or how often the backup has been restored before. So the next
// revision comes from the clock, which counts faster than a registry can. See decision 0012.

const (
	revisionEpoch           = 1_767_225_600_000 // 2026-01-01, in Unix milliseconds
	revisionsPerMillisecond = 100

	// Outside these times, a clock is certainly wrong. Within them, revisions have 13 to 15 digits.
	earliestRestore = 1_777_593_600_000 // 2026-05-01
	latestRestore   = 4_102_444_800_000 // 2100-01-01
)

// CheckRestoreTime returns an error if [Machine.SkipRevisions] cannot rely on a time, which is in
// Unix milliseconds. A machine without a clock starts at the same time after each boot.
func CheckRestoreTime(now int64) error {
	if now < earliestRestore || now > latestRestore {
		return errors.New("a restore takes its new revisions from the time")
	}
	return nil
}

// SkipRevisions makes all registries, including new ones, continue above any revision that an
// earlier cluster may have used. now is in Unix milliseconds. Call it once for each restore, before
// that adds a transaction; [Undo.Finish] does so itself.
func (m *Machine) SkipRevisions(now int64) { m.skipRevisionsOf(&m.state, now) }

// A jumpCause says why a cluster has last skipped revisions. Snapshots store its number.
type jumpCause uint64

const (
	byRestore jumpCause = iota // or not at all, or below startsSkipRevisions
	byStart
	byRollback
)

// startRestored skips revisions once more when a restored cluster first runs, because its data directory
// may be one of several copies.
func (m *Machine) startRestored() {
	v := View{&m.state}
	if m.has(startsSkipRevisions) && m.lastJump == byRestore && !v.Begun() && len(v.EarlierClusters()) > 0 {
		m.SkipRevisions(min(m.stamp, latestRestore))
		m.lastJump = byStart
	}
}

// skipRevisionsOf is SkipRevisions for a restore that knows a later state of the old cluster.
func (m *Machine) skipRevisionsOf(later *state, now int64) {
	m.upgradeTo(restoresSkipRevisions) // a backfill needs consecutive revisions, so it ends first
	highest := max(m.highestRevision(), later.highestRevision())
	first := uint64(max(now-revisionEpoch, 0)) * revisionsPerMillisecond
	if first <= highest {
		// This clock is behind that of an earlier restore. All backups of that cluster have the
		// same firstRevision, so a later restore of any of them still gets a higher sum.
		first += later.firstRevision
	}
	m.firstRevision = max(first, highest+1)
}

// nextRevision returns the revision of a registry's next transaction.
func (s *state) nextRevision(r *registry) uint64 { return max(r.revision+1, s.firstRevision) }

// highestRevision returns the highest revision that a registry has used or skipped.
func (s *state) highestRevision() uint64 {
	highest := s.firstRevision
	for _, r := range s.registries.Scan {
		highest = max(highest, r.revision)
	}
	return highest
}

// Skipped reports whether a restore has skipped a revision. It cannot tell for a revision below
// [Registry.OldestRevision].
func (r Registry) Skipped(revision uint64) bool {
	if revision > r.registry.revision {
		return revision < r.state.firstRevision
	}
	return revision >= r.registry.oldest && r.registry.history.Next(revision-1) != revision
}

// Lost reports whether a caller can know a revision only from the cluster that a restore has
// replaced. That excludes the number just below a transaction, which callers compute to name the
// state before it.
func (r Registry) Lost(revision uint64) bool { return r.Skipped(revision) && r.Skipped(revision+1) }

// Before returns a revision that n transactions follow, up to and including another revision.
func (r Registry) Before(revision, n uint64) uint64 {
	rank := r.registry.history.Rank(revision)
	return r.registry.history.Number(rank - min(rank, n))
}

// CountAfter returns how many transactions follow a revision that the history keeps.
func (r Registry) CountAfter(revision uint64) uint64 {
	return r.registry.history.Rank(r.registry.revision) - r.registry.history.Rank(revision)
}
