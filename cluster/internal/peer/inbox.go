package peer

import (
	"io"

	"github.com/hashicorp/raft"
)

// A follower can receive a snapshot whose entries it already has. The snapshot may have been delayed until the leader sent
// it again, or the leader may have missed the response to an append.
//
// Raft would install such a snapshot. Suppose that the snapshot ends at index 20, and that entry 25 of the follower's log
// adds a member. Raft takes the members from the snapshot, but keeps the log. It reads a configuration only when it appends
// the entry, so it forgets the new member, and its next snapshot makes that permanent.
//
// So the transport acknowledges such a snapshot without showing it to raft, as rule 6 of InstallSnapshot in figure 13 of
// the Raft paper suggests. An error would not do, because the leader would send the snapshot again.

// Consumer returns the channel on which raft receives the requests of its peers.
func (t *Transport) Consumer() <-chan raft.RPC { return t.inbox }

// receive passes requests on to raft, one at a time, until raft's connections are closed.
func (t *Transport) receive() {
	for {
		select {
		case rpc := <-t.NetworkTransport.Consumer():
			switch request := rpc.Command.(type) {
			case *raft.InstallSnapshotRequest:
				t.receiveSnapshot(rpc, request)
			case *raft.AppendEntriesRequest:
				t.skipCompacted(request)
				t.deliver(rpc)
			default:
				t.deliver(rpc)
			}
		case <-t.port.raftOpen.Done():
			return
		}
	}
}

// deliver waits until raft takes a request or shuts down.
func (t *Transport) deliver(rpc raft.RPC) {
	select {
	case t.inbox <- rpc:
	case <-t.port.raftOpen.Done():
	}
}

// receiveSnapshot delivers a snapshot, or responds to it if the node does not need it.
func (t *Transport) receiveSnapshot(rpc raft.RPC, snapshot *raft.InstallSnapshotRequest) {
	// A heartbeat in the sender's name lets raft check the term. Its response also proves that raft has finished the previous
	// request, which may have been a newer snapshot. No other request reaches raft until this function returns.
	responses := make(chan raft.RPCResponse, 1)
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: snapshot.RPCHeader, Term: snapshot.Term}
	t.deliver(raft.RPC{Command: heartbeat, RespChan: responses})
	var response raft.RPCResponse
	select {
	case response = <-responses:
	case <-t.port.raftOpen.Done():
		return
	}
	verdict, ok := response.Response.(*raft.AppendEntriesResponse)
	if !ok || !t.hasEntriesOf(snapshot) { // if raft rejected the heartbeat's header, it rejects the snapshot's too
		t.deliver(rpc)
		return
	}
	go func() {
		_, err := io.Copy(io.Discard, rpc.Reader) // the leader sends all the data before it reads the response
		rpc.Respond(&raft.InstallSnapshotResponse{Term: verdict.Term, Success: verdict.Success}, err)
	}()
}

// hasEntriesOf reports whether the node has applied or stored all entries of a snapshot. Two logs that agree on the term
// of an entry are equal up to that entry.
func (t *Transport) hasEntriesOf(snapshot *raft.InstallSnapshotRequest) bool {
	if snapshot.LastLogIndex <= t.raft.Load().AppliedIndex() {
		return true
	}
	var last raft.Log
	err := t.log.GetLog(snapshot.LastLogIndex, &last)
	return err == nil && last.Term == snapshot.LastLogTerm
}

// skipCompacted removes from an append the entries that the node has only in its snapshot.
//
// Suppose that a follower has installed a snapshot up to entry 26 and stored entry 27, but its response was lost. The leader
// sends entry 27 again. Raft rejects it, because it cannot look up the term of entry 26. The leader then falls back to the
// snapshot and to the same append, forever. But the terms need no comparison: applied entries are committed, so every leader
// whose term raft accepts has the same ones.
//
// An entry that is still in the log is left to raft, because it may be an uncommitted leftover that must be overwritten.
func (t *Transport) skipCompacted(request *raft.AppendEntriesRequest) {
	applied := t.raft.Load().AppliedIndex()
	isCompacted := func(index uint64) bool { return 0 < index && index <= applied && !t.log.Holds(index) }
	for isCompacted(request.PrevLogEntry) {
		if request.PrevLogEntry == applied || len(request.Entries) == 0 {
			request.PrevLogEntry, request.PrevLogTerm = 0, 0 // raft then compares nothing
			return
		}
		skipped := request.Entries[0]
		request.PrevLogEntry, request.PrevLogTerm = skipped.Index, skipped.Term
		request.Entries = request.Entries[1:]
	}
}
