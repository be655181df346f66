package cluster

import (
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestFuturesCanBeAbandoned checks that each kind of raft future has the field ShutdownCh, which endWait sets by reflection.
// If this test fails after an upgrade of the library, a node may hang when it stops.
func TestFuturesCanBeAbandoned(t *testing.T) {
	cfg := raft.DefaultConfig()
	cfg.LocalID = "n1"
	cfg.LogOutput = t.Output()
	store := raft.NewInmemStore()
	_, transport := raft.NewInmemTransport("n1")
	r, err := raft.NewRaft(cfg, &raft.MockFSM{}, store, store, raft.NewInmemSnapshotStore(), transport)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { r.Shutdown().Error() }()
	f := &futures{abandoned: make(chan struct{})}
	for name, future := range map[string]raft.Future{
		"an entry":                   r.Apply(nil, time.Second),
		"a barrier":                  r.Barrier(time.Second),
		"a change of the membership": r.AddVoter("n2", "n2", 0, time.Second),
		"a transfer of leadership":   r.LeadershipTransfer(),
	} {
		f.endWait(future)
		v := reflect.ValueOf(future)
		if v.Kind() != reflect.Pointer {
			t.Errorf("the future of %s is a %T", name, future)
		} else if end := v.Elem().FieldByName("ShutdownCh"); !end.IsValid() || end.Interface() != any(f.abandoned) {
			t.Errorf("the wait for %s cannot be ended: %T has no channel ShutdownCh", name, future)
		}
	}
}

// forgottenFuture is a future that raft never resolves.
type forgottenFuture struct {
	ShutdownCh chan struct{}
	testEnded  <-chan struct{}
}

func (f *forgottenFuture) Error() error {
	select {
	case <-f.ShutdownCh:
	case <-f.testEnded:
	}
	return raft.ErrRaftShutdown
}

// TestStopEndsEveryWait checks that a stopping node ends the wait for a future that raft has
// forgotten, and gives raft no further request.
func TestStopEndsEveryWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &futures{abandoned: make(chan struct{})}
		request := func() raft.Future { return &forgottenFuture{testEnded: t.Context().Done()} }
		outcome := make(chan error, 1)
		go func() { outcome <- f.await(t.Context(), request) }()
		synctest.Wait()

		f.close(time.Second)
		synctest.Wait()

		if len(outcome) == 0 {
			t.Fatal("the request still waits after the stop")
		}
		if err := <-outcome; !errors.Is(err, ErrUnknownOutcome) {
			t.Errorf("the request ended with %v, want an unknown outcome", err)
		}
		if err := f.await(t.Context(), request); !errors.Is(err, ErrShuttingDown) {
			t.Errorf("a request after the stop ended with %v, want %v", err, ErrShuttingDown)
		}
	})
}

type failedFuture struct{ err error }

func (f failedFuture) Error() error { return f.err }

// TestRequestsThatRaftTurnsAway checks that a request which raft did not accept is retried, and which error the caller gets
// when no time is left. The same must hold after the error was encoded and sent to another node.
func TestRequestsThatRaftTurnsAway(t *testing.T) {
	for cause, want := range map[error]error{
		raft.ErrNotLeader:      ErrNoLeader,
		raft.ErrEnqueueTimeout: ErrNotReady,
	} {
		n := &Node{health: &health{}}
		local := new(futures).await(t.Context(), func() raft.Future { return failedFuture{cause} })
		if !isTurnedAway(local) {
			t.Errorf("%v: %v counts as a failure of the request", cause, local)
		}
		for _, err := range []error{local, codeOf(local).err(local.Error())} {
			if !n.mayRetry(nil, err) {
				t.Errorf("%v: %v is not retried", cause, err)
			}
			if got := (retry{}).wait(t.Context(), err); !errors.Is(got, want) {
				t.Errorf("%v: got %v, want %v", cause, got, want)
			}
		}
	}
}
