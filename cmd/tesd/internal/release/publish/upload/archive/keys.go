package archive

import (
	"bufio"
	"bytes"
	"io"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// KeyLabel ends the label of each private key in the formats of PEM, OpenSSH and PGP.
const KeyLabel = "PRIVATE KEY"

const (
	keyWindow = 4 << 10 // how much of the text after a label is read
	keyLength = 600     // so many letters of a body tell it from any other; the first ones can be equal
)

var (
	// keyBody matches the base64 that follows the label of a real key. That starts with the first
	// byte of its format, unless lines such as "Proc-Type: 4" come first. A parser has no body.
	keyBody = lazyregexp.New(`^(?: BLOCK)?-----\W*(?:(?:[\w-]+: [^\n]*\n\W*)+[A-Za-z0-9]|[Mblx])([A-Za-z0-9+/]{56}[^-]*)`)

	escapedBreak = lazyregexp.New(`\\+[nrt]`)
	escapedSlash = lazyregexp.New(`\\+/`)
	punctuation  = lazyregexp.New(`\W+`)
)

// Keys returns the first letters and digits of each private key in a text. Those stay the same if a
// build indents the key, changes its line endings, or quotes it in JSON or in code.
func Keys(r io.Reader) (keys []string, _ error) {
	scanner := bufio.NewScanner(r)
	scanner.Split(scanAfterLabel)
	for scanner.Scan() {
		text := escapedBreak.ReplaceAllString(escapedSlash.ReplaceAllString(scanner.Text(), "/"), "\n")
		if match := keyBody.FindStringSubmatch(text); match != nil {
			body := punctuation.ReplaceAllString(match[1], "")
			keys = append(keys, body[:min(keyLength, len(body))])
		}
	}
	return keys, scanner.Err()
}

// scanAfterLabel is a [bufio.SplitFunc] for the text that follows each [KeyLabel].
func scanAfterLabel(data []byte, atEOF bool) (advance int, token []byte, _ error) {
	before, after, found := bytes.Cut(data, []byte(KeyLabel))
	switch {
	case !found: // a label may start in the last bytes
		return max(0, len(data)-len(KeyLabel)), nil, nil
	case len(after) < keyWindow && !atEOF:
		return len(before), nil, nil
	}
	return len(data) - len(after), after[:min(keyWindow, len(after))], nil
}
