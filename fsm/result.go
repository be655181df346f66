package fsm

// Result is the result of one command: a transaction, a success that changed nothing, or a refusal.
type Result struct {
	Registry    string
	Revision    uint64       // of the transaction, or of the registry if there was none
	Transaction *Transaction // nil if nothing changed
	Entities    []Entity     // of a bump, batch or put: the entities after each change
	Refusal     *Refusal     // nil if the command succeeded
	Replayed    bool         // the result is that of an earlier command with the same idempotency key

	// Allocated holds the earlier version if a [Bump] with Once was repeated. Revision is then that of the first bump,
	// Replayed is set, and there is no Transaction.
	Allocated []Change
}

// resultFormat is the first byte of an encoded result.
const resultFormat = 1

// EncodeResult appends a result in the binary form in which nodes send it to each other. No file
// contains it.
func EncodeResult(dst []byte, r *Result) []byte {
	e := encoder{buf: dst}
	e.byte(resultFormat)
	e.string(r.Registry)
	e.uint(r.Revision)
	e.bool(r.Replayed)
	e.bool(r.Transaction != nil)
	if t := r.Transaction; t != nil {
		e.string(t.ClusterID)
		e.string(t.RegistryID)
		e.uint(t.Revision)
		e.string(t.ID)
		e.fixed(t.PreviousHash[:])
		e.fixed(t.Hash[:])
		t.encode(&e)
	}
	e.uint(uint64(len(r.Entities)))
	for i := range r.Entities {
		r.Entities[i].encode(&e)
	}
	e.bool(r.Refusal != nil)
	if r := r.Refusal; r != nil {
		r.encode(&e, true)
		e.string(r.Registry)
		e.string(r.Expected)
		e.uint(uint64(len(r.Problems)))
		for _, p := range r.Problems {
			e.string(p.Path)
			e.string(p.Message)
		}
	}
	if r.Allocated != nil {
		encodeChanges(&e, r.Allocated, false)
	}
	return e.buf
}

// DecodeResult reads what [EncodeResult] wrote. The result shares memory with b.
func DecodeResult(b []byte) (Result, error) {
	d := decoder{buf: b, text: string(b)}
	if d.byte() != resultFormat {
		d.fail()
	}
	r := Result{Registry: d.string(), Revision: d.uint(), Replayed: d.bool()}
	if d.bool() {
		r.Transaction = &Transaction{
			ClusterID: d.string(), RegistryID: d.string(), Revision: d.uint(), ID: d.string(), PreviousHash: d.hash(), Hash: d.hash(),
		}
		r.Transaction.decode(&d)
	}
	r.Entities = decodeList(&d, func() Entity { return decodeEntity(&d) })
	if d.bool() {
		r.Refusal = decodeRefusal(&d)
		r.Refusal.Registry, r.Refusal.Expected = d.string(), d.string()
		r.Refusal.Problems = decodeList(&d, func() Problem { return Problem{Path: d.string(), Message: d.string()} })
	}
	if len(d.buf) > 0 {
		if r.Allocated = decodeChanges(&d, false); r.Allocated == nil {
			d.fail()
		}
	}
	if err := d.finish(); err != nil {
		return Result{}, err
	}
	return r, nil
}
