package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
)

// Hash is a SHA-256 value.
type Hash [sha256.Size]byte

// digest collects the values of one record to hash: a name for the kind of record, then each value
// with its length. So different records never hash the same bytes. Its methods return the digest, so
// that it stays on the stack.
type digest []byte

func newDigest(kind string) digest { return digest(make([]byte, 0, 256)).string(kind) }

func (d digest) uint(n uint64) digest   { return binary.BigEndian.AppendUint64(d, n) }
func (d digest) string(s string) digest { return append(d.uint(uint64(len(s))), s...) }
func (d digest) bytes(b []byte) digest  { return append(d.uint(uint64(len(b))), b...) }
func (d digest) sum() Hash              { return sha256.Sum256(d) }

func (d digest) bool(b bool) digest {
	if b {
		return d.uint(1)
	}
	return d.uint(0)
}

func (d digest) hashSum(s hashSum) digest { return d.uint(s[0]).uint(s[1]).uint(s[2]).uint(s[3]) }

// hashSum is the sum of the hashes of all records, modulo 2^256. A record that changes is subtracted
// and added again, so an update costs the same however large the state is, and order does not matter.
type hashSum [4]uint64

func (s *hashSum) add(h Hash) {
	var carry uint64
	for i := range s {
		s[i], carry = bits.Add64(s[i], binary.LittleEndian.Uint64(h[8*i:]), carry)
	}
}

func (s *hashSum) sub(h Hash) {
	var borrow uint64
	for i := range s {
		s[i], borrow = bits.Sub64(s[i], binary.LittleEndian.Uint64(h[8*i:]), borrow)
	}
}
