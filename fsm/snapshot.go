package fsm

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/tidwall/btree"
)

// A snapshot begins with snapshotMagic, the digit of the format and a newline. Sections follow. Each has a
// type byte, the length of its payload as a varint, the payload, and the CRC-32C of the payload. The
// registries come one after the other, each with its slots and blocks. The last section has the state hash.
//
// A state of level 1 is written in format 3, which the first release can read. Later levels have format 4,
// whose head begins with the level. They can add sections, and fields that are present from their level on.
const (
	snapshotMagic  = "tesd snapshot "
	snapshotFormat = 4

	sectionHead     = 1 // cluster, clocks and the ids of the registries
	sectionRegistry = 2 // the fields of one registry
	sectionSlots    = 3 // many slots of this registry
	sectionBlock    = 4 // a block of its history
	sectionKeys     = 5 // many idempotency keys
	sectionEnd      = 6
	sectionAccess   = 8  // from level 5 on: tokens and trusts, after the head
	sectionReplaced = 9  // from level 5 on: signing keys that were replaced, after those
	sectionHolds    = 7  // from level 4 on: runs, reservations and reverts of a registry, after its blocks
	sectionLedger   = 10 // from level 6 on, and during the backfill: the ledger of a registry, after its holds
	sectionPages    = 11 // many pages of that ledger
	sectionAudit    = 12 // from level 6 on: many entries of the audit log

	// the records of sectionHolds
	recordRun         = 1
	recordReservation = 2
	recordRevert      = 3
	recordExclusive   = 4 // an exclusive reservation; never in a backup

	sectionTarget = 64 << 10  // bytes of a section with many records
	maxSection    = 512 << 20 // bytes of a section; a forged length may say more
)

// WriteTo writes the view as a backup, for [Restore]. A backup has the lowest level that its content needs, so that older
// releases can read it too. The new cluster that it becomes raises its level before the first request.
func (v View) WriteTo(w io.Writer) (int64, error) {
	s := *v.s
	if s.level = s.contentLevel(); s.level < LedgerLevel {
		s.dropLedgers()
	}
	return View{&s}.write(w, true)
}

// contentLevel returns the lowest level that can have the content of the state. Levels 2 and 3 added none.
func (s *state) contentLevel() (level uint64) {
	if s.scopedKeys {
		return isolationLevel
	}
	if len(s.auditLog) > 0 { // which frozen and deleted registries imply
		level = LedgerLevel
	}
	if s.access != nil || s.replaced != nil {
		level = max(level, 5)
	}
	s.registries.Scan(func(_ string, r *registry) bool {
		switch {
		case s.level >= LedgerLevel && r.needsLedger():
			level = max(level, r.ledger.level())
		case r.dependents.Len() > 0 || r.causes:
			level = max(level, 5)
		case r.holds != nil:
			level = max(level, 4)
		}
		return true
	})
	return max(level, 1)
}

// dropLedgers removes the ledgers from a copy of a view's state. The backfill rebuilds them after a restore.
func (s *state) dropLedgers() {
	registries := s.registries.Values()
	s.registries = btree.NewMap[string, *registry](0)
	for _, r := range registries {
		bare := *r
		bare.ledger = nil
		s.rehash(&bare)
		s.registries.Set(r.id, &bare)
	}
}

// WriteSnapshot writes the view with its level, for nodes of the same cluster.
func (v View) WriteSnapshot(w io.Writer) (int64, error) { return v.write(w, false) }

func (v View) write(w io.Writer, backup bool) (int64, error) {
	s := snapshotWriter{w: bufio.NewWriterSize(w, 128<<10), level: v.s.level, backup: backup}
	format := snapshotFormat
	if v.s.level == 1 {
		format = 3
	}
	s.raw(fmt.Appendf(nil, "%s%d\n", snapshotMagic, format))
	s.head(v.s)
	s.access(v.s.access)
	s.replaced(v.s.replaced)
	s.audit(v.s.auditLog)
	v.s.registries.Scan(func(_ string, r *registry) bool {
		s.registry(r)
		return s.err == nil
	})
	s.keys(&v.s.keys)
	hash := v.StateHash()
	s.fixed(hash[:])
	s.end(sectionEnd)
	if s.err == nil {
		s.err = s.w.Flush()
	}
	if s.err != nil {
		return s.written, fmt.Errorf("writing a snapshot: %w", s.err)
	}
	return s.written, nil
}

// snapshotWriter collects the payload of one section, and writes the section at its end. After the first
// error it writes nothing.
type snapshotWriter struct {
	encoder
	w       *bufio.Writer
	level   uint64 // of the state
	backup  bool
	written int64
	err     error
}

func (s *snapshotWriter) raw(b []byte) {
	if s.err == nil {
		var n int
		n, s.err = s.w.Write(b)
		s.written += int64(n)
	}
}

// end writes the section.
func (s *snapshotWriter) end(kind byte) {
	s.raw(binary.AppendUvarint([]byte{kind}, uint64(len(s.buf))))
	s.raw(s.buf)
	s.raw(binary.LittleEndian.AppendUint32(nil, checksum(s.buf)))
	s.buf = s.buf[:0]
}

// endAbove writes the section if it has more than size bytes.
func (s *snapshotWriter) endAbove(size int, kind byte) {
	if len(s.buf) > size {
		s.end(kind)
	}
}

