package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/internal/node/readiness"
)

// This file implements the readiness check "writes". Heartbeats and reads do not prove that a write
// gets through, because they are small, and do not wait behind it. Suppose that a tunnel drops the
// leader's large packets. One large entry then blocks all later ones, while the heartbeats keep the
// leader in office.
//
// The check only reports. It writes nothing to the log, refuses no request and starts no transfer.
// Decision 0040 gives the reasons.

const (
	writesEvery = time.Second

	// stuckAfter is how long a leader may make no progress with an entry. It exceeds the ten
	// seconds that the transport needs to tell a slow message from a stuck one.
	stuckAfter = 15 * time.Second

	// disconnectedAfter is how long a follower may lack a forwarding connection. It allows for one
	// dial that hangs, and another that is slow.
	disconnectedAfter = 12 * time.Second

	// reportDelay bounds how late a follower acts on its leader's progress: both nodes pause
	// between their checks, and the status call may time out.
	reportDelay = 2*writesEvery + surveyTimeout
)

// These texts are short, so that a status reply still fits into a small packet.
const (
	commitProblem = readiness.CannotCommit + "; check whether the network drops large packets; " +
		"if only its own links do, and all other nodes are up, stop it until the repair"
	forwardProblem = readiness.CannotForward + "; check whether the network between them drops " +
		"new connections or large packets"
)

// A writePath is what a node has found out about the path of its writes.
type writePath struct {
	problem string        // why writes do not get through, or ""
	stalled time.Duration // how long this leader has made no progress with an entry
}

// watchWrites monitors the path of writes until ctx is done. It starts afresh with each leader.
// Without a leader it reports nothing, because another check covers that.
func (n *Node) watchWrites(ctx context.Context, c *consensus) {
	for ctx.Err() == nil {
		leader := c.leader.Load()
		inOffice, cancel := context.WithCancel(ctx)
		context.AfterFunc(leader.until, cancel)
		switch leader.id {
		case "":
			<-inOffice.Done()
		case c.self:
			n.watchCommits(inOffice, c)
		default:
			n.watchForwarding(inOffice, leader)
		}
		n.health.noteWritePath(writePath{})
	}
}

// watchCommits reports whether this leader lastingly cannot commit, until ctx is done.
func (n *Node) watchCommits(ctx context.Context, c *consensus) {
	flowed := time.Now() // when nothing waited, or a majority last made progress
	for ; ctx.Err() == nil; pause(ctx, writesEvery) {
		path := writePath{stalled: min(c.majorityStalledFor(), time.Since(flowed))}
		flowed = time.Now().Add(-path.stalled)
		if path.stalled >= stuckAfter {
			path.problem = commitProblem
		}
		n.health.noteWritePath(path)
	}
}

// majorityStalledFor returns for how long no majority of the voters has made progress with this
// leader's log, or zero if all of the log is committed.
//
// Suppose that five voters have stalled for 0, 0, 20, 20 and 30 seconds. The leader and one follower
// cannot commit by themselves, so the result is 20 seconds.
func (c *consensus) majorityStalledFor() time.Duration {
	term, last := c.raft.CurrentTerm(), c.raft.LastIndex()
	if last <= c.raft.CommitIndex() {
		return 0
	}
	voters := c.voters()
	stalls := make([]time.Duration, len(voters))
	for i, voter := range voters {
		if voter.ID != c.self { // the leader's own disk has a watchdog
			stalls[i] = c.transport.StalledFor(voter.ID, term, last)
		}
	}
	slices.Sort(stalls)
	return stalls[len(stalls)/2]
}

// watchForwarding keeps this follower's forwarding connections open until ctx is done, and reports
// if that lastingly fails. It reports only while the leader is ready. A fault on every link would
// otherwise leave a load balancer without a node for reads.
func (n *Node) watchForwarding(ctx context.Context, leader *leadership) {
	connected := time.Now()
	var leaderReadyUntil time.Time
	for ; ctx.Err() == nil; pause(ctx, writesEvery) {
		if n.port.KeepOpen(leader.node(), methodPropose) {
			connected = time.Now()
		}
		var path writePath
		if time.Since(connected) >= disconnectedAfter {
			if until, replied := n.askReadyUntil(ctx, leader); replied {
				leaderReadyUntil = until
			}
			if time.Now().Before(leaderReadyUntil) {
				path.problem = forwardProblem
			}
		}
		n.health.noteWritePath(path)
	}
}

// askReadyUntil returns until when a follower may count on its leader being ready, or the zero time
// if the leader is not. If the leader gets stuck, its followers are thus ready before it reports that.
func (n *Node) askReadyUntil(ctx context.Context, leader *leadership) (until time.Time, replied bool) {
	asked := time.Now()
	server := raft.Server{ID: leader.id, Address: raft.ServerAddress(leader.address)}
	reply := n.roster.askWithin(ctx, server, surveyTimeout)
	if reply.Status.Role == Leader && reply.Status.Ready() {
		until = asked.Add(stuckAfter - reply.Stalled - reportDelay)
	}
	return until, reply.ID == leader.id
}
