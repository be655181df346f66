package client_test

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/auth/signing"
)

var key = []byte("0123456789abcdef0123456789abcdef")

func mac(key []byte, data string) string {
	m := hmac.New(sha256.New, key)
	m.Write([]byte(data))
	return hex.EncodeToString(m.Sum(nil))
}

func sum(data string) string {
	s := sha256.Sum256([]byte(data))
	return hex.EncodeToString(s[:])
}

// seal sets the hash and the signature of an event's payload.
func seal(e *client.Event) {
	e.Hash, e.Signature, e.KeyID = sum(e.Payload), mac(key, e.Payload), mac(key, "tesd key id v1")[:16]
}

// history returns n transactions, signed like those of a cluster that was restored before the last one.
func history(t testing.TB, n int) []client.Event {
	t.Helper()
	events, previous := []client.Event{}, strings.Repeat("0", 64)
	for i := range n {
		version := fmt.Sprintf("1.0.%d", i)
		e := client.Event{
			Revision: uint64(i + 1), Kind: "bump", TransactionID: fmt.Sprintf("t%d", i), Timestamp: int64(1000 + i),
			Actor: "anonymous", HSL: "#9D4EDD",
			Changes: []client.Change{{EntityID: "a", OldVersion: &version, NewVersion: new(version + "0"), DisplayName: "A"}},
		}
		if i == 0 {
			e.Kind, e.Changes[0].OldVersion = "put", nil
		}
		cluster := "c1"
		if i == n-1 {
			cluster = "c2"
		}
		payload, err := json.Marshal(map[string]any{ // sorted by name, like RFC 8785
			"clusterId": cluster, "registryId": "r", "revision": e.Revision, "kind": e.Kind,
			"transactionId": e.TransactionID, "timestamp": e.Timestamp, "actor": e.Actor,
			"request": map[string]any{"scope": "patch"}, "changes": e.Changes, "previousHash": previous,
		})
		if err != nil {
			t.Fatal(err)
		}
		e.Payload = string(payload)
		seal(&e)
		previous = e.Hash
		events = append(events, e)
	}
	return events
}

// TestVerifyHistory checks that VerifyHistory accepts an intact history or a part of one, and reports how much it has
// verified.
func TestVerifyHistory(t *testing.T) {
	// Revisions 1 to 3 are from the cluster c1, and revision 4 is from its restored successor c2.
	whole := history(t, 4)
	tests := []struct {
		name   string
		key    []byte
		events []client.Event
		want   client.Verified
	}{
		{"nothing", key, nil, client.Verified{}},
		{"whole", key, whole, client.Verified{
			Receipts: 4, RegistryID: "r", ClusterID: "c2", First: 1, Last: 4, Head: whole[3].Hash, Signatures: true, Complete: true,
		}},
		{"without a key", nil, whole, client.Verified{
			Receipts: 4, RegistryID: "r", ClusterID: "c2", First: 1, Last: 4, Head: whole[3].Hash, Complete: true,
		}},
		{"from the middle", key, whole[1:3], client.Verified{
			Receipts: 2, RegistryID: "r", ClusterID: "c1", First: 2, Last: 3, Head: whole[2].Hash, Signatures: true,
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, err := client.Verifier{Key: test.key}.VerifyHistory(test.events)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("verified (-want +got):\n%s", diff)
			}
		})
	}
}

