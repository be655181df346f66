package fsm

import "fmt"

// A BlockStore keeps the sealed blocks of histories outside memory. It is a cache: snapshots and backups contain all
// blocks, and nothing that a command or a view returns depends on where a block is, except for [View.Size].
// See docs/decisions/0033-sealed-history-on-disk.md.
type BlockStore interface {
	// Put stores a block, or reports false if the block must stay in memory. Only the machine's goroutine calls it.
	Put(data []byte) (StoredBlock, bool)
}

// A StoredBlock is a block in a [BlockStore]. The store may reuse its space once the value is unreachable, because only
// the garbage collector knows when the last view has let go of it.
type StoredBlock interface {
	// Read returns exactly the bytes that were put, or an error. It must be safe for concurrent use.
	Read() ([]byte, error)
}

// TryApply is [Machine.Apply] for a machine with a [BlockStore]. If a command needs a block that cannot be read, Apply
// panics, and TryApply returns the error. The entry is then partly applied, so the machine must not be used again, not
// even for a view. Earlier views stay valid.
func (m *Machine) TryApply(index uint64, entry Entry) (results []Result, err error) {
	err = catchReadFailure(func() { results = m.Apply(index, entry) })
	return results, err
}

// A readFailure is the value with which [intact] panics.
type readFailure struct{ error }

// intact returns a transaction that a command read from the state, and panics if the read failed. The other nodes can read the
// transaction, so any result of the command, even a refusal, would make this node diverge. [Machine.TryApply] recovers the panic.
func intact(t Transaction, err error) Transaction {
	if err != nil {
		panic(readFailure{fmt.Errorf("reading a stored transaction: %w", err)})
	}
	return t
}

// catchReadFailure runs f and converts a panic in [intact] into an error. Other panics propagate.
func catchReadFailure(f func()) (err error) {
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case readFailure:
			err = reason.error
		default:
			panic(reason)
		}
	}()
	f()
	return nil
}
