// Package pemfile reads bundles of certificates as people join them. The client imports it, so it
// uses only the standard library, and cannot decode UTF-16.
package pemfile

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
)

// Separate repairs a bundle that was joined from files with a byte order mark, or without a final
// newline. Package pem skips a block in silence unless it starts on a line of its own.
func Separate(text []byte) []byte {
	return []byte(strings.NewReplacer("\uFEFF", "\n", "----------BEGIN", "-----\n-----BEGIN").Replace(string(text)))
}

// ReadAuthorities returns the certificates in a file, which must have at least one.
func ReadAuthorities(path string) (*x509.CertPool, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if bytes.Contains(text, []byte("-\x00-\x00-")) { // the dashes around a certificate
		return nil, fmt.Errorf("%s is in UTF-16; save it as UTF-8", path)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(Separate(text)) {
		return nil, fmt.Errorf("%s contains no PEM certificate", path)
	}
	return pool, nil
}
