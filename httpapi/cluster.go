package httpapi

import (
	"cmp"
	"context"
	"slices"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/fsm"
)

func (c *call) clusterStatus(none) (*response, error) {
	ctx, cancel := context.WithTimeout(c.r.Context(), requestTimeout)
	defer cancel()
	return c.describeCluster(ctx)
}

// describeCluster responds with the status. It lists only the watchers of the registries that the caller may read.
func (c *call) describeCluster(ctx context.Context) (*response, error) {
	s := c.s
	watchers := slices.DeleteFunc(s.connections.list(), func(w client.Connection) bool { return c.may(fsm.VerbRead, w.RegistryID) != nil })
	members := slices.SortedFunc(slices.Values(s.node.Members(ctx)), func(a, b cluster.Member) int { return cmp.Compare(a.ID, b.ID) })
	status, view := s.node.Status(), s.node.View()
	resp := client.ClusterStatus{ClusterID: status.ClusterID, Leader: status.Leader, Term: status.Term, Nodes: []client.NodeStatus{},
		Node: s.nodeID, Level: view.Level(), Connections: watchers, HistoryKeep: view.Cluster().HistoryKeep}
	room := c.s.room(view)
	if room.Size > 0 {
		resp.State = &client.StateStatus{Bytes: room.Size, Limit: room.Limit, Full: room.Full()}
	}
	resp.BackupCompleteUntil = backupCompleteUntil(members)
	if warnings := c.clusterWarnings(members, view, room); len(warnings) > 0 {
		resp.Warnings = warnings
	}
	for _, m := range members {
		node := client.NodeStatus{ID: m.ID, Address: m.RaftAddress, Voter: m.Voter, Reachable: m.Status != nil, Problem: m.Problem}
		if st := m.Status; st != nil {
			role, ready := string(st.Role), st.Ready()
			node.HTTPAddress, node.Role, node.StateHash = &st.HTTPAddress, &role, &st.StateHash
			node.CommitIndex, node.AppliedIndex, node.Ready = &st.CommitIndex, &st.AppliedIndex, &ready
			node.Warning = st.Warning
			node.Version = st.Version
			node.MaxLevel = st.MaxLevel
			node.DiskFree = st.DiskFree
			node.LastBackup = st.LastBackup
			node.ClockAhead = st.ClockAhead.Milliseconds()
			node.StateBytes = st.StateBytes
			node.StateLimit = st.StateLimit
			if st.RaftAddress != m.RaftAddress {
				node.MovedTo = st.RaftAddress
			}
		}
		resp.Nodes = append(resp.Nodes, node)
	}
	return jsonResponse(resp)
}

// A membershipChange adds or removes a node, or transfers leadership.
type membershipChange func(context.Context, Node) error

func parseAddNode(in *input) membershipChange {
	r := body[client.NodeRequest](in)
	in.check("id", cluster.CheckNodeID(r.ID))
	in.check("address", cluster.CheckAddress(r.Address))
	return func(ctx context.Context, n Node) error {
		err := n.AddNode(ctx, r.ID, r.Address, r.Replace)
		if err == nil {
			in.c.audit(fsm.Audit{Action: "node.add", Subject: r.ID, Detail: r.Address})
		}
		return err
	}
}

func parseRemoveNode(in *input) membershipChange {
	id := in.path("id", "name", "The node id.")
	in.rejectBody()
	return func(ctx context.Context, n Node) error {
		if id == in.c.s.nodeID { // a removed node can no longer propose
			in.c.audit(fsm.Audit{Action: "node.remove.request", Subject: id})
			return n.RemoveNode(ctx, id)
		}
		err := n.RemoveNode(ctx, id)
		if err == nil {
			in.c.audit(fsm.Audit{Action: "node.remove", Subject: id})
		}
		return err
	}
}

func parseTransfer(in *input) membershipChange {
	r := body[client.TransferRequest](in)
	return func(ctx context.Context, n Node) error { return n.TransferLeadership(ctx, r.To) }
}

// changeCluster applies a change and responds with the resulting status.
func (c *call) changeCluster(change membershipChange) (*response, error) {
	ctx, cancel := context.WithTimeout(c.r.Context(), requestTimeout)
	defer cancel()
	c.proposed = true
	if err := change(cluster.WithOrigin(ctx, cluster.Origin{RequestID: c.id, Caller: c.caller}), c.s.node); err != nil {
		return nil, err
	}
	return c.describeCluster(ctx)
}