// TestTampering checks that VerifyHistory notices each change to a history of four revisions, and names the revision and the
// reason. The key is needed only to notice a wrong signature or key id, or a last payload that was changed together with its hash.
//
// The hash and the signature cover the payload. The other fields of an event must repeat what the payload says. Each payload has
// the hash of the one before, or zeros in revision 1, so changing one and signing it again breaks the chain at the next
// revision.
func TestTampering(t *testing.T) {
	// edit changes the payload of events[i], which is revision i+1. resigned also gives it a matching hash and signature.
	edit := func(i int, old, new string) func([]client.Event) []client.Event {
		return func(events []client.Event) []client.Event {
			if !strings.Contains(events[i].Payload, old) {
				panic("nothing to edit")
			}
			events[i].Payload = strings.Replace(events[i].Payload, old, new, 1)
			return events
		}
	}
	resigned := func(i int, edit func([]client.Event) []client.Event) func([]client.Event) []client.Event {
		return func(events []client.Event) []client.Event {
			events = edit(events)
			seal(&events[i])
			return events
		}
	}
	setSecond := func(change func(*client.Event)) func([]client.Event) []client.Event {
		return func(events []client.Event) []client.Event {
			change(&events[1])
			return events
		}
	}
	tests := []struct {
		name       string
		tamper     func([]client.Event) []client.Event
		revision   uint64
		reason     string
		withoutKey bool // also detected without the key
	}{
		// Revision 2 has the new version 1.0.10.
		{name: "payload", tamper: edit(1, "1.0.10", "1.0.99"), revision: 2, reason: "hash", withoutKey: true},
		{
			name: "payload and hash",
			tamper: func(events []client.Event) []client.Event {
				events = edit(3, `"scope":"patch"`, `"scope":"major"`)(events)
				events[3].Hash = sum(events[3].Payload)
				return events
			},
			revision: 4,
			reason:   "signature",
		},
		{
			name:       "hash",
			tamper:     setSecond(func(e *client.Event) { e.Hash = strings.ToUpper(e.Hash) }),
			revision:   2,
			reason:     "hash",
			withoutKey: true,
		},
		{
			name:     "signature",
			tamper:   setSecond(func(e *client.Event) { e.Signature = mac([]byte("another"), e.Payload) }),
			revision: 2,
			reason:   "signature",
		},
		{name: "no signature", tamper: setSecond(func(e *client.Event) { e.Signature = "" }), revision: 2, reason: "signature"},
		{name: "key id", tamper: setSecond(func(e *client.Event) { e.KeyID = "0011223344556677" }), revision: 2, reason: "names key"},
		{
			name:       "no payload",
			tamper:     setSecond(func(e *client.Event) { e.Payload = "" }),
			revision:   2,
			reason:     "without its receipt",
			withoutKey: true,
		},
		{name: "not JSON", tamper: resigned(1, edit(1, "{", "[")), revision: 2, reason: "cannot be read", withoutKey: true},
		{
			name:       "revision",
			tamper:     setSecond(func(e *client.Event) { e.Revision = 9 }),
			revision:   9,
			reason:     "has revision 2",
			withoutKey: true,
		},
		{name: "kind", tamper: setSecond(func(e *client.Event) { e.Kind = "put" }), revision: 2, reason: "kind", withoutKey: true},
		{
			name:       "transaction id",
			tamper:     setSecond(func(e *client.Event) { e.TransactionID = "t9" }),
			revision:   2,
			reason:     "transactionId",
			withoutKey: true,
		},
		{name: "timestamp", tamper: setSecond(func(e *client.Event) { e.Timestamp++ }), revision: 2, reason: "timestamp", withoutKey: true},
		{name: "actor", tamper: setSecond(func(e *client.Event) { e.Actor = "root" }), revision: 2, reason: "actor", withoutKey: true},
		{name: "reason", tamper: setSecond(func(e *client.Event) { e.Reason = "forged" }), revision: 2, reason: "reason", withoutKey: true},
		{
			name:       "changed version",
			tamper:     setSecond(func(e *client.Event) { e.Changes[0].NewVersion = new("9.9.9") }),
			revision:   2,
			reason:     "changes",
			withoutKey: true,
		},
		{
			name:       "lost version",
			tamper:     setSecond(func(e *client.Event) { e.Changes[0].OldVersion = nil }),
			revision:   2,
			reason:     "changes",
			withoutKey: true,
		},
		{
			name:       "lost change",
			tamper:     setSecond(func(e *client.Event) { e.Changes = nil }),
			revision:   2,
			reason:     "changes",
			withoutKey: true,
		},
		{
			name:       "renamed",
			tamper:     setSecond(func(e *client.Event) { e.Changes[0].DisplayName = "B" }),
			revision:   2,
			reason:     "changes",
			withoutKey: true,
		},
		{
			name:       "left out",
			tamper:     func(events []client.Event) []client.Event { return slices.Delete(events, 1, 2) },
			revision:   3,
			reason:     "follows revision 1",
			withoutKey: true,
		},
		{
			name:       "twice",
			tamper:     func(events []client.Event) []client.Event { return slices.Insert(events, 1, events[0]) },
			revision:   1,
			reason:     "follows revision 1",
			withoutKey: true,
		},
		{
			name: "swapped",
			tamper: func(events []client.Event) []client.Event {
				events[1], events[2] = events[2], events[1]
				return events
			},
			revision:   3,
			reason:     "follows revision 1",
			withoutKey: true,
		},
		{
			name:       "replaced",
			tamper:     resigned(1, edit(1, `"scope":"patch"`, `"scope":"major"`)),
			revision:   3,
			reason:     "hash of revision 2",
			withoutKey: true,
		},
		{
			name:       "another registry",
			tamper:     resigned(3, edit(3, `"registryId":"r"`, `"registryId":"s"`)),
			revision:   4,
			reason:     `registry "s"`,
			withoutKey: true,
		},
		{
			name:       "a first with a predecessor",
			tamper:     resigned(0, edit(0, "00000000", "00000001")),
			revision:   1,
			reason:     "first",
			withoutKey: true,
		},
		{
			name: "revision 0",
			tamper: func(events []client.Event) []client.Event {
				events[0].Revision = 0
				return resigned(0, edit(0, `"revision":1`, `"revision":0`))(events)
			},
			revision:   0,
			reason:     "no such revision",
			withoutKey: true,
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			events := test.tamper(history(t, 4))
			done, err := client.Verifier{Key: key}.VerifyHistory(events)
			got, ok := errors.AsType[*client.VerificationError](err)
			if !ok || !errors.Is(err, client.ErrVerification) {
				t.Fatalf("got %v, want a verification error", err)
			}
			if got.Revision != test.revision || !strings.Contains(got.Reason, test.reason) {
				t.Errorf("got %v, want %q of revision %d", err, test.reason, test.revision)
			}
			if done.Receipts > 0 && done.Head != events[done.Receipts-1].Hash {
				t.Errorf("verified up to %+v", done)
			}
			if _, err := (client.Verifier{}).VerifyHistory(events); (err != nil) != test.withoutKey {
				t.Errorf("without a key: got %v, want an error: %t", err, test.withoutKey)
			}
		})
	}
}

