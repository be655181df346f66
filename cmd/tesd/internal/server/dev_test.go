package server

import (
	"context"
	"errors"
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

func newExampleNode() *solo.Node {
	return solo.New(solo.Config{NodeID: "n1", Now: time.Now, ClusterID: "example", Registry: "default", Key: []byte("key")})
}

// addExamplesAndWantComplete adds the examples, and checks that each registry has had all its commands. changed has the
// revisions of the registries that a user has changed, and 0 for a deleted one.
func addExamplesAndWantComplete(t *testing.T, node exampleNode, changed map[string]uint64) {
	t.Helper()
	if err := addExamples(t.Context(), node); err != nil {
		t.Fatal(err)
	}
	for repository, commands := range newExampleScript() {
		want, isChanged := changed[repository]
		if !isChanged {
			want = uint64(len(commands))
		}
		var got uint64
		if r, exists := node.View().Registry("example-" + repository); exists {
			got = r.Revision()
		}
		if got != want {
			t.Errorf("example-%s is at revision %d, want %d", repository, got, want)
		}
	}
}

// TestExamplesSurviveChangesOfLeader checks that each command of the examples is applied exactly once, although the
// node fails as it does when the leader changes.
//
// The node applies each command but loses the result, and turns the next two attempts away. In the end, the revision of each example
// registry must equal the number of its commands.
func TestExamplesSurviveChangesOfLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { addExamplesAndWantComplete(t, &unsteadyNode{Node: newExampleNode()}, nil) })
}

// A stoppingNode is stopped after some commands.
type stoppingNode struct {
	*solo.Node
	writesLeft int
}

func (n *stoppingNode) Propose(ctx context.Context, c fsm.Command) (fsm.Result, error) {
	if n.writesLeft == 0 {
		return fsm.Result{}, cluster.ErrShuttingDown
	}
	n.writesLeft--
	return n.Node.Propose(ctx, c)
}

// TestExamplesAreCompletedAfterEveryStep checks that a second start completes the example registries, after whichever
// write the first one stopped.
func TestExamplesAreCompletedAfterEveryStep(t *testing.T) {
	for steps, done := 0, false; !done; steps++ {
		node := newExampleNode()
		done = addExamples(t.Context(), &stoppingNode{Node: node, writesLeft: steps}) == nil
		addExamplesAndWantComplete(t, node, nil)
	}
}

// TestExamplesLeaveChangesOfUsers checks that an unfinished example is not continued once a user has changed it.
//
// The first start stops when example-apps is at revision 2. The user's bump adds a revision, and a freeze does not.
func TestExamplesLeaveChangesOfUsers(t *testing.T) {
	for name, test := range map[string]struct {
		op   fsm.Op
		want uint64 // the final revision of the registry, or 0 if it is gone
	}{
		"bumped":  {op: fsm.Bump{EntityID: "@seaway/kiosk", Scope: fsm.Patch}, want: 3},
		"frozen":  {op: fsm.Freeze{Frozen: true}, want: 2},
		"deleted": {op: fsm.DeleteRegistry{}, want: 0},
	} {
		t.Run(name, func(t *testing.T) {
			node := newExampleNode()
			addExamples(t.Context(), &stoppingNode{Node: node, writesLeft: 2})
			result, err := node.Propose(t.Context(), fsm.Command{Registry: "example-apps", Actor: "anonymous", Op: test.op})
			if err != nil || result.Refusal != nil {
				t.Fatal(err, result.Refusal)
			}
			addExamplesAndWantComplete(t, node, map[string]uint64{"apps": test.want})
		})
	}
}

// A leaderlessNode turns every command away.
type leaderlessNode struct{ *solo.Node }

func (leaderlessNode) Propose(context.Context, fsm.Command) (fsm.Result, error) {
	return fsm.Result{}, cluster.ErrNoLeader
}

// A stalledNode never answers.
type stalledNode struct{ *solo.Node }

func (stalledNode) Propose(ctx context.Context, _ fsm.Command) (fsm.Result, error) {
	<-ctx.Done()
	return fsm.Result{}, cluster.ErrUnknownOutcome
}

// TestExamplesDoNotWaitForever checks that adding the examples gives up after a minute, or as soon as it is
// interrupted.
func TestExamplesDoNotWaitForever(t *testing.T) {
	for _, test := range []struct {
		name        string
		node        exampleNode
		interrupted time.Duration
		wantWait    time.Duration
		wantErr     error
	}{
		{
			name: "no leader", node: leaderlessNode{newExampleNode()}, interrupted: time.Hour, wantWait: time.Minute,
			wantErr: cluster.ErrNoLeader,
		},
		{
			name: "stalled", node: stalledNode{newExampleNode()}, interrupted: time.Hour, wantWait: time.Minute,
			wantErr: cluster.ErrUnknownOutcome,
		},
		{
			name: "interrupted", node: leaderlessNode{newExampleNode()}, interrupted: time.Second,
			wantWait: time.Second, wantErr: cluster.ErrNoLeader,
		},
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
