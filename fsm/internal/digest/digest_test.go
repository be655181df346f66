package digest_test

import (
	"crypto/sha256"
	"testing"

	"github.com/tesd/tesd/fsm/internal/digest"
)

// TestRecord pins the bytes that are hashed, because nodes of different releases compare their hashes.
func TestRecord(t *testing.T) {
	const zeros = "\x00\x00\x00\x00\x00\x00\x00" // a length or a number has eight bytes, in big-endian order
	want := sha256.Sum256([]byte(zeros + "\x01k" + zeros + "\x02ab" + zeros + "\x01c" + zeros + "\x01" + zeros + "\x09"))
	if digest.New("k").String("ab").Bytes([]byte("c")).Bool(true).Uint(9).Hash() != want {
		t.Error("the record has another hash")
	}
}

// TestSumIgnoresOrder checks that a sum depends on which records it has, and not on their order.
func TestSumIgnoresOrder(t *testing.T) {
	hash := func(n uint64) [32]byte { return digest.New("k").Uint(n).Hash() }
	var forward, backward digest.Sum
	for n := range uint64(100) {
		forward.Add(hash(n))
		backward.Add(hash(100 - n))
	}

	// One has the records 0 to 99, and the other 1 to 100.
	if forward == backward {
		t.Error("different records have the same sum")
	}
	backward.Sub(hash(100))
	backward.Add(hash(0))
	if forward != backward {
		t.Error("the same records have different sums")
	}
}
