package cluster

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/grow"
)

// TestReadersNeverGoBack installs a snapshot that is older than the state, and then applies the log again.
func TestReadersNeverGoBack(t *testing.T) {
	a := newStateMachine(t.Context(), func(err error) { t.Error(err) }, newMetrics(), &snapshots{}, nil)
	var old bytes.Buffer
	if _, err := a.view().WriteTo(&old); err != nil {
		t.Fatal(err)
	}
	entry, err := fsm.JoinEntry(1, nil)
	if err != nil {
		t.Fatal(err)
	}
	apply := func(index, visible uint64) {
		t.Helper()
		a.Apply(&raft.Log{Index: index, Type: raft.LogCommand, Data: entry})
		if got := a.view().Index(); got != visible {
			t.Errorf("after entry %d, readers see index %d, want %d", index, got, visible)
		}
	}
	apply(6, 6)
	apply(7, 7)
	if err := a.Restore(io.NopCloser(&old)); err != nil {
		t.Fatal(err)
	}
	if machine, visible := a.machine.View().Index(), a.view().Index(); machine != 0 || visible != 7 {
		t.Errorf("after the snapshot, the machine is at index %d and readers see %d, want 0 and 7", machine, visible)
	}
	apply(6, 7)
	apply(7, 7)
	apply(8, 8)
}

// TestNewerSnapshotStopsTheNode: the leader would send it again and again.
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

// TestReceivedHistoryGoesToTheStore checks that a node that catches up needs no more memory than the others.
func TestReceivedHistoryGoesToTheStore(t *testing.T) {
	g := grow.New(t, fsm.New(), 0)
	g.Repeat(300, func(id string) { g.Do(grow.Registry, "", grow.Patch(id)) })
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
