package httpapi_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/httpapi"
)

// TestFramesAroundALargeEvent checks that an event is one frame, which nothing interrupts, even if the client pauses in it.
// After 5 seconds (defaultPatience), the client counts as too slow. It then has 30 more to take the rest of the event and
// the close message.
func TestFramesAroundALargeEvent(t *testing.T) {
	for name, c := range map[string]struct {
		pause time.Duration
		want  []string
	}{
		"a short pause":     {pause: 4 * time.Second, want: []string{"hello", "event 1", "pong", "event 2"}},
		"a stall":           {pause: 30 * time.Second, want: []string{"hello", "event 1", "close 4408"}},
		"a very long stall": {pause: time.Minute, want: []string{"hello"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := startOnPipes(t, func(*httpapi.Config) {})
				h.applyEntities(300, 4000) // event 1, of over a megabyte
				h.applyEntities(1, 10)     // event 2, which is small
				conn, r := h.openWatch("/version/ws?since=0", upgradeHeaders()...)
				defer conn.Close()

				conn.Write([]byte{0x89, 0x80, 0, 0, 0, 0}) // a ping frame
				<-time.After(c.pause)
				conn.SetReadDeadline(time.Now().Add(time.Second))

				if got := describeFrames(r); !slices.Equal(got, c.want) {
					t.Errorf("the whole frames are %q, want %q", got, c.want)
				}
			})
		})
	}
}

// describeFrames reads frames until an error occurs.
func describeFrames(r io.Reader) (frames []string) {
	for {
		var payload bytes.Buffer
		var m message
		first, err := copyFrame(&payload, r)
		switch {
		case err != nil:
			return frames
		case first == 0x88:
			frames = append(frames, fmt.Sprint("close ", binary.BigEndian.Uint16(payload.Bytes())))
		case first == 0x8a:
			frames = append(frames, "pong")
		case first != 0x81 || json.Unmarshal(payload.Bytes(), &m) != nil:
			frames = append(frames, "fragment")
		case m.kind() == "event":
			frames = append(frames, fmt.Sprint("event ", m["revision"]))
		default:
			frames = append(frames, m.kind())
		}
	}
}

// TestShutdownDuringAStall checks that the server does not wait for a client that has yet to take its close message.
func TestShutdownDuringAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startOnPipes(t, func(*httpapi.Config) {})
		h.applyEntities(10, 4000)
		h.openWatch("/version/ws?since=0", upgradeHeaders()...)
		<-time.After(15 * time.Second) // the client reads nothing, so it is too slow after 5 s, and has 30 s more for the close

		began := time.Now()
		h.server.Close()

		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the shutdown took %v, want at most 2s", took)
		}
	})
}

// TestEventWhoseKeyArrivesLate checks that a failure to sign an event is not cached for later watchers. A node that lags
// behind a key rotation closes the watch with 1013 (try again later), and serves the event once it has the key.
func TestEventWhoseKeyArrivesLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startOnPipes(t, func(*httpapi.Config) {})
		defer h.node.Feed().Open(defaultRegistry, 0).Close() // keeps the transaction in memory
		h.applyEntities(1, 10)
		watch := func(signErr error) string {
			synctest.Wait()
			h.node.signErr = signErr
			conn, r := h.openWatch("/version/ws?since=0", upgradeHeaders()...)
			defer conn.Close()
			conn.SetReadDeadline(time.Now().Add(time.Second))
			return strings.Join(describeFrames(r), ", ")
		}

		if got, want := watch(cluster.ErrNotReady), "hello, close 1013"; got != want {
			t.Errorf("without the key, a watcher got %q, want %q", got, want)
		}
		if got, want := watch(nil), "hello, event 1"; got != want {
			t.Errorf("with the key, a watcher got %q, want %q", got, want)
		}
	})
}
