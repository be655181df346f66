package textfile

import "strings"

// ReadPEM reads a file of certificates or keys, and applies [SeparatePEM].
func ReadPEM(path string) ([]byte, error) {
	text, err := Read(path)
	return SeparatePEM(text), err
}

// SeparatePEM repairs a bundle that was joined from files with a byte order mark, or without a final newline. Package pem
// skips a block in silence unless it starts on a line of its own.
func SeparatePEM(text []byte) []byte {
	return []byte(strings.NewReplacer(ByteOrderMark, "\n", "----------BEGIN", "-----\n-----BEGIN").Replace(string(text)))
}
