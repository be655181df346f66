package peer

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/disk"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/test/memnet"
	"github.com/tesd/tesd/internal/test/testenv"
)

var inboxSeeds = flag.Uint64("inbox.seeds", testenv.Scale[uint64](10, 200, 2000), "number of schedules in TestRequestsInAnyOrder")

// TestRequestsInAnyOrder sends a follower whatever a leader and a deposed leader could have sent, in any order: appends,
// heartbeats and snapshots, also while it installs a snapshot or shuts down. The follower runs the real library on a real
// data directory, which starts empty. It must never lose a change of members or keep a leftover, and it must catch up in the
// end. A leftover is an entry of the deposed leader that was never committed.
func TestRequestsInAnyOrder(t *testing.T) {
	for seed := range *inboxSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSchedule(t, seed)
				s.fillLogs(1+s.random.IntN(8), s.random.IntN(20), func() bool { return s.random.IntN(3) == 0 })
				if s.random.IntN(3) > 0 {
					s.catchUp(s.deposed, uncompacted)
				}
				for range 1 + s.random.IntN(12) {
					s.sendRandomRequests()
					s.wantConsistent()
				}
				s.wantCatchUp(s.random.Uint64N(lastIndex))
			})
		})
	}
}

// TestRequestsAroundASnapshot checks that a follower stays consistent with its leader when appends and a snapshot arrive in
// an awkward order, which random schedules find only rarely. Every entry of the leader changes the members. The deposed
// leader shares the entries up to 5. Its entries 6 to 15 were never committed, and are called leftovers.
//
// After each case, the follower must still have every entry that it acknowledged, have none of the leader's entries after a
// leftover, and use the members that its entries name. The leader must then be able to bring it up to date.
func TestRequestsAroundASnapshot(t *testing.T) {
	// sendAppend takes the sender, the index before the entries, that of the last one, and the commit index.
	for name, run := range map[string]func(s *schedule){
		"the first entries arrive late at an empty log": func(s *schedule) {
			s.sendSnapshot(s.leader, 20)
			s.sendAppend(s.leader, 0, 3, 3)
		},
		"an append arrives during the install": func(s *schedule) {
			s.sendAppend(s.leader, 0, 3, 3)
			var install sync.WaitGroup
			install.Go(func() { s.sendSnapshot(s.leader, 20) })
			<-time.After(installTime / 2)
			s.sendAppend(s.leader, 3, 6, 6)
			install.Wait()
		},
		"the snapshot arrives during an append": func(s *schedule) {
			s.writeTime = time.Second
			var write sync.WaitGroup
			defer write.Wait()
			write.Go(func() { s.sendAppend(s.leader, 0, 25, 0) })
			<-time.After(s.writeTime / 2)
			if last, _ := s.follower.disk.LastIndex(); last != 0 || !s.follower.disk.Busy() {
				s.t.Fatal("the schedule was not reached: the follower is not writing the entries")
			}
			s.sendSnapshot(s.leader, 20)
		},
		"the snapshot ends within unapplied entries": func(s *schedule) {
			s.sendAppend(s.leader, 0, 25, 0)
			s.sendSnapshot(s.leader, 20)
		},
		"an older snapshot arrives late": func(s *schedule) {
			s.sendSnapshot(s.leader, 20)
			s.sendSnapshot(s.leader, 12)
		},
		"the deposed leader sends a snapshot": func(s *schedule) {
			s.sendAppend(s.leader, 0, 8, 8)
			if s.sendSnapshot(s.deposed, 5) {
				s.t.Error("the follower acknowledged a snapshot of an earlier term")
			}
		},
		"compacted entries arrive again": func(s *schedule) {
			s.fillLogs(5, 10, func() bool { return false }) // raft takes no snapshot without commands
			s.sendAppend(s.leader, 0, 20, 20)
			s.compact()
			if !s.sendAppend(s.leader, 3, 22, 22).Success {
				s.t.Error("the follower rejected an append that begins with entries that it has compacted")
			}
		},
		"the follower stops during the install": func(s *schedule) {
			var install sync.WaitGroup
			defer install.Wait()
			install.Go(func() { s.sendSnapshot(s.leader, 20) })
			<-time.After(installTime / 2)
			s.restart()
		},
		"a late append would overwrite leftovers": func(s *schedule) {
			s.catchUp(s.deposed, uncompacted)
			s.sendSnapshot(s.leader, 12)
			s.sendAppend(s.leader, 5, 8, 8)
		},
		"the leftovers end with the snapshot": func(s *schedule) {
			s.catchUp(s.deposed, uncompacted)
			s.sendSnapshot(s.leader, 15)
			s.sendAppend(s.leader, 15, 16, 16)
		},
		"the leftovers outlast a restart": func(s *schedule) {
			s.catchUp(s.deposed, uncompacted)
			s.sendSnapshot(s.leader, 12)
			s.restart()
			s.sendAppend(s.leader, 12, 13, 13)
		},
		"the install fails": func(s *schedule) {
			s.sendAppend(s.leader, 0, 3, 3)
			s.restoreError = errors.New("the snapshot is unreadable")
			s.sendSnapshot(s.leader, 20)
			s.restoreError = nil
			s.sendAppend(s.leader, 3, 6, 6)
		},
		"the deposed leader continues its leftovers": func(s *schedule) {
			s.sendSnapshot(s.leader, 12)
			s.sendAppend(s.deposed, 12, 15, 5)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSchedule(t, 0)
				s.fillLogs(5, 10, func() bool { return true })
				run(s)
				s.wantConsistent()
				s.wantCatchUp(12) // with a leader that has compacted its log up to entry 12
			})
		})
	}
}