func (s *snapshotWriter) head(st *state) {
	if st.level > 1 {
		s.uint(st.level)
	}
	s.uint(st.index)
	st.cluster.encode(&s.encoder)
	s.uint(uint64(st.stamp))
	s.uint(uint64(st.age))
	s.uint(st.malformed)
	s.uint(st.keys.oldest)
	s.uint(uint64(len(st.names)))
	for _, name := range st.names {
		s.string(name)
	}
	if st.level >= isolationLevel {
		s.bool(st.scopedKeys)
	}
	s.end(sectionHead)
}

func (s *snapshotWriter) registry(r *registry) {
	s.string(r.id)
	s.uint(uint64(r.ordinal))
	s.uint(r.revision)
	s.fixed(r.lastHash[:])
	s.uint(uint64(r.stamp))
	s.uint(r.oldest)
	s.uint(r.keys.living)
	s.uint(r.keys.floor)
	s.uint(uint64(len(r.eras)))
	for _, era := range r.eras {
		s.string(era.clusterID)
		s.uint(era.last)
	}
	if s.level >= LedgerLevel {
		s.bool(r.deleted)
		r.freeze.encode(&s.encoder)
	}
	s.end(sectionRegistry)
	r.slots.Scan(func(_ string, slot *slot) bool {
		s.bool(slot.gone)
		s.string(slot.version)
		slot.def.encode(&s.encoder)
		s.endAbove(sectionTarget-1, sectionSlots)
		return s.err == nil
	})
	s.endAbove(0, sectionSlots)
	for i := range r.history.full {
		s.block(&r.history.full[i])
	}
	if r.history.open.count > 0 {
		s.block(&r.history.open)
	}
	if r.holds != nil {
		s.holds(r.holds)
	}
	if r.ledger != nil {
		s.ledger(r.ledger)
	}
}

func (s *snapshotWriter) ledger(l *ledger) {
	s.fixed(new(l.hash())[:])
	s.uint(l.ordinals)
	s.bool(l.essential)
	s.bool(l.backfill != nil)
	if b := l.backfill; b != nil {
		s.uint(b.start)
		s.uint(b.next)
		s.string(b.entity)
		s.uint(b.reservation)
	}
	s.end(sectionLedger)
	l.records.pages.Scan(func(bound string, page []byte) bool {
		s.string(bound)
		s.bytes(page)
		s.endAbove(sectionTarget-1, sectionPages)
		return s.err == nil
	})
	s.endAbove(0, sectionPages)
}

// holds writes one record after the other. Each begins with a byte that says what it is.
func (s *snapshotWriter) holds(l *holds) {
	l.runs.Scan(func(key string, last uint64) bool {
		s.byte(recordRun)
		s.string(key)
		s.uint(last)
		s.endAbove(sectionTarget-1, sectionHolds)
		return s.err == nil
	})
	l.reservations.Scan(func(_ uint64, v *reservation) bool {
		if v.exclusive && !s.backup { // its key may be replayed after the backup
			s.byte(recordExclusive)
		} else {
			s.byte(recordReservation)
		}
		v.encode(&s.encoder)
		s.endAbove(sectionTarget-1, sectionHolds)
		return s.err == nil
	})
	l.reverts.Scan(func(revision uint64, mark revertMark) bool {
		s.byte(recordRevert)
		s.uint(revision)
		mark.encode(&s.encoder)
		s.endAbove(sectionTarget-1, sectionHolds)
		return s.err == nil
	})
	s.end(sectionHolds) // may be empty: it says that there are holds
}

func (s *snapshotWriter) access(a *access) {
	if a == nil {
		return
	}
	s.uint(a.changes)
	s.uint(uint64(len(a.grants)))
	for _, g := range a.grants {
		g.encode(&s.encoder)
	}
	s.end(sectionAccess)
}

func (s *snapshotWriter) replaced(keys []ReplacedKey) {
	for _, k := range keys {
		s.string(k.ID)
		s.bytes(k.Key)
	}
	s.endAbove(0, sectionReplaced)
}

func (s *snapshotWriter) audit(log []AuditEntry) {
	for _, entry := range log {
		s.uint(entry.Number)
		s.uint(uint64(entry.Timestamp))
		s.string(entry.Actor)
		entry.Audit.encode(&s.encoder)
		s.endAbove(sectionTarget-1, sectionAudit)
	}
	s.endAbove(0, sectionAudit)
}

func (s *snapshotWriter) block(b *block) {
	s.bool(b.compressed)
	s.uint(b.first)
	s.uint(uint64(b.count))
	s.fixed(b.previous[:])
	s.uint(uint64(b.size))
	s.bytes(b.data)
	s.end(sectionBlock)
}

func (s *snapshotWriter) keys(l *keyLog) {
	for n := l.oldest; n < l.end(); n++ {
		k := l.at(n)
		s.fixed(k.name[:])
		s.fixed(k.request[:])
		s.uint(uint64(k.born))
		s.uint(uint64(k.registry))
		s.uint(k.revision)
		k.saved.encode(&s.encoder, true)
		if s.level >= LedgerLevel {
			s.uint(uint64(k.owner))
		}
		s.endAbove(sectionTarget-1, sectionKeys)
	}
	s.endAbove(0, sectionKeys)
}
