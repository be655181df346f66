package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
)

const (
	spacedBytes = 2 << 20 // a larger command keeps a distance from the previous one in the log; see keepDistance

	// enqueueTimeout bounds the wait for raft to accept an entry. On timeout, it is not in the log.
	enqueueTimeout = 5 * time.Second
)

// proposeEntry commits the queued commands as one log entry and waits until it is applied locally.
func (q *proposer) proposeEntry(ctx context.Context, c *consensus) {
	q.waitForCommands(ctx)
	if ctx.Err() != nil || c.raft.State() != raft.Leader {
		q.wakeUp() // the commands are still queued, so run must forward them
		return
	}
	batch := q.take(entryCommands)
	if len(batch) == 0 {
		return
	}
	if _, err := c.reads.leading(); err != nil {
		failAll(batch, err)
		return
	}
	batch = q.bound.admit(q.witness.admit(batch))
	if len(batch) == 0 || q.answerRetry(ctx, c, batch[0]) {
		return
	}
	if len(batch[0].command) > spacedBytes { // such a command is alone in its batch
		if err := q.keepDistance(ctx, c); err != nil {
			failAll(batch, err)
			return
		}
	}
	commands := make([][]byte, len(batch))
	for i, p := range batch {
		commands[i] = p.command
	}
	began := time.Now()
	results, err := c.commitRequests(ctx, commands)
	if err == nil && len(results) != len(batch) {
		err = unknown(errors.New("the state machine returned the wrong number of results"))
	}
	if err != nil {
		failAll(batch, err)
		return
	}
	took := time.Since(began)
	q.metrics.committed(began.Sub(batch[0].since), took)
	q.mu.Lock() // sample the queue before the callers get their results and send more commands
	q.delay.entryApplied(len(batch), len(q.queue), took)
	q.mu.Unlock()
	for i, p := range batch {
		p.finish(results[i], nil)
	}
}

// keepDistance commits entries that change no registry, until a large entry would be at least appendEntries after the previous one.
//
// Raft reads that many entries at once for a follower that lags, whatever their size, and keeps them while the follower is down.
// bbolt also copies the last few entries of the log with each append. With this distance, either has only one large entry in memory.
func (q *proposer) keepDistance(ctx context.Context, c *consensus) error {
	for q.lastSpaced > 0 && c.raft.LastIndex()+1 < q.lastSpaced+appendEntries {
		if err := c.commitLead(ctx, c.raft.CurrentTerm()); err != nil {
			return errNotLeader // the large command has not been proposed, so it can be retried, whatever became of this entry
		}
	}
	q.lastSpaced = c.raft.LastIndex() + 1
	return nil
}

// commitEntry commits one log entry and returns the results of its commands. Every entry of a leader passes through it.
func (c *consensus) commitEntry(ctx context.Context, commands [][]byte) ([]fsm.Result, error) {
	entry, err := fsm.JoinEntry(c.clock.stamp(c.view().Stamp()), commands)
	if err != nil {
		return nil, notReady("%v", err)
	}
	var future raft.ApplyFuture
	err = c.futures.await(ctx, func() raft.Future {
		future = c.raft.Apply(entry, enqueueTimeout)
		return future
	})
	if err != nil {
		return nil, err
	}
	results, ok := future.Response().([]fsm.Result)
	if !ok {
		return nil, unknown(errors.New("this node cannot read the log and is stopping"))
	}
	return results, nil
}

// commitOwn commits commands that originate at the leader. They share one log entry, so either all are applied or none is.
func (c *consensus) commitOwn(ctx context.Context, commands ...fsm.Command) ([]fsm.Result, error) {
	encoded := make([][]byte, len(commands))
	for i, command := range commands {
		encoded[i] = fsm.EncodeCommand(nil, command)
	}
	return c.commitEntry(ctx, encoded)
}

// commitLead commits a command that changes no registry. When it returns nil, the leader has applied all earlier entries.
func (c *consensus) commitLead(ctx context.Context, term uint64) error {
	_, err := c.commitOwn(ctx, fsm.Command{Actor: "system", Op: fsm.Lead{Node: nodeIDOf(c.self), Term: term}})
	return err
}
