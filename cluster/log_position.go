package cluster

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/auth/signing"
)

// A LogPosition identifies a command entry of one history. An index and a term would not, because both repeat after a
// rollback of all disks.
//
// A backup of any release stores the digest and sends it back as it is. It has these parts:
//
//	ENTRY-SIGNATURE.MARK
//
// MARK is an [fsm.Mark] with a checksum of the whole position. There is no signature below
// [fsm.WitnessLevel], so nodes of 0.14.0 meet one only after a rollback. Because it stands before the dot,
// they then find a good checksum and another entry, and freeze.
type LogPosition struct {
	ClusterID string
	Index     uint64
	Digest    string
}

const (
	signatureSeparator = "-"
	markSeparator      = "."
)

func digestOf(l *raft.Log) string {
	h := sha256.New()
	h.Write(binary.BigEndian.AppendUint64(nil, l.Term))
	h.Write(l.Data) // includes the leader's time
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// positionOf returns the position of an entry that a view contains.
func (n *Node) positionOf(l *raft.Log, view fsm.View) LogPosition {
	p := LogPosition{ClusterID: view.Cluster().ClusterID, Index: l.Index, Digest: digestOf(l)}
	mark := view.Mark()
	if l.Index < view.Index() { // the backup does not have what the mark names
		mark = fsm.Mark{FirstRevision: mark.FirstRevision}
	}
	if keys := n.keys.ring(view).used; len(keys) > 0 && view.Level() >= fsm.WitnessLevel {
		return p.signed(keys[0], mark)
	}
	return p.withMark(mark)
}

// HasSigned reports whether a position has the signature of the cluster's current key. It is cheap,
// and asks no other node.
func (n *Node) HasSigned(p LogPosition) bool {
	keys, err := n.SigningKeys()
	if err != nil {
		return false
	}
	mark, _ := p.mark()
	return hmac.Equal([]byte(p.Digest), []byte(p.bare().signed(keys[0], mark).Digest))
}

// bare returns the position with only the digest of its entry.
func (p LogPosition) bare() LogPosition {
	p.Digest, _, _ = strings.Cut(p.Digest, markSeparator)
	p.Digest, _, _ = strings.Cut(p.Digest, signatureSeparator)
	return p
}

// signed returns a bare position with a signature and a mark.
func (p LogPosition) signed(key *signing.Key, mark fsm.Mark) LogPosition {
	p.Digest += signatureSeparator + key.SignPosition(fmt.Appendf(nil, "%q %d %q", p.ClusterID, p.Index, p.withMark(mark).Digest))
	return p.withMark(mark)
}

// withMark returns the position with a mark in its digest.
func (p LogPosition) withMark(mark fsm.Mark) LogPosition {
	encoded, _ := binary.Append(nil, binary.BigEndian, mark) // fails only for a type without a fixed size
	checksum := crc32.ChecksumIEEE(fmt.Appendf(nil, "%s %d %s %s", p.ClusterID, p.Index, p.Digest, encoded))
	p.Digest += markSeparator + base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(encoded, checksum))
	return p
}

// mark returns the mark of a position, and whether it is as a node has issued it.
func (p LogPosition) mark() (mark fsm.Mark, isIssued bool) {
	digest, text, _ := strings.Cut(p.Digest, markSeparator)
	encoded, _ := base64.RawURLEncoding.DecodeString(text)
	_, _ = binary.Decode(encoded, binary.BigEndian, &mark) // after an error, the comparison fails
	return mark, p == LogPosition{p.ClusterID, p.Index, digest}.withMark(mark)
}
