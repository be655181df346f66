package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
)

const (
	// These limits apply to one log entry. A command that exceeds them by itself gets an entry of its own.
	entryCommands = 1024
	entryBytes    = 256 << 10
	entryReach    = 200_000 // entities that the commands may change: all results are in memory together

	queueCommands = 8192
	queueBytes    = 256 << 20
)

// proposer owns and drains the node's command queue.
type proposer struct {
	port    *peer.Port
	health  *health
	bound   *stateBound
	witness *witness
	metrics *metrics

	wake    chan struct{} // holds a token when run should look at the queue
	sending chan struct{} // holds a token for each batch in flight to the leader

	lastSpaced uint64 // the index of the last entry above spacedBytes that this node has proposed; only run uses it

	mu     sync.Mutex
	queue  []*proposal
	bytes  int  // of the commands in the queue
	closed bool // run has returned, so nothing may be queued
	delay  batchDelay
}

func newProposer(port *peer.Port, h *health, b *stateBound, w *witness, m *metrics) *proposer {
	return &proposer{
		port: port, health: h, bound: b, witness: w, metrics: m,
		wake: make(chan struct{}, 1), sending: make(chan struct{}, forwardBatches),
	}
}

// add queues commands. Those that cannot be queued fail at once.
func (q *proposer) add(proposals ...*proposal) {
	q.mu.Lock()
	defer q.mu.Unlock()
	before := len(q.queue)
	now := time.Now()
	for _, p := range proposals {
		p.done, p.since = make(chan struct{}), now
		tooManyBytes := len(q.queue) > 0 && q.bytes+len(p.command) > queueBytes // an empty queue takes a command of any size
		errRoom := q.health.checkRoom(len(p.command))
		switch {
		case q.closed:
			p.finish(fsm.Result{}, ErrShuttingDown)
		case errRoom != nil:
			p.finish(fsm.Result{}, errRoom)
		case len(q.queue) >= queueCommands || tooManyBytes:
			p.finish(fsm.Result{}, ErrBusy)
		default:
			q.queue = append(q.queue, p)
			q.bytes += len(p.command)
		}
	}
	hasGrownTo := func(length int) bool { return before < length && length <= len(q.queue) }
	if hasGrownTo(1) || hasGrownTo(q.delay.want) { // run waits for a first command, or for enough to fill an entry
		q.wakeUp()
	}
}

func (q *proposer) wakeUp() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// take dequeues a batch that fits into one entry, up to the given number of commands.
// The first command is taken even if it is too large. Proposals that their callers have withdrawn are dropped.
func (q *proposer) take(commands int) []*proposal {
	q.mu.Lock()
	defer q.mu.Unlock()
	var batch []*proposal
	size, reach, removed := 0, 0, 0
	for _, p := range q.queue {
		fits := len(batch) < commands && len(p.command) <= entryBytes-size && p.reach <= entryReach-reach
		if !fits && len(batch) > 0 {
			q.wakeUp() // run must come back for the remaining commands
			break
		}
		removed++
		q.bytes -= len(p.command)
		if p.state.CompareAndSwap(queued, taken) {
			batch = append(batch, p)
			size += len(p.command)
			reach += p.reach
		}
	}
	clear(q.queue[:removed]) // the array would keep them alive
	q.queue = q.queue[removed:]
	if len(q.queue) == 0 {
		q.queue = nil
	}
	return batch
}

// run proposes or forwards what is queued until ctx ends. Commands that are still queued then fail.
func (q *proposer) run(ctx context.Context, c *consensus) {
	var forwards sync.WaitGroup
	defer q.close()
	defer forwards.Wait()
	for {
		select {
		case <-q.wake:
		case <-ctx.Done():
			return
		}
		if c.raft.State() == raft.Leader {
			q.proposeEntry(ctx, c)
		} else {
			q.sendToLeader(ctx, c, &forwards)
		}
	}
}

func (q *proposer) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	for batch := q.take(entryCommands); len(batch) > 0; batch = q.take(entryCommands) {
		failAll(batch, ErrShuttingDown)
	}
}
