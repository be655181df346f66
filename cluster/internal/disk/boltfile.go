package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
)

// bbolt trusts its file: corruption can make it, and its own checker, silently drop entries or panic on a
// background goroutine. So tesd first walks the page tree and verifies every redundant value of the
// format (version 2).
//
// This cannot detect a page number that is corrupted into a stale copy of the same subtree.

// checkFile checks the log file for corruption, if it exists. It calls visit for each entry.
func checkFile(path string, visit func(*raft.Log)) error {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 { // bbolt will initialize the file
		return nil
	} else if err != nil {
		return err
	}
	return guarded(func() error {
		const readOnly = true
		lock, err := openLog(path, readOnly) // so that nobody writes to the file meanwhile
		if err != nil {
			return err
		}
		_, err = checkTree(path, visit)
		return errors.Join(err, lock.Close())
	})
}

// checkTree verifies all pages and records, and returns the page size and the reachable pages.
// The root has two buckets: "logs" with the log entries, and "conf" with the stable store.
func checkTree(path string, visit func(*raft.Log)) (*boltFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	f := &boltFile{file: file}
	root, err := f.readMeta()
	if err != nil {
		return nil, err
	}
	f.seen = make([]bool, f.end)
	records := map[string]func(key, value []byte) error{"logs": (&logReader{visit: visit}).next, "conf": checkKey}
	return f, f.checkPage(root, keyRange{}, func(e element) error {
		check := records[string(e.key)]
		if e.flags != bucketFlag || check == nil || len(e.value) < bucketHead {
			return fmt.Errorf("unexpected bucket %q", e.key)
		}
		record := func(e element) error {
			if e.flags != 0 {
				return fmt.Errorf("unexpected key %q", e.key)
			}
			return check(e.key, e.value)
		}
		if root := binary.NativeEndian.Uint64(e.value); root != 0 {
			return f.checkPage(root, keyRange{}, record)
		}
		_, err := f.checkElements(e.value[bucketHead:], 0, keyRange{}, record) // a small bucket is stored inline, as a page with number 0
		return err
	})
}

// checkKey checks a key of the stable store. Its value is verified when it is read.
func checkKey(key, _ []byte) error {
	if !slices.Contains([]string{IdentityKey, DivergedKey, termKey, votedTermKey, votedForKey}, string(key)) {
		return fmt.Errorf("unexpected key %q in the stable store", key)
	}
	return nil
}

// logReader verifies log records in order. It reuses one decoder handle, which is ten times as fast as
// the library's handle per entry.
type logReader struct {
	handle codec.MsgpackHandle
	visit  func(*raft.Log)
	last   raft.Log // its data is only valid until next returns
}

// next verifies the checksum of a record, and that its index and term follow those of the previous one.
func (r *logReader) next(key, value []byte) error {
	if len(key) != 8 { // the index, as a big-endian uint64
		return fmt.Errorf("invalid log index %q", key)
	}
	index, before := binary.BigEndian.Uint64(key), r.last
	r.last = raft.Log{Data: slices.Grow(before.Data[:0], len(value))} // the decoder fills a buffer that is large enough
	if err := codec.NewDecoderBytes(value, &r.handle).Decode(&r.last); err != nil {
		return fmt.Errorf("entry %d: %w", index, err)
	}
	if err := unseal(&r.last, index); err != nil {
		return err
	}
	if before.Index > 0 && index != before.Index+1 {
		return fmt.Errorf("entry %d follows entry %d", index, before.Index)
	}
	r.visit(&r.last)
	return checkTerm(before.Term, &r.last)
}

const (
	pageHead    = 16 // bytes: number, flags, count, overflow
	elementSize = 16 // bytes, on branch and on leaf pages

	branchPage = 0x01
	leafPage   = 0x02

	metaMagic   = 0xED0CDAED
	metaVersion = 2
	metaSize    = 64 // bytes, the last 8 are the checksum

	bucketFlag = 0x01 // of an element whose value is a bucket
	bucketHead = 16   // bytes: number of the root page, sequence
)

// boltFile is a bbolt file while it is checked.
type boltFile struct {
	file io.ReaderAt
	size int64  // bytes of a page
	end  uint64 // number of the first page that was never used
	seen []bool // pages that the tree refers to

	spare []byte // a buffer that nothing refers to any more, for the next read
}

// element is a record, or refers to a page below.
type element struct {
	flags      uint32 // on a leaf page
	page       uint64 // on a branch page
	key, value []byte
}

// keyRange is the half-open range of the keys of a page. Nil means unbounded.
type keyRange struct{ first, end []byte }

func (r keyRange) contains(key []byte) bool {
	return bytes.Compare(key, r.first) >= 0 && (r.end == nil || bytes.Compare(key, r.end) < 0)
}

func (f *boltFile) read(size int, at int64) ([]byte, error) {
	b := slices.Grow(f.spare[:0], size)[:size]
	f.spare = nil
	_, err := f.file.ReadAt(b, at)
	if errors.Is(err, io.EOF) {
		err = errors.New("the file is truncated")
	}
	return b, err
}

