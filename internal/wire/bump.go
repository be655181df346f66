package wire

import (
	"encoding/json/jsontext"
	"strconv"

	"github.com/tesd/tesd/fsm"
)

// The colours in responses. They are RGB, although the field is called hsl.
const (
	SuccessColour = "#9D4EDD"
	FailureColour = "#FF0000"
)

// A Result is what a write did, or would do. Its JSON is encoded by hand because bumps are the hot path. Clients
// decode it as client.BumpResponse, client.BatchResponse or client.ReserveResponse.
type Result struct {
	Kind     fsm.Kind
	DryRun   bool
	Warning  string // of a dry run
	Registry string
	Revision uint64
	IsFirst  bool // the transaction is the first of its registry
	Changes  []fsm.Change
	Entities []fsm.Entity // after the changes, one for each
	Reserved []fsm.Change // of a reservation and of its end
	Items    []int        // of a batch: how many changes each request made
	Seal                  // zero without a transaction

	Allocated      []fsm.Change // every allocated version, or nil if Changes has them all
	AllocatedItems []int        // as Items
}

// Len returns the number of versions in the response.
func (b *Result) Len() int { return len(b.Changes) + len(b.Reserved) + len(b.Allocated) }

// Seal is the part of a receipt that responses contain.
type Seal struct {
	TransactionID, Signature, KeyID string
	Timestamp                       int64 // Unix milliseconds
}

// sizeStep is about the size of a response without changes, and of each change, in bytes. A bump may move
// thousands of entities, and growing the buffer would cost as much as writing it.
const sizeStep = 512

// A Sender sends a part of a response, and must not retain it. It returns false if the client has disconnected.
type Sender func(part []byte) bool

// partBytes is the length of a part.
const partBytes = 256 << 10

// JSON returns the response. If send is not nil, it receives the parts of a long response, and JSON returns only the
// last one. Ids, hashes and signatures need no escaping.
func (b *Result) JSON(send Sender) []byte {
	switch b.Kind {
	case fsm.KindReserve:
		return b.reserveJSON(send)
	case fsm.KindBatch:
		return b.batchJSON(send)
	}
	dst := appendMoves(append(b.appendHead(send), ','), b.Entities, b.Changes, b.Allocated, send)
	if b.Reserved != nil {
		dst = b.appendReserved(dst, send)
	}
	return append(b.appendSeal(dst), ending...)
}

func (b *Result) reserveJSON(send Sender) []byte {
	dst := b.appendHead(send)
	if b.TransactionID != "" {
		dst = strconv.AppendUint(append(dst, `,"reservation":`...), b.Revision, 10)
	}
	return append(b.appendSeal(b.appendReserved(dst, send)), '}')
}

func (b *Result) batchJSON(send Sender) []byte {
	dst := append(b.appendHead(send), `,"results":[`...)
	entities, changes, allocated := b.Entities, b.Changes, b.Allocated
	for i, n := range b.Items {
		if i > 0 {
			dst = append(dst, ',')
		}
		m := 0
		if len(b.AllocatedItems) > 0 {
			m = b.AllocatedItems[i]
		}
		dst = append(appendMoves(append(dst, '{'), entities[:n], changes[:n], allocated[:m], send), '}')
		entities, changes, allocated = entities[n:], changes[n:], allocated[m:]
	}
	return append(b.appendSeal(append(dst, ']')), ending...)
}

// ending is the end of the responses that have a colour.
const ending = `,"hsl":"` + SuccessColour + `"}`

func (b *Result) appendHead(send Sender) []byte {
	size := (1 + b.Len()) * sizeStep
	if send != nil {
		size = min(size, 2*partBytes)
	}
	dst := make([]byte, 0, size)
	dst = strconv.AppendBool(append(dst, `{"success":true,"dryRun":`...), b.DryRun)
	if b.Warning != "" {
		dst, _ = jsontext.AppendQuote(append(dst, `,"warning":`...), b.Warning) // invalid UTF-8 is replaced
	}
	dst = append(append(append(dst, `,"registryId":"`...), b.Registry...), `","revision":`...)
	dst = strconv.AppendUint(dst, b.Revision, 10)
	if b.TransactionID != "" {
		dst = append(append(append(dst, `,"transactionId":"`...), b.TransactionID...), '"')
	}
	return dst
}

// appendMoves appends the entities and changes of one request.
func appendMoves(dst []byte, entities []fsm.Entity, changes, allocated []fsm.Change, send Sender) []byte {
	dst = appendList(append(dst, `"bumped":`...), entities, (*fsm.Entity).AppendJSON, send)
	dst = appendList(append(dst, `,"changes":`...), changes, (*fsm.Change).AppendJSON, send)
	if len(allocated) > len(changes) {
		dst = appendList(append(dst, `,"allocated":`...), allocated, (*fsm.Change).AppendJSON, send)
	}
	return dst
}

func (b *Result) appendReserved(dst []byte, send Sender) []byte {
	return appendList(append(dst, `,"reserved":`...), b.Reserved, (*fsm.Change).AppendJSON, send)
}

func (b *Result) appendSeal(dst []byte) []byte {
	if b.TransactionID != "" {
		dst = append(append(append(dst, `,"signature":"`...), b.Signature...), `","keyId":"`...)
		dst = append(append(dst, b.KeyID...), `","timestamp":`...)
		dst = strconv.AppendInt(dst, b.Timestamp, 10)
	}
	return dst
}

func appendList[T any](dst []byte, list []T, element func(*T, []byte) []byte, send Sender) []byte {
	dst = append(dst, '[')
	for i := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = element(&list[i], dst)
		if send != nil && len(dst) >= partBytes {
			if !send(dst) {
				break
			}
			dst = dst[:0]
		}
	}
	return append(dst, ']')
}
