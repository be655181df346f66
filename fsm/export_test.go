package fsm

import "iter"

// SetMaxKeys sets how many idempotency keys are remembered.
func SetMaxKeys(m *Machine, n uint64) { m.maxKeys = n }

// SetBackfillStep sets how many versions one Upgrade enters into the ledger.
func SetBackfillStep(m *Machine, n int) { m.backfillStep = n }

// NewestWithFewRefs is Newest with another value for defaultFewRefs.
func NewestWithFewRefs(registries []TimedRegistry, f NewestFilter, fewRefs int) iter.Seq2[RegistryVersion, error] {
	return newest(registries, f, fewRefs)
}

// SetLevel gives a machine the level that an earlier release gave to its backup.
func SetLevel(m *Machine, level uint64) { m.level = featureLevel(level) }

// AtLevel runs f with the rules of an earlier level, to make a state that only an earlier release could.
func AtLevel(m *Machine, level uint64, f func()) {
	own := m.level
	m.level = featureLevel(level)
	f()
	m.level = own
}
