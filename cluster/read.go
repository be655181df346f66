package cluster

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/feed"
)

// This file implements the read path. Node.Read obtains a read index from the leader if necessary, and waits until this
// node has applied the log up to it. The comment of indexFinder says why that is linearizable.

// ReadMode is the consistency level of a read.
type ReadMode int

const (
	// Linearizable sees everything that was acknowledged or served anywhere before the read began.
	Linearizable ReadMode = iota
	// Stale sees the state of this node, which may be behind. It needs no quorum.
	Stale
)

// ReadOptions specifies how fresh a read must be.
type ReadOptions struct {
	Mode ReadMode

	// MaxStale, with mode Stale, bounds how old the state may be; 0 for any age.
	MaxStale time.Duration

	// MinRevision makes the read wait until Registry has reached this revision.
	Registry    string
	MinRevision uint64

	// Level is the required feature level; see [fsm.Command.Level]. The error names nodes to upgrade.
	Level uint64
}

// View returns the local state without blocking. It is never older than one that View or [Node.Read] has returned
// before. The cluster may not be bootstrapped yet.
func (n *Node) View() fsm.View { return n.state.view() }

// Feed returns the stream of transactions that this node applies. It may be called at any time.
func (n *Node) Feed() *feed.Feed { return n.state.feed }

// Read returns a view that is as fresh as requested. It works on any node. It returns [ErrNoLeader] if no
// leader was found in time, and [ErrNotReady] for other failures, including ctx's deadline.
func (n *Node) Read(ctx context.Context, o ReadOptions) (fsm.View, error) {
	condition := n.condition()
	if condition.lastCopy {
		return n.readLastCopy(o)
	}
	if condition.draining {
		return fsm.View{}, ErrShuttingDown
	}
	if err := condition.checkServing(); err != nil {
		return fsm.View{}, err
	}
	if err := n.awaitLevel(ctx, o.Level); err != nil {
		return fsm.View{}, err
	}
	retry := n.newRetry()
	for {
		enough, asOf, err := n.freshness(ctx, o)
		if err != nil {
			return fsm.View{}, err
		}
		view, err := n.state.wait(ctx, enough)
		switch {
		case errors.Is(err, ErrShuttingDown):
			return fsm.View{}, err
		case err != nil:
			return fsm.View{}, notReady("the deadline passed before this node caught up")
		case o.Mode == Linearizable || o.MaxStale == 0 || time.Since(asOf) <= o.MaxStale:
			return view, nil
		}
		// The state became too old while the read waited for it.
		if err := retry.wait(ctx, notReady("this node's state is older than %v", o.MaxStale)); err != nil {
			return fsm.View{}, err
		}
	}
}

// freshness returns a predicate that reports whether a view is fresh enough for o. For a stale read with MaxStale, such
// a view contains every write that was acknowledged before asOf.
func (n *Node) freshness(ctx context.Context, o ReadOptions) (enough func(fsm.View) bool, asOf time.Time, err error) {
	var index uint64
	switch {
	case o.Mode == Linearizable:
		index, err = n.readIndex(ctx)
	case o.MaxStale > 0:
		index, asOf, err = n.recentIndex(ctx, o.MaxStale)
		if errors.Is(err, ErrNoLeader) {
			err = notReady("this node cannot tell that its state is no older than %v: %v", o.MaxStale, err)
		}
	case o.MinRevision > 0: // a state with this revision is fresh enough
	case !n.health.condition().caughtUp: // after a restart, the state may be older than one that the node has served
		err = notReady("this node has not heard from a leader since it started")
	}
	if err != nil {
		return nil, asOf, err
	}
	return func(v fsm.View) bool {
		return v.Index() >= index && v.Founded() && hasRevision(v, o.Registry, o.MinRevision)
	}, asOf, nil
}

// hasRevision reports whether a registry has reached a revision. Even one that does not exist has reached revision 0.
func hasRevision(view fsm.View, registry string, revision uint64) bool {
	if revision == 0 {
		return true
	}
	r, exists := view.Registry(registry)
	return exists && r.Revision() >= revision
}

// readIndex returns the log index that a linearizable read must observe.
func (n *Node) readIndex(ctx context.Context) (uint64, error) {
	retry := n.newRetry()
	for {
		index, err := n.started().reads.rounds.do(ctx)
		switch {
		case err == nil:
			return index, nil
		case ctx.Err() != nil:
			return 0, notReady("the deadline passed before a read index was found: %v", err)
		case errors.Is(err, ErrShuttingDown):
			return 0, err
		case errors.Is(err, errRemoved): // this node may notice it only after it has lost the leader
			return 0, notReady("%s", removedProblem)
		}
		if err := n.condition().checkServing(); err != nil { // this may have changed since the read began
			return 0, err
		}
		if err := retry.wait(ctx, err); err != nil {
			return 0, err
		}
	}
}

