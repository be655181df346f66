package fsm

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// ErrBadSnapshot says that a snapshot is damaged or has another format. It wraps [ErrNewerFormat] if a newer
// release wrote the snapshot.
var ErrBadSnapshot = errors.New("snapshot is not usable")

// Restore makes a machine from a snapshot of any origin. It checks everything: checksums, structure, the
// hash chain of each history, and the state hash. The error is [ErrBadSnapshot]. A forged snapshot, however
// small, can take as much memory as the largest block of a history, since only the content of a block shows
// that it is forged.
func Restore(r io.Reader) (*Machine, error) { return restore(r, false) }

// Load is Restore for a snapshot that this node wrote. It takes a quarter of the time, because it does not
// compute the hashes of the full blocks. They are checked before anybody reads a transaction of the block.
func Load(r io.Reader) (*Machine, error) { return restore(r, true) }

func restore(r io.Reader, own bool) (*Machine, error) {
	s := snapshotReader{r: bufio.NewReaderSize(r, 128<<10), own: own, m: New(), held: make(map[uint32]uint64)}
	if err := s.read(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadSnapshot, err)
	}
	return s.m, nil
}

// snapshotReader makes a machine from one section after the other.
type snapshotReader struct {
	r       *bufio.Reader
	own     bool // see [Load]
	format  int
	payload bytes.Buffer
	m       *Machine
	held    map[uint32]uint64 // how many keys refer to transactions, by the ordinal of the registry

	current *registry // to which slots and blocks belong
	next    uint64    // revision with which its next block must start
	last    Hash      // of the transaction before; zero if it was not computed

	ledgerHash Hash // that its ledger must have
}

func (s *snapshotReader) read() error {
	magic := make([]byte, len(snapshotMagic)+2)
	if _, err := io.ReadFull(s.r, magic); err != nil || !bytes.HasPrefix(magic, []byte(snapshotMagic)) || magic[len(magic)-1] != '\n' {
		return fmt.Errorf("it does not start with %q", snapshotMagic)
	}
	if s.format = int(magic[len(snapshotMagic)]) - '0'; s.format < 3 {
		return fmt.Errorf("it has format %d, and this build reads formats 3 and %d", s.format, snapshotFormat)
	} else if s.format > snapshotFormat {
		return fmt.Errorf("it has format %d, and this build reads formats 3 and %d: %w", s.format, snapshotFormat, ErrNewerFormat)
	}
	for n := 0; ; n++ {
		kind, payload, err := s.section()
		if err == nil && (n == 0) != (kind == sectionHead) {
			err = errors.New("the head is not the first section")
		}
		d := decoder{buf: payload}
		if err == nil {
			err = s.take(kind, &d)
		}
		if err == nil {
			err = d.finish()
		}
		if err != nil {
			return fmt.Errorf("section %d: %w", n, err)
		}
		if kind != sectionEnd {
			continue
		}
		if _, err := s.r.ReadByte(); err != io.EOF {
			return errors.New("there is more after its end")
		}
		return nil
	}
}

// section reads the next section. The payload is valid until the next call.
func (s *snapshotReader) section() (kind byte, payload []byte, err error) {
	if kind, err = s.r.ReadByte(); err != nil {
		return 0, nil, errors.New("it ends early")
	}
	size, err := binary.ReadUvarint(s.r)
	if err != nil || size > maxSection {
		return 0, nil, errors.New("length of the section")
	}
	s.payload.Reset()
	if _, err := io.CopyN(&s.payload, s.r, int64(size)+4); err != nil {
		return 0, nil, errors.New("it ends early")
	}
	payload, sum := s.payload.Bytes()[:size], s.payload.Bytes()[size:]
	if checksum(payload) != binary.LittleEndian.Uint32(sum) {
		return 0, nil, errors.New("checksum does not match")
	}
	return kind, payload, nil
}

