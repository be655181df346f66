package fsm

import (
	"crypto/sha256"
	"math"

	"github.com/tesd/tesd/fsm/internal/codec"
	"github.com/tesd/tesd/fsm/internal/digest"
	"github.com/tesd/tesd/fsm/internal/keylog"
)

const (
	// KeyTTL is the minimum time for which an idempotency key is remembered: 24 hours, in milliseconds on the age clock.
	KeyTTL = 24 * 60 * 60 * 1000

	// MaxKeys is how many idempotency keys are remembered. If all of them are younger than KeyTTL,
	// commands with new keys are refused.
	MaxKeys = 10_000_000

	// expirePerEntry limits how many keys one log entry removes, so that many keys that expire together
	// do not stop the node for long.
	expirePerEntry = 1024
)

// keyName is the first half of the SHA-256 of an idempotency key. The hash of a scoped name also includes the registry.
type keyName [16]byte

func nameOfKey(key string) (n keyName) {
	h := sha256.Sum256([]byte(key))
	copy(n[:], h[:])
	return n
}

// scopedNameOfKey returns the name that the key of a command has in its registry alone.
func scopedNameOfKey(c *Command) keyName {
	return nameOfKey(c.Registry + separator + c.Key) // no key contains the separator
}

// keyNameFor returns the name under which the key of a command is stored, or will be, and whether that name is scoped.
//
// If the registries a and b both use the key "deploy-1", then a, which came first, gets the plain name. Before
// keysBelongToRegistries, b gets that name too, and its command is refused. With that feature, b gets a scoped name.
// Plain names stay in use so that a request that is repeated across the upgrade finds its key. They also let older
// releases read a backup.
func (m *Machine) keyNameFor(c *Command, requestHash [16]byte) (name keyName, isScoped bool) {
	plain := nameOfKey(c.Key)
	if !m.has(keysBelongToRegistries) || m.keyBelongsTo(plain, c.Registry, requestHash) {
		return plain, false
	}
	scoped := scopedNameOfKey(c)
	if m.hasKey(plain) || m.hasKey(scoped) { // the scoped key can outlive the plain one that made it necessary
		return scoped, true
	}
	return plain, false
}

func (m *Machine) hasKey(name keyName) bool {
	_, ofReservation := m.reservationKeys[name]
	_, ofCommand := m.keyNumbers[name]
	return ofReservation || ofCommand
}

// mayHaveKey reports whether the log of keys has the key of a command under either name. It reads the whole log,
// because only the machine has an index.
func (s *state) mayHaveKey(c *Command) bool {
	if c.Key == "" {
		return false
	}
	plain, scoped := nameOfKey(c.Key), scopedNameOfKey(c)
	for n := s.keys.Oldest(); n < s.keys.End(); n++ {
		if name := keyName(s.keys.At(n).Name); name == plain || name == scoped {
			return true
		}
	}
	return false
}

// Repeats reports whether the same request is stored under the idempotency key of a command, so that the machine would return
// the earlier result. It does not look at the keys of reservations. It is slow, because it reads the whole log of keys.
func (v View) Repeats(c Command) bool {
	if c.Key == "" {
		return false
	}
	plain, scoped := nameOfKey(c.Key), scopedNameOfKey(&c)
	request := c.requestHash(c.Op.appendRequest(nil))
	for n := v.s.keys.Oldest(); n < v.s.keys.End(); n++ {
		k := v.s.keys.At(n)
		name := keyName(k.Name)
		if k.Request == request && (name == plain || name == scoped) {
			return true
		}
	}
	return false
}

// keyBelongsTo reports whether a plain name is stored, and was used in the given registry.
func (m *Machine) keyBelongsTo(name keyName, registryID string, requestHash [16]byte) bool {
	if reservation, ok := m.reservationKeys[name]; ok {
		return m.names[reservation.registry] == registryID
	}
	n, ok := m.keyNumbers[name]
	if !ok {
		return false
	}
	k := m.keys.At(n)
	if k.Registry == noRegistry { // stored before keysBelongToRegistries, when its registry did not exist
		return k.Request == requestHash // the hash of a request includes the id of its registry
	}
	return m.names[k.Registry] == registryID
}

