package httpapi_test

import (
	"bytes"
	"context"
	"encoding/json"
	"os/exec"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestWatcherOfAnotherMake checks that the protocol works with the WebSocket client of Node.js, which shares no code with
// tesd. The script watches from revision 0, and sends a ping, a refresh, an empty object, a bump and a binary message. It
// then connects twice without the right subprotocol, and once more to close the connection itself.
func TestWatcherOfAnotherMake(t *testing.T) {
	testenv.SkipUnlessWide(t)
	testenv.Need(t, "node")
	h := start(t)
	h.bumpMainTimes(1)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	watcher := exec.CommandContext(ctx, "node", "testdata/watcher.mjs", h.url)
	var faults bytes.Buffer
	watcher.Stderr = &faults
	out, err := watcher.Output()
	if err != nil {
		t.Fatalf("the watcher failed: %v\n%s%s", err, out, faults.Bytes())
	}
	var got []message
	for line := range bytes.Lines(out) {
		var m message
		if err := json.Unmarshal(line, &m); err != nil {
			t.Fatalf("the watcher printed %q", line)
		}
		got = append(got, m.brief())
	}
	want := []message{
		{"protocol": "tes-subproto-v1"},
		{"type": "hello", "revision": 0.0},
		{"type": "event", "revision": 1.0, "kind": "migrate"},
		{"type": "event", "revision": 2.0, "kind": "bump"},
		{"type": "pong"},
		{"type": "refresh_response", "revision": 2.0},
		{"type": "error", "code": "INVALID_REQUEST"},
		{"type": "bump_response", "requestId": "é", "status": "BUMPED"},
		{"type": "event", "revision": 3.0, "kind": "bump"},
		{"closed": 1003.0, "reason": "a message must be text"},
		{"failed": true},
		{"failed": true},
		{"closed": 1000.0, "reason": ""},
	}
	// Answers and events are two streams, each in order: they are compared one after the other.
	if diff := cmp.Diff(answersAndEvents(want), answersAndEvents(got)); diff != "" {
		t.Errorf("what the watcher saw (-want +got):\n%s\n%s", diff, out)
	}
}

// brief returns the message without the fields that the test ignores.
func (m message) brief() message {
	b := message{}
	for _, name := range []string{"protocol", "type", "revision", "kind", "requestId", "closed", "reason", "failed"} {
		if v, ok := m[name]; ok {
			b[name] = v
		}
	}
	switch m.kind() {
	case "error":
		b["code"] = m["error"].(map[string]any)["code"]
	case "bump_response":
		b["status"] = m["status"]
	}
	return b
}

func answersAndEvents(all []message) (parts [2][]message) {
	for _, m := range all {
		i := 0
		if m.kind() == "event" {
			i = 1
		}
		parts[i] = append(parts[i], m)
	}
	return parts
}
