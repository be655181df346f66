package httpapi_test

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/node/admission"
	"github.com/tesd/tesd/internal/test/testenv"
)

// These tests have a node with little memory, and a watcher at each of many large events. Together, the events need more than that memory.
const (
	crowdMemory    = 8 << 20
	crowdPositions = 30
)

// inCrowdedNode runs a test in virtual time. Its watchers do not answer heartbeats, so those are rare.
func inCrowdedNode(t *testing.T, patience time.Duration, test func(*testing.T, *watcherMix)) {
	synctest.Test(t, func(t *testing.T) {
		h := startOnPipes(t, func(cfg *httpapi.Config) {
			cfg.Memory = &admission.Budget{SoftLimit: crowdMemory}
			cfg.Patience, cfg.Heartbeat = patience, time.Hour
		})
		m := &watcherMix{pipeHarness: h, random: rand.New(rand.NewPCG(1, 0))}
		m.writeCrowded()
		m.baseline = m.heapBesidesState()
		test(t, m)
	})
}

// writeCrowded makes an event of about 200 KB.
func (m *watcherMix) writeCrowded() {
	m.applyEntities(50, 4000)
	m.readHistory()
	m.large = append(m.large, m.revision())
}

// writeHuge makes an event that is too large for the window of recent events.
func (m *watcherMix) writeHuge() {
	m.applyEntities(300, 4000)
	m.readHistory()
	m.large = append(m.large, m.revision())
}

// connectCrowd makes a history of large events, and returns a watcher before each of them. None of them reads yet.
func (m *watcherMix) connectCrowd() (crowd []*mixedWatcher) {
	for range crowdPositions {
		m.writeCrowded()
	}
	m.baseline = m.heapBesidesState()
	for since := range crowdPositions {
		crowd = append(crowd, m.connectWatchers(1, since)...)
		synctest.Wait()
	}
	return crowd
}

func (m *watcherMix) wantHeapBelow(limit float64) {
	m.t.Helper()
	if used := m.heapBesidesState() - m.baseline; used > limit {
		m.t.Errorf("the watchers take %.1f MiB, want less than %.1f", used/(1<<20), limit/(1<<20))
	}
}

// wantNoClaims checks that all memory was given back.
func (m *watcherMix) wantNoClaims() {
	m.t.Helper()
	<-time.After(5 * time.Second) // for connections to close
	if !strings.Contains(m.get("/metrics").body, "\ntesd_memory_response_claims_bytes 0\n") {
		m.t.Error("memory is still claimed, although no watcher is sending")
	}
}

// TestMemoryOfWatchersAtManyPositions checks that slow watchers wait for memory, without holding up anybody else.
func TestMemoryOfWatchersAtManyPositions(t *testing.T) {
	testenv.SkipUnlessWide(t)
	const neverStalls = time.Hour
	inCrowdedNode(t, neverStalls, func(t *testing.T, m *watcherMix) {
		crowd := m.connectCrowd()
		m.wantHeapBelow(crowdMemory / 2)

		// One more watcher has to wait, but gets its greeting and its pongs.
		conn, frames := m.openWatch("/version/ws?since=20", upgradeHeaders()...)
		const hello, ping, pong = 0x81, "\x89\x80mask", 0x8a
		wantFrame(t, frames, hello)
		fmt.Fprint(conn, ping)
		wantFrame(t, frames, pong)
		conn.Close()

		// A watcher that has missed only small events does not wait. Once it is live, it does not wait for any event.
		m.writeSmall(100)
		live := m.connectWatchers(2, m.revision()-100)
		m.read(live)
		m.checkEvents(live)
		m.writeHuge()
		m.checkEvents(live)

		// Some of the waiting watchers give up. The others begin to read, and get everything.
		m.disconnect(crowd[10:20])
		rest := append(crowd[:10], crowd[20:]...)
		m.read(rest)
		m.checkEvents(rest)
		m.wantNoClaims()
	})
}

func wantFrame(t *testing.T, frames *bufio.Reader, want byte) {
	t.Helper()
	if first, err := copyFrame(io.Discard, frames); first != want || err != nil {
		t.Fatalf("got a frame that begins with %#x, and the error %v, want %#x", first, err, want)
	}
}

// TestWatcherBehindStalledOnes checks that a watcher need not wait until each stalled one before it has timed out.
func TestWatcherBehindStalledOnes(t *testing.T) {
	testenv.SkipUnlessWide(t)
	inCrowdedNode(t, 5*time.Second, func(t *testing.T, m *watcherMix) {
		m.connectCrowd()
		m.writeCrowded()
		healthy := m.connectWatchers(1, crowdPositions)
		m.read(healthy)

		<-time.After(25 * time.Second)
		m.checkEvents(healthy)

		<-time.After(10 * time.Minute)
		m.wantNoClaims()
	})
}

// TestMemoryOfWatchersThatWereLive checks that watchers cannot exceed the memory by getting stuck in one new event each.
func TestMemoryOfWatchersThatWereLive(t *testing.T) {
	testenv.SkipUnlessWide(t)
	const neverStalls = time.Hour
	inCrowdedNode(t, neverStalls, func(t *testing.T, m *watcherMix) {
		healthy := m.connectWatchers(2, m.revision())
		m.read(healthy)

		for range crowdPositions {
			m.connectWatchers(1, m.revision())
			m.writeCrowded()
			m.checkEvents(healthy)
			<-time.After(time.Second)
		}

		m.wantHeapBelow(crowdMemory)
	})
}

// TestOneHugeEventEvictsNobody checks that a live watcher may take its time over an event that fills the share of live watchers alone.
func TestOneHugeEventEvictsNobody(t *testing.T) {
	inCrowdedNode(t, 5*time.Second, func(t *testing.T, m *watcherMix) {
		watchers := m.connectWatchers(2, m.revision())
		fast, slow := watchers[:1], watchers[1:]
		m.read(fast)

		m.writeHuge()
		<-time.After(2 * time.Second)
		m.writeCrowded()
		<-time.After(2 * time.Second)
		m.read(slow)

		m.checkEvents(watchers)
	})
}
