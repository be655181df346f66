package cluster

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/grow"
)

// TestNewerSnapshotStopsTheNode checks that a node stops when it receives a snapshot in a newer format, here 9. If it only
// refused the snapshot, the leader would send it again and again.
func TestNewerSnapshotStopsTheNode(t *testing.T) {
	var reason error
	a := newStateMachine(t.Context(), func(err error) { reason = err }, newMetrics(), &snapshots{}, nil)
	if err := a.Restore(io.NopCloser(strings.NewReader("tesd snapshot 9\n"))); err == nil || !errors.Is(reason, fsm.ErrNewerFormat) {
		t.Errorf("restoring returns %v, and the node stops with %v", err, reason)
	}
}

// A countingStore counts the blocks that it is offered, and takes none.
type countingStore struct{ offered int }

func (s *countingStore) Put([]byte) (fsm.StoredBlock, bool) {
	s.offered++
	return nil, false
}

// TestReceivedHistoryGoesToTheStore checks that a node that catches up needs no more memory than the others. The
// history in the snapshot that it receives must go to its block store.
func TestReceivedHistoryGoesToTheStore(t *testing.T) {
	g := grow.New(t, fsm.New(), 0)
	g.Repeat(300, func(id string) { g.Do(grow.Registry, "", grow.Patch(id)) }) // enough to fill one block of history
	var file bytes.Buffer
	if _, err := g.Machine.View().WriteSnapshot(&file); err != nil {
		t.Fatal(err)
	}
	store := &countingStore{}
	a := newStateMachine(t.Context(), func(err error) { t.Error(err) }, newMetrics(), &snapshots{}, store)
	if err := a.Restore(io.NopCloser(&file)); err != nil || store.offered != 1 {
		t.Errorf("restoring offers %d blocks, and returns %v", store.offered, err)
	}
}
