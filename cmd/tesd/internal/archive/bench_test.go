package archive_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/archive"
	"github.com/tesd/tesd/fsm"
)

// BenchmarkBumpsWithFollower compares the rates of bumps in 1,000 registries with and without a follower, in alternating
// periods. Three nodes, 64 clients and the follower share this process and one disk. Set TMPDIR, or that disk is in memory.
//
// The lag is the age of the time that the follower has last reported as stored, so it is an upper bound.
func BenchmarkBumpsWithFollower(b *testing.B) {
	endpoints := startCluster(b, 3)
	bumps := startBumps(b, endpoints)
	var meter storedMeter
	c := must(client.New(endpoints, client.WithHTTPClient(&http.Client{Transport: &meter})))
	f := &archive.Follower{Dir: b.TempDir(), Client: c, BaseEvery: time.Hour, Tell: quiet, Warn: b.Logf}
	ended := make(chan error)
	go func() {
		defer close(ended)
		ended <- f.Follow(b.Context())
	}()
	b.Cleanup(func() { check(<-ended) })

	var alone, followed float64
	var lags []time.Duration
	measure := func(sample func()) (rate float64) {
		began, before := time.Now(), bumps.Load()
		for time.Since(began) < time.Second {
			<-time.After(10 * time.Millisecond)
			sample()
		}
		return float64(bumps.Load()-before) / time.Since(began).Seconds()
	}
	const rounds = 40
	for range rounds {
		for resumed := time.Now(); meter.stored.Load() < resumed.UnixMilli(); {
			select {
			case <-time.After(10 * time.Millisecond):
			case err := <-ended:
				b.Fatalf("the follower stopped: %v", err)
			}
		}
		followed += measure(func() { lags = append(lags, time.Since(time.UnixMilli(meter.stored.Load()))) })
		meter.paused.Lock()
		alone += measure(func() {})
		meter.paused.Unlock()
	}
	slices.Sort(lags)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(alone/rounds, "bumps/s")
	b.ReportMetric(followed/alone, "rate-ratio")
	b.ReportMetric(lags[len(lags)*99/100].Seconds(), "p99-lag-s")
}

// A storedMeter notes the time that a follower reports as stored, and can hold its requests back.
type storedMeter struct {
	stored atomic.Int64
	paused sync.RWMutex
}

func (m *storedMeter) RoundTrip(r *http.Request) (*http.Response, error) {
	m.paused.RLock()
	defer m.paused.RUnlock()
	if stored, _ := strconv.ParseInt(r.URL.Query().Get("stored"), 10, 64); stored > 0 {
		m.stored.Store(stored)
	}
	return http.DefaultTransport.RoundTrip(r)
}

// startBumps keeps all registries busy until the benchmark ends, and returns the count of bumps.
func startBumps(b *testing.B, endpoints []string) *atomic.Int64 {
	const clients = 64
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients}}
	c := must(client.New(endpoints, client.WithHTTPClient(web), client.WithTimeout(time.Minute)))
	registries := []*client.Client{c}
	for i := range fsm.MaxRegistries - 1 {
		registries = append(registries, c.InRegistry(fmt.Sprint("team-", i)))
	}
	for _, r := range registries {
		must(r.Put(b.Context(), client.Entity{ID: "app", Type: "component", UpdateStrategy: "independent", CurrentVersion: "1.0.0"}))
	}
	var bumps atomic.Int64
	var load sync.WaitGroup
	b.Cleanup(load.Wait)
	ctx := b.Context()
	for range clients {
		load.Go(func() {
			for ctx.Err() == nil {
				r := registries[int(bumps.Add(1))%len(registries)]
				if _, err := r.Bump(ctx, client.BumpRequest{EntityID: "app", Scope: client.Patch}); err != nil && ctx.Err() == nil {
					b.Error(err)
					return
				}
			}
		})
	}
	return &bumps
}

// startCluster runs nodes with real ports and files.
func startCluster(tb testing.TB, size int) (endpoints []string) {
	var peers []cluster.Peer
	var ports []heldPort
	for i := range size {
		ports = append(ports, heldPort{must(net.Listen("tcp", "127.0.0.1:0"))})
		peers = append(peers, cluster.Peer{ID: fmt.Sprint("n", i+1), Address: ports[i].Addr().String()})
	}
	for i, peer := range peers {
		n := must(cluster.Open(cluster.Config{
			NodeID: peer.ID, RaftAddress: peer.Address, Peers: peers, Network: ports[i], RegistryID: client.DefaultRegistry,
			Storage: must(cluster.OpenDir(tb.TempDir(), nil)),
		}))
		ended := make(chan error)
		go func() { ended <- n.Run(tb.Context()) }()
		tb.Cleanup(func() { <-ended })
		server := httptest.NewServer(handler(tb, n))
		tb.Cleanup(server.Close)
		endpoints = append(endpoints, server.URL)
	}
	return endpoints
}

// A heldPort is a network whose listener is open before the node starts.
type heldPort struct{ net.Listener }

func (p heldPort) Listen(string) (net.Listener, error) { return p.Listener, nil }

func (heldPort) Dial(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}