// TestAppliedEntriesAreCompared lets the other nodes return from copies of their disks that end at entry 5. The follower has
// applied ten more. It must not acknowledge the new leader's entries while it has others in their place.
func TestAppliedEntriesAreCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSchedule(t, 0)
		before := &sender{term: 2, log: []*raft.Log{{}}, commit: 15}
		for i := range 15 {
			before.add(before.term, i == 0) // only the first entry sets the members
		}
		after := &sender{term: 4, log: slices.Clone(before.log[:6]), commit: 5}
		for range 3 {
			after.add(after.term, false)
		}
		s.catchUp(before, uncompacted)
		response := s.sendAppend(after, 5, 8, 5) // entries 6 to 8, with the commit index 5
		var stored raft.Log
		s.must(s.follower.disk.GetLog(8, &stored))
		if response.Success && stored.Term != after.term {
			t.Errorf("the follower acknowledges entry 8 of term %d, but has one of term %d", after.term, stored.Term)
		}
	})
}

// TestNothingPassesAfterClosing checks that raft gets no waiting request once its connections are
// closed. Closing them ends the wait for an install, which the filter then knows nothing about.
func TestNothingPassesAfterClosing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests = 50 // a select chooses at random between a request and the end
		network := memnet.New()
		defer network.Close()
		logger := hclog.NewNullLogger()
		wire := raft.NewNetworkTransportWithLogger(listenForRaft(t, network, "sender"), 0, time.Minute, logger)
		defer wire.Close()
		transport := NewTransport(listenForRaft(t, network, "follower"), nil, Timing{}, logger)
		defer transport.Close()
		transport.inbox = make(chan raft.RPC, requests)
		for range requests {
			go wire.TimeoutNow("follower", "follower:1", &raft.TimeoutNowRequest{}, &raft.TimeoutNowResponse{})
			synctest.Wait()
		}

		transport.port.CloseRaft()
		for range requests {
			transport.receive()
		}

		if got := len(transport.Consumer()); got > 0 {
			t.Fatalf("raft got %d requests, want none", got)
		}
		select {
		case <-transport.NetworkTransport.Consumer():
		default:
			t.Error("the schedule was not reached: no request was waiting")
		}
	})
}

const (
	lastIndex   = 30 // of the leader's log
	deposedTerm = 3
	uncompacted = 0 // tells catchUp that the sender still has its whole log
)

// A sender is a node that leads, or has led.
type sender struct {
	term   uint64
	log    []*raft.Log // by index; the first one is a placeholder
	commit uint64
}

// membersAt returns the last configuration up to an index, and the index of its entry.
func (s *sender) membersAt(index uint64) (raft.Configuration, uint64) {
	for _, entry := range slices.Backward(s.log[:index+1]) {
		if entry.Type == raft.LogConfiguration {
			return raft.DecodeConfiguration(entry.Data), entry.Index
		}
	}
	return raft.Configuration{}, 0
}

