package cluster

import (
	"context"
	"errors"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
)

// TestPromiseToTheDecider checks that a node joins a new cluster only on the decision of the coordinator's incarnation
// that asked last. If n1 loses its disk and asks again, following its earlier decision could form two clusters.
func TestPromiseToTheDecider(t *testing.T) {
	first, again := instance{"n1", "n1:9000", "a"}, instance{"n1", "n1:9000", "b"}
	id := identity{NodeID: "n2", Incarnation: "c"}
	peers := []Peer{{"n1", "n1:9000"}, {"n2", "n2:9000"}}
	decided := func(by instance) probeReply {
		return probeReply{Self: by, Initialised: true, Founders: []instance{by, {"n2", "n2:9000", "c"}}}
	}
	for _, tc := range []struct {
		name  string
		asked []instance // who asked this node, one after the other
		reply probeReply
		joins bool
	}{
		{name: "decided by the one that asked", asked: []instance{first}, reply: decided(first), joins: true},
		{
			name:  "decided in the life before the one that asked last",
			asked: []instance{first, again},
			reply: decided(first),
			joins: false,
		},
		{name: "decided in the life that asked last", asked: []instance{first, again}, reply: decided(again), joins: true},
		{name: "nobody asked since this node was started", reply: decided(first), joins: true},
		{name: "a leader asked, who decides nothing", asked: []instance{first, {}}, reply: decided(first), joins: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newBootstrapper(peers, "n2:9000", raft.NewInmemStore(), id)
			f.probe = func(_ context.Context, to peer.Node, _ probeCall) (probeReply, error) {
				if to.Address != "n1:9000" {
					return probeReply{}, errors.New("nobody is there")
				}
				return tc.reply, nil
			}
			for _, coordinator := range tc.asked {
				f.reply(probeCall{Decider: coordinator})
			}
			next, waiting := f.round(t.Context())
			if joins := waiting == ""; joins != tc.joins || next.initialised() != tc.joins {
				t.Errorf("the node joins: %v (%s), want %v", joins, waiting, tc.joins)
			}
		})
	}
}
