package fsm_test

import (
	"bytes"
	"testing"

	"github.com/tesd/tesd/fsm"
)

// TestReplayAgreesWithApply checks on random logs that Replay never changes the state, and that it
// returns a result only if applying the command returns the same and changes nothing either.
func TestReplayAgreesWithApply(t *testing.T) {
	replays := 0
	for seed := range uint64(30) {
		m := fsm.New()
		seededDice(seed).runLog(fsm.New(), 100, func(s step, _ fsm.View, _ fsm.Result) {
			m.Apply(m.View().Index()+1, fsm.Entry{Stamp: s.stamp})
			if s.command.Op == nil {
				return
			}
			before := m.StateHash()

			got, ok := m.Replay(fsm.EncodeCommand(nil, s.command))

			if m.StateHash() != before {
				t.Fatalf("seed %d: replaying %+v changed the state", seed, s.command)
			}
			want := m.Apply(m.View().Index()+1, s.entry())[0]
			if !ok {
				return
			}
			replays++
			if !bytes.Equal(fsm.EncodeResult(nil, &got), fsm.EncodeResult(nil, &want)) {
				t.Fatalf("seed %d: replaying %+v returned %+v, want %+v", seed, s.command, got, want)
			}
			if m.StateHash() != before {
				t.Fatalf("seed %d: %+v was replayed, but applying it changes the state", seed, s.command)
			}
		})
	}
	if replays < 50 {
		t.Errorf("%d commands were replayed, want at least 50", replays)
	}
}
