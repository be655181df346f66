package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"runtime"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/hashicorp/raft"
	"github.com/tesd/tesd/cluster/internal/peer"
	"github.com/tesd/tesd/fsm"
)

// messages returns a pointer to one message of each kind, with every field set.
func messages() []any {
	n1 := instance{ID: "n1", Address: "10.0.0.1:9001", Incarnation: "0123456789abcdef"}
	return []any{
		&proposeCall{To: "n1.a", From: "n2", Commands: [][]byte{{1}, bytes.Repeat([]byte("x"), 300)}, Reach: []int{0, 100_000}, Requests: []string{"", "r-1"}},
		&proposeReply{Outcomes: []forwardedOutcome{{Result: []byte("result")}, {Code: codeBusy, Detail: "too many"}}},
		&readIndexCall{From: "n2.b", Term: 1<<64 - 1},
		&readIndexReply{Index: 300, Code: codeNotReady, Detail: "not yet"},
		&termCall{},
		&termReply{ID: "n1.a", Term: 1 << 63},
		&statusCall{To: "n1@1"},
		&statusReply{ID: "n1.a", Stalled: 3, Supersedes: []string{"old"}, Status: Status{
			NodeID: "n1", HTTPAddress: "10.0.0.1:8001", ClusterID: "c", Role: Leader, Leader: "n1", Term: 1<<53 + 1, CommitIndex: 1<<64 - 1,
			AppliedIndex: 3, StateHash: "00ff", StorageFull: true, SnapshotsFailed: 4, Fault: "<why>", Diverged: true,
			Compared: Comparison{Checks: 1, Mismatches: 2, Index: 3},
		}, Lineage: lineage{Members: []raft.ServerID{"n1.a"}, RestoredFrom: []string{"old"}}},
		&probeCall{Decider: n1, RequiresTokens: true},
		&probeReply{Self: n1, Joining: "n1", Initialised: true, Founders: []instance{n1, n1}, ClusterID: "c", KnowsLeader: true,
			Members: []raft.Server{{Suffrage: raft.Nonvoter, ID: "n3.c", Address: "10.0.0.3:9001"}}, RequiresTokens: true},
		&stateCall{Index: 1<<64 - 1, From: "n1.a", Hash: fsm.Hash{1, 31: 255}},
		&stateReply{ID: "n1.a", ClusterID: "c", Format: 1, Index: 2, Hash: fsm.Hash{1, 31: 255}, Known: true, Term: 3, Leads: true},
		&changeCall{To: "n1.a", Kind: removeNode, NodeID: "n2", Address: "10.0.0.2:9001", Replace: true, Caller: fsm.Caller{Actor: "ci", Grant: 3, Expires: 4}},
		&changeReply{Code: codeConflict, Detail: "why"},
	}
}