// noteScopedKey records that a registry has a key that older releases would not find. The state hash
// includes that, even after the key has expired.
func (m *Machine) noteScopedKey() {
	if !m.scopedKeys {
		m.scopedKeys = true
		m.sum.Add(digest.New("tesd scoped keys").Hash())
	}
}

// A keyEntry records the request that a key was used for, and its result:
//
//   - Request is the result of [Command.requestHash], and Born is on the age clock.
//   - Registry is the ordinal of the registry, or noRegistry if that did not exist.
//   - Revision is that of the transaction, or of the registry if there was none. For a [repeat], it
//     is that of the earlier transaction.
//   - Saved is nil if the command made a transaction, from which the result is built again.
type keyEntry = keylog.Entry[savedResult]

// A keyToken identifies the token that a key counts against, or is 0. It is not hashed, because a backup of a
// lower feature level omits it.
type keyToken = uint16

// tokenOf folds the number of the caller's grant into 1 to 65535, so that keys stay small; 0 means that no quota applies. Tokens
// whose numbers collide share their quota.
func (m *Machine) tokenOf(c *Command) keyToken {
	if c.Grant == 0 || !m.has(tokensHaveKeyQuotas) {
		return 0
	}
	return foldGrant(c.Grant)
}

func foldGrant(number uint64) keyToken { return keyToken(number%math.MaxUint16 + 1) }

// A keyTally sums up the entries of one token in the log of keys.
type keyTally struct {
	count  uint64
	size   int   // the sum of keySize
	newest int64 // when the last entry was added, on the age clock
}

const noRegistry = ^uint32(0)

// savedResult is the result of a command that made no transaction.
type savedResult struct {
	refusal *Refusal // nil if the command succeeded without a change
	version string   // of the entity, after such a put
	repeat  *repeat  // nil unless the command found its work already done
}

// The forms of an encoded savedResult.
const (
	savedSuccess = 0
	savedRefusal = 1
	savedRepeat  = 2 // from repeatsKeepTheirKeys on
)

func (r *savedResult) refused() bool { return r != nil && r.refusal != nil }

// encode writes the result, which may be nil. The state hash omits the messages, because they may differ between builds.
func (r *savedResult) encode(e *codec.Encoder, withMessages bool) {
	e.Bool(r != nil)
	if r == nil {
		return
	}
	switch {
	case r.refusal != nil:
		e.Byte(savedRefusal)
		r.refusal.encode(e, withMessages)
	case r.repeat != nil:
		e.Byte(savedRepeat)
		encodeChanges(e, r.repeat.allocated, allocatedHasCauses)
	default:
		e.Byte(savedSuccess)
		e.String(r.version)
	}
}

func decodeSavedResult(d *codec.Decoder) *savedResult {
	if isSaved := d.Bool(); !isSaved {
		return nil
	}
	switch d.Byte() {
	case savedSuccess:
		return &savedResult{version: d.String()}
	case savedRefusal:
		return &savedResult{refusal: decodeRefusal(d)}
	case savedRepeat:
		return &savedResult{repeat: &repeat{allocated: decodeChanges(d, allocatedHasCauses)}}
	}
	d.Fail()
	return nil
}

// hashKey returns what an entry adds to the state hash.
func hashKey(k *keyEntry) Hash {
	e := codec.Encoder{}
	const withMessages = false // they may differ between builds
	k.Saved.encode(&e, withMessages)
	return digest.New("tesd key").Bytes(k.Name[:]).Bytes(k.Request[:]).Uint(uint64(k.Born)).
		Uint(uint64(k.Registry)).Uint(k.Revision).Bytes(e.Buf).Hash()
}

