package chaos

import (
	"context"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/internal/test/clustertest"
)

const (
	// smallMessage has room for a heartbeat, but not for a long reason or a TLS handshake.
	smallMessage = 1000

	reportedWithin = 20 * time.Second // after writes have stopped
	clearedWithin  = 10 * time.Second // after they flow again
	replacedWithin = 30 * time.Second // after a connection has silently died
)

// stuckFaults are the faults that stop writes while heartbeats get through. They last for hundreds
// of election timeouts, so they strike only if [Options.Faults] names them.
func stuckFaults() []fault {
	return []fault{
		{"large messages of the leader lost", delicate, (*injector).blockLeader},
		{"large messages of a follower lost", delicate, (*injector).blockFollower},
		{"dead connections left to the nodes", delicate, (*injector).awaitReplacement},
	}
}

// watchForFalseAlarms fails the run if any other fault makes a node report that it is stuck.
func (r *run) watchForFalseAlarms(ctx context.Context) {
	for ; ctx.Err() == nil; pause(ctx, 500*time.Millisecond) {
		for _, n := range r.Nodes {
			if n.ReportsStuck() && !r.losesLarge.Load() {
				r.fail("%s reports that its writes are stuck, but no link loses messages", n.ID)
			}
		}
	}
}

// blockLeader loses the leader's large messages to some of its followers. The leader must report
// that exactly if the history has stopped growing.
func (in *injector) blockLeader() bool {
	leader := in.leader()
	if leader == nil {
		return false
	}
	term := leader.Status().Term
	defer in.repairLinks()
	for _, n := range in.Nodes {
		if in.rng.IntN(4) > 0 {
			in.dropLarge(leader, n)
		}
	}
	in.fill.Store(true)
	<-time.After(2 * time.Second)
	in.fill.Store(false)

	before := in.committed()
	<-time.After(reportedWithin - 2*time.Second)
	if now := leader.Status(); now.Role != cluster.Leader || now.Term != term {
		return false // another fault has deposed it
	}
	isStuck := in.committed() == before
	if leader.ReportsStuck() != isStuck {
		in.fail("the history went from revision %d to %d, and the problem of leader %s is %q",
			before, in.committed(), leader.ID, leader.Status().Problem)
	}
	return isStuck
}

// blockFollower loses a follower's large messages to the leader. A large write then breaks the
// forwarding connection, and the handshake for the next one fails. The fault needs [Options.TLS].
func (in *injector) blockFollower() bool {
	leader := in.leader()
	follower := in.other(leader)
	if leader == nil || follower == nil {
		return false
	}
	term := leader.Status().Term
	defer in.repairLinks()
	in.dropLarge(follower, leader)
	in.fill.Store(true)
	<-time.After(2 * time.Second)
	in.fill.Store(false)

	<-time.After(reportedWithin - 2*time.Second)
	if status := follower.Status(); status.Term == term && status.Ready() {
		in.fail("%s cannot forward writes, but is ready", follower.ID)
	}
	return follower.ReportsStuck()
}

// awaitReplacement lets some connections die silently, and keeps away the crashes that would replace
// them. Every node must serve again in time, and none may report that it is stuck.
func (in *injector) awaitReplacement() bool {
	died := false
	for range 1 + in.rng.IntN(len(in.Nodes)) {
		died = in.forget() || died
	}
	<-time.After(replacedWithin - time.Second)

	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, n := range in.running() {
		if _, err := n.Read(ctx, cluster.ReadOptions{}); err != nil {
			in.fail("%s cannot read %v after connections have died: %v", n.ID, replacedWithin, err)
		}
	}
	return died
}

func (in *injector) dropLarge(from, to *clustertest.Node) {
	in.losesLarge.Store(true)
	in.Net.DropLarge(from.ID, to.ID, smallMessage)
}

// repairLinks undoes dropLarge. Soon after writes flow again, any remaining alarm is a false one.
func (in *injector) repairLinks() {
	in.Net.HealAll()
	before := in.committed()
	in.until(recoveryTakes, func() bool { return in.committed() > before })
	<-time.After(clearedWithin)
	in.losesLarge.Store(false)
}