func (s *snapshotReader) take(kind byte, d *decoder) error {
	switch kind {
	case sectionHead:
		return s.head(d)
	case sectionRegistry:
		return s.registry(d)
	case sectionSlots:
		return s.slots(d)
	case sectionBlock:
		return s.block(d)
	case sectionHolds:
		return s.holds(d)
	case sectionLedger:
		return s.ledger(d)
	case sectionPages:
		return s.pages(d)
	case sectionAudit:
		for len(d.buf) > 0 {
			s.m.appendAudit(AuditEntry{d.uint(), int64(d.uint()), d.string(), decodeAudit(d).(Audit)})
		}
		return d.err
	case sectionKeys:
		return s.keys(d)
	case sectionAccess:
		return s.access(d)
	case sectionReplaced:
		return s.replaced(d)
	case sectionEnd:
		return s.end(d)
	}
	return fmt.Errorf("unknown type %d: %w", kind, ErrNewerFormat)
}

func (s *snapshotReader) head(d *decoder) error {
	m := s.m
	if s.format >= 4 {
		if m.level = d.uint(); m.level < 2 {
			return errMalformed
		} else if m.level > MaxLevel {
			return fmt.Errorf("it has level %d, and this build supports levels up to %d: %w", m.level, MaxLevel, ErrNewerFormat)
		}
	}
	m.index = d.uint()
	m.cluster = decodeGenesis(d).(Genesis)
	m.stamp, m.age, m.malformed = int64(d.uint()), int64(d.uint()), d.uint()
	m.keys.oldest = d.uint()
	m.keys.base = m.keys.oldest
	m.names = decodeList(d, d.string)
	if m.level >= isolationLevel && d.bool() {
		m.noteScopedKey()
	}
	return d.err
}

func (s *snapshotReader) access(d *decoder) error {
	a := newAccess(d.uint(), decodeList(d, func() *Grant { g := decodeGrant(d); return &g }))
	byName := func(a, b *Grant) int { return strings.Compare(a.Name, b.Name) }
	if s.m.level < 5 || s.m.access != nil || !slices.IsSortedFunc(a.grants, byName) || !a.hasAdmin() {
		return errors.New("tokens in the wrong place")
	}
	s.m.setAccess(a)
	return d.err
}

func (s *snapshotReader) replaced(d *decoder) error {
	if s.m.level < 5 || s.m.replaced != nil {
		return errors.New("signing keys in the wrong place")
	}
	for len(d.buf) > 0 && d.err == nil {
		s.m.keepReplaced(ReplacedKey{d.string(), bytes.Clone(d.bytes())})
	}
	return d.err
}

func (s *snapshotReader) registry(d *decoder) error {
	if err := s.endRegistry(); err != nil {
		return err
	}
	id, ordinal := d.string(), d.uint()
	if d.err != nil || ordinal >= uint64(len(s.m.names)) || s.m.names[ordinal] != id {
		return fmt.Errorf("registry %s is not in its place", quoteShort(id))
	}
	if _, ok := s.m.registries.Get(id); ok {
		return fmt.Errorf("registry %s is duplicated", quoteShort(id))
	}
	r := newRegistry(id, uint32(ordinal))
	r.revision, r.lastHash, r.stamp, r.oldest = d.uint(), d.hash(), int64(d.uint()), d.uint()
	r.keys.living, r.keys.floor = d.uint(), d.uint()
	r.eras = decodeList(d, func() era { return era{d.string(), d.uint()} })
	if s.m.level >= LedgerLevel {
		r.deleted, r.freeze = d.bool(), decodeFreeze(d).(Freeze)
	}
	r.sum = r.hash()
	s.m.sum.add(r.sum)
	s.m.registries.Set(id, r)
	s.current, s.next, s.last = r, 0, Hash{}
	if r.revision > 0 && r.oldest == 1 {
		s.next = 1 // the whole history is there, from the zero hash on
	}
	return d.err
}

func (s *snapshotReader) slots(d *decoder) error {
	r := s.current
	if r == nil {
		return errors.New("entities without a registry")
	}
	for len(d.buf) > 0 && d.err == nil {
		gone, version := d.bool(), d.string()
		e := decodeEntity(d)
		e.CurrentVersion = version
		sl := newSlot(r.id, &e, revisions{})
		if gone {
			sl = sl.deleted(r.id)
		}
		if _, twice := r.slots.Get(e.ID); twice {
			return fmt.Errorf("entity %s is duplicated", quoteShort(e.ID))
		}
		r.set(e.ID, sl)
		s.m.sum.add(sl.sum)
	}
	return d.err
}

