package pemfile_test

import (
	"crypto/x509"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/text/pemfile"
)

// TestReadAuthorities checks that a CA file gives its certificate however it was saved or joined,
// or else an error with the cause.
func TestReadAuthorities(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	want := x509.NewCertPool()
	want.AddCert(server.Certificate())
	cert := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	const other = "-----BEGIN OTHER-----\n-----END OTHER-----"

	for _, c := range []struct{ name, text, wantErr string }{
		{name: "plain", text: cert},
		{name: "byte order mark", text: "\uFEFF" + cert},
		{name: "CRLF", text: strings.ReplaceAll(cert, "\n", "\r\n")},
		{name: "joined with a mark", text: other + "\n\uFEFF" + cert},
		{name: "joined without a line break", text: other + cert},
		{name: "UTF-16", text: "\xFF\xFE" + strings.Join(strings.Split(cert, ""), "\x00") + "\x00", wantErr: "ca.crt is in UTF-16"},
		{name: "no certificate", text: other, wantErr: "ca.crt contains no PEM certificate"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "ca.crt")
			if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}

			got, err := pemfile.ReadAuthorities(path)

			if c.wantErr == "" && !want.Equal(got) {
				t.Errorf("the certificate is missing: %v", err)
			}
			if c.wantErr != "" && (err == nil || !strings.Contains(err.Error(), c.wantErr)) {
				t.Errorf("got the error %v, want %q", err, c.wantErr)
			}
		})
	}
}
