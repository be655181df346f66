package verify

import (
	"crypto/ed25519"
	"regexp"
	"strings"
	"testing"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// TestEveryByte checks that verification notices a change to any byte of a receipt or of a saved history. The fields signature
// and keyId are made with the secret key, so a verifier with only the public key need not notice a change in them.
func TestEveryByte(t *testing.T) {
	srv := clienttest.New(t)
	srv.Seed(client.Entity{ID: "a", CurrentVersion: "1.0.0", DisplayName: "A", Type: "component", UpdateStrategy: "independent"})
	c := srv.Client()
	if _, err := c.BumpEntity(t.Context(), client.BumpRequest{EntityID: "a", Scope: client.Patch, Reason: "why", Ref: "0123abcd"}); err != nil {
		t.Fatal(err)
	}
	history, err := c.History(t.Context(), client.HistoryOptions{Receipts: true})
	if err != nil {
		t.Fatal(err)
	}
	receipt, err := c.LastReceipt(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	keys, err := c.Keys(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	secret := client.Verifier{Key: srv.SigningKey()}
	public := client.Verifier{PublicKeys: []ed25519.PublicKey{keys.Keys[0].PublicKey}}
	verify := func(v client.Verifier, text []byte) error {
		content, err := decodeReceipts(text)
		if err == nil {
			_, err = content.verify(v, "-", false)
		}
		return err
	}
	ofSecret := regexp.MustCompile(`"(signature|keyId)": "[0-9a-f]+"`)
	for name, value := range map[string]any{"receipt": receipt, "history": history} {
		text, err := cli.EncodeJSON(value, "  ")
		if err != nil {
			t.Fatal(err)
		}
		if err := verify(secret, text); err != nil {
			t.Fatal(err)
		}
		if err := verify(public, text); err != nil {
			t.Fatal(err)
		}
		unchecked := make([]bool, len(text))
		for _, at := range ofSecret.FindAllIndex(text, -1) {
			for i := at[0]; i < at[1]; i++ {
				unchecked[i] = true
			}
		}
		for i := range text {
			text[i] ^= 1
			around := strings.ReplaceAll(string(text[max(0, i-20):min(i+20, len(text))]), "\n", " ")
			if verify(secret, text) == nil {
				t.Errorf("%s: with the signing key, nobody notices the change in %q", name, around)
			}
			if !unchecked[i] && verify(public, text) == nil {
				t.Errorf("%s: with the public key, nobody notices the change in %q", name, around)
			}
			text[i] ^= 1
		}
	}
}

// TestEmptyEventsAreNotKept checks that a small file cannot fill the memory with events that have
// no receipt. Verification fails at the first of them.
func TestEmptyEventsAreNotKept(t *testing.T) {
	for _, text := range []string{
		`{"events":[` + strings.Repeat("{},", 1000) + `{}]}`,
		strings.Repeat(`{"kind":"bump"}`, 1000),
	} {
		r, err := decodeReceipts([]byte(text))
		if err != nil || len(r.events) != 1 {
			t.Fatalf("%.30s…: got %d events (%v), want only the first", text, len(r.events), err)
		}
		if _, err := r.verify(client.Verifier{}, "file", false); err == nil || !strings.Contains(err.Error(), "without its receipt") {
			t.Errorf("%.30s…: got %v, want an error about the missing receipt", text, err)
		}
	}
}
