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

// A Map is a copy-on-write B-tree of immutable pages. Snapshots contain the pages, so where they are split is part of the
// format.
//
// A page is a sequence of records in the order of their keys. As in an SSTable, a record omits the prefix that its key
// shares with the key before it. The three numbers of a record are varints:
//
//	+--------+-----------+------+------------+-------+
//	| shared | len(rest) | rest | len(value) | value |
//	+--------+-----------+------+------------+-------+
//	|      0 |         4 | core |          1 | a     |  core → a
//	|      3 |         2 | gi   |          1 | b     |  corgi → b
//	|      1 |         2 | ut   |          0 |       |  cut → an empty value
//	+--------+-----------+------+------------+-------+
type Map struct {
	// pages holds each page under a bound. The bound is at most the page's first key, and above all keys of the page
	// before. No page is empty.
	pages tree.Map[string, []byte]

	size int // the sum of pageSize over pages; only setPage changes either
}

const (
	maxPage    = 1024 // bytes; each write copies one page
	pageDegree = 8    // of the B-tree; the first write after a view copies a path of nodes
)

func New() Map { return Map{pages: tree.NewWithDegree[string, []byte](pageDegree)} }

// FromKeys returns a map in which each key has an empty value. The keys must be sorted and distinct. It writes each page
// once, which is much faster than calling [Map.Swap] for each key.
func FromKeys(keys []string) Map {
	m := New()
	var bound string
	var page, previous []byte
	for _, key := range keys {
		if len(page) > 0 && len(page)+len(key) > maxPage {
			m.setPage(bound, slices.Clone(page))
			bound = key
			page = page[:0]
			previous = previous[:0]
		}
		page = appendRecord(page, previous, []byte(key), nil)
		previous = append(previous[:0], key...)
	}
	if len(page) > 0 {
		m.setPage(bound, slices.Clone(page))
	}
	return m
}

// Clone returns a copy, in constant time.
func (m Map) Clone() Map { return Map{m.pages.Copy(), m.size} }

// Size estimates the bytes of memory that the map takes.
func (m Map) Size() int { return m.size }

// pageSize estimates the bytes of memory that a page takes. The allocator rounds its length up by about a sixteenth.
func pageSize(bound string, page []byte) int {
	const treeItem = 80
	if len(page) == 0 {
		return 0
	}
	return treeItem + len(bound) + len(page) + len(page)/16
}

// setPage adds or replaces a page, or removes it if it is empty.
func (m *Map) setPage(bound string, page []byte) {
	var old []byte
	if len(page) == 0 {
		old, _ = m.pages.Delete(bound)
	} else {
		old, _ = m.pages.Set(bound, page)
	}
	m.size += pageSize(bound, page) - pageSize(bound, old)
}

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
	return pageReader{Buf: page, key: make([]byte, 0, 64)}
}

// next reads a record. It reports false at the end of the page, and for a malformed record.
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

// appendRecord appends a record to a page whose last key is previous.
func appendRecord(page, previous, key, value []byte) []byte {
	shared := commonPrefix(previous, key)
	page = binary.AppendUvarint(page, uint64(shared))
	page = binary.AppendUvarint(page, uint64(len(key)-shared))
	page = append(page, key[shared:]...)
	page = binary.AppendUvarint(page, uint64(len(value)))
	return append(page, value...)
}