// readMeta reads the two meta pages. Both must be intact, or bbolt could silently roll back the last write. The one with the
// later transaction counts. readMeta sets f.size and f.end, and returns the number of the root page.
// These are the offsets of the fields after the head of the page:
//
//	0       4         8           12      16          24  40    48            56
//	| magic | version | page size | flags | root page | … | end | transaction | checksum |
func (f *boltFile) readMeta() (root uint64, err error) {
	var last uint64
	for i := range int64(2) {
		b, err := f.read(pageHead+metaSize, i*f.size)
		if err != nil {
			return 0, fmt.Errorf("page %d: %w", i, err)
		}
		m := b[pageHead:]
		number := func(at int) uint64 { return binary.NativeEndian.Uint64(m[at:]) }
		sum := fnv.New64a()
		sum.Write(m[:metaSize-8])
		if binary.NativeEndian.Uint64(b) != uint64(i) || binary.NativeEndian.Uint32(m) != metaMagic ||
			binary.NativeEndian.Uint32(m[4:]) != metaVersion || number(metaSize-8) != sum.Sum64() {
			return 0, fmt.Errorf("page %d: checksum mismatch", i)
		}
		size := int64(binary.NativeEndian.Uint32(m[8:]))
		if i == 1 && size != f.size || size < 512 || size > 1<<20 {
			return 0, fmt.Errorf("page %d: invalid page size %d", i, size)
		}
		f.size = size
		if transaction := number(48); i == 0 || transaction > last {
			root, f.end, last = number(16), number(40), transaction
		}
	}
	return root, nil
}

// checkPage checks a page and those below it. It passes every leaf element to the function each.
func (f *boltFile) checkPage(number uint64, within keyRange, each func(element) error) error {
	if number < 2 || number >= f.end { // 0 and 1 are the meta pages
		return fmt.Errorf("page %d is referenced, but the last page is %d", number, f.end)
	}
	head, err := f.read(pageHead, int64(number)*f.size)
	if err != nil {
		return fmt.Errorf("page %d: %w", number, err)
	}
	overflow := uint64(binary.NativeEndian.Uint32(head[12:])) // how many further pages the content occupies
	if number+overflow >= f.end {
		return fmt.Errorf("page %d extends beyond page %d", number, f.end)
	}
	for n := number; n <= number+overflow; n++ {
		if f.seen[n] {
			return fmt.Errorf("page %d is referenced twice", n)
		}
		f.seen[n] = true
	}
	f.spare = head
	b, err := f.read(int(int64(overflow+1)*f.size), int64(number)*f.size)
	if err != nil {
		return fmt.Errorf("page %d: %w", number, err)
	}
	used, err := f.checkElements(b, number, within, each)
	f.spare = b
	if err == nil && uint64(used-1)/uint64(f.size) != overflow { // the last used byte must be on the last page
		err = errors.New("too many overflow pages")
	}
	if err != nil {
		return fmt.Errorf("page %d: %w", number, err)
	}
	return nil
}

// checkElements checks what a page holds, and the pages below. It returns how many bytes are used.
func (f *boltFile) checkElements(b []byte, number uint64, within keyRange, each func(element) error) (used int, err error) {
	elements, leaf, used, err := parse(b, number)
	if err != nil {
		return 0, err
	}
	for i, e := range elements {
		ascends := i == 0 || bytes.Compare(elements[i-1].key, e.key) < 0
		switch {
		case !ascends || !within.contains(e.key):
			return 0, fmt.Errorf("element %d is out of order", i)
		case leaf:
			err = each(e)
		default:
			below := keyRange{first: e.key, end: within.end}
			if i+1 < len(elements) {
				below.end = elements[i+1].key
			}
			err = f.checkPage(e.page, below, each)
		}
		if err != nil {
			return 0, err
		}
	}
	return used, nil
}

// parse reads the elements of a page. It returns how many bytes they use. An offset counts from the start of its element.
//
//	on a leaf page:   | flags | offset | key size | value size |
//	on a branch page: | offset | key size | page (8 bytes) |
func parse(b []byte, number uint64) (elements []element, leaf bool, used int, err error) {
	if len(b) < pageHead || binary.NativeEndian.Uint64(b) != number {
		return nil, false, 0, errors.New("page number mismatch")
	}
	flags, count := binary.NativeEndian.Uint16(b[8:]), int(binary.NativeEndian.Uint16(b[10:]))
	leaf = flags == leafPage
	if !leaf && (flags != branchPage || count == 0) {
		return nil, false, 0, errors.New("not a branch or leaf page")
	}
	used = pageHead + count*elementSize // then their keys and values follow without gaps
	if len(b) < used {
		return nil, false, 0, errors.New("it ends early")
	}
	elements = make([]element, count)
	for i := range elements {
		start := pageHead + i*elementSize
		field := func(n int) int { return int(binary.NativeEndian.Uint32(b[start+4*n:])) }
		e := &elements[i]
		var offset, keySize, valueSize int
		if leaf {
			e.flags = uint32(field(0))
			offset, keySize, valueSize = field(1), field(2), field(3)
		} else {
			offset, keySize = field(0), field(1)
			e.page = binary.NativeEndian.Uint64(b[start+8:])
		}
		if start+offset != used || keySize+valueSize > len(b)-used {
			return nil, false, 0, fmt.Errorf("element %d has an invalid offset", i)
		}
		e.key, e.value = b[used:used+keySize], b[used+keySize:used+keySize+valueSize]
		used += keySize + valueSize
	}
	return elements, leaf, used, nil
}
