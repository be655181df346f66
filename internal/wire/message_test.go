package wire_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/wire"
)

// TestReadMessage checks the error for each invalid WebSocket message. An empty text means that the message is valid.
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

// FuzzReadMessage reads any message of a WebSocket. What has no faults must mean what it means to encoding/json.
func FuzzReadMessage(f *testing.F) {
	for _, seed := range []string{
		`{"type":"ping","timestamp":1}`, `{"type":"refresh","requestId":"a"}`, `{"type":"ping","type":"bump"}`, `[]`,
		`{"type":"bump","scope":"patch","entityId":"a","idempotencyKey":"k","dryRun":true}`,
		`{"type":"bump","targets":[{"entityId":"a","version":"1.0.0"}],"from":"1.x"}`, "\uFEFF" + `{"type":"pong"}`,
	} {
		f.Add(seed)
	}
	var reader wire.Reader
	f.Fuzz(func(t *testing.T, text string) {
		var faults wire.Faults
		got := reader.ReadMessage([]byte(text), &faults)
		if len(faults.List()) > 0 {
			return
		}
		var want struct{ Type, RequestID, IdempotencyKey, EntityID string }
		if err := json.Unmarshal([]byte(strings.TrimPrefix(text, "\uFEFF")), &want); err != nil {
			t.Fatalf("%q was accepted: %v", text, err)
		}
		sameEnvelope := got.Type == want.Type && got.RequestID == want.RequestID && got.Key == want.IdempotencyKey
		if !sameEnvelope || got.Bump.EntityID != want.EntityID {
			t.Errorf("%q was read as %+v, want %+v", text, got, want)
		}
	})
}
