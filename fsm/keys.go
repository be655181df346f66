package fsm

import (
	"crypto/sha256"
	"math"
	"sort"
	"strconv"
)

const (
	// KeyTTL is how long an idempotency key is remembered at least: 24 hours, in milliseconds of the
	// age clock.
	KeyTTL = 24 * 60 * 60 * 1000

	// MaxKeys is how many idempotency keys are remembered. If all of them are younger than KeyTTL,
	// commands with new keys are refused.
	MaxKeys = 10_000_000

	// expirePerEntry limits how many keys one log entry removes, so that many keys that expire together
	// do not stop the node for long.
	expirePerEntry = 1024
)

// keyName is the first half of the SHA-256 of an idempotency key. From isolationLevel on, the hash includes the registry.
type keyName [16]byte

func nameOfKey(key string) (n keyName) {
	h := sha256.Sum256([]byte(key))
	copy(n[:], h[:])
	return n
}

// keyNameFor returns the name under which the key of a command is stored, or will be.
//
// Below isolationLevel, all registries share their keys. Such an older key stays in effect for its own registry, so that
// a request that is repeated across an upgrade is not applied twice.
func (m *Machine) keyNameFor(c *Command, request [16]byte) keyName {
	shared := nameOfKey(c.Key)
	if m.level < isolationLevel || m.keyConcerns(shared, c.Registry, request) {
		return shared
	}
	return nameOfKey(c.Registry + separator + c.Key) // no key contains the separator
}

// keyConcerns reports whether a key is stored, and was used in the given registry. If that registry did not exist at the
// time, only the same request shows it.
func (m *Machine) keyConcerns(name keyName, registryID string, request [16]byte) bool {
	if reservation, ok := m.reservationKeys[name]; ok {
		return m.names[reservation.registry] == registryID
	}
	n, ok := m.keyNumbers[name]
	if !ok {
		return false
	}
	k := m.keys.at(n)
	if k.registry == noRegistry {
		return k.request == request
	}
	return m.names[k.registry] == registryID
}

// noteScopedKey records that the state has a key that older releases would not find. A backup then needs isolationLevel.
func (m *Machine) noteScopedKey() {
	if m.level >= isolationLevel && !m.scopedKeys {
		m.scopedKeys = true
		m.sum.add(newDigest("tesd scoped keys").sum())
	}
}

// keyEntry says for which request a key was used, and what came of it.
type keyEntry struct {
	keyRecord
	saved *savedResult // nil if the command made a transaction, from which the result is built again
}

// keyRecord is the part of an entry that every key has. It has no pointers, so the garbage collector
// need not look at ten million of them.
type keyRecord struct {
	name     keyName
	request  [16]byte // see Command.requestHash
	born     int64    // on the age clock
	revision uint64   // of the transaction, or of the registry if there was none
	registry uint32   // ordinal; noRegistry if the registry does not exist
	owner    keyOwner
	hasSaved bool
}

// A keyOwner identifies the token that a key counts against, or is 0. A token may hold as many keys as remain free, so
// it can never fill the table. Owners are not hashed, because a backup of a lower feature level omits them.
type keyOwner uint16

func (m *Machine) ownerOf(c *Command) keyOwner {
	if c.Grant == 0 || m.level < LedgerLevel {
		return 0
	}
	return keyOwner(c.Grant%math.MaxUint16 + 1)
}

const noRegistry = ^uint32(0)

// savedResult is the result of a command that made no transaction.
type savedResult struct {
	refusal *Refusal // nil if the command succeeded without a change
	version string   // of the entity, after such a put
}

func (r *savedResult) refused() bool { return r != nil && r.refusal != nil }

// encode writes the result. Unless words is set, it omits the messages of a refusal, which may differ
// between builds.
func (r *savedResult) encode(e *encoder, words bool) {
	e.bool(r != nil)
	if r == nil {
		return
	}
	e.bool(r.refusal != nil)
	if r.refusal != nil {
		r.refusal.encode(e, words)
	} else {
		e.string(r.version)
	}
}

func decodeSavedResult(d *decoder) *savedResult {
	switch {
	case !d.bool():
		return nil
	case d.bool():
		return &savedResult{refusal: decodeRefusal(d)}
	}
	return &savedResult{version: d.string()}
}

// hash returns what the entry adds to the state hash.
func (k *keyEntry) hash() Hash {
	e := encoder{}
	k.saved.encode(&e, false)
	return newDigest("tesd key").bytes(k.name[:]).bytes(k.request[:]).uint(uint64(k.born)).
		uint(uint64(k.registry)).uint(k.revision).bytes(e.buf).sum()
}

