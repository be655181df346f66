package clustertest

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// retained is how many snapshots a node keeps, as on a real disk.
const retained = 2

// snapshots are those of a node, in memory. Like a real disk, it keeps the newest finished ones. A node may finish an
// old one after it was given a newer one. The in-memory store of the library keeps the one that was begun last.
type snapshots struct {
	mu       sync.Mutex
	kept     []*raft.InmemSnapshotStore // each has one snapshot; the newest first
	finished func(*raft.SnapshotMeta)   // told of each snapshot; may be nil
}

// Create begins a snapshot.
func (s *snapshots) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, cIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	one := raft.NewInmemSnapshotStore()
	sink, err := one.Create(version, index, term, c, cIndex, t)
	return &unfinished{SnapshotSink: sink, keep: func() { s.keep(one) }}, err
}

func (s *snapshots) keep(one *raft.InmemSnapshotStore) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept = slices.Insert(s.kept, 0, one) // it stays in front of older copies
	slices.SortStableFunc(s.kept, func(a, b *raft.InmemSnapshotStore) int {
		x, y := metaOf(a), metaOf(b)
		return cmp.Or(cmp.Compare(y.Term, x.Term), cmp.Compare(y.Index, x.Index))
	})
	s.kept = s.kept[:min(len(s.kept), retained)]
	if s.finished != nil {
		s.finished(metaOf(one))
	}
}

// metaOf describes the only snapshot of a store.
func metaOf(one *raft.InmemSnapshotStore) *raft.SnapshotMeta {
	all, _ := one.List() // never fails
	return all[0]
}

// List returns the snapshots, the newest first.
func (s *snapshots) List() (all []*raft.SnapshotMeta, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.kept {
		all = append(all, metaOf(one))
	}
	return all, nil
}

// Open opens a snapshot.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.kept {
		if metaOf(one).ID == id {
			return one.Open(id)
		}
	}
	return nil, nil, fmt.Errorf("there is no snapshot %s", id)
}

// unfinished is a snapshot that is being written.
type unfinished struct {
	raft.SnapshotSink
	keep func()
	once sync.Once
}

// Close finishes the snapshot, once.
func (u *unfinished) Close() error {
	err := u.SnapshotSink.Close()
	u.once.Do(u.keep)
	return err
}

// SlowListing returns snapshots that take 2 ms to be listed, as on a disk. In memory it takes no time, and so nothing
// could happen meanwhile.
func SlowListing(s raft.SnapshotStore) raft.SnapshotStore { return slowListing{s} }

type slowListing struct{ raft.SnapshotStore }

// List lists the snapshots.
func (s slowListing) List() ([]*raft.SnapshotMeta, error) {
	<-time.After(2 * time.Millisecond)
	return s.SnapshotStore.List()
}