// TestVerifyReceipt checks that VerifyReceipt accepts an intact receipt, and rejects one in which a field was changed.
func TestVerifyReceipt(t *testing.T) {
	e := history(t, 2)[1] // revision 2 of the registry r, from the cluster c2
	good := client.Receipt{
		RegistryID: "r", Revision: 2, Payload: e.Payload, Hash: e.Hash, Signature: e.Signature, KeyID: e.KeyID,
	}
	got, err := client.Verifier{Key: key}.VerifyReceipt(good)
	want := client.Verified{Receipts: 1, RegistryID: "r", ClusterID: "c2", First: 2, Last: 2, Head: e.Hash, Signatures: true}
	if err != nil || got != want {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}

	// Without a key, the receipt passes, but its signature does not count as verified.
	if got, err := (client.Verifier{}).VerifyReceipt(good); err != nil || got.Signatures {
		t.Errorf("without a key: got %+v, %v", got, err)
	}

	// Change one field at a time.
	for name, tamper := range map[string]func(*client.Receipt){
		"registry":  func(r *client.Receipt) { r.RegistryID = "s" },
		"revision":  func(r *client.Receipt) { r.Revision = 3 },
		"payload":   func(r *client.Receipt) { r.Payload += " " },
		"hash":      func(r *client.Receipt) { r.Hash = "" },
		"signature": func(r *client.Receipt) { r.Signature = strings.Repeat("0", 64) },
		"key id":    func(r *client.Receipt) { r.KeyID = "" },
	} {
		bad := good
		tamper(&bad)
		if got, err := (client.Verifier{Key: key}).VerifyReceipt(bad); !errors.Is(err, client.ErrVerification) || got.Receipts != 0 {
			t.Errorf("%s: got %+v, %v, want %v", name, got, err, client.ErrVerification)
		}
	}
}

