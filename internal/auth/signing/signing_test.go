package signing_test

import (
	"encoding/hex"
	"testing"

	"github.com/tesd/tesd/internal/auth/signing"
)

// TestStoredKey checks that an old key, sealed with its successor, can be opened only by that successor and under its own id. The
// hex string is such a key as clusters have stored it, so all later releases must be able to open it.
func TestStoredKey(t *testing.T) {
	old, next := signing.New([]byte("the old key")), signing.New([]byte("a signing key of at least 32 bytes"))
	stored, err := hex.DecodeString("f66e38bbadbbe6bf054a52dbe96d91538a77d0df5d92c871d06dc5b926991d13a398194e6cefea")
	if err != nil {
		t.Fatal(err)
	}
	for _, sealed := range [][]byte{stored, next.Seal(old)} {
		if got := next.Open(old.ID, sealed); got == nil || got.Sign(nil) != old.Sign(nil) {
			t.Errorf("%x does not give the old key", sealed)
		}
		if next.Open(next.ID, sealed) != nil || old.Open(old.ID, sealed) != nil {
			t.Errorf("%x can be opened with another key, or as another one", sealed)
		}
	}
	// The old key is shorter than signing.MinPublic, so it has no public key.
	if old.SignPublic(nil) != "" || old.Public != nil {
		t.Error("a short key has a public key")
	}
}
