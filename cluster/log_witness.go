package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
)

// A node cannot tell a start from a disk snapshot from one after a loss of power. Only the continuous
// backup can, and a job that keeps retrying would be faster than that. So a node that knows of a backup
// holds all writes after its start, until one of these happens:
//
//  1. It has checked the end of the backup, and frozen the cluster if that proves a rollback. The
//     backup asks only one node, which passes the position on. Each node checks it for itself.
//  2. It has caught up with a leader that vouches for the cluster; see [Status.vouches]. So the restart
//     of one node delays nothing.
//  3. The cluster could have answered the backup for holdLimit. So a dead backup stops no releases.
//
// A new leader decides afresh, and holds unless a majority of the voters vouch. Its own past proves
// nothing. Suppose that n3 lags while n1 and n2 commit a bump, and that those two are then rolled back.
// n3 has never stopped and may win the election, but lacks the bump.

const (
	holdTick  = 100 * time.Millisecond
	holdLimit = 5*time.Second - 2*holdTick // it can take a tick to notice a leader, and another to notice the end

	// backupMemory is how long a node must run without the backup to forget it.
	backupMemory = 24 * time.Hour
)

var errHeld = fmt.Errorf("%w: it is waiting for the continuous backup to confirm that no write is lost", ErrNotReady)

// A witness is what a node knows of the continuous backup. Only [identity.HasBackup] outlasts a restart.
type witness struct {
	hold     atomic.Pointer[hold]      // nil unless the node holds writes
	heard    atomic.Pointer[time.Time] // when the backup last asked, or else when the node started
	complete atomic.Int64              // see [Status.BackupComplete]
	forked   atomic.Int64              // see [Status.BackupForked]

	// hasChecked says that the node has checked an end of the backup. It does so once even without a
	// hold, because the leader's log is not its own state: nodes that were rolled back can apply entries
	// of their own, before an intact node becomes the leader and overwrites those.
	hasChecked atomic.Bool
}

// A hold is one period in which a node holds writes. Evidence can end only a hold that began before
// the node looked at it.
type hold struct {
	lasted time.Duration // only Node.watchHolds uses it
}

func (w *witness) holds() bool { return w.hold.Load() != nil }
func (w *witness) begin()      { w.hold.CompareAndSwap(nil, new(hold)) }
func (w *witness) end(h *hold) { w.hold.CompareAndSwap(h, nil) }

// blocks reports whether a command must wait. A rollback need not, because it is what the others wait for.
func (w *witness) blocks(p *proposal) bool {
	if !w.holds() {
		return false
	}
	command, err := fsm.DecodeCommand(p.command)
	_, isRollback := command.Op.(fsm.Rollback)
	return err != nil || !isRollback
}

// admit refuses the proposals that must wait, and returns the others.
func (w *witness) admit(batch []*proposal) []*proposal {
	return slices.DeleteFunc(batch, func(p *proposal) bool {
		isBlocked := w.blocks(p)
		if isBlocked {
			p.finish(fsm.Result{}, errHeld)
		}
		return isBlocked
	})
}

// vouches reports whether a node knows of the backup and has stopped waiting for it, by any of the rules.
// A node of 0.14.0 sets only BackupComplete.
func (s *Status) vouches() bool { return !s.HoldsWrites && (s.HasBackup || s.BackupComplete > 0) }

// LogStored tells all nodes where a continuous backup ends, and up to which time it is complete. forked
// says that its directory has two histories.
func (n *Node) LogStored(ctx context.Context, end LogPosition, until time.Time, forked bool) {
	c := n.started()
	if c == nil {
		return
	}
	call := backupCall{End: end, Complete: until.UnixMilli(), Forked: forked}
	for _, s := range except(c.servers(), c.self) {
		go func() {
			ctx, cancel := context.WithTimeout(n.life, surveyTimeout)
			defer cancel()
			_, _ = peer.Call[struct{}](ctx, n.port, nodeAt(s.ID, s.Address), methodBackup, call) // the backup soon asks again
		}()
	}
	n.hearBackup(ctx, call)
}

// hearBackup remembers the backup, and ends a hold by rule 1.
func (n *Node) hearBackup(ctx context.Context, call backupCall) {
	if call.End.ClusterID != n.clusterID(n.state.view()) {
		return
	}
	n.witness.heard.Store(new(n.cfg.Clock()))
	n.witness.complete.Store(call.Complete)
	if call.Forked {
		n.witness.forked.Store(call.Complete)
	}
	n.rememberBackup(true)
	h := n.witness.hold.Load()
	if (h != nil || !n.witness.hasChecked.Load()) && n.CheckPosition(ctx, call.End, "") == nil {
		n.witness.hasChecked.Store(true)
		n.witness.end(h)
	}
}

// rememberBackup stores whether the cluster has a continuous backup.
func (n *Node) rememberBackup(exists bool) {
	b := n.bootstrap
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.identity.HasBackup == exists {
		return
	}
	next := b.identity
	next.HasBackup = exists
	if next.save(b.store) == nil { // a disk that fails stops the node
		b.identity = next
	}
}

// watchHolds ends holds by rules 2 and 3, and forgets a backup that is gone, until ctx is done.
func (n *Node) watchHolds(ctx context.Context, c *consensus) {
	for last := time.Now(); ctx.Err() == nil; pause(ctx, holdTick) {
		if n.cfg.Clock().Sub(*n.witness.heard.Load()) > backupMemory {
			n.rememberBackup(false)
		}
		h := n.witness.hold.Load()
		if h == nil || n.checkLag(ctx, c) != "" {
			last = time.Now()
			continue
		}
		vouches := n.leaderVouches(ctx, c)
		h.lasted += time.Since(last)
		last = time.Now()
		if vouches {
			n.witness.end(h)
		} else if h.lasted >= holdLimit {
			n.log.Warn("backup_missing", "reason", "the continuous backup has not connected, so a rollback would go unnoticed")
			n.witness.end(h)
		}
	}
}

// leaderVouches reports whether another node leads, and vouches for the cluster.
func (n *Node) leaderVouches(ctx context.Context, c *consensus) bool {
	address, id := c.raft.LeaderWithID()
	if id == "" || id == c.self {
		return false
	}
	status := n.roster.statusOf(ctx, raft.Server{ID: id, Address: address})
	return status != nil && status.Role == Leader && status.vouches()
}

// decideHold makes a new leader hold writes, unless a majority of the voters vouch for the cluster. It
// waits only for the replies that decide that, so a dead voter does not prolong a failover.
func (n *Node) decideHold(ctx context.Context, c *consensus) {
	own, voters := n.Status(), c.voters()
	if !own.HasBackup {
		return
	}
	votes := make(chan bool, len(voters)+1)
	votes <- own.vouches()
	for _, s := range except(voters, c.self) {
		go func() {
			reply := n.roster.askWithin(ctx, s, slowStatusTimeout)
			votes <- reply.ID == s.ID && reply.Status.vouches()
		}()
	}
	missing := len(voters)/2 + 1
	for left := len(voters); 0 < missing && missing <= left; left-- {
		if <-votes {
			missing--
		}
	}
	if missing == 0 {
		n.witness.hold.Store(nil)
	} else {
		n.witness.begin()
	}
}