// TestKeyID checks that the id of a key is the first 16 digits of the HMAC that OpenSSL computes.
func TestKeyID(t *testing.T) {
	// printf 'tesd key id v1' | openssl dgst -sha256 -hmac 0123456789abcdef0123456789abcdef
	if got, want := client.KeyID(key), "1a0200ec3dd906af"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestVerifyAfterRotation checks that the newest key is enough to verify a history, because the hash chain covers the earlier
// transactions. The old key alone is not. It has signed the revisions 1 and 2, and its successor 3 and 4.
func TestVerifyAfterRotation(t *testing.T) {
	old, next := signing.New(key), signing.New([]byte("another signing key that is long enough"))
	events := history(t, 4)
	for i := range events {
		e, signer := &events[i], old
		if i >= 2 {
			signer = next
		}
		e.KeyID, e.Signature, e.PublicSignature = signer.ID, signer.Sign([]byte(e.Payload)), signer.SignPublic([]byte(e.Payload))
	}
	withNext := client.Verifier{Key: []byte("another signing key that is long enough")}
	withPublic := client.Verifier{PublicKeys: []ed25519.PublicKey{next.Public}}
	tampered := slices.Clone(events)
	tampered[2].PublicSignature = old.SignPublic([]byte(tampered[2].Payload))
	for _, test := range []struct {
		name     string
		verifier client.Verifier
		events   []client.Event
		revision uint64 // of the fault; 0 for none
		reason   string
	}{
		{name: "the last key", verifier: withNext, events: events},
		{name: "both keys", verifier: client.Verifier{Key: key, OtherKeys: [][]byte{withNext.Key}}, events: events},
		{name: "the old key", verifier: client.Verifier{Key: key}, events: events, revision: 3, reason: "names key"},
		{name: "the last key, for older transactions", verifier: withNext, events: events[:2], revision: 1, reason: "names key"},
		{name: "the last public key", verifier: withPublic, events: events},
		{
			name:     "the old public key",
			verifier: client.Verifier{PublicKeys: []ed25519.PublicKey{old.Public}},
			events:   events,
			revision: 3,
			reason:   "different key",
		},
		{
			name:     "both public keys",
			verifier: client.Verifier{PublicKeys: []ed25519.PublicKey{old.Public, next.Public}},
			events:   events,
			revision: 0,
		},
		{name: "a public signature of the old key", verifier: withNext, events: tampered, revision: 3, reason: "public signature"},
		{name: "the same with the public key", verifier: withPublic, events: tampered, revision: 3, reason: "public signature"},
		{name: "no public signature", verifier: withPublic, events: history(t, 4), revision: 1, reason: "no public signature"},
	} {
		done, err := test.verifier.VerifyHistory(test.events)
		failed, _ := errors.AsType[*client.VerificationError](err)
		switch {
		case test.revision == 0 && (err != nil || !done.Signatures || done.Receipts != 4):
			t.Errorf("%s: verified %+v, %v", test.name, done, err)
		case test.revision != 0 && (failed == nil || failed.Revision != test.revision || !strings.Contains(failed.Reason, test.reason)):
			t.Errorf("%s: got %v, want %q of revision %d", test.name, err, test.reason, test.revision)
		}
	}
}

// TestVerifySeen checks that a verifier that has seen the revisions 1 and 2 accepts only a history that includes or directly
// continues them. It rejects one that ends earlier, leaves a gap, or has another revision 2.
func TestVerifySeen(t *testing.T) {
	whole := history(t, 4)
	seen, err := client.Verifier{Key: key}.VerifyHistory(whole[:2])
	if err != nil {
		t.Fatal(err)
	}
	other, err := client.Verifier{Key: key}.VerifyHistory(history(t, 2)) // its last one is of another cluster
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name   string
		seen   client.Verified
		events []client.Event
		reason string // "" for none
	}{
		{"longer", seen, whole, ""},
		{"the same", seen, whole[:2], ""},
		{"what came since", seen, whole[2:], ""},
		{"older", seen, whole[:1], "revision 2 was seen before"},
		{"nothing", seen, nil, "revision 2 was seen before"},
		{"with a gap", seen, whole[3:], "not at revision 2"},
		{"replaced", other, whole, "the history was replaced"},
		{"replaced, what came since", other, whole[2:], "the history was replaced"},
	} {
		_, err := client.Verifier{Key: key, Seen: test.seen}.VerifyHistory(test.events)
		if (err == nil) != (test.reason == "") || err != nil && !strings.Contains(err.Error(), test.reason) {
			t.Errorf("%s: got %v, want %q", test.name, err, test.reason)
		}
	}
}

