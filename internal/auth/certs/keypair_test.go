package certs_test

import (
	"encoding/pem"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/auth/certs"
)

// TestKeyWithPassphrase checks that the refusal of a node's or an authority's key mentions a
// passphrase exactly if the key has one.
func TestKeyWithPassphrase(t *testing.T) {
	authority := must[certs.PEM](t)(certs.NewAuthority())
	for name, test := range map[string]struct {
		key       pem.Block
		encrypted bool
	}{
		"PKCS #8": {key: pem.Block{Type: "ENCRYPTED PRIVATE KEY"}, encrypted: true},
		"traditional": {
			key:       pem.Block{Type: "EC PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}},
			encrypted: true,
		},
		"only damaged": {key: pem.Block{Type: "PRIVATE KEY"}},
	} {
		t.Run(name, func(t *testing.T) {
			test.key.Bytes = []byte("unreadable")
			locked := certs.PEM{Cert: authority.Cert, Key: pem.EncodeToMemory(&test.key)}
			f := newFiles(t, authority)
			f.put(locked)

			_, loading := certs.Load(f.Files, "n1")
			_, signing := locked.NewNode("n1", nil)

			for _, err := range []error{loading, signing} {
				if err == nil || strings.Contains(err.Error(), "with a passphrase") != test.encrypted {
					t.Errorf("got the error %v, want one that mentions a passphrase: %t", err, test.encrypted)
				}
			}
		})
	}
}