// block adds a block to the history of the current registry. It reads the block once, to check it and to
// find the revisions of each entity.
func (s *snapshotReader) block(d *decoder) error {
	r := s.current
	if r == nil {
		return errors.New("history without a registry")
	}
	b := block{compressed: d.bool(), first: d.uint(), count: int(d.uint()), previous: d.hash(), size: int(d.uint()), data: bytes.Clone(d.bytes())}
	b.unproven = b.compressed && s.own
	if d.err != nil {
		return d.err
	}
	if s.next == 0 && b.first <= r.oldest { // older transactions are not kept
		s.next, s.last = b.first, b.previous
	}
	h := &r.history
	switch {
	case h.open.count > 0:
		return errors.New("history after its open block")
	case b.count <= 0 || b.first != s.next || b.previous != s.last && !s.own:
		return fmt.Errorf("history block of revision %d does not follow the one before", b.first)
	case b.compressed:
		h.full = append(h.full, b)
	case b.size != len(b.data):
		return fmt.Errorf("history block of revision %d has another size than it says", b.first)
	default:
		h.open = b
	}
	notes := &h.open.notes
	if b.compressed {
		notes = &h.full[len(h.full)-1].notes
	}
	for t, err := range b.read(r.origin(s.m.cluster.ClusterID), !b.unproven) {
		if err != nil {
			return err
		}
		for _, c := range t.Versions() {
			sl := r.slot(c.EntityID)
			if sl == nil {
				return fmt.Errorf("revision %d has an unknown entity", t.Revision)
			}
			sl.revs.append(t.Revision, r.oldest)
		}
		notes.append(&t)
		r.causes = r.causes || t.causes()
		s.next, s.last = t.Revision+1, t.Hash
	}
	return nil
}

// holds adds records to the holds of the current registry, whose history is complete.
func (s *snapshotReader) holds(d *decoder) error {
	r := s.current
	if r == nil || s.m.level < 4 {
		return errors.New("reservations in the wrong place")
	}
	draft := draft{m: s.m, r: r}
	draft.needHolds()
	for len(d.buf) > 0 && d.err == nil {
		switch kind := d.byte(); kind {
		case recordRun:
			key, last := d.string(), d.uint()
			if len(key) < 8 {
				return errMalformed
			}
			draft.addRun(parseRun(key, last))
		case recordReservation, recordExclusive:
			v := decodeReservation(d)
			v.exclusive = kind == recordExclusive
			if err := s.reservation(&draft, v); err != nil {
				return err
			}
		case recordRevert:
			draft.mark(d.uint(), decodeRevertMark(d))
		default:
			return fmt.Errorf("unknown record %d: %w", kind, ErrNewerFormat)
		}
	}
	return d.err
}

func (s *snapshotReader) reservation(d *draft, v *reservation) error {
	if len(v.data) == 0 {
		v.data = nil
	}
	switch {
	case v.number == 0 || v.number > d.r.revision || v.end > d.r.revision:
		return fmt.Errorf("reservation %d does not fit to the history", v.number)
	case v.data == nil && v.number < d.r.oldest:
		return fmt.Errorf("the transaction of reservation %d is missing", v.number)
	case v.data != nil:
		t, err := v.transaction()
		if err != nil {
			return fmt.Errorf("reservation %d: %w", v.number, err)
		}
		for _, change := range t.Reserved {
			if _, ok := d.r.slots.Get(change.EntityID); !ok {
				return fmt.Errorf("reservation %d has an unknown entity", v.number)
			}
		}
	}
	d.setReservation(v)
	if v.key != (keyName{}) {
		s.m.reservationKeys[v.key] = reservationName{d.r.ordinal, v.number}
	}
	return nil
}

func (s *snapshotReader) ledger(d *decoder) error {
	r := s.current
	if r == nil || r.ledger != nil || s.m.level < LedgerLevel-1 {
		return errors.New("a ledger in the wrong place")
	}
	r.ledger, s.ledgerHash = newLedger(), d.hash()
	if r.ledger.ordinals, r.ledger.essential = d.uint(), d.bool(); d.bool() {
		b := &backfill{d.uint(), d.uint(), d.string(), d.uint()}
		if s.m.level >= LedgerLevel || b.start != r.oldest || b.next < b.start || b.next > r.revision+1 {
			return errors.New("the backfill does not match the history")
		}
		r.ledger.backfill = b
	}
	return d.err
}