// recentIndex returns the read index of a round that began at most maxAge ago, and when it began.
// It starts a new round only if the last one is older.
func (n *Node) recentIndex(ctx context.Context, maxAge time.Duration) (uint64, time.Time, error) {
	latest := &n.started().reads.latest
	if last := latest.Load(); last != nil && time.Since(last.began) <= maxAge {
		return last.index, last.began, nil
	}
	if _, err := n.readIndex(ctx); err != nil {
		return 0, time.Time{}, err
	}
	last := latest.Load() // the round that has just succeeded, or a later one
	return last.index, last.began, nil
}

// indexFinder finds read indexes by a quorum of terms: see decision 0003. A node that waits until it
// has applied the log up to a read index serves everything that was acknowledged or served anywhere
// before the read arrived.
//
// A node stores a new term before it grants a vote in it. So if, after a read has arrived, a
// majority of the voters have no newer term than T, no leader of a later term was elected before
// the read arrived. If one of them leads T and has committed an entry in T, its commit index covers
// every write that was acknowledged before. Raft's VerifyLeader is not used: it counts responses
// that were in flight before the read, and can confirm a deposed leader.
//
// The comments below refer to these steps:
//
//  1. Reads wait for the next round. A round serves only the reads that arrived before it began.
//  2. Node F reads its term t and sends (F, t) to the presumed leader.
//  3. Leader L refuses unless it leads its current term T, has applied its own command of T, and t
//     <= T.
//  4. L reads its latest configuration now, and counts the voters in it: itself only if it is one,
//     F only if it is one.
//  5. With a majority, go to 7. In a cluster of three, L and F suffice.
//  6. Otherwise L asks the other voters for their terms. A term of at most T is a vote. A newer one
//     ends the round.
//  7. L returns the last command at or below its commit index.
//  8. F waits until its published view has that index, and reads from this view.
type indexFinder struct {
	self      raft.ServerID
	raft      *raft.Raft
	logs      raft.LogStore
	view      func() fsm.View
	port      *peer.Port
	sightings *sightings

	readyTerm atomic.Uint64 // the last term in which this node led and applied a command of its own; written by Node.becomeReady
	rounds    *sharedCalls  // for the reads at this node

	latest atomic.Pointer[finishedRound] // the last round that succeeded; written by findIndex

	mu     sync.Mutex
	cached struct{ commit, command uint64 } // the last result of lastCommand
}

type finishedRound struct {
	began time.Time
	index uint64
}

const roundTimeout = time.Second

// detailRemoved stands for errRemoved in a readIndexReply, which has no code for that error. The text is part of the protocol
// between nodes, so it must not change.
const detailRemoved = "the node is not ready: it is not a member of the cluster"

var (
	errNewerTerm = fmt.Errorf("%w: a voter has moved to a newer term", errNotLeader)
	errNoQuorum  = fmt.Errorf("%w: no majority of the voters answered", errNotLeader)
	errRemoved   = fmt.Errorf("%w: it is not a member of the cluster", ErrNotReady)
)

func newIndexFinder(self raft.ServerID, r *raft.Raft, logs raft.LogStore, view func() fsm.View, port *peer.Port) *indexFinder {
	x := &indexFinder{self: self, raft: r, logs: logs, view: view, port: port}
	x.rounds = &sharedCalls{call: x.findIndex, wake: make(chan struct{}, 1)}
	return x
}

// findIndex runs a round: it finds a read index for the reads that have arrived at this node.
func (x *indexFinder) findIndex(ctx context.Context) (uint64, error) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	index, err := x.ask(ctx)
	if err == nil {
		x.latest.Store(&finishedRound{began: began, index: index})
	}
	return index, err
}

// ask requests a read index from the presumed leader, which may be this node.
func (x *indexFinder) ask(ctx context.Context) (uint64, error) {
	request := readIndexCall{From: x.self, Term: x.raft.CurrentTerm()} // step 2
	address, leader := x.raft.LeaderWithID()
	switch leader {
	case "":
		return 0, ErrNoLeader
	case x.self:
		return x.serve(ctx, request)
	}
	reply, err := peer.Call[readIndexReply](ctx, x.port, nodeAt(leader, address), methodReadIndex, request)
	if err == nil {
		err = reply.Code.err(reply.Detail)
	}
	if reply.Detail == detailRemoved {
		err = errRemoved
	}
	return reply.Index, err
}

// serveForwarded serves the round of another node.
func (x *indexFinder) serveForwarded(ctx context.Context, call readIndexCall) readIndexReply {
	index, err := x.serve(ctx, call)
	switch {
	case err == nil:
		return readIndexReply{Index: index}
	case errors.Is(err, errRemoved):
		return readIndexReply{Code: codeNotReady, Detail: detailRemoved}
	case errors.Is(err, ErrNotReady):
		return readIndexReply{Code: codeNotReady, Detail: err.Error()}
	}
	return readIndexReply{Code: codeNotLeader} // a read may always be tried again
}

