package httpapi_test

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tesd/tesd/httpapi"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestMemoryOfWatchers checks that any mix of watchers gets its events within the memory that sizing.md states.
//
// A case is a seed for a mix of small and large transactions, and of watchers that keep reading, stall, or resume in the past. The
// heap is measured while watchers are stalled and after they have caught up, and must stay within the formula that the test reads
// from docs/cluster/sizing.md. Each watcher that stays must get exactly the events of the history that it asked for.
func TestMemoryOfWatchers(t *testing.T) {
	testenv.SkipUnlessWide(t)
	for seed := range testenv.Scale[uint64](1, 2, 20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { mixWatchers(t, seed) })
		})
	}
}

func mixWatchers(t *testing.T, seed uint64) {
	m := &watcherMix{pipeHarness: startOnPipes(t, func(*httpapi.Config) {}), random: rand.New(rand.NewPCG(seed, 0))}
	m.writeLarge()
	m.baseline = m.heapBesidesState()

	// Some watchers stay connected throughout. Many small transactions make the arrays that hold their events long.
	live := m.connectWatchers(6, m.revision())
	m.read(live)
	m.writeSmall(300)

	for round := range 3 {
		// Some watchers stall at the present, and many resume from just before a large transaction and stall there.
		stalled := m.connectWatchers(4, m.revision())
		for range 3 + m.random.IntN(2) {
			m.writeLarge()
			m.writeSmall(m.random.IntN(5))
		}
		m.writeSmall(1)
		resuming := m.connectWatchers(30, m.large[m.random.IntN(len(m.large)-2)]-1)
		watchers := slices.Concat(live, stalled, resuming)
		m.checkHeap(fmt.Sprintf("round %d, while watchers are stalled", round), len(watchers), 2) // they are stalled at two revisions
		m.checkEvents(live)

		// Most of the resuming watchers give up, and the others catch up.
		m.disconnect(resuming[6:])
		rest := slices.Concat(stalled, resuming[:6])
		m.read(rest)
		m.checkHeap(fmt.Sprintf("round %d, while all watchers are idle", round), len(live)+len(rest), 0)
		m.checkEvents(rest)
		m.disconnect(rest)
	}
	m.disconnect(live)
}

// A watcherMix makes transactions and watchers, and knows what the watchers must get.
type watcherMix struct {
	pipeHarness
	random   *rand.Rand
	baseline float64           // the heap without watchers
	sums     []map[bool]uint32 // of the event of each revision from 1 on, by whether it has a receipt
	large    []int             // the revisions of the large transactions
	largest  int               // the bytes of the largest event without a receipt
}

// A mixedWatcher keeps only the checksums of its events, so that it adds little to the heap.
type mixedWatcher struct {
	path               string
	since              int
	receipts, filtered bool // the filter selects the large transactions
	conn               net.Conn
	next               func() (sum uint32, err error)
	sums               chan uint32
	got                []uint32
}

func (m *watcherMix) revision() int { return len(m.sums) }

func (m *watcherMix) writeSmall(count int) {
	for range count {
		m.applyEntities(1, 10)
	}
	m.readHistory()
}

func (m *watcherMix) writeLarge() {
	m.applyEntities(2700+m.random.IntN(300), 100)
	m.readHistory()
	m.large = append(m.large, m.revision())
}

// readHistory takes the expected events from the route for the history, which does not use the feed.
func (m *watcherMix) readHistory() {
	page := func(receipts bool) []jsontext.Value {
		var page struct {
			Events []jsontext.Value `json:"events"`
		}
		body := m.get(fmt.Sprintf("/version/history?after=%d&receipts=%t", m.revision(), receipts)).body
		if err := json.Unmarshal([]byte(body), &page); err != nil {
			m.t.Fatal(err)
		}
		return page.Events
	}
	sum := func(event []byte) uint32 { return crc32.ChecksumIEEE(append([]byte(`{"type":"event",`), event[1:]...)) }
	withReceipts := page(true)
	for i, plain := range page(false) {
		m.sums = append(m.sums, map[bool]uint32{false: sum(plain), true: sum(withReceipts[i])})
		m.largest = max(m.largest, len(plain))
	}
}

// connectWatchers returns watchers of random kinds, which read no events yet.
func (m *watcherMix) connectWatchers(count, since int) (watchers []*mixedWatcher) {
	for range count {
		w := &mixedWatcher{since: since, receipts: m.random.IntN(3) == 0, filtered: m.random.IntN(3) == 0, sums: make(chan uint32, 1000)}
		query := fmt.Sprintf("?since=%d&receipts=%t", since, w.receipts)
		if w.filtered {
			query += "&entity=e1"
		}
		var r *bufio.Reader
		if m.random.IntN(2) == 0 {
			w.path = "/version/ws" + query
			w.conn, r = m.openWatch(w.path, upgradeHeaders()...)
			w.next = func() (uint32, error) { return sumOfMessage(r) }
			w.next() // hello
		} else {
			w.path = "/version/events" + query
			w.conn, r = m.openWatch(w.path, "Accept: text/event-stream")
			w.next = func() (uint32, error) { return sumOfData(r) }
		}
		watchers = append(watchers, w)
	}
	return watchers
}

