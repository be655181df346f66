package cluster

import (
	"context"

	"github.com/tesd/tesd/fsm"
)

// answerRetry finishes a large proposal whose idempotency key already has a result, and reports
// whether it did. On a slow link, a client gives up and retries before the first copy is committed,
// and each further copy in the log would hold up all other writes again.
//
// The copies meet in the leader's queue, whichever nodes have received them. The leader proposes
// one entry at a time, so the first copy has been applied by the time that it takes the next.
//
// An empty entry takes the place of the retry in the log. That entry proves that this node still
// leads, and advances the clocks by which keys and tokens expire. The retry therefore gets the same
// result as if it had been appended.
func (q *proposer) answerRetry(ctx context.Context, c *consensus, p *proposal) bool {
	if len(p.command) <= entryBytes { // only a larger command is certain to be alone in its batch
		return false
	}
	state := q.bound.state
	if _, ok := state.replay(p.command); !ok {
		return false
	}
	if err := c.commitLead(ctx, c.raft.CurrentTerm()); err != nil {
		p.finish(fsm.Result{}, errNotLeader) // this copy has not been proposed, so it can be retried
		return true
	}
	result, ok := state.replay(p.command)
	if ok {
		p.finish(result, nil)
	}
	return ok
}

// replay calls [fsm.Machine.Replay], unless the machine is broken.
func (s *stateMachine) replay(command []byte) (fsm.Result, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken != nil {
		return fsm.Result{}, false
	}
	return s.machine.Replay(command)
}
