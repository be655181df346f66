package fsm

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm/internal/codec"
	"github.com/tesd/tesd/fsm/internal/keylog"
	"github.com/tesd/tesd/fsm/internal/revisions"
)

// ErrBadSnapshot says that a snapshot is damaged or has another format. It wraps [ErrNewerFormat] if a newer
// release wrote the snapshot.
var ErrBadSnapshot = errors.New("snapshot is not usable")

// Restore makes a machine from a snapshot of any origin. It checks everything: checksums, structure, the
// hash chain of each history, and the state hash. The error is [ErrBadSnapshot]. A forged snapshot, however
// small, can take as much memory as the largest block of a history, since only the content of a block shows
// that it is forged.
func Restore(r io.Reader) (*Machine, error) { return restore(r, nil, checkHashesNow) }

// RestoreWith is [Restore] for a machine that keeps its sealed history in a store; see [NewWith].
func RestoreWith(r io.Reader, store BlockStore) (*Machine, error) {
	return restore(r, store, checkHashesNow)
}

// Load is Restore for a snapshot that this node wrote. It takes a quarter of the time, because it does not
// compute the hashes of the full blocks. They are checked before anybody reads a transaction of the block.
func Load(r io.Reader) (*Machine, error) { return restore(r, nil, checkHashesLater) }

// LoadWith is [Load] for a machine that keeps its sealed history in a store; see [NewWith].
func LoadWith(r io.Reader, store BlockStore) (*Machine, error) {
	return restore(r, store, checkHashesLater)
}

// These say when restore checks the hash chains of full blocks.
const (
	checkHashesNow   = false
	checkHashesLater = true
)

func restore(r io.Reader, store BlockStore, defersHashes bool) (*Machine, error) {
	s := snapshotReader{
		r:            bufio.NewReaderSize(r, snapshotBufferSize),
		defersHashes: defersHashes,
		m:            NewWith(store),
		livingKeys:   make(map[uint32]uint64),
	}
	if err := s.read(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadSnapshot, err)
	}
	return s.m, nil
}

// A snapshotReader builds a machine from a snapshot, section by section.
type snapshotReader struct {
	r            *bufio.Reader
	defersHashes bool // see [Load]
	format       int
	payload      bytes.Buffer
	m            *Machine
	livingKeys   map[uint32]uint64 // how many keys refer to transactions, by the ordinal of the registry

	current      *registry // the registry that is being read
	nextRevision uint64    // revision with which its next block must start; 0 if that is not known yet
	lastHash     Hash      // of the transaction before; zero if it was not computed

	ledgerHash Hash // the expected hash of the current registry's ledger
}

// readFormat reads the first line, and refuses a format that this build does not know.
func (s *snapshotReader) readFormat() error {
	line := make([]byte, len(snapshotMagic)+2) // with the digit of the format and a newline
	_, err := io.ReadFull(s.r, line)
	rest, hasMagic := bytes.CutPrefix(line, []byte(snapshotMagic))
	if err != nil || !hasMagic || rest[1] != '\n' {
		return fmt.Errorf("it does not start with %q", snapshotMagic)
	}
	s.format = int(rest[0]) - '0'
	switch {
	case s.format < oldestSnapshotFormat:
		return fmt.Errorf("it has format %d, and this build reads formats 3 and %d", s.format, snapshotFormat)
	case s.format > snapshotFormat:
		return fmt.Errorf("it has format %d, and this build reads formats 3 and %d: %w", s.format, snapshotFormat, ErrNewerFormat)
	}
	return nil
}

// read adds one section after the other to the machine. The last one checks the state hash.
func (s *snapshotReader) read() error {
	if err := s.readFormat(); err != nil {
		return err
	}
	for n := 0; ; n++ {
		kind, payload, err := s.section()
		if err == nil && (n == 0) != (kind == sectionHead) {
			err = errors.New("the head is not the first section")
		}
		if err == nil {
			d := codec.Decoder{Buf: payload}
			err = cmp.Or(s.addSection(kind, &d), d.Finish())
		}
		if err != nil {
			return fmt.Errorf("section %d: %w", n, err)
		}
		if kind != sectionEnd {
			continue
		}
		if _, err := s.r.ReadByte(); err != io.EOF {
			return errors.New("there is unexpected data after its end")
		}
		return nil
	}
}

