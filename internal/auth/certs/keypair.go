package certs

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"strings"
)

// keyPair is [tls.X509KeyPair] with a clear error for a key that has a passphrase.
func keyPair(cert, key []byte) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil && isEncrypted(key) {
		err = errors.New("the key is encrypted with a passphrase, which tesd does not support; " +
			`use a decrypted copy from "openssl pkey -in KEY -out COPY"`)
	}
	return pair, err
}

// isEncrypted reports whether the first private key of a PEM file has a passphrase. PKCS #8 says so
// in the type of the block, and OpenSSL's traditional format in the header "Proc-Type: 4,ENCRYPTED".
func isEncrypted(text []byte) bool {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, "PRIVATE KEY") {
			return block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["Proc-Type"] == "4,ENCRYPTED"
		}
	}
	return false
}
