package wire_test

import (
	"testing"

	"github.com/tesd/tesd/internal/wire"
)

// TestReadMessage reads messages of a WebSocket, sound ones and others.
func TestReadMessage(t *testing.T) {
	for text, want := range map[string]string{
		`{"type":"ping","timestamp":1}`:                  "",
		`{"type":"ping","timestamp":1,"x":1}`:            "x: is not a known field; the fields are type, requestId, timestamp",
		`{"type":"ping","timestamp":null}`:               "timestamp: must not be null",
		`{"type":"ping","timestamp":1.5}`:                "timestamp: must be a whole number",
		`{"type":"ping","timestamp":"1"}`:                "timestamp: must be a whole number, not a string",
		`{"type":"pong","requestId":"a"}`:                "",
		`{"type":"dance"}`:                               "type: is not ping, pong, refresh or bump",
		`{"requestId":"a"}`:                              "type: is required",
		`{"type":"bump","scope":"patch"}`:                "",
		"\uFEFF" + `{"type":"bump","scope":"patch"}`:     "",
		`{"type":"bump"}`:                                "scope: is required",
		`{"type":"bump","scope":"patch","key":"a"}`:      "key: is not a known field; did you mean idempotencyKey?",
		`{"type":"bump","scope":"patch","reason":""}`:    "reason: is empty; give a value or leave it out",
		`{"type":"bump","scope":"patch","requestId":""}`: "requestId: is empty; give a value or leave it out",
	} {
		var f wire.Faults
		new(wire.Reader).ReadMessage([]byte(text), &f)
		got := ""
		for _, p := range f.List() {
			got += p.Path + ": " + p.Message
		}
		if got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}
