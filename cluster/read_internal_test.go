package cluster

import (
	"context"
	"testing"
	"testing/synctest"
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
