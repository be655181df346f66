package peer

import (
	"bytes"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/internal/test/memnet"
)

// oneWay is how long a message takes between a [replication]'s leader and its follower.
const oneWay = 10 * time.Millisecond

// A replication is a leader's transport and a stub of its follower. The test makes the calls that
// raft would make, so it decides their order. The transport takes its role and term from a raft
// instance that is the sole voter of its own cluster.
type replication struct {
	*Transport
	t       *testing.T
	network *memnet.Network
	disk    *disk.Disk
	leader  *raft.Raft
	toSelf  *raft.InmemTransport // carries requests to leader
	term    uint64               // in which the test makes its calls

	follower *raft.NetworkTransport
	received atomic.Int32 // requests that have reached the follower
	refuses  atomic.Bool  // the follower rejects appends
	silent   atomic.Bool  // the follower does not respond to the requests that arrive
}

// withReplication runs a test in virtual time. The follower has accepted the entries up to 4, and
// knows that they are committed. That request is not counted as received.
func withReplication(t *testing.T, test func(t *testing.T, r *replication)) {
	synctest.Test(t, func(t *testing.T) {
		r := &replication{t: t, network: memnet.New()}
		defer r.network.Close()
		r.network.Delay("sender", "follower", func() time.Duration { return oneWay })
		r.network.Delay("follower", "sender", func() time.Duration { return oneWay })
		r.startFollower()
		r.startLeader()
		r.mustSend(r.request(0, 4))
		r.received.Store(0)
		test(t, r)
	})
}

func (r *replication) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *replication) startLeader() {
	config := raft.DefaultConfig()
	config.LocalID = "sender"
	config.Logger = hclog.NewNullLogger()
	store := raft.NewInmemStore()
	_, r.toSelf = raft.NewInmemTransport("sender:1")
	r.toSelf.Connect("sender:1", r.toSelf)
	var err error
	r.leader, err = raft.NewRaft(config, &raft.MockFSM{}, store, store, raft.NewInmemSnapshotStore(), r.toSelf)
	r.must(err)
	r.t.Cleanup(r.stopLeading)
	members := raft.Configuration{Servers: []raft.Server{{ID: "sender", Address: "sender:1"}}}
	r.must(r.leader.BootstrapCluster(members).Error())
	<-r.leader.LeaderCh()
	r.term = r.leader.CurrentTerm()

	r.disk, err = disk.New(&disk.Storage{Log: raft.NewInmemStore()})
	r.must(err)
	timing := Timing{Retry: time.Minute, Lease: 400 * time.Millisecond}
	r.Transport = NewTransport(listenForRaft(r.t, r.network, "sender"), r.disk, timing, config.Logger)
	r.t.Cleanup(func() { r.Close() })
	r.Observe(r.disk)
	r.SetRaft(r.leader)
}

// stopLeading changes the leader's role, but not its term.
func (r *replication) stopLeading() { r.must(r.leader.Shutdown().Error()) }

// reelect changes the leader's term, but not its role. It leaves r.term as it is.
func (r *replication) reelect() {
	request := &raft.TimeoutNowRequest{RPCHeader: header}
	r.must(r.toSelf.TimeoutNow("sender", "sender:1", request, &raft.TimeoutNowResponse{}))
	synctest.Wait()
	if r.leader.State() != raft.Leader || r.leader.CurrentTerm() == r.term {
		r.t.Fatal("the schedule was not reached: the node does not lead a new term")
	}
}

func (r *replication) startFollower() {
	port := listenForRaft(r.t, r.network, "follower")
	follower := raft.NewNetworkTransportWithLogger(port, 0, time.Minute, hclog.NewNullLogger())
	r.t.Cleanup(func() { follower.Close() })
	r.follower = follower
	go func() {
		for {
			select {
			case rpc := <-follower.Consumer():
				go r.respond(rpc)
			case <-r.t.Context().Done():
				return
			}
		}
	}()
}

func (r *replication) respond(rpc raft.RPC) {
	r.received.Add(1)
	if r.silent.Load() {
		return
	}
	switch request := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		rpc.Respond(&raft.AppendEntriesResponse{Term: request.Term, Success: !r.refuses.Load()}, nil)
	case *raft.InstallSnapshotRequest:
		_, err := io.Copy(io.Discard, rpc.Reader)
		rpc.Respond(&raft.InstallSnapshotResponse{Term: request.Term, Success: true}, err)
	default:
		rpc.Respond(struct{}{}, nil)
	}
}

// request returns an append of the entries after previous up to end, with the commit index 4.
func (r *replication) request(previous, end uint64) *raft.AppendEntriesRequest {
	request := &raft.AppendEntriesRequest{Term: r.term, PrevLogEntry: previous, LeaderCommitIndex: 4}
	for index := previous + 1; index <= end; index++ {
		request.Entries = append(request.Entries, &raft.Log{Index: index, Term: r.term})
	}
	return request
}

// growLog stores the entries up to end in the leader's log, where the transport sees them.
func (r *replication) growLog(end uint64) { r.must(r.raftLog.StoreLogs(r.request(0, end).Entries)) }

// send reports whether raft would be told that the follower has accepted an append.
func (r *replication) send(request *raft.AppendEntriesRequest) bool {
	var response raft.AppendEntriesResponse
	err := r.AppendEntries("follower", "follower:1", request, &response)
	return err == nil && response.Success
}

func (r *replication) mustSend(request *raft.AppendEntriesRequest) {
	r.t.Helper()
	if !r.send(request) {
		r.t.Fatalf("the append of %d entries after entry %d failed", len(request.Entries), request.PrevLogEntry)
	}
}

func (r *replication) sendHeartbeat() bool { return r.send(&raft.AppendEntriesRequest{Term: r.term}) }

func (r *replication) sendSnapshot() bool {
	request := &raft.InstallSnapshotRequest{Term: r.term, LastLogIndex: 9, Size: 1}
	var response raft.InstallSnapshotResponse
	err := r.InstallSnapshot("follower", "follower:1", request, &response, bytes.NewReader([]byte{0}))
	return err == nil && response.Success
}

// begin makes a call in the background, and returns as soon as the call has to wait.
func (r *replication) begin(send func() bool) (succeeded <-chan bool) {
	r.t.Helper()
	result := make(chan bool, 1)
	go func() { result <- send() }()
	synctest.Wait()
	if len(result) > 0 {
		r.t.Fatal("the schedule was not reached: the call did not wait for the follower")
	}
	return result
}

func (r *replication) wantReceived(want int32) {
	r.t.Helper()
	if got := r.received.Load(); got != want {
		r.t.Errorf("the follower received %d requests, want %d", got, want)
	}
}
