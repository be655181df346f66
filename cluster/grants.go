package cluster

import (
	"errors"

	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/readiness"
)

// A restarted node has the state of its last snapshot, and applies its log only once a leader says
// how much of that is committed. Without a quorum, it would thus take a protected cluster for an
// open one, and not know the tokens of the administrators who come to repair it. But the log has
// every change of access that this node has acknowledged, so the node reads ahead. An entry that is
// never committed does no harm, because an administrator has asked for it.

// LoggedGrants returns a view with the newest grants that this node has stored, even if it has not
// applied them yet. The view may have nothing else. The first call reads the log.
func (n *Node) LoggedGrants() (fsm.View, error) {
	if n.started() == nil {
		if id := n.bootstrap.currentIdentity(); id.initialised() {
			return fsm.View{}, notReady("%s", readiness.Starting)
		}
		return n.state.view(), nil // the node has stored nothing
	}
	logged, err := n.grantsInLog()
	if view := n.state.view(); err == nil && view.AccessChanges() >= logged.AccessChanges() {
		return view, nil
	}
	return logged, err
}

// readGrantsInLog returns the grants that result from the entries which are not applied yet.
func (n *Node) readGrantsInLog() (fsm.View, error) {
	view := n.state.view()
	grants := view.GrantsAfter(fsm.Entry{})
	first, err := n.disk.FirstIndex()
	for index := max(first, view.Index()+1); err == nil; index++ {
		var l raft.Log
		err = n.disk.GetLog(index, &l)
		if err == nil && l.Type == raft.LogCommand {
			var entry fsm.Entry
			entry, err = fsm.DecodeEntry(l.Data)
			grants = grants.GrantsAfter(entry)
		}
	}
	if errors.Is(err, raft.ErrLogNotFound) { // the log has ended
		return grants, nil
	}
	return fsm.View{}, notReady("reading the grants in the log: %v", err)
}
