package fsm

import "github.com/tesd/tesd/fsm/internal/codec"

// Result is the result of one command: a transaction, a success that changed nothing, or a refusal.
type Result struct {
	Registry string

	// Revision is the revision of the transaction, or of the registry if there was no transaction.
	Revision uint64

	// Transaction is nil if nothing changed.
	Transaction *Transaction

	// Entities holds the entity after each change, for commands such as a bump, a batch or a put.
	Entities []Entity

	// Refusal is nil if the command succeeded.
	Refusal *Refusal

	// Replayed reports that this is the result of an earlier command with the same idempotency key.
	Replayed bool

	// Allocated holds the earlier version if a [Bump] with Once was repeated. Revision is then that of the first bump,
	// Replayed is set, and there is no Transaction.
	Allocated []Change
}

// resultFormat is the first byte of an encoded result.
const resultFormat = 1

// allocatedHasCauses says whether the encoding of [Result.Allocated] includes the cause of each change.
const allocatedHasCauses = false

// EncodeResult appends a result in the binary form in which nodes send it to each other. No file
// contains it.
func EncodeResult(dst []byte, r *Result) []byte {
	e := codec.Encoder{Buf: dst}
	e.Byte(resultFormat)
	e.String(r.Registry)
	e.Uint(r.Revision)
	e.Bool(r.Replayed)
	e.Bool(r.Transaction != nil)
	if t := r.Transaction; t != nil {
		e.String(t.ClusterID)
		e.String(t.RegistryID)
		e.Uint(t.Revision)
		e.String(t.ID)
		e.Fixed(t.PreviousHash[:])
		e.Fixed(t.Hash[:])
		t.encode(&e)
	}
	e.Uint(uint64(len(r.Entities)))
	for i := range r.Entities {
		r.Entities[i].encode(&e)
	}
	e.Bool(r.Refusal != nil)
	if r := r.Refusal; r != nil {
		const withMessages = true
		r.encode(&e, withMessages)
		e.String(r.Registry)
		e.String(r.Expected)
		e.Uint(uint64(len(r.Problems)))
		for _, p := range r.Problems {
			e.String(p.Path)
			e.String(p.Message)
		}
	}
	if r.Allocated != nil {
		encodeChanges(&e, r.Allocated, allocatedHasCauses)
	}
	return e.Buf
}

// DecodeResult reads what [EncodeResult] wrote. The result shares memory with b.
func DecodeResult(b []byte) (Result, error) {
	d := codec.Decoder{Buf: b, Text: string(b)}
	if d.Byte() != resultFormat {
		d.Fail()
	}
	r := Result{
		Registry: d.String(),
		Revision: d.Uint(),
		Replayed: d.Bool(),
	}
	if hasTransaction := d.Bool(); hasTransaction {
		r.Transaction = &Transaction{
			ClusterID:    d.String(),
			RegistryID:   d.String(),
			Revision:     d.Uint(),
			ID:           d.String(),
			PreviousHash: d.Hash(),
			Hash:         d.Hash(),
		}
		r.Transaction.decode(&d)
	}
	r.Entities = codec.List(&d, func() Entity { return decodeEntity(&d) })
	if isRefused := d.Bool(); isRefused {
		r.Refusal = decodeRefusal(&d)
		r.Refusal.Registry = d.String()
		r.Refusal.Expected = d.String()
		r.Refusal.Problems = codec.List(&d, func() Problem {
			return Problem{
				Path:    d.String(),
				Message: d.String(),
			}
		})
	}
	if len(d.Buf) > 0 { // Allocated has no flag: it is whatever follows
		r.Allocated = decodeChanges(&d, allocatedHasCauses)
		if r.Allocated == nil { // the list is omitted rather than empty
			d.Fail()
		}
	}
	if err := d.Finish(); err != nil {
		return Result{}, err
	}
	return r, nil
}
