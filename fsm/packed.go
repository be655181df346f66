package fsm

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/tidwall/btree"
)

// A packedMap is an ordered map of byte strings that costs few bytes per record. It is a copy-on-write B-tree of
// immutable pages. Within a page, each key omits the prefix that it shares with the one before it, as in an SSTable.
type packedMap struct {
	pages *btree.Map[string, []byte] // by a lower bound of their keys
}

const (
	maxPage    = 1024 // bytes; each write copies one page
	pageDegree = 8    // of the B-tree; the first write after a view copies a path of nodes
)

func newPackedMap() packedMap { return packedMap{btree.NewMap[string, []byte](pageDegree)} }

// clone takes constant time.
func (m packedMap) clone() packedMap { return packedMap{m.pages.Copy()} }

// page returns the page that key belongs in.
func (m packedMap) page(key string) (bound string, page []byte) {
	m.pages.Descend(key, func(b string, p []byte) bool {
		bound, page = b, p
		return false
	})
	return bound, page
}

// A pageReader iterates over the records of a page.
type pageReader struct {
	decoder
	key, value []byte // key is overwritten by next
}

func readPage(page []byte) pageReader {
	return pageReader{decoder: decoder{buf: page}, key: make([]byte, 0, 64)}
}

func (r *pageReader) next() bool {
	if len(r.buf) == 0 {
		return false
	}
	shared := r.uint()
	if shared > uint64(len(r.key)) {
		r.fail()
		return false
	}
	r.key = append(r.key[:shared], r.bytes()...)
	r.value = r.bytes()
	return r.err == nil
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

// scan iterates in order over the records whose keys start with prefix and are at least prefix+start. It yields the
// keys without the prefix.
func (m packedMap) scan(prefix, start string) iter.Seq2[string, []byte] {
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

// get returns the value of key, or nil.
func (m packedMap) get(key string) []byte {
	_, page := m.page(key)
	for r := readPage(page); r.next(); {
		if string(r.key) == key {
			return r.value
		}
	}
	return nil
}

// swap sets the value of key and returns the previous one. A nil value means that there is no record.
func (m packedMap) swap(key string, value []byte) (old []byte) {
	bound, page := m.page(key)
	// Find the first record that is not below key, without rebuilding keys: matched is what key shares with the record before.
	d, matched, offset := decoder{buf: page}, 0, 0
	for ; len(d.buf) > 0; offset = len(page) - len(d.buf) {
		shared, rest := int(d.uint()), d.bytes()
		if shared < matched || shared == matched && string(rest) >= key[matched:] {
			break
		} else if d.bytes(); shared == matched {
			matched += commonPrefix(rest, []byte(key[matched:]))
		}
	}
	previous := []byte(key[:matched])
	r := pageReader{decoder: decoder{buf: page[offset:]}, key: []byte(key)}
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
	m.store(bound, slices.Concat(page[:offset], middle, r.buf), offset == 0)
	return old
}

// store replaces a page, splitting it if it is too large. New versions arrive at the front of their entity's records, so
// a page that grew at its front keeps only its first record: that leaves a full page behind, and a short one to copy.
func (m packedMap) store(bound string, page []byte, grewAtFront bool) {
	if len(page) == 0 {
		m.pages.Delete(bound)
		return
	}
	if len(page) > maxPage {
		r := readPage(page)
		for end := splitPoint(page); r.next() && !grewAtFront && len(page)-len(r.buf) < end; {
		}
		shared, _ := binary.Uvarint(r.buf)
		if end := len(page) - len(r.buf); r.next() {
			m.pages.Set(string(r.key[:shared+1]), slices.Concat(appendRecord(nil, nil, r.key, r.value), r.buf))
			page = bytes.Clone(page[:end])
		}
	}
	m.pages.Set(bound, page)
}

// splitPoint returns the offset of the record that shares the least with its predecessor, such as the first of an
// entity. It ignores the outer quarters of the page.
func splitPoint(page []byte) int {
	best, least := len(page)/4, uint64(math.MaxUint64)
	for r := readPage(page); r.next() && len(r.buf) > len(page)/4; {
		shared, _ := binary.Uvarint(r.buf)
		if offset := len(page) - len(r.buf); offset > len(page)/4 && shared <= least {
			best, least = offset, shared
		}
	}
	return best
}

// appendPage adds a page from a snapshot and visits its records, which must sort after all others.
func (m packedMap) appendPage(bound string, page []byte, visit func(key string, value []byte)) error {
	_, last, found := m.pages.Max()
	r := readPage(last)
	for r.next() {
	}
	if len(page) == 0 || found && bound <= string(r.key) {
		return errMalformed
	}
	previous := ""
	for r = readPage(page); r.next(); {
		key := string(r.key)
		if key < bound || key <= previous {
			return errMalformed
		}
		visit(key, r.value)
		previous = key
	}
	m.pages.Set(bound, page)
	return r.err
}
