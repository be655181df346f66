package cluster

import (
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/cluster/internal/disk"
)

// health holds what the goroutines of a node have found out about it. It only records: [condition] decides what follows.
// Its methods are cheap and safe for concurrent use.
type health struct {
	log hclog.Logger

	// These flags are never cleared.
	draining atomic.Bool // the node is stopping; set by Node.Run
	caughtUp atomic.Bool // it has caught up with the leader at least once; set by Node.watchLag
	diverged atomic.Bool // its state differs from its peers'; set by divergence.stop
	lastCopy atomic.Bool // it is the only member, and has lost its data directory; set by Node.watchDataDir

	// Node.housekeeping writes these fields.
	removed  atomic.Bool   // the node is no longer a member, although it has been one
	diskFull atomic.Bool   // diskFree is less than writes require
	diskFree atomic.Uint64 // bytes; 0 if unknown

	lag       atomic.Pointer[string]    // why the node cannot keep up with the leader; written by Node.watchLag
	writes    atomic.Pointer[writePath] // written by Node.watchWrites
	seedError atomic.Pointer[error]     // why the last import of the initial registry failed; written by Node.lead
}

// condition returns the part of the node's condition that health has recorded.
func (h *health) condition() condition {
	c := condition{
		draining: h.draining.Load(),
		caughtUp: h.caughtUp.Load(),
		diverged: h.diverged.Load(),
		lastCopy: h.lastCopy.Load(),
		removed:  h.removed.Load(),
		diskFull: h.diskFull.Load(),
	}
	if lag := h.lag.Load(); lag != nil {
		c.lag = *lag
	}
	if writes := h.writes.Load(); writes != nil {
		c.writes = *writes
	}
	if err := h.seedError.Load(); err != nil && *err != nil {
		c.seedFailure = (*err).Error()
	}
	return c
}

func (h *health) noteDraining()             { h.draining.Store(true) }
func (h *health) noteCaughtUp()             { h.caughtUp.Store(true) }
func (h *health) noteDiverged()             { h.diverged.Store(true) }
func (h *health) noteLastCopy()             { h.lastCopy.Store(true) }
func (h *health) noteLag(reason string)     { h.lag.Store(&reason) }
func (h *health) noteWritePath(p writePath) { h.writes.Store(&p) }
func (h *health) noteSeedError(err error)   { h.seedError.Store(&err) }

// noteRemoved records whether the node was removed from the cluster, and logs a change.
func (h *health) noteRemoved(removed bool) {
	wasRemoved := h.removed.Swap(removed)
	if removed != wasRemoved {
		h.log.Warn("this node's membership has changed", "member", !removed)
	}
}

// noteFreeSpace records whether the disk has the space that writes require, and logs a change.
func (h *health) noteFreeSpace(free, required uint64) {
	h.diskFree.Store(free)
	full := free < required
	wasFull := h.diskFull.Swap(full)
	switch {
	case full && !wasFull:
		h.log.Error("storage_full", "freeBytes", free)
	case wasFull && !full:
		h.log.Info("storage_free", "freeBytes", free)
	}
}

func (h *health) isDiskFull() bool  { return h.diskFull.Load() }
func (h *health) freeSpace() uint64 { return h.diskFree.Load() }

// checkRoom returns [ErrStorageFull] unless the disk has enough free space for a command of the given size.
func (h *health) checkRoom(size int) error {
	if h.isDiskFull() {
		return ErrStorageFull
	}
	free, needed := h.freeSpace(), disk.SpaceToAppend(size)
	isKnown := free > 0
	if isKnown && free < needed {
		return fmt.Errorf("%w: this request needs %d MiB, but only %d MiB are free", ErrStorageFull, needed>>20, free>>20)
	}
	return nil
}

// takesWrites implements [Node.TakesWrites].
func (h *health) takesWrites() bool {
	return !h.diskFull.Load() && !h.diverged.Load() && !h.lastCopy.Load()
}
