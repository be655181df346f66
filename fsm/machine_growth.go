package fsm

import "slices"

// Grows reports whether a command would add versions, entities or registries if it were applied now. A leader whose memory is full
// refuses such commands before they reach the log.
//
// These commands do not count: a repeat of one that was applied, a deletion, a revert, the steps of a release after its
// reservation, and everything that concerns the cluster itself. They must keep working, although they too can add to a full state:
// each may store a transaction, and one of at most [MaxKeys] idempotency keys. The transaction of a commit or a revert grows with
// the number of its versions. A [Describe] adds up to about [MaxDescribeSize], but only while some version lacks details.
func (m *Machine) Grows(c Command) bool {
	switch c.Kind() {
	case KindBatch, KindReserve, KindPut, KindMigrate:
		return !m.knowsKey(&c)
	case KindRecord:
		return !m.knowsKey(&c) && m.recordsNewVersions(&c)
	case KindBump:
		return !m.knowsKey(&c) && !m.repeatsBump(&c)
	case KindApply:
		return !m.knowsKey(&c) && !m.onlyDeletes(&c)
	}
	return false
}

// knowsKey reports whether a command would get the stored result of its idempotency key.
func (m *Machine) knowsKey(c *Command) bool {
	if c.Key == "" {
		return false
	}
	name, _ := m.keyNameFor(c, c.requestHash(c.Op.appendRequest(nil)))
	return m.hasKey(name)
}

// repeatsBump reports whether a bump with Once would get the versions of an earlier one.
func (m *Machine) repeatsBump(c *Command) bool {
	if !c.Op.(Bump).Once {
		return false
	}
	plan, refusal := m.View().Plan(*c)
	return refusal == nil && plan.repeats != 0
}

// recordsNewVersions reports whether a [Record] would enter a version that the ledger lacks. A job finishes an interrupted
// release with a record of versions that it has reserved.
func (m *Machine) recordsNewVersions(c *Command) bool {
	if !m.has(ledgerIsComplete) { // the machine refuses the record
		return false
	}
	all, refusal := c.Op.(Record).resolve(m.registryOrEmpty(c.Registry).registry)
	return refusal != nil || slices.ContainsFunc(all, func(v recording) bool { return v.entry.state == 0 })
}

// onlyDeletes reports whether an [Apply] would change nothing but delete entities, or nothing at all.
func (m *Machine) onlyDeletes(c *Command) bool {
	plan, refusal := m.View().Plan(*c)
	createsOrEdits := func(change Change) bool { return change.NewVersion != "" }
	return refusal == nil && !slices.ContainsFunc(plan.Changes, createsOrEdits)
}
