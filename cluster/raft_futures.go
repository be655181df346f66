package cluster

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// futures tracks unresolved raft futures: entries, membership changes and leadership transfers.
//
// At shutdown, hashicorp/raft v1.7.3 never resolves futures that are queued for the state machine or the
// main goroutine. So the node drains them first, and abandons any that remain after a timeout.
type futures struct {
	mu         sync.Mutex
	closed     bool
	unresolved sync.WaitGroup
	abandoned  chan struct{} // closed to release all waiters
}

// add registers a future. It returns false after close.
func (f *futures) add() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed {
		f.unresolved.Add(1)
	}
	return !f.closed
}

// endWait makes a future return raft.ErrRaftShutdown once futures are abandoned. Raft's futures have a
// channel for this, but their type is unexported and raft sets it only for some of them.
func (f *futures) endWait(future raft.Future) {
	v := reflect.ValueOf(future)
	if v.Kind() != reflect.Pointer {
		return // raft returns an immediate error as a value, and nobody has to wait for that
	}
	end := v.Elem().FieldByName("ShutdownCh")
	if end.IsValid() && end.CanSet() && end.Type() == reflect.TypeFor[chan struct{}]() {
		end.Set(reflect.ValueOf(f.abandoned))
	}
}

// close rejects new futures and waits up to limit for the rest. It must be called only once.
func (f *futures) close(limit time.Duration) {
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()
	resolved := make(chan struct{})
	go func() {
		f.unresolved.Wait()
		close(resolved)
	}()
	select {
	case <-resolved:
	case <-time.After(limit):
	}
	close(f.abandoned)
}

// await submits a request to raft and waits for it. The error tells whether the outcome is known.
func (f *futures) await(ctx context.Context, request func() raft.Future) error {
	if !f.add() {
		return ErrShuttingDown
	}
	future := request()
	f.endWait(future)
	done := make(chan error, 1)
	go func() {
		defer f.unresolved.Done()
		done <- future.Error()
	}()
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		return unknown(ctx.Err())
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return errNotLeader
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return errBacklog
	case errors.Is(err, raft.ErrLeadershipLost):
		return unknown(errors.New("leadership was lost before the entry was known to be committed"))
	}
	return unknown(err) // the disk failed or raft shut down: the entry may be on disks
}