// keepKey remembers the result of a command with a new key.
func (m *Machine) keepKey(name keyName, request [16]byte, c *Command, result *Result, refusal *Refusal) {
	k := keyEntry{keyRecord: keyRecord{name: name, request: request, born: m.age, registry: noRegistry, revision: result.Revision, owner: m.ownerOf(c)}}
	switch {
	case refusal != nil:
		k.saved = &savedResult{refusal: refusal.slim(c)}
	case result.Transaction == nil && len(result.Entities) == 1:
		k.saved = &savedResult{version: result.Entities[0].CurrentVersion}
	case result.Transaction == nil:
		k.saved = &savedResult{}
	}
	if r, ok := m.registries.Get(c.Registry); ok {
		k.registry = r.ordinal
		if k.saved == nil {
			r = m.writable(r)
			if r.keys.living == 0 {
				r.keys.floor = k.revision - 1
			}
			r.keys.living++
			m.rehash(r)
		}
	}
	m.addKey(k)
}

func (m *Machine) addKey(k keyEntry) {
	m.keyNumbers[k.name] = m.keys.end()
	m.keysOf[k.owner]++
	m.keys.append(k)
	m.sum.add(k.hash())
}

// expireKey removes the oldest key if it is older than KeyTTL, and reports whether it did.
func (m *Machine) expireKey() bool {
	if m.keys.len() == 0 {
		return false
	}
	k := m.keys.at(m.keys.oldest)
	if m.age-k.born < KeyTTL {
		return false
	}
	if k.saved == nil {
		r, _ := m.registries.Get(m.names[k.registry])
		r = m.writable(r)
		r.keys.living--
		r.keys.floor = k.revision
		m.rehash(r)
	}
	m.sum.sub(k.hash())
	delete(m.keyNumbers, k.name)
	m.keysOf[k.owner]--
	m.keys.pop()
	return true
}

// replay builds the result of an earlier command again. c is the same request with the same key.
func (m *Machine) replay(c *Command, k *keyEntry) (Result, *Refusal) {
	if k.saved.refused() {
		return Result{Replayed: true}, k.saved.refusal.whole(c)
	}
	result := Result{Revision: k.revision, Replayed: true}
	r, _ := m.registries.Get(m.names[k.registry])
	if r.deleted && c.Kind() != kindDeleteRegistry {
		return Result{}, refuseDeleted()
	}
	if k.saved != nil {
		if put, ok := c.Op.(Put); ok {
			put.Entity.CurrentVersion = k.saved.version
			result.Entities = []Entity{r.inherit(put.Entity)}
		}
		return result, nil
	}
	if r.holds.reverted(k.revision) {
		return Result{Replayed: true}, refuse(CodeReverted, "", "", strconv.FormatUint(k.revision, 10))
	}
	t := intact(Registry{&m.state, r}.Transaction(k.revision)) // the history keeps what keys refer to
	result.Transaction = &t
	switch op := c.Op.(type) {
	case Bump, Batch, Commit, Revert, Record:
		result.Entities = r.entitiesAfter(t.Changes)
	case Put:
		op.Entity.CurrentVersion = t.Changes[0].NewVersion
		result.Entities = []Entity{r.inherit(op.Entity)}
	}
	return result, nil
}

// entitiesAfter returns the entities with their versions after the changes. Their other fields are
// those of today, or of the time when the entity was deleted.
func (r *registry) entitiesAfter(changes []Change) []Entity {
	entities := make([]Entity, len(changes))
	for i, c := range changes {
		entities[i] = *r.slot(c.EntityID).def
		entities[i].CurrentVersion = c.NewVersion
	}
	return entities
}

// keyLog holds the keys in the order in which they came. Copies share its memory: entries are only
// appended, and dropped at the front. They are numbered from 0 for the life of the cluster.
type keyLog struct {
	full   [][]keyRecord // of keysPerRun records each, so that no growth copies them all
	open   []keyRecord
	saved  []numberedResult // in order
	oldest uint64           // number of the oldest key
	base   uint64           // number of the first record in full or open
}

type numberedResult struct {
	number uint64
	result *savedResult
}

const keysPerRun = 4096

func (l *keyLog) end() uint64 { return l.base + uint64(len(l.full)*keysPerRun+len(l.open)) }
func (l *keyLog) len() uint64 { return l.end() - l.oldest }

func (l *keyLog) at(n uint64) keyEntry {
	i := int(n - l.base)
	run := l.open
	if i/keysPerRun < len(l.full) {
		run = l.full[i/keysPerRun]
	}
	k := keyEntry{keyRecord: run[i%keysPerRun]}
	if k.hasSaved {
		i := sort.Search(len(l.saved), func(i int) bool { return l.saved[i].number >= n })
		k.saved = l.saved[i].result
	}
	return k
}

func (l *keyLog) append(k keyEntry) {
	if k.hasSaved = k.saved != nil; k.hasSaved {
		l.saved = append(l.saved, numberedResult{l.end(), k.saved})
	}
	if l.open = append(l.open, k.keyRecord); len(l.open) == keysPerRun {
		l.full = append(l.full, l.open)
		l.open = make([]keyRecord, 0, keysPerRun)
	}
}

// pop removes the oldest key.
func (l *keyLog) pop() {
	if l.at(l.oldest).hasSaved {
		l.saved = l.saved[1:]
	}
	l.oldest++
	if l.oldest-l.base == keysPerRun {
		l.full = l.full[1:]
		l.base += keysPerRun
	}
}
