package fsm

import "slices"

// This file breaks [View.Size] down, so that an operator can learn what takes the room.

// EmptySize is the least [View.Size] of a cluster that has been bootstrapped. Its value may change between releases.
const EmptySize = registryOverhead + blockOverhead

// HistoryInMemory returns the part of [View.Size] that is old history which no [BlockStore] has taken. It is the only
// part that differs between nodes.
func (v View) HistoryInMemory() int64 { return int64(v.s.unstored) }

// Size returns the registry's part of [View.Size]. It omits [View.HistoryInMemory], and also the idempotency keys,
// because those outlive a registry that is deleted.
func (r Registry) Size() int64 { return int64(r.registry.size - r.registry.unstored) }

// KeyUsage describes the idempotency keys that one token holds.
type KeyUsage struct {
	// Token is the name of the token or trust. It is [Anonymous] for callers without one, and empty
	// if the token or trust was revoked.
	Token string

	// Size is the part of [View.Size] that the keys take.
	Size int64

	// Expires is when the newest key expires, in Unix milliseconds. That assumes a log entry at least every ten minutes,
	// because keys age only with the log.
	Expires int64
}

// KeyUsage returns an item for each token that holds idempotency keys.
func (v View) KeyUsage() []KeyUsage {
	var all []KeyUsage
	for token, held := range v.s.keysOf.Scan {
		left := max(held.newest+KeyTTL-v.s.age, 0)
		all = append(all, KeyUsage{Token: v.tokenName(token), Size: int64(held.size), Expires: v.s.stamp + left})
	}
	return all
}

// tokenName returns the name of the grant that holds the keys of token, or "" if that grant was revoked.
func (v View) tokenName(token keyToken) string {
	if token == 0 {
		return Anonymous
	}
	grants := v.Grants()
	i := slices.IndexFunc(grants, func(g *Grant) bool { return foldGrant(g.Number) == token })
	if i < 0 {
		return ""
	}
	return grants[i].Name
}