func (s *snapshotReader) pages(d *decoder) (err error) {
	r := s.current
	if r == nil || r.ledger == nil {
		return errors.New("pages without a ledger")
	}
	for len(d.buf) > 0 && err == nil {
		err = r.ledger.records.appendPage(d.string(), bytes.Clone(d.bytes()), func(key string, value []byte) {
			r.ledger.sum.add(hashRecord(key, value))
		})
	}
	return err
}

// endRegistry checks the current registry, which is complete.
func (s *snapshotReader) endRegistry() error {
	r := s.current
	if r == nil {
		return nil
	}
	if r.ledger == nil && s.m.level >= LedgerLevel || r.ledger != nil && r.ledger.hash() != s.ledgerHash {
		return fmt.Errorf("the ledger of registry %s is missing or does not match its hash", quoteShort(r.id))
	}
	if s.m.rehash(r); r.revision == 0 {
		return nil
	}
	if s.next != r.revision+1 || s.last != r.lastHash {
		return fmt.Errorf("the history of registry %s does not end at its revision %d", quoteShort(r.id), r.revision)
	}
	return r.checkContent()
}

// checkContent checks the rules on which the machine relies.
func (r *registry) checkContent() error {
	entities := make([]Entity, 0, r.entities)
	var invalid error
	r.slots.Scan(func(id string, s *slot) bool {
		if problems := s.def.Check(); problems != nil {
			invalid = fmt.Errorf("entity %s: %s: %s", quoteShort(id), problems[0].Path, problems[0].Message)
		} else if _, err := s.scheme.Parse(s.version); err != nil {
			invalid = fmt.Errorf("entity %s: %w", quoteShort(id), err)
		}
		if !s.gone {
			entities = append(entities, s.entity())
		}
		return invalid == nil
	})
	var report Report
	if report.checkStructure(entities); invalid == nil && !report.Valid() {
		f := report.Errors[0]
		invalid = fmt.Errorf("entity %s: %s", quoteShort(f.EntityID), f.Message)
	}
	return invalid
}

func (s *snapshotReader) keys(d *decoder) error {
	m := s.m
	for len(d.buf) > 0 && d.err == nil {
		k := keyEntry{}
		copy(k.name[:], d.fixed(uint64(len(k.name))))
		copy(k.request[:], d.fixed(uint64(len(k.request))))
		k.born, k.registry, k.revision, k.saved = int64(d.uint()), uint32(d.uint()), d.uint(), decodeSavedResult(d)
		if m.level >= LedgerLevel {
			k.owner = keyOwner(d.uint())
		}
		if _, twice := m.keyNumbers[k.name]; twice {
			return errors.New("an idempotency key is duplicated")
		}
		hasRegistry := uint64(k.registry) < uint64(len(m.names))
		if !hasRegistry && k.registry != noRegistry {
			return errors.New("an idempotency key belongs to an unknown registry")
		}
		if !k.saved.refused() && (!hasRegistry || !m.hasResult(&k)) {
			return errors.New("an idempotency key refers to something that is not there")
		}
		if k.saved == nil {
			s.held[k.registry]++
		}
		m.addKey(k)
	}
	return d.err
}

// hasResult reports whether the registry and the transaction of a key are there.
func (m *Machine) hasResult(k *keyEntry) bool {
	r, ok := m.registries.Get(m.names[k.registry])
	return ok && (k.saved != nil || r.deleted || k.revision > r.keys.floor && k.revision >= r.oldest && k.revision <= r.revision)
}

func (s *snapshotReader) end(d *decoder) error {
	if err := s.endRegistry(); err != nil {
		return err
	}
	if s.m.registries.Len() != len(s.m.names) {
		return errors.New("registries are missing")
	}
	for _, id := range s.m.names {
		if r, _ := s.m.registries.Get(id); s.held[r.ordinal] != r.keys.living {
			return fmt.Errorf("registry %s counts other idempotency keys than there are", quoteShort(id))
		}
	}
	if s.m.StateHash() != d.hash() {
		return errors.New("the state hash does not match")
	}
	return nil
}
