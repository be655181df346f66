package nodes

import (
	"maps"
	"slices"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/node/readiness"
	"github.com/tesd/tesd/internal/text/phrase"
)

// A node that is not a member yet knows only itself, so it always advises "tesd node add". This file corrects that advice with what
// the other nodes know.

func waitsToBeAdded(n client.NodeStatus) bool {
	return strings.Contains(n.Problem, readiness.AddAdvice)
}
func awaitsPeers(n client.NodeStatus) bool { return strings.Contains(n.Problem, readiness.AwaitsPeers) }
func isStarting(n client.NodeStatus) bool  { return n.Problem == readiness.Starting }

// problemOf returns the problem of a node, with the advice that suits the whole cluster.
func (d *diagnosis) problemOf(n client.NodeStatus) string {
	cause, command, mustJoin := strings.Cut(n.Problem, readiness.AddAdvice)
	leader := slices.IndexFunc(d.Nodes, leads)
	isAdded := leader >= 0 && n.Reachable && !slices.Contains(d.outsiders, n.ID)
	switch {
	case isStarting(n):
		return n.Problem + "; wait until it has loaded its data"
	case !mustJoin:
		return n.Problem
	case isAdded:
		return "it has just been added; wait until it has caught up"
	case slices.ContainsFunc(d.Nodes, awaitsPeers):
		return "it has not joined yet; wait, because the restored node adds its peers by itself"
	case leader < 0:
		return cause + "it can be added only once the cluster has a leader"
	case d.Nodes[leader].MovedTo != "":
		moved := d.Nodes[leader]
		return cause + readiness.AddAdvice + phrase.Tesd("node add", []string{moved.ID + "=" + moved.MovedTo}) + " && " + command
	}
	return n.Problem
}

// asEachSeesItself returns the nodes, sorted by id, with what each report says about its own node.
// Before a cluster exists, a node does not poll its peers, and so lists them all as unreachable.
func asEachSeesItself(nodes []client.NodeStatus, reports []*client.ClusterStatus) []client.NodeStatus {
	byID := make(map[string]client.NodeStatus)
	for _, n := range nodes {
		byID[n.ID] = n
	}
	for _, report := range reports {
		for _, n := range report.Nodes {
			if n.ID == report.Node {
				byID[n.ID] = n
			}
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b client.NodeStatus) int { return strings.Compare(a.ID, b.ID) })
}
