package chaos

import (
	"bytes"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/internal/test/clustertest"
)

// The faults in this file are sequences that random faults would hardly ever produce.

// electAfterRestart kills the leader when a former leader still has connections to a peer that has restarted since.
func (in *injector) electAfterRestart() bool {
	former := in.leader()
	if !in.transfer() {
		return false
	}
	leader := in.leader()
	for _, n := range in.running() {
		if n != former && n != leader {
			return in.restart(n) && in.crash(4, leader)
		}
	}
	return false
}

// loseLeadersWrite cuts the power of a leader that is writing an entry, and of the only follower that can have received it.
// The leader comes back first, so the cluster continues without that entry.
func (in *injector) loseLeadersWrite() bool {
	leader := in.leader()
	follower := in.other(leader)
	return in.alone(func() bool {
		if !leader.Running() || !follower.Running() {
			return false
		}
		var links [][2]string
		for _, n := range in.Nodes {
			if n != leader && n != follower {
				links = append(links, [2]string{leader.ID, n.ID})
			}
		}
		each(links, in.Net.Cut)
		resume, hangs := in.stallLog(leader)
		in.some(0.5)
		in.kill(leader, follower)
		resume()
		each(links, func(from, to string) {
			in.Net.Reset(from, to)
			in.Net.Heal(from, to)
		})
		in.start(leader)
		in.some(10)
		in.start(follower)
		return hangs
	}, leader, follower)
}

// delaySnapshot holds back a snapshot until the leader has sent it again and the members have changed.
func (in *injector) delaySnapshot() bool {
	n := in.follower()
	return in.alone(func() bool {
		release := in.gate.HoldFirst(n, func(request clustertest.Request) bool {
			if !request.IsSnapshot() {
				return false
			}
			// The reset makes the leader try again at once. During a timeout, the follower would fall so far behind that it
			// would take a snapshot of its own, and its store would then discard the late one.
			each(in.linksOf(n), func(from, to string) { in.Net.Reset(from, to) })
			return true
		})
		defer release()
		if !in.giveSnapshotTo(n) {
			return false
		}
		if !in.until(10*time.Second, in.healthy) || !in.changeMembers() {
			return false
		}
		in.checkMembers()
		release()
		<-time.After(in.unit)
		in.checkMembers() // now, because the next change of members would repair the follower's list
		return true
	}, n)
}

// checkMembers reports a finding unless all running nodes agree on the members.
func (in *injector) checkMembers() {
	if err := in.SameMembers(); err != nil {
		in.fail("%w", err)
	}
}

// crashInElection starts an election, and kills a node at one of the three writes with which it stores its term and its vote.
func (in *injector) crashInElection() bool {
	n, leader := in.any(), in.leader()
	successor := in.other(leader)
	if leader == nil || successor == nil {
		return false
	}
	return in.alone(func() bool {
		if !n.Running() {
			return false
		}
		fuse := &in.members[n.ID].stableFuse
		fuse.Store(1 + in.rng.Int64N(3))
		ctx, cancel := context.WithTimeout(context.Background(), 4*in.unit)
		defer cancel()
		_ = leader.Current().TransferLeadership(ctx, successor.ID) // the crash may make it fail
		blown := in.until(in.unit, func() bool { return fuse.Load() <= 0 })
		fuse.Store(0)
		in.kill(n)
		if hasTornVote(n.Store) {
			in.fail("%s has a vote in its current term for the candidate of an earlier term", n.ID)
		}
		in.start(n)
		return blown
	}, n)
}

// Keys of the stable store. All but the last are raft's.
const (
	termKey          = "CurrentTerm"
	votedTermKey     = "LastVoteTerm"
	candidateKey     = "LastVoteCand"
	candidateTermKey = "term in which the candidate was written"
)

// watchedStable is a stable store that notes when a node chose its candidate, and that can fail a write.
type watchedStable struct {
	raft.StableStore
	fuse *atomic.Int64 // counts down with each write; the write that takes it to zero fails
}

// Set writes a value. A node stores numbers with this method too.
func (s watchedStable) Set(key, value []byte) error {
	if s.fuse.Add(-1) == 0 {
		return errors.New("the power is lost")
	}
	err := s.StableStore.Set(key, value)
	if err != nil || string(key) != candidateKey {
		return err
	}
	term, err := s.Get([]byte(termKey))
	if err != nil {
		return err
	}
	return s.StableStore.Set([]byte(candidateTermKey), term)
}

// hasTornVote reports whether a store combines the term of one vote with the candidate of another in a way that raft would use.
func hasTornVote(store raft.StableStore) bool {
	read := func(key string) []byte {
		const checksumSize = 4
		value, _ := store.Get([]byte(key)) // a missing value is empty
		return value[min(checksumSize, len(value)):]
	}
	term := read(termKey)
	return bytes.Equal(read(votedTermKey), term) && !bytes.Equal(read(candidateTermKey), term)
}