// FuzzReceipt replaces the payload of an event. With the old signature, only the old payload may pass. With a new one,
// the payload gets as far as the parser.
func FuzzReceipt(f *testing.F) {
	events := history(f, 2)
	for _, payload := range []string{events[0].Payload, events[1].Payload, `null`, `{"revision":2,"request":{"reason":[]}}`} {
		f.Add(payload)
	}
	f.Fuzz(func(t *testing.T, payload string) {
		verifier := client.Verifier{Key: key}
		changed := events[1]
		changed.Payload, changed.Hash = payload, sum(payload)
		_, err := verifier.VerifyHistory([]client.Event{events[0], changed})
		if isOriginal := payload == events[1].Payload; isOriginal != (err == nil) {
			t.Errorf("with the old signature, %q gives %v", payload, err)
		}
		seal(&changed)
		_, err = verifier.VerifyHistory([]client.Event{events[0], changed})
		if err != nil && !errors.Is(err, client.ErrVerification) {
			t.Errorf("with a new signature, %q gives %v", payload, err)
		}
	})
}

// TestVerifyAfterALostKey checks that a receipt without a signature passes only if a signed one follows it. A missing signature is
// written as 64 zeros. A verifier that has the lost key insists on that key's signatures.
func TestVerifyAfterALostKey(t *testing.T) {
	lost, current := []byte("the key that was lost"), signing.New(key)
	recovered := history(t, 3)
	for i := range 2 {
		recovered[i].KeyID, recovered[i].Signature = client.KeyID(lost), strings.Repeat("0", 64)
	}
	recovered[2].PublicSignature = current.SignPublic([]byte(recovered[2].Payload))
	stripped := history(t, 1)
	stripped[0].Signature = strings.Repeat("0", 64)
	wantUnsigned := func(what string, v client.Verifier, events []client.Event) {
		t.Helper()
		if _, err := v.VerifyHistory(events); !errors.Is(err, client.ErrVerification) || !strings.Contains(err.Error(), "has no signature") {
			t.Errorf("%s: got %v, want a missing signature", what, err)
		}
	}

	for name, v := range map[string]client.Verifier{
		"no key":         {},
		"the new key":    {Key: key},
		"its public key": {PublicKeys: []ed25519.PublicKey{current.Public}},
	} {
		if done, err := v.VerifyHistory(recovered); err != nil || done.Signatures != (name != "no key") {
			t.Errorf("%s, after a new write: verified %+v, %v", name, done, err)
		}
		wantUnsigned(name+", before a new write", v, recovered[:2])
		wantUnsigned(name+", with a stripped signature", v, stripped)
	}
	wantUnsigned("the lost key too", client.Verifier{Key: key, OtherKeys: [][]byte{lost}}, recovered)
}
