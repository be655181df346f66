package httpapi

import (
	"sync"
	"time"

	"github.com/tesd/tesd/fsm"
)

// encodings caches the JSON of small registries, because a registry is read more often than it changes. An encoding
// needs no invalidation, since the entities at a given revision never change. It is evicted after going unread for ttl.
type encodings struct {
	ttl time.Duration

	mu         sync.RWMutex
	byRegistry map[string]*encoding
	closed     bool
}

// encoding is the JSON of a registry at one revision.
type encoding struct {
	revision uint64
	entities []byte      // the elements of a JSON array
	expiry   *time.Timer // removes the encoding; each read resets it
}

func newEncodings(ttl time.Duration) *encodings {
	return &encodings{ttl: ttl, byRegistry: make(map[string]*encoding)}
}

// entities returns all entities of a registry as the elements of a JSON array, or nil if they do not fit into one
// part of a response. The caller must not change them.
func (x *encodings) entities(r fsm.Registry) []byte {
	x.mu.RLock()
	e := x.byRegistry[r.ID()]
	x.mu.RUnlock()
	if e != nil && e.revision == r.Revision() {
		e.expiry.Reset(x.ttl)
		return e.entities
	}
	all, complete := (&filter{}).encode(nil, r)
	if !complete {
		return nil
	}
	x.keep(r.ID(), &encoding{revision: r.Revision(), entities: all})
	return all
}

// keep caches an encoding, unless a later revision is cached already, as can happen after a slow read.
func (x *encodings) keep(registry string, e *encoding) {
	x.mu.Lock()
	defer x.mu.Unlock()
	old := x.byRegistry[registry]
	if x.closed || old != nil && old.revision > e.revision {
		return
	}
	if old != nil {
		old.expiry.Stop()
	}
	e.expiry = time.AfterFunc(x.ttl, func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		if x.byRegistry[registry] == e {
			delete(x.byRegistry, registry)
		}
	})
	x.byRegistry[registry] = e
}

// close empties the cache and disables it.
func (x *encodings) close() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.closed = true
	for _, e := range x.byRegistry {
		e.expiry.Stop()
	}
	clear(x.byRegistry)
}
