// Package digest computes the hash of a large state without reading all of it. Each record is hashed alone, and the
// state's hash is derived from the sum of those hashes.
package digest

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
)

// A Record collects the values of one record to hash: a name for the kind of record, then each value with its length. So
// different records never hash the same bytes. Its methods return the record, so that it stays on the stack.
type Record []byte

// New starts a record of the given kind.
func New(kind string) Record { return Record(make([]byte, 0, 256)).String(kind) }

func (r Record) Uint(n uint64) Record { return binary.BigEndian.AppendUint64(r, n) }

// String adds a string after its length, so that neighboring values cannot run into each other.
func (r Record) String(s string) Record { return append(r.Uint(uint64(len(s))), s...) }

// Bytes adds b in the same way as a string.
func (r Record) Bytes(b []byte) Record { return append(r.Uint(uint64(len(b))), b...) }

// Bool adds a boolean as a number.
func (r Record) Bool(b bool) Record {
	if b {
		return r.Uint(1)
	}
	return r.Uint(0)
}

// Sum adds a sum of other records.
func (r Record) Sum(s Sum) Record { return r.Uint(s[0]).Uint(s[1]).Uint(s[2]).Uint(s[3]) }

// Hash returns the SHA-256 of the record.
func (r Record) Hash() [sha256.Size]byte { return sha256.Sum256(r) }

// A Sum is the sum of the hashes of records, modulo 2^256. When a record changes, its hash is replaced in the sum, so an update
// costs the same however large the state is, and order does not matter.
type Sum [4]uint64

// Add adds the hash of a record.
func (s *Sum) Add(hash [sha256.Size]byte) {
	var carry uint64
	for i := range s {
		s[i], carry = bits.Add64(s[i], binary.LittleEndian.Uint64(hash[8*i:]), carry)
	}
}

// Sub removes the hash of a record.
func (s *Sum) Sub(hash [sha256.Size]byte) {
	var borrow uint64
	for i := range s {
		s[i], borrow = bits.Sub64(s[i], binary.LittleEndian.Uint64(hash[8*i:]), borrow)
	}
}
