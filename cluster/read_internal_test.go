package cluster

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// TestNobodyJoinsARunningRound checks that callers who arrive during a round of the read index share the next round. The
// result of the running one may be older than their calls. Here, each round returns its own number.
func TestNobodyJoinsARunningRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		begun, end := uint64(0), make(chan struct{}, 3) // a token ends a round
		r := &sharedCalls{wake: make(chan struct{}, 1), call: func(context.Context) (uint64, error) {
			begun++
			found := begun
			<-end
			return found, nil
		}}
		go r.run(ctx)
		call := func() <-chan uint64 {
			got := make(chan uint64, 1)
			go func() {
				index, err := r.do(ctx)
				if err != nil {
					t.Errorf("a round failed: %v", err)
				}
				got <- index
			}()
			synctest.Wait()
			return got
		}
		first := call()
		second, third := call(), call() // the first round is running
		if begun != 1 {
			t.Fatalf("%d rounds run at once", begun)
		}
		end <- struct{}{}
		if got := <-first; got != 1 {
			t.Errorf("the first caller was given round %d", got)
		}
		synctest.Wait()
		fourth := call()
		end <- struct{}{}
		end <- struct{}{}
		synctest.Wait()
		for i, c := range []struct {
			got  <-chan uint64
			want uint64
		}{{second, 2}, {third, 2}, {fourth, 3}} {
			if got := <-c.got; got != c.want {
				t.Errorf("caller %d was given round %d, want %d, the first that began after its call", i+2, got, c.want)
			}
		}
		cancel()
		synctest.Wait()
	})
}

// TestQuorumOfARead checks that a read needs more than half of the voters, and that nobody else
// counts for or against it.
func TestQuorumOfARead(t *testing.T) {
	servers := []raft.Server{
		{ID: "n1"}, {ID: "n2"}, {ID: "n3"}, {ID: "n4"},
		{ID: "n5", Suffrage: raft.Nonvoter}, {ID: "n6", Suffrage: raft.Nonvoter},
	}
	for name, test := range map[string]struct {
		votes []raft.ServerID
		want  bool
	}{
		"three of four voters":    {votes: []raft.ServerID{"n1", "n2", "n3"}, want: true},
		"half of the voters":      {votes: []raft.ServerID{"n1", "n2"}},
		"half and the non-voters": {votes: []raft.ServerID{"n1", "n2", "n5", "n6"}},
		"half and a stranger":     {votes: []raft.ServerID{"n1", "n2", "n7"}},
		"half, one of them twice": {votes: []raft.ServerID{"n1", "n2", "n2"}},
	} {
		if got := majority(servers, test.votes...); got != test.want {
			t.Errorf("%s: the votes %v are a quorum: %t, want %t", name, test.votes, got, test.want)
		}
	}
}
