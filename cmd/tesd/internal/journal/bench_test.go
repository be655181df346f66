package journal_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/journal"
	"github.com/tesd/tesd/fsm"
)

// BenchmarkBumpsWithJournal compares the rates of bumps in 1,000 registries with and without a journal. Three nodes, 64
// clients and the journal share this process, so the journal's own work counts too. The benchmark takes about a minute.
func BenchmarkBumpsWithJournal(b *testing.B) {
	const clients = 64
	node, endpoints := startCluster(b)
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients}}
	defer web.CloseIdleConnections()
	c := must(client.New(endpoints, client.WithHTTPClient(web), client.WithTimeout(time.Minute)))
	registries := []*client.Client{c.InRegistry(client.DefaultRegistry)}
	for i := range fsm.MaxRegistries - 1 {
		registries = append(registries, c.InRegistry(fmt.Sprint("team-", i)))
	}
	for _, r := range registries {
		must(r.Apply(b.Context(), client.ApplyRequest{Entities: entities()[:1]}))
	}

	var bumps atomic.Int64
	var load sync.WaitGroup
	ctx, stop := context.WithCancel(b.Context())
	defer load.Wait()
	defer stop()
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

	var alone, journaled rate
	pause := func() { <-time.After(4 * time.Second) }
	rounds := 0
	for began := time.Now(); time.Since(began) < 45*time.Second; {
		alone.add(&bumps, pause)
		f := must(journal.Open(filepath.Join(b.TempDir(), "journal"), c, new(node.View())))
		round := func() {
			<-time.After(time.Second) // the default interval
			wantNoError(b, f.CatchUp(ctx))
		}
		round() // the next round then has the usual amount to copy
		journaled.add(&bumps, round)
		rounds++
		f.Close()
		alone.add(&bumps, pause)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(alone.perSecond(), "bumps/s")
	b.ReportMetric(journaled.perSecond()/alone.perSecond(), "rate-ratio")
	b.ReportMetric(journaled.took.Seconds()/float64(rounds), "s/checkpoint")
}

// A rate adds up how much a counter has grown in several periods.
type rate struct {
	count int64
	took  time.Duration
}

func (r *rate) add(counter *atomic.Int64, period func()) {
	began, before := time.Now(), counter.Load()
	period()
	r.count += counter.Load() - before
	r.took += time.Since(began)
}

func (r *rate) perSecond() float64 { return float64(r.count) / r.took.Seconds() }

// startCluster runs three nodes with real ports and files, and returns one of them.
func startCluster(b *testing.B) (node *cluster.Node, endpoints []string) {
	var peers []cluster.Peer
	var ports []heldPort
	for i := range 3 {
		ports = append(ports, heldPort{must(net.Listen("tcp", "127.0.0.1:0"))})
		peers = append(peers, cluster.Peer{ID: fmt.Sprint("n", i+1), Address: ports[i].Addr().String()})
	}
	for i, peer := range peers {
		n := must(cluster.Open(cluster.Config{
			NodeID: peer.ID, RaftAddress: peer.Address, Peers: peers, Network: ports[i], RegistryID: client.DefaultRegistry,
			Storage: must(cluster.OpenDir(b.TempDir(), hclog.NewNullLogger())),
		}))
		ended := make(chan error)
		go func() { ended <- n.Run(b.Context()) }()
		b.Cleanup(func() { <-ended })
		server := httptest.NewServer(handler(b, n))
		b.Cleanup(server.Close)
		node, endpoints = n, append(endpoints, server.URL)
	}
	return node, endpoints
}

// A heldPort is a network whose listener is open before the node starts.
type heldPort struct{ net.Listener }

func (p heldPort) Listen(string) (net.Listener, error) { return p.Listener, nil }

func (heldPort) Dial(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// BenchmarkRestoreWithJournal compares restores with 100,000 and 10,000 lost transactions. It also compares the memory
// at the end of the larger file with that of the restored state alone, and with the size of the file.
func BenchmarkRestoreWithJournal(b *testing.B) {
	backup, small := lostTransactions(b, 10_000)
	_, large := lostTransactions(b, 100_000)
	replay := func(path string, atEnd func()) *fsm.Machine {
		file := must(os.Open(path))
		defer file.Close()
		m := must(fsm.Restore(bytes.NewReader(backup)))
		if replayed := must(journal.Replay(m, io.MultiReader(file, endOfFile(atEnd)), []byte(signingKey))); len(replayed.Gaps) > 0 {
			b.Fatal(replayed.Gaps)
		}
		return m
	}
	restore := func(path string) time.Duration {
		began := time.Now()
		state := bytes.NewReader(backupOf(replay(path, func() {}).View()))
		must(cluster.RestoreDir(b.TempDir(), "n1", []cluster.Peer{{ID: "n1", Address: "n1:9001"}}, state, nil))
		return time.Since(began)
	}
	var tookSmall, tookLarge time.Duration
	for range 3 {
		tookSmall += restore(small)
		tookLarge += restore(large)
		tookSmall += restore(small)
	}

	var reading float64
	before := liveHeap()
	m := replay(large, func() { reading = liveHeap() - before })
	state := liveHeap() - before
	runtime.KeepAlive(m)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(tookLarge.Seconds()/(tookSmall.Seconds()/2), "time-ratio")
	b.ReportMetric(reading/state, "heap/state")
	b.ReportMetric(reading/float64(must(os.Stat(large)).Size()), "heap/file")
}

// lostTransactions returns the backup of an empty cluster, and the path of a journal with bumps, reservations, commits and
// reverts in ten registries.
func lostTransactions(b *testing.B, count int) (backup []byte, path string) {
	const registries = 10
	s := newSite(b, "c1", keepAllRevisions)
	backup = s.backup()
	for i := range registries {
		id := fmt.Sprint("team-", i)
		s.apply(id, createApp)
		for last := uint64(1); last < uint64(count/registries); last += 5 {
			withRef := fsm.Bump{EntityID: "app", Scope: fsm.Patch, Ref: fmt.Sprint("commit-", last)}
			s.apply(id, fsm.Reserve{Bump: bumpMinor}, fsm.Commit{Reservation: last + 1}, withRef, bumpMinor, fsm.Revert{Revision: last + 4})
		}
	}
	wantNoError(b, s.runJournal())
	return backup, s.path
}

// endOfFile is an empty reader that calls a function.
type endOfFile func()

func (f endOfFile) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

func liveHeap() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // pools keep their items for one more cycle
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}