func mustAppend(t testing.TB, m any) []byte {
	t.Helper()
	b, err := peer.AppendMessage(nil, m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// blank returns a pointer to an empty message of the type of m.
func blank(m any) any { return reflect.New(reflect.TypeOf(m).Elem()).Interface() }

// TestMessages checks that each kind of message survives encoding and decoding, with all fields set and with none.
func TestMessages(t *testing.T) {
	for _, full := range messages() {
		for _, m := range []any{full, blank(full)} {
			got := blank(m)
			if err := peer.DecodeMessage(mustAppend(t, m), got); err != nil {
				t.Errorf("%T: %v", m, err)
			}
			if diff := cmp.Diff(m, got, cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("%T (-sent +received):\n%s", m, diff)
			}
		}

		// The example must set every field, so that a new one is not forgotten.
		v := reflect.ValueOf(full).Elem()
		for i := range v.NumField() {
			if v.Field(i).IsZero() {
				t.Errorf("%T: %s is not tried", full, v.Type().Field(i).Name)
			}
		}
	}
}

// TestCutMessages checks that a message is malformed if it is cut off at any byte, or has one byte more.
func TestCutMessages(t *testing.T) {
	for _, m := range messages() {
		whole := mustAppend(t, m)
		for size := range len(whole) {
			if err := peer.DecodeMessage(whole[:size], blank(m)); !errors.Is(err, peer.ErrMalformed) {
				t.Errorf("%T: the first %d of %d bytes: %v", m, size, len(whole), err)
			}
		}
		if err := peer.DecodeMessage(append(whole, 0), blank(m)); !errors.Is(err, peer.ErrMalformed) {
			t.Errorf("%T: with one byte more: %v", m, err)
		}
	}
}

// TestForgedMessages checks that a message with a forged length or invalid JSON gives ErrMalformed, and that decoding it allocates
// at most 4 MiB beyond its size. The numbers of a case fill these fields in order, where a string starts with its length:
//
//	proposeCall    to | from | count | count × (command | reach, below 2^31 | request id)
//	proposeReply   count | count × (code | detail | result)
//	readIndexCall  from | term
//
// An empty command or outcome is three zero bytes. The other messages are JSON.
func TestForgedMessages(t *testing.T) {
	// numbers returns the prefix, the numbers n as varints, and then the given count of zero bytes.
	numbers := func(prefix string, zeros int, n ...uint64) []byte {
		b := []byte(prefix)
		for _, n := range n {
			b = binary.AppendUvarint(b, n)
		}
		return append(b, make([]byte, zeros)...)
	}
	const nobody = "\x00\x00" // from whom and to whom
	for _, c := range []struct {
		name string
		body []byte
		m    any
	}{
		{"more commands than an entry holds", numbers(nobody, 3*(fsm.MaxCommands+1), fsm.MaxCommands+1), &proposeCall{}},
		{"more commands than bytes", numbers(nobody, 10, 1000), &proposeCall{}},
		{"2^63 commands", numbers(nobody, 10, 1<<63), &proposeCall{}},
		{"a command longer than the message", numbers(nobody, 20, 1, 21), &proposeCall{}},
		{"a command of 2^64-1 bytes", numbers(nobody, 20, 1, 1<<64-1), &proposeCall{}},
		{"a reach of 2^31", numbers(nobody, 1, 1, 0, 1<<31), &proposeCall{}},
		{"a number of more than 64 bits", append([]byte(nobody), bytes.Repeat([]byte{255}, 12)...), &proposeCall{}},
		{"more outcomes than an entry has commands", numbers("", 3*(fsm.MaxCommands+1), fsm.MaxCommands+1), &proposeReply{}},
		{"more outcomes than bytes", numbers("", 10, 1000), &proposeReply{}},
		{"a result longer than the message", numbers("", 20, 1, 0, 0, 21), &proposeReply{}},
		{"a name longer than the message", numbers("", 3, 4), &readIndexCall{}},
		{"not JSON", []byte("\x01\x02"), &statusReply{}},
		{"a negative index", []byte(`{"Index":-1}`), &stateCall{}},
		{"deep JSON", bytes.Repeat([]byte("["), 1<<20), &stateReply{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			took := allocated(func() {
				if err := peer.DecodeMessage(c.body, c.m); !errors.Is(err, peer.ErrMalformed) {
					t.Errorf("it was taken for a message: %v", err)
				}
			})
			if most := uint64(4<<20 + len(c.body)); took > most {
				t.Errorf("it took %d bytes of memory, want %d at most", took, most)
			}
		})
	}
}

// allocated returns how much memory is allocated while do runs.
func allocated(do func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// FuzzMessages decodes any bytes as each kind of message. What can be decoded can be encoded again.
func FuzzMessages(f *testing.F) {
	for i, m := range messages() {
		f.Add(byte(i), mustAppend(f, m))
	}
	f.Fuzz(func(t *testing.T, kind byte, b []byte) {
		kinds := messages()
		m := blank(kinds[int(kind)%len(kinds)])
		if err := peer.DecodeMessage(b, m); err != nil {
			if !errors.Is(err, peer.ErrMalformed) {
				t.Errorf("%T: %v", m, err)
			}
			return
		}
		again := blank(m)
		if err := peer.DecodeMessage(mustAppend(t, m), again); err != nil {
			t.Fatalf("%T: %v", m, err)
		}
		if diff := cmp.Diff(m, again, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%T (-read +read again):\n%s", m, diff)
		}
	})
}
