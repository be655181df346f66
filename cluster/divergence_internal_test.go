package cluster

import (
	"testing"

	"github.com/tesd/tesd/fsm"
)

// TestCheckpoints checks that the state hash is known for each index from the oldest kept checkpoint to the newest.
// Command i is at index 2*i, and leads to hash(i).
func TestCheckpoints(t *testing.T) {
	hash := func(n int) fsm.Hash { return fsm.Hash{byte(n), byte(n >> 8)} }
	var m checkpoints
	if _, ok := m.newest(); ok {
		t.Error("there is a newest checkpoint before the first")
	}
	wantAt := func(index uint64, want int, known bool) {
		t.Helper()
		if got, ok := m.at(index); ok != known || ok && got != hash(want) {
			t.Errorf("at %d is %x, %v", index, got[:2], ok)
		}
	}
	wantHashAt := func(index uint64, command int) { t.Helper(); wantAt(index, command, true) }
	wantUnknownAt := func(index uint64) { t.Helper(); wantAt(index, 0, false) }
	wantUnknownAt(0)
	const entries = 2*keptCheckpoints + 7
	for i := 1; i <= entries; i++ {
		m.add(checkpoint{uint64(2 * i), hash(i)}) // what is not a command lies between
		if i == 3 {
			wantUnknownAt(1)
			wantHashAt(2, 1)
			wantHashAt(5, 2) // as after the command below it
			wantHashAt(6, 3)
			wantUnknownAt(7) // an entry that is not applied yet may be a command
		}
	}
	if k, ok := m.newest(); !ok || k.index != 2*entries || k.hash != hash(entries) {
		t.Errorf("the newest is %v, %v", k, ok)
	}
	const oldest = keptCheckpoints + 1 // older ones were forgotten when the list was full
	wantUnknownAt(2*oldest - 1)
	wantHashAt(2*oldest, oldest)
	wantHashAt(2*oldest+1, oldest)
	wantHashAt(2*entries, entries)

	// A restart forgets all earlier checkpoints.
	m.restart(checkpoint{40, hash(7)})
	wantUnknownAt(2 * entries)
	wantHashAt(40, 7)
	m.add(checkpoint{43, hash(8)})
	wantHashAt(42, 7)
	wantHashAt(43, 8)
}

// TestVerdict checks what a node concludes from the states of the other voters. A majority confirms or outvotes it.
// Without one, it can only find that it differs from the leader. Each letter is a node's state, and the leader's is a
// capital. Nodes that do not respond are left out.
func TestVerdict(t *testing.T) {
	for _, c := range []struct {
		own    byte
		others string
		voters int
		want   verdict
	}{
		// All three respond, and at least two agree. Even the leader can be outvoted.
		{own: 'a', others: "Aa", voters: 3, want: confirmed},
		{own: 'A', others: "aa", voters: 3, want: confirmed},
		{own: 'b', others: "Aa", voters: 3, want: outvoted},
		{own: 'B', others: "aa", voters: 3, want: outvoted},
		{own: 'a', others: "Ab", voters: 3, want: confirmed},
		{own: 'a', others: "Ba", voters: 3, want: confirmed},
		{own: 'A', others: "ba", voters: 3, want: confirmed},

		// One of three does not respond.
		{own: 'a', others: "A", voters: 3, want: confirmed},
		{own: 'A', others: "a", voters: 3, want: confirmed},
		{own: 'b', others: "A", voters: 3, want: unlikeLeader},
		{own: 'A', others: "b", voters: 3, want: undecided},
		{own: 'b', others: "a", voters: 3, want: undecided}, // neither claims to lead

		// All three differ.
		{own: 'b', others: "Ac", voters: 3, want: unlikeLeader},
		{own: 'A', others: "bc", voters: 3, want: undecided},

		// The cluster has two or five voters.
		{own: 'b', others: "A", voters: 2, want: unlikeLeader},
		{own: 'A', others: "b", voters: 2, want: undecided},
		{own: 'a', others: "A", voters: 2, want: confirmed},
		{own: 'b', others: "Aac", voters: 5, want: unlikeLeader},
		{own: 'b', others: "Aaa", voters: 5, want: outvoted},
		{own: 'b', others: "Baac", voters: 5, want: undecided},
		{own: 'a', others: "Bbac", voters: 5, want: unlikeLeader},

		// The node has no vote. A dot stands for the state a, and the other signs for different states.
		{own: '-', others: "A", voters: 1, want: outvoted},
		{own: '+', others: "Aa", voters: 3, want: outvoted},
		{own: '+', others: "A", voters: 3, want: unlikeLeader},
		{own: '.', others: "Aa", voters: 3, want: confirmed},
		{own: '.', others: "A", voters: 3, want: undecided},
	} {
		state := func(letter byte) fsm.Hash { return fsm.Hash{letter | 0x20} } // ignores the case
		k := statePoll{own: checkpoint{7, state(c.own)}, voters: c.voters, term: 5, votes: true, leads: c.own < 'a'}
		if c.own < 'A' {
			k.votes, k.leads = false, false
			if c.own == '.' {
				k.own.hash = state('a')
			}
		}
		for i := range len(c.others) {
			k.replies = append(k.replies, stateReply{Hash: state(c.others[i]), Leads: c.others[i] < 'a', Term: 5})
		}
		if got := k.verdict(); got != c.want {
			t.Errorf("%c beside %s, %d voters: verdict %d, want %d", c.own, c.others, c.voters, got, c.want)
		}
		k.term++ // those who say that they lead do not any more
		if got := k.verdict(); got == unlikeLeader {
			t.Errorf("%c beside %s, %d voters: it follows a leader of the past", c.own, c.others, c.voters)
		}
	}
}

// TestRepliesThatDoNotCount checks that a state hash is compared only if it comes from the expected node and cluster,
// in the same format and for the same index.
func TestRepliesThatDoNotCount(t *testing.T) {
	good := stateReply{ID: "n2@1", ClusterID: "c", Format: fsm.StateHashFormat, Index: 7, Known: true}
	if !isComparable(good, "n2@1", 7, "c") {
		t.Error("a good answer does not count")
	}
	for name, change := range map[string]func(*stateReply){
		"another life of the node": func(r *stateReply) { r.ID = "n2@2" },
		"another cluster":          func(r *stateReply) { r.ClusterID = "d" },
		"another kind of hash":     func(r *stateReply) { r.Format++ },
		"another index":            func(r *stateReply) { r.Index++ },
		"not known":                func(r *stateReply) { r.Known = false },
	} {
		bad := good
		if change(&bad); isComparable(bad, "n2@1", 7, "c") {
			t.Errorf("%s: it counts", name)
		}
	}
}
