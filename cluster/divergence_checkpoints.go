package cluster

import (
	"sort"
	"sync"

	"github.com/tesd/tesd/fsm"
)

// checkpoint is the hash of the state after an entry of the log.
type checkpoint struct {
	index uint64
	hash  fsm.Hash
}

// keptCheckpoints is the minimum number of retained checkpoints: several seconds at any rate, in up to 320 KiB.
const keptCheckpoints = 4096

// checkpoints holds the state hashes of recent consecutive entries, in order. It is safe for concurrent use.
type checkpoints struct {
	mu  sync.Mutex
	all []checkpoint
}

func (c *checkpoints) add(k checkpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.all) == 2*keptCheckpoints { // dropping half at once spreads the cost of the copy
		c.all = append(c.all[:0], c.all[keptCheckpoints:]...)
	}
	c.all = append(c.all, k)
}

// restart forgets all checkpoints but one, because a snapshot has replaced the state.
func (c *checkpoints) restart(k checkpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = append(c.all[:0], k)
}

// newest returns the last checkpoint; ok is false if there is none.
func (c *checkpoints) newest() (k checkpoint, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.all) == 0 {
		return checkpoint{}, false
	}
	return c.all[len(c.all)-1], true
}

// at returns the state hash after the last command at or below index, if it is applied and retained.
func (c *checkpoints) at(index uint64) (hash fsm.Hash, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	above := sort.Search(len(c.all), func(i int) bool { return c.all[i].index > index })
	if above == 0 {
		return fsm.Hash{}, false
	}
	k := c.all[above-1]
	isApplied := above < len(c.all) || k.index == index // otherwise a command up to index may still follow
	return k.hash, isApplied
}
