package cluster_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/clustertest"
)

const testLease = 5 * time.Second

// A leased is a cluster with one release, whose run does not renew by itself.
type leased struct {
	*clustertest.Cluster
	t      *testing.T
	number uint64
	ahead  atomic.Int64 // of all wall clocks
}

func startLeased(t *testing.T) *leased {
	l := &leased{t: t}
	l.Cluster = clustertest.New(t, 3, func(cfg *cluster.Config) {
		seeded(cfg)
		cfg.Clock = func() time.Time { return time.Now().Add(time.Duration(l.ahead.Load())) }
	})
	<-time.After(5 * time.Second) // the grace period of the first leader
	claim := &fsm.ReleaseClaim{Source: fsm.Source{Branch: "main", Commit: "c"}, Lease: fsm.Lease{Run: "run", Millis: uint64(testLease.Milliseconds())}}
	l.number = l.send(fsm.Reserve{Bump: fsm.Bump{Scope: fsm.Patch, EntityID: "api:a"}, Claim: claim}).Revision
	return l
}

func (l *leased) send(op fsm.Op) fsm.Result {
	l.t.Helper()
	result, err := l.Follower().Propose(l.t.Context(), clustertest.Command(op))
	if err != nil || result.Refusal != nil {
		l.t.Fatal(err, result.Refusal)
	}
	return result
}

// wantAfter waits, and checks the state of the release and how many transactions have followed its reserve.
func (l *leased) wantAfter(d time.Duration, want fsm.ReservationState, transactions uint64) {
	l.t.Helper()
	<-time.After(d)
	r, _ := l.Agree().Registry(clustertest.Registry)
	if v, err := r.Reservation(l.number); err != nil || v.State != want || r.Revision() != l.number+transactions {
		l.t.Fatalf("the release is %v at revision %d (%v), want %v at %d", v.State, r.Revision(), err, want, l.number+transactions)
	}
}

// TestLeaseExpiresWithoutRenewals checks that a release stays open while its lease is renewed, and is then abandoned
// without freeing its version.
func TestLeaseExpiresWithoutRenewals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startLeased(t) // reserves api:a 1.0.1
		for range 3 {
			l.wantAfter(testLease-time.Second, fsm.Open, 0) // a renewal adds no transaction
			l.send(fsm.Renew{Reservation: l.number, Run: "run"})
		}
		l.wantAfter(testLease+time.Second, fsm.Abandoned, 1) // the expiry adds one
		if next := l.send(fsm.Bump{Scope: fsm.Patch, EntityID: "api:a"}).Entities[0].CurrentVersion; next != "1.0.2" {
			t.Errorf("the next version is %s, want the one after that of the release", next)
		}
	})
}

// TestNoLeaseExpiresWhileRestoreFreezes checks that an untouched copy makes no transaction, with which it would take over.
// The freeze of an operator does not stop a lease.
func TestNoLeaseExpiresWhileRestoreFreezes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startLeased(t)
		l.send(fsm.Freeze{Frozen: true, Reason: cluster.RestoredReason})
		l.wantAfter(3*testLease, fsm.Open, 0)
		l.send(fsm.Freeze{Frozen: true, Reason: "an incident"})
		l.wantAfter(testLease-time.Second, fsm.Open, 0) // the lease has started over
		l.wantAfter(2*time.Second, fsm.Abandoned, 1)
	})
}

// TestClockJumpExpiresNoLease checks that a lease runs on elapsed time, so that a clock which jumps a year ahead does
// not end it.
func TestClockJumpExpiresNoLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startLeased(t)
		l.ahead.Store(int64(365 * 24 * time.Hour))
		l.send(fsm.Bump{Scope: fsm.Patch, EntityID: "api:a"})
		l.wantAfter(time.Second, fsm.Open, 1) // one transaction since the reservation: the bump
		l.ahead.Store(0)
		l.wantAfter(testLease, fsm.Abandoned, 2) // the expiry is the second
	})
}

// TestOutageExpiresNoLease checks that a lease which is about to expire gets its full time again after the cluster has
// lost its quorum.
func TestOutageExpiresNoLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startLeased(t)
		l.wantAfter(testLease-400*time.Millisecond, fsm.Open, 0) // no transaction since the reservation
		followers := nodesExcept(l.Cluster, l.Leader())
		l.Crash(followers...)
		<-time.After(2 * testLease)
		for _, n := range followers {
			l.Start(n)
		}
		l.Ready()
		l.wantAfter(testLease-time.Second, fsm.Open, 0)
		l.wantAfter(testLease, fsm.Abandoned, 1) // the expiry is a transaction
	})
}
