package fsm

import (
	"cmp"
	"encoding/binary"
	"math"
	"strings"
)

// A Position is the place of a version among those of all registries, newest first.
//
// Versions of one millisecond are in the order of their registries' ids, because the revisions of two registries cannot be
// compared. Within a registry, the highest revision is first. Within a revision, the entities are in the order of their ids, and
// the highest version of each is first.
type Position struct {
	Timestamp                     int64
	RegistryID, EntityID, Version string
	Revision                      uint64 // Revision may be 0, in which case [Newest] looks it up.

	key string // of the version in the scheme of its entity; [Newest] looks it up
}

// complete fills in the version key of a caller's position, and the revision if it is 0. If the ledger has no such version at that
// time, complete uses the highest possible revision, which sorts first within its registry and millisecond, so nothing is skipped.
func (p Position) complete(registries []TimedRegistry) Position {
	revision := uint64(math.MaxUint64)
	for _, t := range registries {
		r := t.Registry.registry
		if r.id != p.RegistryID || !t.Registry.state.has(ledgerIsComplete) || r.slot(p.EntityID) == nil {
			continue
		}
		e := r.ledger.find(r.slot(p.EntityID), p.Version)
		p.key = e.key
		if e.timestamp == p.Timestamp {
			revision = e.revision
		}
	}
	p.Revision = cmp.Or(p.Revision, revision)
	return p
}

func (r *registry) positionOf(e *ledgerEntry) Position {
	return Position{Timestamp: e.timestamp, RegistryID: r.id, Revision: e.revision, EntityID: e.id, Version: e.text, key: e.key}
}

// compare returns a negative number if p comes before q. Times, revisions and version keys descend; see [Position].
func (p Position) compare(q Position) int {
	return cmp.Or(
		cmp.Compare(q.Timestamp, p.Timestamp),
		strings.Compare(p.RegistryID, q.RegistryID),
		cmp.Compare(q.Revision, p.Revision),
		strings.Compare(p.EntityID, q.EntityID),
		strings.Compare(q.key, p.key),
		strings.Compare(p.Version, q.Version),
	)
}

// timeKey returns a key whose byte order matches [Position.compare] within one registry. Both numbers are
// subtracted from their maximum, so that the newest version sorts first.
//
//	| timestamp (8 bytes) | revision (8 bytes) | entity id | separator | inverted version key | separator | version |
func (p Position) timeKey() string {
	revision := binary.BigEndian.AppendUint64(nil, math.MaxUint64-p.Revision)
	return timePrefix(p.Timestamp) + string(revision) + p.EntityID + separator + invert(p.key) + separator + p.Version
}

func timePrefix(timestamp int64) string {
	return string(binary.BigEndian.AppendUint64(nil, uint64(math.MaxInt64-timestamp)))
}

// decodeTimeKey is the inverse of [Position.timeKey], which shows the layout.
func decodeTimeKey(registryID, key string) Position {
	p := Position{RegistryID: registryID}
	p.Timestamp = math.MaxInt64 - int64(binary.BigEndian.Uint64([]byte(key[:8])))
	p.Revision = math.MaxUint64 - binary.BigEndian.Uint64([]byte(key[8:16]))
	id, rest, _ := strings.Cut(key[16:], separator)
	end := strings.LastIndex(rest, separator) // the version key may contain the separator, but the version cannot
	p.EntityID = id
	p.key = invert(rest[:end])
	p.Version = rest[end+1:]
	return p
}