// section reads the next section. The payload is valid until the next call.
func (s *snapshotReader) section() (kind byte, payload []byte, err error) {
	kind, err = s.r.ReadByte()
	if err != nil {
		return 0, nil, errors.New("it ends early")
	}
	size, err := binary.ReadUvarint(s.r)
	if err != nil || size > maxSection {
		return 0, nil, errors.New("length of the section")
	}
	s.payload.Reset()
	if _, err := io.CopyN(&s.payload, s.r, int64(size)+crc32.Size); err != nil {
		return 0, nil, errors.New("it ends early")
	}
	payload, sum := s.payload.Bytes()[:size], s.payload.Bytes()[size:]
	if checksum(payload) != binary.LittleEndian.Uint32(sum) {
		return 0, nil, errors.New("checksum does not match")
	}
	return kind, payload, nil
}

// addSection adds the payload of a section to the machine. Each method mirrors the one of that name of [snapshotWriter].
func (s *snapshotReader) addSection(kind byte, d *codec.Decoder) error {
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
		return s.audit(d)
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

func (s *snapshotReader) head(d *codec.Decoder) error {
	m := s.m
	if s.format > oldestSnapshotFormat {
		m.level = featureLevel(d.Uint())
		if m.level < 2 { // level 1 is written in format 3
			return codec.ErrMalformed
		}
		if m.level > MaxLevel {
			return fmt.Errorf("it has level %d, and this build supports levels up to %d: %w", m.level, MaxLevel, ErrNewerFormat)
		}
	}
	m.index = d.Uint()
	m.cluster = decodeGenesis(d).(Genesis)
	m.stamp = int64(d.Uint())
	m.age = int64(d.Uint())
	m.malformed = d.Uint()
	m.keys = keylog.StartAt[savedResult](d.Uint())
	m.names = codec.List(d, d.String)
	if m.has(keysBelongToRegistries) {
		if hasScopedKeys := d.Bool(); hasScopedKeys {
			m.noteScopedKey()
		}
	}
	if m.has(restoresSkipRevisions) {
		m.firstRevision = d.Uint()
	}
	if m.has(startsSkipRevisions) {
		m.lastJump = jumpCause(d.Uint())
	}
	return d.Err
}

// access adds the tokens and trusts. The section may appear only once. Its grants must be sorted, because
// lookups rely on that, and must include an admin.
func (s *snapshotReader) access(d *codec.Decoder) error {
	changes := d.Uint()
	grants := codec.List(d, func() *Grant { return new(decodeGrant(d)) })
	a := newAccess(changes, grants)
	byName := func(a, b *Grant) int { return strings.Compare(a.Name, b.Name) }
	if !s.m.has(callersHaveGrants) || s.m.access != nil || !slices.IsSortedFunc(a.grants, byName) || !a.hasAdmin() {
		return errors.New("tokens in the wrong place")
	}
	s.m.setAccess(a)
	return d.Err
}

func (s *snapshotReader) replaced(d *codec.Decoder) error {
	if !s.m.has(signingKeyRotates) || s.m.replaced != nil {
		return errors.New("signing keys in the wrong place")
	}
	for len(d.Buf) > 0 && d.Err == nil {
		s.m.keepReplaced(ReplacedKey{
			ID:  d.String(),
			Key: bytes.Clone(d.Bytes()),
		})
	}
	return d.Err
}

func (s *snapshotReader) audit(d *codec.Decoder) error {
	for len(d.Buf) > 0 {
		s.m.appendAudit(AuditEntry{
			Number:    d.Uint(),
			Timestamp: int64(d.Uint()),
			Actor:     d.String(),
			Audit:     decodeAudit(d).(Audit),
		})
	}
	return d.Err
}

// registry completes the current registry, and begins the next one.
func (s *snapshotReader) registry(d *codec.Decoder) error {
	if err := s.endRegistry(); err != nil {
		return err
	}
	id := d.String()
	ordinal := d.Uint()
	if d.Err != nil || ordinal >= uint64(len(s.m.names)) || s.m.names[ordinal] != id {
		return fmt.Errorf("registry %s is in the wrong place", quoteShort(id))
	}
	if _, ok := s.m.registries.Get(id); ok {
		return fmt.Errorf("registry %s is duplicated", quoteShort(id))
	}
	r := newRegistry(id, uint32(ordinal))
	r.revision = d.Uint()
	r.lastHash = d.Hash()
	r.stamp = int64(d.Uint())
	r.oldest = d.Uint()
	r.keys.living = d.Uint()
	r.keys.floor = d.Uint()
	r.eras = codec.List(d, func() era {
		return era{
			clusterID: d.String(),
			last:      d.Uint(),
		}
	})
	if s.m.has(registriesCanBeFrozen) { // registriesCanBeDeleted has the same level
		r.deleted = d.Bool()
		r.freezes.general = decodeFreeze(d).(Freeze)
	}
	if s.m.has(freezesHaveLayers) {
		r.freezes.own = decodeFreeze(d).(Freeze)
	}
	r.sum = r.hash()
	s.m.sum.Add(r.sum)
	s.m.registries.Set(id, r)
	s.current, s.nextRevision, s.lastHash = r, 0, Hash{}
	if r.revision > 0 && r.oldest == 1 {
		s.nextRevision = 1 // nothing was dropped, so the chain must start at the zero hash
	}
	return d.Err
}

// slots adds entities to the current registry. Their revisions are not stored; [snapshotReader.block] rebuilds them.
func (s *snapshotReader) slots(d *codec.Decoder) error {
	r := s.current
	if r == nil {
		return errors.New("entities without a registry")
	}
	for len(d.Buf) > 0 && d.Err == nil {
		gone := d.Bool()
		version := d.String()
		e := decodeEntity(d)
		e.CurrentVersion = version
		sl := newSlot(r.id, &e, revisions.List{})
		if gone {
			sl = sl.deleted(r.id)
		}
		if _, twice := r.slots.Get(e.ID); twice {
			return fmt.Errorf("entity %s is duplicated", quoteShort(e.ID))
		}
		r.set(sl)
		s.m.sum.Add(sl.sum)
	}
	return d.Err
}

// block adds a block to the history of the current registry. It reads the block once, to check it and to
// find the revisions of each entity.
func (s *snapshotReader) block(d *codec.Decoder) error {
	r := s.current
	if r == nil {
		return errors.New("history without a registry")
	}
	b := block{
		Compressed: d.Bool(),
		First:      d.Uint(),
		Count:      int(d.Uint()),
		Previous:   d.Hash(),
		Size:       int(d.Uint()),
		Data:       bytes.Clone(d.Bytes()),
	}
	b.Unproven = b.Compressed && s.defersHashes
	if d.Err != nil {
		return d.Err
	}
	if s.nextRevision == 0 && b.First <= r.oldest { // the first block of a trimmed history starts the chain
		s.nextRevision, s.lastHash = b.First, b.Previous
	}
	h := &r.history
	if n := len(h.Full); n > 0 {
		b.Skipped = h.Full[n-1].Skipped
	}
	jumps := 0 < s.nextRevision && s.nextRevision < b.First
	if jumps && b.First <= s.m.firstRevision { // a restore has skipped revisions
		b.Skipped, s.nextRevision = b.Skipped+b.First-s.nextRevision, b.First
	}
	continuesChain := s.defersHashes || b.Previous == s.lastHash // Load does not compute the last hash of a full block
	var added *block                                             // the history's copy of b
	switch {
	case h.Open.Count > 0:
		return errors.New("history after its open block")
	case b.Count <= 0 || b.First != s.nextRevision || !continuesChain:
		return fmt.Errorf("history block of revision %d does not follow the one before", b.First)
	case b.Compressed:
		h.Full = append(h.Full, b)
		added = &h.Full[len(h.Full)-1]
	case b.Size != len(b.Data):
		return fmt.Errorf("history block of revision %d does not match its declared size", b.First)
	default:
		h.Open = b
		added = &h.Open
	}
	hashed := !b.Unproven
	for t, err := range readBlock(&b, r.lineage(s.m.cluster.ClusterID), hashed) {
		if err != nil {
			return err
		}
		for _, c := range t.Versions() {
			sl := r.slot(c.EntityID)
			if sl == nil {
				return fmt.Errorf("revision %d has an unknown entity", t.Revision)
			}
			sl.revs.Append(t.Revision, r.oldest)
		}
		indexTransaction(added, &t)
		s.nextRevision, s.lastHash = t.Revision+1, t.Hash
	}
	if b.Compressed {
		h.settle(added, s.m.store)
	}
	return nil
}

// holds adds records to the holds of the current registry, whose history is complete.
func (s *snapshotReader) holds(d *codec.Decoder) error {
	r := s.current
	if r == nil || !s.m.has(registriesHaveHolds) {
		return errors.New("reservations in the wrong place")
	}
	draft := draft{m: s.m, r: r}
	draft.needHolds()
	for len(d.Buf) > 0 && d.Err == nil {
		switch kind := d.Byte(); kind {
		case recordSpan:
			key := d.String()
			last := d.Uint()
			if len(key) < 8 { // see span.key
				return codec.ErrMalformed
			}
			draft.addSpan(parseSpan(key, last))
		case recordReservation, recordExclusive:
			v := decodeReservation(d)
			v.exclusive = kind == recordExclusive
			if err := s.reservation(&draft, v); err != nil {
				return err
			}
		case recordRevert:
			revision := d.Uint()
			draft.setMark(revision, decodeRevertMark(d))
		default:
			return fmt.Errorf("unknown record %d: %w", kind, ErrNewerFormat)
		}
	}
	return d.Err
}

// reservation adds a reservation, after checking that commands can read its transaction and find its entities.
func (s *snapshotReader) reservation(d *draft, v *reservation) error {
	switch {
	case v.number == 0 || v.number > d.r.revision || v.end > d.r.revision:
		return fmt.Errorf("reservation %d does not match the history", v.number)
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

// ledger begins the ledger of the current registry. endRegistry checks its hash, after the pages have been read.
func (s *snapshotReader) ledger(d *codec.Decoder) error {
	r := s.current
	if r == nil || r.ledger != nil || s.m.level < backfillLevel {
		return errors.New("a ledger in the wrong place")
	}
	r.ledger = newLedger()
	s.ledgerHash = d.Hash()
	r.ledger.ordinals = d.Uint()
	r.ledger.essential = d.Bool()
	if hasBackfill := d.Bool(); hasBackfill {
		b := &backfill{
			start:       d.Uint(),
			next:        d.Uint(),
			entity:      d.String(),
			reservation: d.Uint(),
		}
		if s.m.has(ledgerIsComplete) || b.start != r.oldest || b.next < b.start || b.next > r.revision+1 {
			return errors.New("the backfill does not match the history")
		}
		r.ledger.backfill = b
	}
	return d.Err
}

// pages adds pages to the ledger of the current registry, and rebuilds the fields that are derived from its records.
func (s *snapshotReader) pages(d *codec.Decoder) (err error) {
	r := s.current
	if r == nil || r.ledger == nil {
		return errors.New("pages without a ledger")
	}
	for len(d.Buf) > 0 && err == nil {
		bound := d.String()
		page := bytes.Clone(d.Bytes())
		err = r.ledger.records.AppendPage(bound, page, func(key string, value []byte) {
			r.ledger.sum.Add(hashRecord(key, value))
			r.ledger.timelineSize += timelineShare(key)
			r.ledger.hasFamilies = r.ledger.hasFamilies || strings.HasPrefix(key, tableFamilies)
			r.ledger.hasPins = r.ledger.hasPins || isPinUsage(key)
		})
	}
	return err
}

// endRegistry checks what only a complete registry can show: the hash of its ledger, the end of its history, and its entities.
func (s *snapshotReader) endRegistry() error {
	r := s.current
	if r == nil {
		return nil
	}
	isMissing := r.ledger == nil && s.m.has(ledgerIsComplete)
	isDamaged := r.ledger != nil && r.ledger.hash() != s.ledgerHash
	if isMissing || isDamaged {
		return fmt.Errorf("the ledger of registry %s is missing or does not match its hash", quoteShort(r.id))
	}
	s.m.rehash(r)
	if r.revision == 0 {
		return nil
	}
	if s.nextRevision != r.revision+1 || s.lastHash != r.lastHash {
		return fmt.Errorf("the history of registry %s does not end at its revision %d", quoteShort(r.id), r.revision)
	}
	return r.checkContent()
}

// checkContent checks that the entities of a restored registry are valid, each alone and in relation to the
// others, because commands assume that they are.
func (r *registry) checkContent() error {
	entities := make([]Entity, 0, r.entities)
	for id, s := range r.slots.Scan {
		if problems := s.def.Check(); problems != nil {
			return fmt.Errorf("entity %s: %s: %s", quoteShort(id), problems[0].Path, problems[0].Message)
		}
		if r.latest(id) != id { // a former id has the scheme of the latest, which need not be able to read its last version
			if !s.gone || r.slot(r.latest(id)) == nil {
				return fmt.Errorf("entity %s was renamed, but it still exists or its new id does not", quoteShort(id))
			}
			continue
		}
		if _, err := s.scheme.Parse(s.version); err != nil {
			return fmt.Errorf("entity %s: %w", quoteShort(id), err)
		}
		if !s.gone {
			entities = append(entities, s.entity())
		}
	}
	var report Report
	report.checkStructure(entities)
	if !report.Valid() {
		return fmt.Errorf("entity %s: %s", quoteShort(report.Errors[0].EntityID), report.Errors[0].Message)
	}
	return nil
}

// keys adds idempotency keys. It refuses one whose result a replay could not reconstruct.
func (s *snapshotReader) keys(d *codec.Decoder) error {
	m := s.m
	for len(d.Buf) > 0 && d.Err == nil {
		k := keyEntry{}
		copy(k.Name[:], d.Fixed(uint64(len(k.Name))))
		copy(k.Request[:], d.Fixed(uint64(len(k.Request))))
		k.Born = int64(d.Uint())
		k.Registry = uint32(d.Uint())
		k.Revision = d.Uint()
		k.Saved = decodeSavedResult(d)
		if m.has(tokensHaveKeyQuotas) {
			k.Token = keyToken(d.Uint())
		}
		if _, twice := m.keyNumbers[k.Name]; twice {
			return errors.New("an idempotency key is duplicated")
		}
		if k.Saved.repeats() && !m.has(repeatsKeepTheirKeys) {
			return errors.New("an idempotency key needs a higher level")
		}
		hasRegistry := uint64(k.Registry) < uint64(len(m.names))
		if !hasRegistry && k.Registry != noRegistry {
			return errors.New("an idempotency key belongs to an unknown registry")
		}
		if !k.Saved.refused() && (!hasRegistry || !m.hasResult(&k)) {
			return errors.New("an idempotency key refers to something that does not exist")
		}
		if k.Saved == nil { // its replay reads a transaction
			s.livingKeys[k.Registry]++
		}
		m.addKey(k)
	}
	return d.Err
}

// hasResult reports whether the state contains the registry and the transaction that a replay of the key needs.
func (m *Machine) hasResult(k *keyEntry) bool {
	r, ok := m.registries.Get(m.names[k.Registry])
	if !ok {
		return false
	}
	if !k.Saved.readsHistory() || r.deleted { // a replay reads no transaction
		return true
	}
	isInHistory := k.Revision >= r.oldest && k.Revision <= r.revision
	return isInHistory && (k.Saved.repeats() || k.Revision > r.keys.floor)
}

// end checks that nothing is missing, and that the state has the hash that its writer had.
func (s *snapshotReader) end(d *codec.Decoder) error {
	if err := s.endRegistry(); err != nil {
		return err
	}
	if s.m.registries.Len() != len(s.m.names) {
		return errors.New("registries are missing")
	}
	for _, id := range s.m.names {
		if r, _ := s.m.registries.Get(id); s.livingKeys[r.ordinal] != r.keys.living {
			return fmt.Errorf("the idempotency keys of registry %s do not match its recorded count", quoteShort(id))
		}
	}
	if s.m.StateHash() != d.Hash() {
		return errors.New("the state hash does not match")
	}
	return nil
}
