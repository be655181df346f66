package disk

import (
	"sync"

	"github.com/hashicorp/raft"
)

// The cache must be bounded in bytes, because one entry can have megabytes and the limit of the state does not count it.
const (
	cachedEntries = 128
	cachedBytes   = 8 << 20
)

// logCache keeps the newest entries of a log in memory. It is safe for concurrent use.
type logCache struct {
	raft.LogStore

	mu sync.RWMutex

	// entries have consecutive indexes, and the store has accepted all of them. The newest one stays even if it is larger
	// than cachedBytes, because raft is about to read it once for each follower.
	entries []*raft.Log
	bytes   int // the total size of their data
}

// CacheLog returns store with a cache of its newest entries in front. All writes must go through the result.
func CacheLog(store raft.LogStore) raft.LogStore { return &logCache{LogStore: store} }

func (c *logCache) GetLog(index uint64, entry *raft.Log) error {
	if cached := c.find(index); cached != nil {
		*entry = *cached
		return nil
	}
	return c.LogStore.GetLog(index, entry)
}

// find returns the cached entry with the given index, or nil.
func (c *logCache) find(index uint64) *raft.Log {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if len(c.entries) == 0 || index < c.entries[0].Index || index > c.entries[len(c.entries)-1].Index {
		return nil
	}
	return c.entries[index-c.entries[0].Index]
}

func (c *logCache) StoreLog(entry *raft.Log) error { return c.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores and caches entries, and evicts the oldest ones. A gap empties the cache, because find needs consecutive indexes.
func (c *logCache) StoreLogs(entries []*raft.Log) error {
	if err := c.LogStore.StoreLogs(entries); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, entry := range entries {
		if n := len(c.entries); n > 0 && entry.Index != c.entries[n-1].Index+1 {
			c.entries, c.bytes = nil, 0
		}
		// At the leader, entry points into raft's future, which would keep the results of its commands in memory.
		c.entries = append(c.entries, new(*entry))
		c.bytes += len(entry.Data)
	}
	for len(c.entries) > cachedEntries || len(c.entries) > 1 && c.bytes > cachedBytes {
		c.bytes -= len(c.entries[0].Data)
		c.entries[0] = nil // the array would keep it alive
		c.entries = c.entries[1:]
	}
	return nil
}

// DeleteRange empties the whole cache, which is simple, and cheap because deletions are rare.
func (c *logCache) DeleteRange(from, to uint64) error {
	c.mu.Lock()
	c.entries, c.bytes = nil, 0
	c.mu.Unlock()
	return c.LogStore.DeleteRange(from, to)
}
