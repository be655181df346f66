// Package signing implements the keys that sign receipts. From a secret it derives an id, a public key, and a cipher for
// the previous key. It does not depend on the cluster, so that package client can use it.
package signing

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"sync"
)

// MinPublic is the minimum length of a key that has a public key. A shorter one could be brute-forced from it.
const MinPublic = 32

// Key is a signing key. It is safe for concurrent use.
type Key struct {
	ID     string            // does not reveal the key: the first 16 hex digits of an HMAC that is made with it
	Public ed25519.PublicKey // nil if the key is shorter than MinPublic

	isLost  bool // only ID is known
	secret  []byte
	private ed25519.PrivateKey
	hashes  sync.Pool // of hash.Hash, because preparing one takes longer than signing a receipt
}

// New returns the key with these exact bytes.
func New(secret []byte) *Key {
	k := &Key{ID: ID(secret), secret: secret}
	k.hashes.New = func() any { return hmac.New(sha256.New, secret) }
	if len(secret) >= MinPublic {
		k.private = ed25519.NewKeyFromSeed(k.derive("tesd ed25519 v1"))
		k.Public = k.private.Public().(ed25519.PublicKey)
	}
	return k
}

// Unsigned takes the place of a signature whose key was lost. It has the form that the API promises, but no key verifies it.
const Unsigned = "0000000000000000000000000000000000000000000000000000000000000000"

// Lost returns a key of which only the id is known. It has no public key, and must neither seal nor open another key.
func Lost(id string) *Key { return &Key{ID: id, isLost: true} }

// NearMatch says how a secret would have the given id, if it differs only in what an editor or an environment file adds. Otherwise
// it returns "".
func NearMatch(secret []byte, id string) string {
	for _, variant := range []struct {
		secret []byte
		how    string
	}{
		{bytes.TrimRight(secret, "\r\n"), "without the line break at its end"},
		{fmt.Appendf(nil, "%s\n", secret), "with a line break at its end"},
		{bytes.Trim(secret, "\"'"), "without the quotes around it"},
		{fmt.Appendf(nil, `"%s"`, secret), "with double quotes around it"},
		{bytes.Trim(secret, "\uFEFF \r\n\"'"), "without the byte-order mark, spaces or quotes around it"},
	} {
		if ID(variant.secret) == id {
			return variant.how
		}
	}
	return ""
}

// ID returns the id of the key with these bytes.
func ID(secret []byte) string {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte("tesd key id v1"))
	return hex.EncodeToString(mac.Sum(nil)[:8])
}

// derive returns 32 bytes for one purpose.
func (k *Key) derive(purpose string) []byte {
	b, err := hkdf.Key(sha256.New, k.secret, nil, purpose, 32)
	if err != nil {
		panic(err) // only for much longer results
	}
	return b
}

// Sign returns the hex HMAC-SHA256 of a message, or [Unsigned] if the key was lost.
func (k *Key) Sign(message []byte) string {
	if k.isLost {
		return Unsigned
	}
	mac := k.hashes.Get().(hash.Hash)
	defer k.hashes.Put(mac)
	mac.Reset()
	mac.Write(message)
	var sum [sha256.Size]byte
	return hex.EncodeToString(mac.Sum(sum[:0]))
}

// SignPosition returns the hex signature of a position in the log. It uses a derived key, so that no
// signature of a receipt can pass for it.
func (k *Key) SignPosition(position []byte) string {
	mac := hmac.New(sha256.New, k.derive("tesd log position v1"))
	mac.Write(position)
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// SignPublic returns the base64 Ed25519 signature of a message, or "" if the key has no public key.
func (k *Key) SignPublic(message []byte) string {
	if k.Public == nil {
		return ""
	}
	return base64.StdEncoding.EncodeToString(ed25519.Sign(k.private, message))
}

// Seal encrypts the key that this one replaces.
func (k *Key) Seal(old *Key) []byte {
	return k.box().Seal(nil, nil, old.secret, []byte(old.ID))
}

// Open decrypts the previous key with the given id. It returns nil if authentication fails.
func (k *Key) Open(id string, sealed []byte) *Key {
	secret, err := k.box().Open(nil, nil, sealed, []byte(id))
	if err != nil {
		return nil
	}
	return New(secret)
}

func (k *Key) box() cipher.AEAD {
	block, err := aes.NewCipher(k.derive("tesd replaced key v1"))
	if err != nil {
		panic(err) // only for other lengths of the key
	}
	box, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // only for other ciphers than AES
	}
	return box
}