// makeRoomForKey refuses a command with a new key if there is no room for that key. A token may hold only as many keys
// as remain free, so that it can never fill the table for the others.
func (m *Machine) makeRoomForKey(c *Command) *Refusal {
	if m.keys.Len() >= m.maxKeys && !m.expireKey() {
		return refuse(CodeTooMany)
	}
	free := m.maxKeys - m.keys.Len()
	token := m.tokenOf(c)
	held, _ := m.keysOf.Get(token)
	if token != 0 && held.count >= free {
		return refuse(CodeTooMany).
			because("%q has used up its share of idempotency keys; each expires after 24 hours", c.Actor)
	}
	return nil
}

// remember decides whether and where to store the result of a command with a new key.
func (m *Machine) remember(name keyName, isScoped bool, requestHash [16]byte, c *Command, result *Result, refusal *Refusal) {
	succeeded := refusal == nil
	_, registryExists := m.registries.Get(c.Registry)
	switch {
	case succeeded && c.Kind() == KindReserve:
		m.keepReservationKey(name, requestHash, c.Registry, result.Revision)
	case succeeded && result.Replayed && !m.has(repeatsKeepTheirKeys):
	case !succeeded && !refusal.kept(): // the caller may retry with the same key
	case !registryExists && m.has(keysBelongToRegistries):
		// Only a scoped name can tie the key to a registry that does not exist. It does not raise the level of backups,
		// or one misspelled registry would do so for good. An older release may then miss the key and execute a repeated
		// request. That is safe, because the request has had no effect.
		m.keepKey(scopedNameOfKey(c), requestHash, c, &Result{}, refusal)
		return
	default:
		m.keepKey(name, requestHash, c, result, refusal)
	}
	if isScoped && m.hasKey(name) { // some of the cases above store nothing
		m.noteScopedKey()
	}
}

// keepKey adds a key to the log of keys. It saves the result with the key only if there is no transaction to rebuild it from.
func (m *Machine) keepKey(name keyName, requestHash [16]byte, c *Command, result *Result, refusal *Refusal) {
	k := keyEntry{Record: keylog.Record{
		Name: name, Request: requestHash, Born: m.age, Registry: noRegistry, Revision: result.Revision, Token: m.tokenOf(c),
	}}
	switch {
	case refusal != nil:
		k.Saved = &savedResult{refusal: refusal.slim(c)}
	case result.Replayed:
		k.Saved = &savedResult{repeat: &repeat{allocated: result.Allocated}}
	case result.Transaction == nil && len(result.Entities) == 1: // a put that changed nothing
		k.Saved = &savedResult{version: result.Entities[0].CurrentVersion}
	case result.Transaction == nil:
		k.Saved = &savedResult{}
	}
	if r, ok := m.registries.Get(c.Registry); ok {
		k.Registry = r.ordinal
		if k.Saved == nil { // a replay reads the transaction, so the history must keep it; see Machine.trim
			r = m.writable(r)
			if r.keys.living == 0 {
				r.keys.floor = k.Revision - 1
			}
			r.keys.living++
			m.rehash(r)
		}
	}
	m.addKey(k)
}

// addKey appends an entry to the log of keys, and updates what is derived from that log.
func (m *Machine) addKey(k keyEntry) {
	m.keyNumbers[k.Name] = m.keys.End()
	held, _ := m.keysOf.Get(k.Token)
	m.keysOf.Set(k.Token, keyTally{count: held.count + 1, size: held.size + keySize(&k), newest: k.Born})
	m.keys.Append(k)
	m.countRepeat(&k, +1)
	m.sum.Add(hashKey(&k))
	m.size += keySize(&k)
}

// expireKey removes the oldest key if it is older than KeyTTL, and reports whether it did.
func (m *Machine) expireKey() bool {
	if m.keys.Len() == 0 {
		return false
	}
	k := m.keys.At(m.keys.Oldest())
	if m.age-k.Born < KeyTTL {
		return false
	}
	if k.Saved == nil { // keys expire in order, so no key needs this transaction or an older one any more
		r, _ := m.registries.Get(m.names[k.Registry])
		r = m.writable(r)
		r.keys.living--
		r.keys.floor = k.Revision
		m.rehash(r)
	}
	m.sum.Sub(hashKey(&k))
	m.size -= keySize(&k)
	delete(m.keyNumbers, k.Name)
	m.countRepeat(&k, -1)
	if held, _ := m.keysOf.Get(k.Token); held.count > 1 {
		m.keysOf.Set(k.Token, keyTally{count: held.count - 1, size: held.size - keySize(&k), newest: held.newest})
	} else {
		m.keysOf.Delete(k.Token)
	}
	m.keys.Pop()
	return true
}

