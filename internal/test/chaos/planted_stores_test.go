package chaos_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/chaos"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// These bugs are planted between the nodes and their stores.

// lazy is a log that writes entries a little later, or when the next ones come. A crash loses the last ones.
type lazy struct {
	raft.LogStore // the disk

	mu   sync.Mutex
	late []*raft.Log
}

func writeLater(o *chaos.Options) {
	o.Seams.Storage = func(_ *clustertest.Node, s *cluster.Storage) { s.Log = &lazy{LogStore: s.Log} }
}

// StoreLog takes an entry.
func (l *lazy) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs takes entries, and writes those before them.
func (l *lazy) StoreLogs(logs []*raft.Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	err := l.flush()
	l.late = logs
	time.AfterFunc(30*time.Millisecond, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.flush() // which fails if the process is dead
	})
	return err
}

func (l *lazy) flush() (err error) {
	if len(l.late) > 0 {
		err = l.LogStore.StoreLogs(l.late)
	}
	l.late = nil
	return err
}

// LastIndex returns the last index.
func (l *lazy) LastIndex() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := len(l.late); n > 0 {
		return l.late[n-1].Index, nil
	}
	return l.LogStore.LastIndex()
}

// GetLog returns an entry.
func (l *lazy) GetLog(index uint64, e *raft.Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, late := range l.late {
		if late.Index == index {
			*e = *late
			return nil
		}
	}
	return l.LogStore.GetLog(index, e)
}

// DeleteRange deletes entries.
func (l *lazy) DeleteRange(first, last uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return errors.Join(l.flush(), l.LogStore.DeleteRange(first, last))
}

// impatient is a log that gives up a slow write. The node stops because of that and is started again, but the write
// still lands later.
type impatient struct {
	raft.LogStore
	node *clustertest.Node
}

func abandonWrites(o *chaos.Options) {
	o.Seams.Storage = func(n *clustertest.Node, s *cluster.Storage) { s.Log = impatient{s.Log, n} }
}

// StoreLog writes an entry.
func (s impatient) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

// StoreLogs writes entries, or gives up.
func (s impatient) StoreLogs(logs []*raft.Log) error {
	done := make(chan error, 1)
	go func() { done <- s.LogStore.StoreLogs(logs) }()
	select {
	case err := <-done:
		return err
	case <-time.After(60 * time.Millisecond):
		disk := s.node.Store
		time.AfterFunc(400*time.Millisecond, func() { disk.StoreLogs(logs) })
		return errors.New("the write takes too long")
	}
}

// retold is a store whose snapshots are made again when they are opened, from changed log entries.
type retold struct {
	raft.SnapshotStore
	archive *clustertest.Archive
	tell    func([]clustertest.Applied) []clustertest.Applied
}

// Open opens a snapshot.
func (s retold) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, r, err := s.SnapshotStore.Open(id)
	if err != nil {
		return meta, r, err
	}
	entries, err := s.archive.Entries(meta.Index)
	if err != nil { // no node runs that knows what is committed
		return meta, r, nil
	}
	r.Close()
	m := fsm.New()
	for _, e := range s.tell(entries) {
		m.Apply(e.Index, e.Entry)
	}
	var b bytes.Buffer
	if _, err := m.View().WriteSnapshot(&b); err != nil {
		return nil, nil, err
	}
	own := *meta
	own.Size = int64(b.Len())
	return &own, io.NopCloser(&b), nil
}

// retell changes the entries that snapshots are made from.
func retell(o *chaos.Options, tell func([]clustertest.Applied) []clustertest.Applied) {
	o.Storms, o.Repeats = 20, 8 // until snapshots are read and old keys are used
	o.Seams.Storage = func(n *clustertest.Node, s *cluster.Storage) { s.Snapshots = retold{s.Snapshots, n.Archive, tell} }
}

func loseKeys(o *chaos.Options) {
	retell(o, func(entries []clustertest.Applied) []clustertest.Applied {
		used := make(map[string]bool)
		for i := range entries {
			var kept []fsm.Command
			for _, c := range entries[i].Entry.Commands {
				if c.Key != "" && used[c.Key] {
					continue // it was a repeat
				}
				used[c.Key] = true
				c.Key = ""
				kept = append(kept, c)
			}
			entries[i].Entry.Commands = kept
		}
		return entries
	})
}

func loseRecord(o *chaos.Options) {
	retell(o, func(entries []clustertest.Applied) []clustertest.Applied {
		last := &entries[len(entries)-1].Entry
		last.Commands = last.Commands[:max(len(last.Commands), 1)-1]
		return entries
	})
}

// forgetVotes has a node lose its disk and come back under its old identity, as if it still had all entries that it
// has acknowledged to the leader.
func forgetVotes(o *chaos.Options) {
	// A node that has applied a lost entry would as leader wait for ever. So only one of these faults strikes at a
	// time, and all nodes are restarted at its end.
	var busy sync.Mutex
	o.Seams.Fault = func(c *clustertest.Cluster, rng *rand.Rand) bool {
		if !busy.TryLock() {
			return false
		}
		defer busy.Unlock()
		leader := c.Leader()
		has := c.Follower()
		var lacks *clustertest.Node
		for _, n := range c.Nodes {
			if n != leader && n != has {
				lacks = n
			}
		}
		c.Net.Isolate(lacks.ID)
		<-time.After(200 * time.Millisecond) // only two nodes have what is written now
		c.Crash(has)
		key := []byte("tesd identity")
		identity, err := has.Store.Get(key)
		if err != nil {
			return false
		}
		has.Wipe()
		if err := has.Store.Set(key, identity); err != nil {
			return false
		}
		c.Net.Isolate(leader.ID)
		c.TryStart(has) // unless it was started by another fault
		c.Net.Rejoin(lacks.ID)
		<-time.After(2 * time.Second)
		c.Crash(c.Nodes...)
		c.Net.Rejoin(leader.ID)
		for _, n := range c.Nodes {
			c.TryStart(n)
		}
		return true
	}
}
