package server

import (
	"context"
	"errors"
	"maps"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/solo"
)

// TestFreePortsStayTaken checks that no other program can take a raft port between its choice and the start of its node.
func TestFreePortsStayTaken(t *testing.T) {
	nodes, err := devFlags{portBase: 0}.nodes(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range nodes {
		if other, err := net.Listen("tcp", o.cluster.RaftAddress); err == nil {
			other.Close()
			t.Fatalf("the raft port of %s is free", o.cluster.NodeID)
		}
		listener, err := o.cluster.Network.Listen(o.cluster.RaftListen)
		if err != nil {
			t.Fatal(err)
		}
		listener.Close()
	}
}

// An unsteadyNode goes through a change of leader during each command. The command is applied, but its result is lost, and the
// next two attempts are turned away.
type unsteadyNode struct {
	*solo.Node
	attempts int
}

func (n *unsteadyNode) Propose(ctx context.Context, c fsm.Command) (fsm.Result, error) {
	n.attempts++
	switch n.attempts % 4 {
	case 1:
		n.Node.Propose(ctx, c)
		return fsm.Result{}, cluster.ErrUnknownOutcome
	case 2:
		return fsm.Result{}, cluster.ErrNoLeader
	case 3:
		return fsm.Result{}, cluster.ErrNotReady
	}
	return n.Node.Propose(ctx, c)
}

func TestExamplesSurviveChangesOfLeader(t *testing.T) {
	revisions := func(view fsm.View) map[string]uint64 {
		byRegistry := make(map[string]uint64)
		for registry := range view.Registries() {
			byRegistry[registry.ID()] = registry.Revision()
		}
		return byRegistry
	}
	synctest.Test(t, func(t *testing.T) {
		config := solo.Config{NodeID: "n1", Now: time.Now, ClusterID: "example", Registry: "default", Key: []byte("key")}
		steady, unsteady := solo.New(config), &unsteadyNode{Node: solo.New(config)}
		for _, node := range []proposer{steady, unsteady} {
			if err := addExamples(t.Context(), node); err != nil {
				t.Fatal(err)
			}
		}
		got, want := revisions(unsteady.View()), revisions(steady.View())
		if len(want) == 0 || !maps.Equal(got, want) {
			t.Errorf("the registries have the revisions %v, want %v", got, want)
		}
	})
}

// A leaderlessNode turns every command away.
type leaderlessNode struct{}

func (leaderlessNode) Propose(context.Context, fsm.Command) (fsm.Result, error) {
	return fsm.Result{}, cluster.ErrNoLeader
}

// A stalledNode never answers.
type stalledNode struct{}

func (stalledNode) Propose(ctx context.Context, _ fsm.Command) (fsm.Result, error) {
	<-ctx.Done()
	return fsm.Result{}, cluster.ErrUnknownOutcome
}

func TestExamplesDoNotWaitForever(t *testing.T) {
	for _, test := range []struct {
		name        string
		node        proposer
		interrupted time.Duration
		wantWait    time.Duration
		wantErr     error
	}{
		{"no leader", leaderlessNode{}, time.Hour, time.Minute, cluster.ErrNoLeader},
		{"stalled", stalledNode{}, time.Hour, time.Minute, cluster.ErrUnknownOutcome},
		{"interrupted", leaderlessNode{}, time.Second, time.Second, cluster.ErrNoLeader},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), test.interrupted)
				defer cancel()
				began := time.Now()
				err := addExamples(ctx, test.node)
				if waited := time.Since(began); !errors.Is(err, test.wantErr) || waited != test.wantWait {
					t.Errorf("got %v after %v, want %v after %v", err, waited, test.wantErr, test.wantWait)
				}
			})
		})
	}
}