func (m *watcherMix) read(watchers []*mixedWatcher) {
	for _, w := range watchers {
		go func() {
			for sum, err := w.next(); err == nil; sum, err = w.next() {
				w.sums <- sum
			}
		}()
	}
}

func (m *watcherMix) disconnect(watchers []*mixedWatcher) {
	for _, w := range watchers {
		w.conn.Close()
	}
}

func (m *watcherMix) checkEvents(watchers []*mixedWatcher) {
	m.t.Helper()
	synctest.Wait()
	for _, w := range watchers {
		for len(w.sums) > 0 {
			w.got = append(w.got, <-w.sums)
		}
		var want []uint32
		for revision := w.since + 1; revision <= m.revision(); revision++ {
			if !w.filtered || slices.Contains(m.large, revision) {
				want = append(want, m.sums[revision-1][w.receipts])
			}
		}
		if !slices.Equal(w.got, want) {
			m.t.Errorf("%s got %d events that differ from the %d of the history", w.path, len(w.got), len(want))
		}
	}
}

func (m *watcherMix) checkHeap(when string, watchers, positions int) {
	m.t.Helper()
	const kiB, miB = 1 << 10, 1 << 20
	n := testenv.NumbersIn(m.t, "../docs/cluster/sizing.md",
		`(\d+) KiB × watchers +\+ +(\d+) MiB × watched registries +\+ +\((\d+) KiB \+ (\d+) × largest event\) × positions`)
	perWatcher, perRegistry, perPosition := n[0]*kiB, n[1]*miB, n[2]*kiB+n[3]*float64(m.largest)
	limit := perWatcher*float64(watchers) + perRegistry + perPosition*float64(positions)
	used := m.heapBesidesState() - m.baseline
	report := m.t.Logf
	if used > limit {
		report = m.t.Errorf
	}
	report("%s: %d watchers take %.1f MiB, and the formula allows %.1f MiB", when, watchers, used/miB, limit/miB)
}

func (m *watcherMix) heapBesidesState() float64 {
	synctest.Wait()
	runtime.GC()
	runtime.GC() // the second collection empties the pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) - float64(m.node.View().Size())
}

// openWatch returns a connection, and the frames or the stream that follow the head of its response.
func (h pipeHarness) openWatch(path string, headers ...string) (net.Conn, *bufio.Reader) {
	h.t.Helper()
	conn := h.connect()
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: x\r\n%s\r\n\r\n", path, strings.Join(headers, "\r\n"))
	r := bufio.NewReader(conn)
	resp, err := http.ReadResponse(r, nil)
	if err != nil || resp.StatusCode > http.StatusOK {
		h.t.Fatalf("GET %s: %v, %v", path, resp, err)
	}
	if resp.StatusCode == http.StatusOK {
		return conn, bufio.NewReader(resp.Body)
	}
	return conn, r
}

// copyFrame copies the payload of the next frame of a WebSocket, and returns the frame's first byte.
func copyFrame(payload io.Writer, r io.Reader) (first byte, _ error) {
	var head [2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, err
	}
	length := [8]byte{7: head[1]}
	extended := map[byte]int{126: 2, 127: 8}[head[1]]
	if _, err := io.ReadFull(r, length[8-extended:]); err != nil {
		return 0, err
	}
	_, err := io.CopyN(payload, r, int64(binary.BigEndian.Uint64(length[:])))
	return head[0], err
}

// sumOfMessage returns the checksum of the next message of a WebSocket.
func sumOfMessage(r io.Reader) (uint32, error) {
	sum := crc32.NewIEEE()
	for {
		first, err := copyFrame(sum, r)
		if isFinal := first&0x80 != 0; isFinal || err != nil {
			return sum.Sum32(), err
		}
	}
}

// sumOfData returns the checksum of the data of the next server-sent event.
func sumOfData(r *bufio.Reader) (uint32, error) {
	for {
		part, more, err := r.ReadLine()
		if err != nil {
			return 0, err
		}
		data, ok := bytes.CutPrefix(part, []byte("data: "))
		if !ok {
			continue
		}
		sum := crc32.ChecksumIEEE(data)
		for more && err == nil {
			part, more, err = r.ReadLine()
			sum = crc32.Update(sum, crc32.IEEETable, part)
		}
		return sum, err
	}
}
