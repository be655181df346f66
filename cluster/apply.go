package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/feed"
)

// stateMachine implements [raft.FSM]. It applies the log and publishes a view after each batch. Raft calls
// ApplyBatch, Snapshot and Restore from one goroutine.
type stateMachine struct {
	mu          sync.Mutex // guards machine and broken, because the proposer calls grows
	machine     *fsm.Machine
	blocks      fsm.BlockStore            // stores the sealed history, also for restored machines; may be nil
	published   atomic.Pointer[published] // never nil; its index never decreases
	feed        *feed.Feed
	checkpoints checkpoints // recent state hashes, for divergence checks
	snapshots   *snapshots
	metrics     *metrics

	configured atomic.Uint64            // index of the last configuration in the log; 0 if only a snapshot has it
	start      atomic.Pointer[logStart] // never nil; changes before the view that it describes is published

	life   context.Context                               // ends when the node stops
	fail   func(error)                                   // tells the node to stop
	broken error                                         // why an entry could not be applied; permanent
	alter  func(index uint64, entry fsm.Entry) fsm.Entry // see Config.altered
}

// published is a state visible to readers. Each one is at least as new as the one before.
type published struct {
	view  fsm.View
	newer chan struct{} // closed when the next state is published
}

func newStateMachine(life context.Context, fail func(error), m *metrics, snapshots *snapshots, blocks fsm.BlockStore) *stateMachine {
	s := &stateMachine{machine: fsm.NewWith(blocks), blocks: blocks, metrics: m, snapshots: snapshots, life: life, fail: fail}
	s.start.Store(&logStart{})
	s.feed = feed.New(s.machine.View())
	s.published.Store(&published{view: s.machine.View(), newer: make(chan struct{})})
	return s
}

func (s *stateMachine) view() fsm.View { return s.published.Load().view }

// publish lets readers see the state of the machine. That state is never older than the previous one, because
// [peer.Transport] keeps outdated snapshots from raft.
func (s *stateMachine) publish() {
	old := s.published.Swap(&published{view: s.machine.View(), newer: make(chan struct{})})
	close(old.newer)
}

// wait returns the first view that satisfies enough, or ctx's error, or [ErrShuttingDown].
func (s *stateMachine) wait(ctx context.Context, enough func(fsm.View) bool) (fsm.View, error) {
	for {
		p := s.published.Load()
		if enough(p.view) {
			return p.view, nil
		}
		select {
		case <-p.newer:
		case <-ctx.Done():
			return fsm.View{}, ctx.Err()
		case <-s.life.Done():
			return fsm.View{}, ErrShuttingDown
		}
	}
}

// ApplyBatch applies committed entries. The response to an entry with commands is its []fsm.Result,
// or an error if this node cannot apply the batch.
func (s *stateMachine) ApplyBatch(logs []*raft.Log) []any {
	s.mu.Lock()
	defer s.mu.Unlock()
	began := time.Now()
	responses := make([]any, len(logs))
	var applied [][]fsm.Result // for watchers
	for i, l := range logs {
		if l.Type == raft.LogCommand {
			responses[i] = s.apply(l)
			results, _ := responses[i].([]fsm.Result)
			if results != nil {
				applied = append(applied, results)
			}
		} else if l.Type == raft.LogConfiguration {
			s.configured.Store(l.Index)
		}
	}
	if s.broken != nil { // the machine may hold half an entry, and what readers cannot see must not be acknowledged
		return slices.Repeat([]any{s.broken}, len(logs))
	}
	s.publish()
	s.feed.Publish(s.view(), applied...)
	s.metrics.applied(time.Since(began))
	return responses
}

// apply applies one entry, records the state hash after it, and returns its []fsm.Result. If it cannot decode the entry, or read
// the history that a command needs, it returns an error instead and stops the node, which would diverge by going on.
func (s *stateMachine) apply(l *raft.Log) any {
	if s.broken != nil {
		return s.broken
	}
	entry, err := fsm.DecodeEntry(l.Data)
	if err != nil {
		return s.breakAt(l, err)
	}
	if s.alter != nil {
		entry = s.alter(l.Index, entry)
	}
	results, err := s.machine.TryApply(l.Index, entry)
	if err != nil {
		return s.breakAt(l, err)
	}
	s.snapshots.noteApplied(l, entry.Commands, results)
	if start := s.start.Load(); start.first == 0 && l.Index > start.snapshot { // ReadLog needs the first command after a snapshot
		s.start.Store(&logStart{snapshot: start.snapshot, term: start.term, first: l.Index})
	}
	s.checkpoints.add(checkpoint{index: l.Index, hash: s.machine.StateHash()})
	return results
}

// breakAt stops the node because an entry cannot be applied, and returns the reason.
func (s *stateMachine) breakAt(l *raft.Log, err error) error {
	s.broken = fmt.Errorf("log entry %d of term %d: %w", l.Index, l.Term, err)
	s.fail(s.broken)
	return s.broken
}

// grows calls [fsm.Machine.Grows]. A view cannot answer that, because only the machine has an index of the keys. A broken machine
// must not be used, so every command then counts as growing.
func (s *stateMachine) grows(c fsm.Command) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.broken != nil || s.machine.Grows(c)
}

// Apply applies one entry. Raft prefers ApplyBatch.
func (s *stateMachine) Apply(l *raft.Log) any { return s.ApplyBatch([]*raft.Log{l})[0] }

// StoreConfiguration is a no-op that lets raft take a snapshot right after a membership change.
func (s *stateMachine) StoreConfiguration(uint64, raft.Configuration) {}
