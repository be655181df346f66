// Package packed implements an ordered map of byte strings that costs few bytes per record.
package packed

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/tesd/tesd/fsm/internal/codec"
	"github.com/tesd/tesd/fsm/internal/tree"
)

// A Map is a copy-on-write B-tree of immutable pages. Within a page, each key omits the prefix that it shares with the one
// before it, as in an SSTable. Snapshots contain the pages, so where they are split is part of the format.
type Map struct {
	pages tree.Map[string, []byte] // by a lower bound of their keys
}

const (
	maxPage    = 1024 // bytes; each write copies one page
	pageDegree = 8    // of the B-tree; the first write after a view copies a path of nodes
)

// New returns an empty map.
func New() Map { return Map{tree.NewWithDegree[string, []byte](pageDegree)} }

// FromKeys returns a map in which each key has an empty value. The keys must be sorted and distinct. It writes each page
// once, which is much faster than calling [Map.Swap] for each key.
func FromKeys(keys []string) Map {
	m := New()
	var bound string
	var page, previous []byte
	for _, key := range keys {
		if len(page) > 0 && len(page)+len(key) > maxPage {
			m.pages.Set(bound, slices.Clone(page))
			bound = key
			page = page[:0]
			previous = previous[:0]
		}
		page = appendRecord(page, previous, []byte(key), nil)
		previous = append(previous[:0], key...)
	}
	if len(page) > 0 {
		m.pages.Set(bound, slices.Clone(page))
	}
	return m
}

// Clone returns a copy, in constant time.
func (m Map) Clone() Map { return Map{m.pages.Copy()} }

// page returns the page that key belongs in.
func (m Map) page(key string) (bound string, page []byte) {
	bound, page, _ = m.pages.Floor(key)
	return bound, page
}

// Pages iterates over the pages and their lower bounds, for a snapshot. [Map.AppendPage] reads them back.
func (m Map) Pages() iter.Seq2[string, []byte] { return m.pages.Scan }

// A pageReader iterates over the records of a page.
type pageReader struct {
	codec.Decoder
	key, value []byte // key is overwritten by next
}

func readPage(page []byte) pageReader {
	return pageReader{Decoder: codec.Decoder{Buf: page}, key: make([]byte, 0, 64)}
}

func (r *pageReader) next() bool {
	if len(r.Buf) == 0 {
		return false
	}
	shared := r.Uint()
	if shared > uint64(len(r.key)) {
		r.Fail()
		return false
	}
	r.key = append(r.key[:shared], r.Bytes()...)
	r.value = r.Bytes()
	return r.Err == nil
}

func commonPrefix(a, b []byte) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

func appendRecord(page, previous, key, value []byte) []byte {
	shared := commonPrefix(previous, key)
	page = binary.AppendUvarint(page, uint64(shared))
	page = append(binary.AppendUvarint(page, uint64(len(key)-shared)), key[shared:]...)
	return append(binary.AppendUvarint(page, uint64(len(value))), value...)
}

// Scan iterates in order over the records whose keys start with prefix and are at least prefix+start. It yields the
// keys without the prefix.
func (m Map) Scan(prefix, start string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		first := prefix + start
		bound, _ := m.page(first)
		m.pages.Ascend(bound, func(_ string, page []byte) bool {
			for r := readPage(page); r.next(); {
				if string(r.key) >= first && !(bytes.HasPrefix(r.key, []byte(prefix)) && yield(string(r.key[len(prefix):]), r.value)) {
					return false
				}
			}
			return true
		})
	}
}

// Get returns the value of key, or nil.
func (m Map) Get(key string) []byte {
	_, page := m.page(key)
	for r := readPage(page); r.next(); {
		if string(r.key) == key {
			return r.value
		}
	}
	return nil
}

// Swap sets the value of key and returns the previous one. A nil value means that there is no record.
func (m Map) Swap(key string, value []byte) (old []byte) {
	bound, page := m.page(key)
	// Find the first record that is not below key, without rebuilding keys: matched is what key shares with the record before.
	d, matched, offset := codec.Decoder{Buf: page}, 0, 0
	for ; len(d.Buf) > 0; offset = len(page) - len(d.Buf) {
		shared, rest := int(d.Uint()), d.Bytes()
		if shared < matched || shared == matched && string(rest) >= key[matched:] {
			break
		} else if d.Bytes(); shared == matched {
			matched += commonPrefix(rest, []byte(key[matched:]))
		}
	}
	previous := []byte(key[:matched])
	r := pageReader{Decoder: codec.Decoder{Buf: page[offset:]}, key: []byte(key)}
	more := r.next()
	if more && string(r.key) == key {
		old = r.value
		more = r.next()
	}
	middle := make([]byte, 0, 128)
	if value != nil {
		middle, previous = appendRecord(middle, previous, []byte(key), value), []byte(key)
	}
	if more { // the next record has a new predecessor
		middle = appendRecord(middle, previous, r.key, r.value)
	}
	m.store(bound, slices.Concat(page[:offset], middle, r.Buf), offset == 0)
	return old
}

// store replaces a page, splitting it if it is too large. New versions arrive at the front of their entity's records, so
// a page that grew at its front keeps only its first record: that leaves a full page behind, and a short one to copy.
func (m Map) store(bound string, page []byte, grewAtFront bool) {
	if len(page) == 0 {
		m.pages.Delete(bound)
		return
	}
	if len(page) > maxPage {
		r := readPage(page)
		for end := splitPoint(page); r.next() && !grewAtFront && len(page)-len(r.Buf) < end; {
		}
		shared, _ := binary.Uvarint(r.Buf)
		if end := len(page) - len(r.Buf); r.next() {
			m.pages.Set(string(r.key[:shared+1]), slices.Concat(appendRecord(nil, nil, r.key, r.value), r.Buf))
			page = bytes.Clone(page[:end])
		}
	}
	m.pages.Set(bound, page)
}

// splitPoint returns the offset of the record that shares the least with its predecessor, such as the first of an
// entity. It ignores the outer quarters of the page.
func splitPoint(page []byte) int {
	best, least := len(page)/4, uint64(math.MaxUint64)
	for r := readPage(page); r.next() && len(r.Buf) > len(page)/4; {
		shared, _ := binary.Uvarint(r.Buf)
		if offset := len(page) - len(r.Buf); offset > len(page)/4 && shared <= least {
			best, least = offset, shared
		}
	}
	return best
}

// AppendPage adds a page from a snapshot and visits its records, which must sort after all others.
func (m Map) AppendPage(bound string, page []byte, visit func(key string, value []byte)) error {
	_, last, found := m.pages.Max()
	r := readPage(last)
	for r.next() {
	}
	if len(page) == 0 || found && bound <= string(r.key) {
		return codec.ErrMalformed
	}
	previous := ""
	for r = readPage(page); r.next(); {
		key := string(r.key)
		if key < bound || key <= previous {
			return codec.ErrMalformed
		}
		visit(key, r.value)
		previous = key
	}
	m.pages.Set(bound, page)
	return r.Err
}
