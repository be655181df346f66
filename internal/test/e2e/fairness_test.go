package e2e_test

import (
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

var fairness = flag.Duration("fairness", 0, "run TestFairness with phases of this length, on an otherwise idle machine")

// TestFairness checks that a token's 99th percentile of latency at most triples while another token floods all nodes.
func TestFairness(t *testing.T) {
	if *fairness == 0 {
		t.Skip("measures latency; set -fairness=10s")
	}
	c := e2e.New(t, binary)
	bumper := func(team string, node int) func(context.Context) error {
		cl, err := client.New([]string{c.Nodes[node%3].URL}, client.WithToken(team))
		if err != nil {
			t.Fatal(err)
		}
		return func(ctx context.Context) error {
			_, err := cl.BumpEntity(ctx, client.BumpRequest{Scope: client.Patch, EntityID: team})
			return err
		}
	}
	for _, team := range []string{"quiet", "noisy"} {
		token := client.TokenRequest{Name: team, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(team))), Allow: []string{"bump"}}
		if _, err := c.Client().CreateToken(t.Context(), token); err != nil {
			t.Fatal(err)
		}
		entity := client.Entity{ID: team, Type: "global", UpdateStrategy: "independent", CurrentVersion: "1.0.0"}
		if _, err := c.Client().Put(t.Context(), entity); err != nil {
			t.Fatal(err)
		}
	}
	quiet := bumper("quiet", 0)
	p99 := func() time.Duration {
		var latencies []time.Duration
		for end, tick := time.Now().Add(*fairness), time.Tick(10*time.Millisecond); time.Now().Before(end); <-tick {
			start := time.Now()
			if err := quiet(t.Context()); err != nil {
				t.Error(err)
			}
			latencies = append(latencies, time.Since(start))
		}
		slices.Sort(latencies)
		return latencies[len(latencies)*99/100]
	}
	usual := p99()

	ctx, stop := context.WithCancel(t.Context())
	var flood sync.WaitGroup
	var served atomic.Int64
	for i := range 256 {
		noisy := bumper("noisy", i)
		flood.Go(func() {
			for noisy(ctx) == nil {
				served.Add(1)
			}
		})
	}
	flooded := p99()
	stop()
	flood.Wait()
	t.Logf("p99: %v alone, %v beside %.0f bumps/s of another token", usual, flooded, float64(served.Load())/fairness.Seconds())
	if flooded > 3*usual {
		t.Error("the flood more than tripled the p99")
	}
}