// serve runs the leader's side of a round. It returns a read index once a majority is known to have no newer term, which
// proves that no other leader was elected before the reads arrived. The steps are those of [indexFinder].
func (x *indexFinder) serve(ctx context.Context, call readIndexCall) (uint64, error) {
	term, err := x.leading() // step 3
	if err != nil {
		return 0, err
	}
	if call.Term > term {
		return 0, errNewerTerm
	}
	servers := x.raft.GetConfiguration().Configuration().Servers // step 4
	if !isMember(servers, call.From) {
		return 0, errRemoved
	}
	if !majority(servers, x.self, call.From) { // step 5
		if err := x.askVoters(ctx, term, servers); err != nil {
			return 0, err
		}
	}
	return x.lastCommand(x.raft.CommitIndex()) // step 7
}

// askVoters polls the other voters (step 6), and fails unless a quorum has no newer term.
func (x *indexFinder) askVoters(ctx context.Context, term uint64, servers []raft.Server) error {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	votes := []raft.ServerID{x.self}
	replies := make(chan termReply, len(servers))
	pending := 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter || s.ID == x.self {
			continue
		}
		pending++
		go func() { // ends with ctx, which ends with this round
			r, err := peer.Call[termReply](ctx, x.port, nodeAt(s.ID, s.Address), methodTerm, termCall{})
			if err != nil || r.ID != s.ID {
				r = termReply{} // no voter has the empty id, so this is no vote
			}
			replies <- r
		}()
	}
	for ; !majority(servers, votes...); pending-- {
		if pending == 0 {
			return errNoQuorum
		}
		select {
		case r := <-replies:
			if r.Term > term {
				return errNewerTerm
			}
			votes = append(votes, r.ID)
		case <-ctx.Done():
			return errNoQuorum
		}
	}
	return nil
}

// leading returns the current term if this node is its leader and is ready to serve; see [Node.becomeReady]. Every write and
// every linearizable read passes this check, whichever node has received it.
func (x *indexFinder) leading() (uint64, error) {
	state, term := x.raft.State(), x.raft.CurrentTerm()
	switch {
	case state != raft.Leader:
		return 0, errNotLeader
	case x.readyTerm.Load() != term:
		return 0, errUnreadyLeader()
	}
	if problem := x.sightings.problem(); problem != "" {
		return 0, notReady("%s", problem)
	}
	return term, nil
}

// lastCommand returns the index of the last command at or below a committed index. Other entries never advance the
// index of a view, so waiting for the commit index itself could block forever.
func (x *indexFinder) lastCommand(commit uint64) (uint64, error) {
	x.mu.Lock()
	known := x.cached
	x.mu.Unlock()
	command := uint64(0)
	for i := commit; i > 0; i-- {
		if i <= known.commit {
			command = known.command // entries at or below a commit index never change
			break
		}
		var l raft.Log
		err := x.logs.GetLog(i, &l)
		if errors.Is(err, raft.ErrLogNotFound) {
			// The entry was compacted into this node's own snapshot. So the node has applied every
			// command up to i, and there is none after i.
			return x.view().Index(), nil
		} else if err != nil {
			return 0, err
		}
		if l.Type == raft.LogCommand {
			command = i
			break
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if commit > x.cached.commit {
		x.cached.commit, x.cached.command = commit, command
	}
	return command, nil
}

// majority reports whether the votes form a quorum. Non-voters do not count.
func majority(servers []raft.Server, votes ...raft.ServerID) bool {
	voters, given := 0, 0
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			voters++
			if slices.Contains(votes, s.ID) {
				given++
			}
		}
	}
	return given > voters/2
}

// sharedCalls coalesces concurrent callers into one call at a time. Unlike with singleflight, a caller
// that arrives during a call waits for the next one, because the current result may predate it.
type sharedCalls struct {
	call func(ctx context.Context) (uint64, error)
	wake chan struct{} // holds a token when somebody waits

	mu     sync.Mutex
	next   *sharedCall // nil if nobody waits
	closed bool
}

type sharedCall struct {
	done  chan struct{} // closed when index and err are set
	index uint64
	err   error
}

// do returns the result of the next call to start, or [ErrShuttingDown] after run has returned.
func (s *sharedCalls) do(ctx context.Context) (uint64, error) {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return 0, ErrShuttingDown
	}
	if s.next == nil {
		s.next = &sharedCall{done: make(chan struct{})}
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
	next := s.next
	s.mu.Unlock()
	select {
	case <-next.done:
		return next.index, next.err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// run makes one call at a time on behalf of the waiting callers, until ctx is done.
func (s *sharedCalls) run(ctx context.Context) {
	defer s.close()
	for {
		select {
		case <-s.wake:
		case <-ctx.Done():
			return
		}
		runtime.Gosched() // so that callers that are about to wait share the call
		s.mu.Lock()
		current := s.next
		s.next = nil
		s.mu.Unlock()
		if current != nil {
			current.index, current.err = s.call(ctx)
			close(current.done)
		}
	}
}

func (s *sharedCalls) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	if s.next != nil {
		s.next.err = ErrShuttingDown
		close(s.next.done)
	}
}
