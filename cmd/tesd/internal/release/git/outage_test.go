package git

import (
	"errors"
	"testing"
)

// TestIsOutage checks that a failed connection or a server error counts as an outage, and that a refusal does not.
func TestIsOutage(t *testing.T) {
	outages := []string{
		"The requested URL returned error: 502",
		"gnutls_handshake() failed: The TLS connection was non-properly terminated.",
		"RPC failed; curl 56 GnuTLS recv error (-9): Error decoding the received TLS packet.",
		"RPC failed; curl 92 HTTP/2 stream 0 was not closed cleanly",
		"Connection closed by 192.0.2.1 port 22",
	}
	for _, text := range outages {
		if !IsOutage(errors.New(text)) {
			t.Errorf("%q counts as a refusal", text)
		}
	}
	refusals := []string{
		"RPC failed; HTTP 403 curl 22 The requested URL returned error: 403",
		"[remote rejected] (deny updating a hidden ref)",
		"failed to push some refs to 'https://git.example/acme/gnutls.git'",
		"Permission denied (publickey).",
	}
	for _, text := range refusals {
		if IsOutage(errors.New(text)) {
			t.Errorf("%q counts as an outage", text)
		}
	}
}