// add appends an entry. Each configuration has a member of its own. The follower never has a vote, so it starts no election.
func (s *sender) add(term uint64, changesMembers bool) {
	entry := &raft.Log{Index: uint64(len(s.log)), Term: term}
	if changesMembers {
		name := fmt.Sprintf("added-%d-in-%d", entry.Index, term)
		entry.Type = raft.LogConfiguration
		entry.Data = raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{
			{ID: "follower", Address: "follower:1", Suffrage: raft.Nonvoter},
			{ID: raft.ServerID(name), Address: raft.ServerAddress(name + ":1")},
		}})
	}
	s.log = append(s.log, entry)
}

// A schedule is one random sequence of requests to a follower.
type schedule struct {
	t               *testing.T
	random          *rand.Rand
	leader, deposed *sender
	network         *memnet.Network
	wire            *raft.NetworkTransport // of both senders
	dir             string
	state           []byte // the content of every snapshot
	follower        *follower
	restoreError    error         // of the follower's state machine
	writeTime       time.Duration // how long the follower takes to store entries

	mu           sync.Mutex
	acknowledged uint64 // the highest index that the follower has acknowledged to the leader
}

// newSchedule starts an empty follower.
func newSchedule(t *testing.T, seed uint64) *schedule {
	s := &schedule{t: t, random: rand.New(rand.NewPCG(seed, seed)), network: memnet.New(), dir: t.TempDir()}
	var state bytes.Buffer
	_, err := fsm.New().View().WriteSnapshot(&state)
	s.must(err)
	s.state = state.Bytes()
	s.wire = raft.NewNetworkTransportWithLogger(listenForRaft(t, s.network, "sender"), 0, time.Minute, hclog.NewNullLogger())
	s.start()
	t.Cleanup(func() {
		s.stop()
		s.wire.Close()
		s.network.Close()
	})
	return s
}

// fillLogs makes the senders, which share some entries of term 1. The deposed leader's later entries are leftovers. The leader
// may have entries of an older term in their place, as in figure 8 of the Raft paper, and then has those of its own term.
func (s *schedule) fillLogs(shared, leftovers int, changesMembers func() bool) {
	s.leader = &sender{term: deposedTerm + 1, log: []*raft.Log{{}}, commit: lastIndex}
	for i := range shared {
		s.leader.add(1, i == 0 || changesMembers())
	}
	s.deposed = &sender{term: deposedTerm, log: slices.Clone(s.leader.log), commit: uint64(shared)}
	changeAt := s.random.IntN(20) // a leader begins no second change before the first is committed
	for i := range leftovers {
		s.deposed.add(deposedTerm, i == changeAt)
	}
	for range s.random.IntN(12) {
		s.leader.add(deposedTerm-1, changesMembers())
	}
	for len(s.leader.log) <= lastIndex {
		s.leader.add(s.leader.term, changesMembers())
	}
}

func (s *schedule) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// sendRandomRequests begins a few requests at about the same time, and waits for their end. Sometimes the follower takes a snapshot
// beforehand, or restarts in the middle.
func (s *schedule) sendRandomRequests() {
	if s.random.IntN(6) == 0 {
		s.t.Logf("the follower takes a snapshot: %v", s.follower.raft.Snapshot().Error())
	}
	defer synctest.Wait()
	var requests sync.WaitGroup
	defer requests.Wait()
	for range 1 + s.random.IntN(3) {
		send := s.randomRequest()
		delay := s.randomDelay()
		requests.Go(func() {
			<-time.After(delay)
			send()
		})
	}
	if s.random.IntN(5) == 0 {
		<-time.After(s.randomDelay())
		s.restart()
	}
}

// installTime is how long the follower takes to load a snapshot, so other requests often arrive during an install.
const installTime = time.Second

func (s *schedule) randomDelay() time.Duration {
	return time.Duration(s.random.Int64N(int64(2 * installTime)))
}

func (s *schedule) randomRequest() (send func()) {
	from := s.leader
	if s.random.IntN(4) == 0 {
		from = s.deposed
	}
	last := uint64(len(from.log) - 1)
	held, _ := s.follower.disk.LastIndex()
	near := []uint64{0, from.commit, s.deposed.commit, held, s.follower.raft.AppliedIndex(), s.random.Uint64N(last + 1)}
	previous := min(near[s.random.IntN(len(near))], last)
	end := min(previous+s.random.Uint64N(8), last)
	commit := s.random.Uint64N(from.commit + 1)
	switch s.random.IntN(8) {
	case 0:
		return func() { s.sendAppend(from, 0, 0, 0) } // a heartbeat
	case 1, 2:
		return func() { s.sendSnapshot(from, max(commit, 1)) }
	}
	return func() { s.sendAppend(from, previous, end, commit) }
}

