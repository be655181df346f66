package fsm

// SetMaxKeys sets how many idempotency keys are remembered.
func SetMaxKeys(m *Machine, n uint64) { m.maxKeys = n }

// SetBackfillStep sets how many versions one Upgrade enters into the ledger.
func SetBackfillStep(m *Machine, n int) { m.backfillStep = n }
