package archive

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"io"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// A Digest is a SHA-256 hash.
type Digest = [sha256.Size]byte

// KeyLabel ends the label of each private key in the formats of PEM, OpenSSH and PGP.
const KeyLabel = "PRIVATE KEY"

const (
	keyWindow = 4 << 10 // how much of the text after a label is read
	keyLength = 600     // so many letters of a body tell it from any other; the first ones can be equal
)

var (
	// keyBody matches what follows the label of a real key: optional lines such as "Proc-Type: 4",
	// and then base64 with the first byte of its format. A parser has the label, but no body.
	keyBody = lazyregexp.New(`^(?: BLOCK)?-----\W*(?:[\w-]+: [^\n]*\n\W*)*([Mblx][A-Za-z0-9+/]{59}[^-]*)`)

	escapedBreak = lazyregexp.New(`\\+[nrt]`)
	escapedSlash = lazyregexp.New(`\\+/`)
	punctuation  = lazyregexp.New(`\W+`)
)

// Keys returns a digest of each private key in a text. That of a key stays the same if a build
// indents it, changes its line endings, or quotes it in JSON or in code.
func Keys(text *bufio.Reader) (keys []Digest, err error) {
	for {
		rest, err := text.Peek(text.Size())
		if err != nil && err != io.EOF {
			return nil, err
		}
		end := len(rest) // a label that starts later is left to the next round
		if err == nil {
			end -= keyWindow
		}
		for at := 0; ; {
			i := bytes.Index(rest[at:], []byte(KeyLabel))
			if i < 0 || at+i >= end {
				break
			}
			at += i + len(KeyLabel)
			if body := bodyOf(rest[at:min(at+keyWindow, len(rest))]); body != "" {
				keys = append(keys, sha256.Sum256([]byte(body)))
			}
		}
		if err == io.EOF {
			return keys, nil
		}
		text.Discard(end) // those bytes are in the buffer
	}
}

// NewKeyReader returns a reader whose buffer is large enough for [Keys].
func NewKeyReader(r io.Reader) *bufio.Reader { return bufio.NewReaderSize(r, 16*keyWindow) }

// bodyOf returns the first letters and digits of the key that follows a label, or "".
func bodyOf(afterLabel []byte) string {
	text := escapedBreak.ReplaceAllString(escapedSlash.ReplaceAllString(string(afterLabel), "/"), "\n")
	match := keyBody.FindStringSubmatch(text)
	if match == nil {
		return ""
	}
	body := punctuation.ReplaceAllString(match[1], "")
	return body[:min(keyLength, len(body))]
}