var header = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("sender"), Addr: []byte("sender:1")}

// sendAppend sends the entries after previous up to end.
func (s *schedule) sendAppend(from *sender, previous, end, commit uint64) (response raft.AppendEntriesResponse) {
	request := &raft.AppendEntriesRequest{
		RPCHeader: header, Term: from.term, PrevLogEntry: previous, PrevLogTerm: from.log[previous].Term,
		Entries: from.log[previous+1 : end+1], LeaderCommitIndex: commit,
	}
	request.LeaderCommitIndex = provenCommit(*request)
	err := s.wire.AppendEntries("follower", "follower:1", request, &response)
	s.t.Logf("append of term %d after %d up to %d with commit %d: %t, %v", from.term, previous, end, commit, response.Success, err)
	s.noteResponse(from, end, response.Success)
	return response
}

func (s *schedule) sendSnapshot(from *sender, index uint64) (success bool) {
	members, membersIndex := from.membersAt(index)
	request := &raft.InstallSnapshotRequest{
		RPCHeader: header, SnapshotVersion: 1, Term: from.term, LastLogIndex: index, LastLogTerm: from.log[index].Term,
		Configuration: raft.EncodeConfiguration(members), ConfigurationIndex: membersIndex, Size: int64(len(s.state)),
	}
	var response raft.InstallSnapshotResponse
	err := s.wire.InstallSnapshot("follower", "follower:1", request, &response, bytes.NewReader(s.state))
	s.t.Logf("snapshot of term %d up to %d: %t, %v", from.term, index, response.Success, err)
	s.noteResponse(from, index, response.Success)
	return response.Success
}

func (s *schedule) noteResponse(from *sender, index uint64, success bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if success && from == s.leader {
		s.acknowledged = max(s.acknowledged, index)
	}
}

// catchUp replicates a sender's log as the library does. The sender has only a snapshot of the entries up to compacted.
func (s *schedule) catchUp(from *sender, compacted uint64) {
	last := uint64(len(from.log) - 1)
	next := last + 1
	for range 3 * lastIndex {
		if next <= compacted {
			if s.sendSnapshot(from, compacted) {
				next = compacted + 1
			}
			continue
		}
		end := min(next+3, last)
		response := s.sendAppend(from, next-1, end, from.commit)
		switch {
		case !response.Success:
			next = max(min(next-1, response.LastLog+1), 1)
		case end == last:
			return
		default:
			next = end + 1
		}
	}
	s.t.Fatal("the follower does not catch up")
}

// wantCatchUp checks that the leader can bring the follower up to date.
func (s *schedule) wantCatchUp(compacted uint64) {
	s.t.Helper()
	s.catchUp(s.leader, compacted)
	s.wantConsistent()
	if applied := s.follower.raft.AppliedIndex(); applied != lastIndex {
		s.t.Errorf("the follower has applied entry %d, want %d", applied, lastIndex)
	}
}

// wantConsistent compares the follower's log and members with those of the senders.
func (s *schedule) wantConsistent() {
	s.t.Helper()
	applied := s.follower.raft.AppliedIndex()
	first, _ := s.follower.disk.FirstIndex()
	last, _ := s.follower.disk.LastIndex()
	agreed := applied // up to here, the follower has the leader's entries in its state or its log
	var leftover uint64
	for index := max(first, 1); index <= last; index++ {
		var entry raft.Log
		s.must(s.follower.disk.GetLog(index, &entry))
		switch {
		case entry.Term == deposedTerm:
			leftover = index
		case leftover != 0:
			s.t.Fatalf("the log continues after the leftover %d, which the node would send to others as a leader", leftover)
		default:
			agreed = max(agreed, index)
		}
	}
	if agreed < s.acknowledged {
		s.t.Fatalf("the follower has acknowledged entry %d, but has only the entries up to %d", s.acknowledged, agreed)
	}
	got := s.follower.raft.GetConfiguration().Configuration()
	want, _ := s.leader.membersAt(agreed)
	if uncommitted, index := s.deposed.membersAt(leftover); index > agreed && slices.Equal(got.Servers, uncommitted.Servers) {
		return // the change counts until its entry is overwritten
	}
	if !slices.Equal(got.Servers, want.Servers) {
		s.t.Fatalf("with the entries up to %d, the follower has the members %v, want %v", agreed, got.Servers, want.Servers)
	}
}

