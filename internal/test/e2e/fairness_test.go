package e2e_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/test/e2e"
)

// BenchmarkFairness compares a token's p99 latency before and during a flood of requests from another token to all nodes.
// Run it with -benchtime 1x on an otherwise idle machine, with TMPDIR on a disk.
func BenchmarkFairness(b *testing.B) {
	const phase = 6 * time.Second
	c := e2e.New(b, binary)
	bumper := func(team string, node int) func(context.Context) error {
		cl, err := client.New([]string{c.Nodes[node%3].URL}, client.WithToken(team))
		if err != nil {
			b.Fatal(err)
		}
		return func(ctx context.Context) error {
			_, err := cl.BumpEntity(ctx, client.BumpRequest{Scope: client.Patch, EntityID: team})
			return err
		}
	}
	for _, team := range []string{"quiet", "noisy"} {
		token := client.TokenRequest{Name: team, SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(team))), Allow: []string{"bump"}}
		if _, err := c.Client().CreateToken(b.Context(), token); err != nil {
			b.Fatal(err)
		}
		entity := client.Entity{ID: team, Type: "global", UpdateStrategy: "independent", CurrentVersion: "1.0.0"}
		if _, err := c.Client().Put(b.Context(), entity); err != nil {
			b.Fatal(err)
		}
	}
	quiet := bumper("quiet", 0)
	p99 := func() time.Duration {
		var latencies []time.Duration
		for end, tick := time.Now().Add(phase), time.Tick(10*time.Millisecond); time.Now().Before(end); <-tick {
			start := time.Now()
			if err := quiet(b.Context()); err != nil {
				b.Error(err)
			}
			latencies = append(latencies, time.Since(start))
		}
		slices.Sort(latencies)
		return latencies[len(latencies)*99/100]
	}
	usual := p99()

	ctx, stop := context.WithCancel(b.Context())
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
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(usual.Seconds()*1000, "alone-ms")
	b.ReportMetric(flooded.Seconds()*1000, "flooded-ms")
	b.ReportMetric(flooded.Seconds()/usual.Seconds(), "ratio")
	b.ReportMetric(float64(served.Load())/phase.Seconds(), "flood-bumps/s")
}