// replay reconstructs the result of an earlier command. number is the position of its key in the log of keys.
func (m *Machine) replay(c *Command, number uint64, requestHash [16]byte) (Result, *Refusal) {
	k := m.keys.At(number)
	if k.Request != requestHash {
		return Result{}, refuse(CodeKeyReused)
	}
	if k.Saved.refused() {
		return Result{Replayed: true}, k.Saved.refusal.whole(c)
	}
	result := Result{Revision: k.Revision, Replayed: true}
	r, _ := m.registries.Get(m.names[k.Registry])
	if r.deleted && c.Kind() != kindDeleteRegistry { // the result is gone with the history; only the deletion can be repeated
		return Result{}, refuseDeleted()
	}
	if k.Saved.repeats() && !k.Saved.readsHistory() {
		return r.replayOnce(&k)
	}
	if !k.Saved.readsHistory() { // the command succeeded without a transaction
		if put, ok := c.Op.(Put); ok {
			put.Entity.CurrentVersion = k.Saved.version
			result.Entities = []Entity{r.inherit(put.Entity)}
		}
		return result, nil
	}
	if r.holds.reverted(k.Revision) { // a job that runs again must not publish versions that were taken back
		return Result{Replayed: true}, refuseRevision(CodeReverted, k.Revision)
	}
	t := intact(Registry{&m.state, r}.Transaction(k.Revision)) // the history keeps what keys refer to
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
// the current ones or, for a deleted entity, the last ones.
func (r *registry) entitiesAfter(changes []Change) []Entity {
	entities := make([]Entity, len(changes))
	for i, c := range changes {
		entities[i] = *r.slot(c.EntityID).def
		entities[i].CurrentVersion = c.NewVersion
	}
	return entities
}

// reservationName says which reservation an idempotency key made.
type reservationName struct {
	registry uint32 // ordinal
	number   uint64
}

// keepReservationKey remembers the key of a new reservation for as long as the reservation exists.
func (m *Machine) keepReservationKey(name keyName, requestHash [16]byte, registryID string, number uint64) {
	r, _ := m.registries.Get(registryID)
	d := draft{m: m, r: m.writable(r)}
	v, _ := d.r.holds.reservations.Get(number)
	named := *v
	named.key, named.request = name, requestHash
	d.setReservation(&named)
	m.reservationKeys[name] = reservationName{r.ordinal, number}
}

// replayReserve returns the result of a [Reserve] again. Unlike other replays, it changes the state: an unfinished
// reservation is now shared with another run, and may lose its contents.
func (m *Machine) replayReserve(c *Command, name reservationName, requestHash [16]byte) (Result, *Refusal) {
	r, _ := m.registries.Get(m.names[name.registry])
	v, _ := r.holds.reservations.Get(name.number)
	if v.request != requestHash {
		return Result{}, refuse(CodeKeyReused)
	}
	if _, refusal := m.reservation(r, name.number); refusal != nil {
		return Result{Replayed: true}, refusal
	}
	if m.has(reservationsTrackSharing) && !v.final() {
		shared := *v
		shared.exclusive = false // a second run now has the versions, and may publish them
		if v.state == Abandoned && m.cluster.HistoryKeep > 0 {
			shared.born = m.age // it must not expire while the job runs again
		}
		(&draft{m: m, r: m.writable(r)}).setReservation(&shared)
	}
	t := intact(Registry{&m.state, r}.reserveOf(v))
	if m.has(versionsHaveContents) && !v.final() && c.Op.(Reserve).Bump.Contents == nil {
		d := draft{m: m, r: m.registryOrEmpty(r.id).registry} // r is outdated if it was copied above
		d.forgetContents(&t)
	}
	return Result{Revision: name.number, Transaction: &t, Replayed: true}, nil
}