// A follower is one life of the node under test.
type follower struct {
	storage *disk.Storage
	disk    *disk.Disk
	port    *Port
	raft    *raft.Raft
}

// start starts the follower as package cluster would.
func (s *schedule) start() {
	f := &follower{port: listenForRaft(s.t, s.network, "follower")}
	var err error
	f.storage, err = disk.OpenDir(s.dir, nil)
	s.must(err)
	f.storage.Log = slowLog{f.storage.Log, s}
	f.disk, err = disk.New(f.storage)
	s.must(err)
	_, err = f.disk.Recover(false, nil)
	s.must(err)

	config := raft.DefaultConfig()
	config.LocalID = "follower"
	config.Logger = hclog.NewNullLogger()
	config.NoSnapshotRestoreOnStart = true
	config.TrailingLogs = 1 + s.random.Uint64N(lastIndex)
	transport := NewTransport(f.port, f.disk, Timing{Retry: time.Minute}, config.Logger)
	log := transport.Observe(f.disk.RaftLog(disk.CacheLog(f.disk), transport.GuardsCommit))
	f.raft, err = raft.NewRaft(config, machine{s}, log, f.disk.RaftStable(), f.storage.Snapshots, transport)
	s.must(err)
	transport.SetRaft(f.raft)
	s.follower = f
}

// slowLog takes the schedule's writeTime for each append.
type slowLog struct {
	raft.LogStore
	schedule *schedule
}

func (l slowLog) StoreLogs(entries []*raft.Log) error {
	time.Sleep(l.schedule.writeTime)
	return l.LogStore.StoreLogs(entries)
}

// compact makes the follower replace all but the last entry of its log with its own snapshots.
func (s *schedule) compact() {
	config := s.follower.raft.ReloadableConfig()
	config.TrailingLogs = 1
	s.must(s.follower.raft.ReloadConfig(config))
	for range 2 { // the log reaches back to the older snapshot
		<-time.After(time.Second)
		s.must(s.follower.raft.Snapshot().Error())
	}
	if first, _ := s.follower.disk.FirstIndex(); first != s.follower.raft.LastIndex() {
		s.t.Fatalf("the schedule was not reached: the log still begins at entry %d", first)
	}
}

func (s *schedule) restart() {
	s.t.Log("the follower restarts")
	s.stop()
	s.start()
}

func (s *schedule) stop() {
	stopped := s.follower.raft.Shutdown()
	s.follower.port.CloseRaft()
	s.must(errors.Join(stopped.Error(), s.follower.storage.Close()))
	s.follower.port.Close()
	synctest.Wait()
}

// listenForRaft opens the port of a host that expects the member "follower" at every address.
func listenForRaft(t *testing.T, network *memnet.Network, name string) *Port {
	port, err := Listen(Config{
		ID: raft.ServerID(name), Listen: name + ":1", Address: name + ":1", Network: host{network, name},
		MemberAt: func(raft.ServerAddress) (raft.ServerID, error) { return "follower", nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	go port.Serve()
	return port
}

type host struct {
	*memnet.Network
	name string
}

func (h host) Dial(ctx context.Context, address string) (net.Conn, error) {
	return h.Network.Dial(ctx, h.name, address)
}

// machine is a state machine without a state, which accepts only committed entries.
type machine struct{ *schedule }

func (m machine) Apply(entry *raft.Log) any {
	if entry.Term == deposedTerm {
		m.t.Errorf("the follower applies the leftover %d", entry.Index)
	}
	return nil
}

func (m machine) Restore(io.ReadCloser) error {
	<-time.After(installTime)
	return m.restoreError
}

func (m machine) Snapshot() (raft.FSMSnapshot, error) { return m, nil }
func (m machine) Release()                            {}

func (m machine) Persist(sink raft.SnapshotSink) error {
	_, err := sink.Write(m.state)
	return err
}