// Scan iterates in order over the records whose keys start with prefix and are at least prefix+start. It yields the
// keys without the prefix.
func (m Map) Scan(prefix, start string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		first := prefix + start
		bound, _ := m.page(first)
		m.pages.Ascend(bound, func(_ string, page []byte) bool {
			for r := readPage(page); r.next(); {
				if string(r.key) < first {
					continue
				}
				rest, hasPrefix := bytes.CutPrefix(r.key, []byte(prefix))
				if !hasPrefix || !yield(string(rest), r.value) {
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
	at := seek(page, key)
	if at.offset == len(page) {
		return nil
	}
	d := codec.Decoder{Buf: page[at.offset:]}
	shared, rest := int(d.Uint()), d.Bytes()
	if shared != at.shared || string(rest) != key[shared:] {
		return nil
	}
	return d.Bytes()
}

// Swap sets the value of key and returns the previous one. A nil value means that there is no record.
func (m *Map) Swap(key string, value []byte) (old []byte) {
	bound, page := m.page(key)
	at := seek(page, key)
	page, old = splice(page, at, key, value)
	if len(page) > maxPage {
		grewAtFront := at.offset == 0
		page = m.split(page, grewAtFront)
	}
	m.setPage(bound, page)
	return old
}

// A place is where a key belongs in a page.
type place struct {
	offset int // of the first record whose key is not below the key, or the length of the page
	shared int // bytes that the key shares with the key of the record before offset
}

// seek returns the place of key in page. It need not reconstruct the keys of the records, because the length of
// a record's shared prefix usually shows whether the record sorts before or after key.
func seek(page []byte, key string) (at place) {
	for d := (codec.Decoder{Buf: page}); len(d.Buf) > 0; {
		shared := int(d.Uint())
		rest := d.Bytes()
		d.Bytes() // the value
		switch {
		case shared < at.shared: // the record is greater at a byte where its predecessor matched key, so it sorts after key
			return at
		case shared > at.shared: // the record repeats the byte that made its predecessor sort before key
		case string(rest) >= key[shared:]:
			return at
		default:
			at.shared += commonPrefix(rest, []byte(key[shared:]))
		}
		at.offset = len(page) - len(d.Buf)
	}
	return at
}

// splice returns a copy of a page in which key has the given value, and the value that key had. It encodes the next record
// again, because that record may have a new predecessor. The other records keep their bytes.
//
//	       at.offset
//	           ↓
//	| before … | old record, if any | next record | after … |
//	| before … | new record, if any | next record | after … |
//	           └───────────── middle ─────────────┘
func splice(page []byte, at place, key string, value []byte) (spliced, old []byte) {
	// Prefix compression needs only the part of the preceding key that it shares with key.
	previous := []byte(key[:at.shared])
	r := pageReader{Buf: page[at.offset:], key: []byte(key)}
	hasNext := r.next()
	if hasNext && string(r.key) == key {
		old = r.value
		hasNext = r.next()
	}
	middle := make([]byte, 0, 128)
	if value != nil {
		middle = appendRecord(middle, previous, []byte(key), value)
		previous = []byte(key)
	}
	if hasNext {
		middle = appendRecord(middle, previous, r.key, r.value)
	}
	return slices.Concat(page[:at.offset], middle, r.Buf), old
}

// split moves the end of a page that is too large to a new page, and returns the front. A single record is never split.
//
// New versions arrive at the front of their entity's records, so a page that grew at its front keeps only its first
// record. That leaves a full page behind, and a short one to copy.
func (m *Map) split(page []byte, grewAtFront bool) (front []byte) {
	minFrontBytes := 1
	if !grewAtFront {
		minFrontBytes = splitPoint(page)
	}
	r, end := readPage(page), 0
	for end < minFrontBytes && r.next() {
		end = len(page) - len(r.Buf)
	}
	shared, _ := binary.Uvarint(r.Buf) // the length of the prefix that the next key shares with the last key of the front
	if !r.next() {
		return page
	}
	bound := string(r.key[:shared+1])               // the shortest one above the keys of the front
	first := appendRecord(nil, nil, r.key, r.value) // the first record of a page has its whole key
	m.setPage(bound, slices.Concat(first, r.Buf))
	return bytes.Clone(page[:end])
}

// splitPoint returns the offset of the record that shares the least with its predecessor, such as the first of an entity. That
// record will start a page and need its whole key, so this wastes the fewest bytes. The outer quarters of the page do not count, so
// that the parts are not too uneven.
func splitPoint(page []byte) int {
	best, least := len(page)/4, uint64(math.MaxUint64)
	for r := readPage(page); r.next() && len(r.Buf) > len(page)/4; {
		shared, _ := binary.Uvarint(r.Buf)
		offset := len(page) - len(r.Buf)
		if offset > len(page)/4 && shared <= least {
			best, least = offset, shared
		}
	}
	return best
}

// AppendPage adds a page from a snapshot and visits its records, which must sort after all others.
func (m *Map) AppendPage(bound string, page []byte, visit func(key string, value []byte)) error {
	_, last, hasPages := m.pages.Max()
	if len(page) == 0 || hasPages && bound <= lastKey(last) {
		return codec.ErrMalformed
	}
	r, previous := readPage(page), ""
	for r.next() {
		key := string(r.key)
		if key < bound || key <= previous {
			return codec.ErrMalformed
		}
		visit(key, r.value)
		previous = key
	}
	m.setPage(bound, page)
	return r.Err
}

func lastKey(page []byte) string {
	r := readPage(page)
	for r.next() {
	}
	return string(r.key)
}
