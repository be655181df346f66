package server

import (
	"context"
	"maps"
	"net"
	"testing"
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

// A forgetfulNode applies each command, but loses every other result, as if the leader had changed.
type forgetfulNode struct {
	*solo.Node
	hasLostLast bool
}

func (n *forgetfulNode) Propose(ctx context.Context, c fsm.Command) (fsm.Result, error) {
	result, err := n.Node.Propose(ctx, c)
	n.hasLostLast = !n.hasLostLast
	if n.hasLostLast {
		return fsm.Result{}, cluster.ErrUnknownOutcome
	}
	return result, err
}

func TestExamplesSurviveChangesOfLeader(t *testing.T) {
	config := solo.Config{NodeID: "n1", Now: time.Now, ClusterID: "example", Registry: "default", Key: []byte("key")}
	steady, forgetful := solo.New(config), &forgetfulNode{Node: solo.New(config)}
	for _, node := range []proposer{steady, forgetful} {
		if err := addExamples(t.Context(), node); err != nil {
			t.Fatal(err)
		}
	}
	revisions := func(view fsm.View) map[string]uint64 {
		byRegistry := make(map[string]uint64)
		for registry := range view.Registries() {
			byRegistry[registry.ID()] = registry.Revision()
		}
		return byRegistry
	}
	got, want := revisions(forgetful.View()), revisions(steady.View())
	if len(want) == 0 || !maps.Equal(got, want) {
		t.Errorf("the registries have the revisions %v, want %v", got, want)
	}
}
