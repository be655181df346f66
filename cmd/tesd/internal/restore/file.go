package restore

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/blockfile"
)

// Check verifies a backup file as a restore does, and returns its state without the sealed history. The name is for
// errors, and may be empty.
func Check(name string, file io.Reader) (fsm.View, error) {
	m, err := readFile(name, file, "checking", blockfile.Discard{})
	if err != nil {
		return fsm.View{}, err
	}
	if !m.View().Founded() {
		err = fmt.Errorf("checking the backup: %w: it was taken from a node that had not yet joined a cluster", fsm.ErrBadSnapshot)
		return fsm.View{}, withPrefix(name, err)
	}
	return m.View(), nil
}

// readFile verifies and loads a backup without holding the file in memory. If the backup is corrupt, the error names the likely cause.
func readFile(name string, file io.Reader, activity string, store fsm.BlockStore) (*fsm.Machine, error) {
	source := &watchedReader{Reader: file}
	buffered := bufio.NewReaderSize(source, 64<<10)
	start, _ := buffered.Peek(buffered.Size()) // the source remembers an error
	cause := guessCorruption(start)
	m, err := fsm.RestoreWith(buffered, store)
	if source.err != nil {
		return nil, fmt.Errorf("reading the backup: %w", source.err)
	}
	if err != nil {
		err = fmt.Errorf("%s the backup: %w", activity, err)
		return nil, withPrefix(name, withPrefix(cause, err))
	}
	return m, nil
}

// withPrefix puts a text before an error, unless the text is empty.
func withPrefix(text string, err error) error {
	if text == "" {
		return err
	}
	return fmt.Errorf("%s: %w", text, err)
}

// A watchedReader remembers why a read has failed, because package fsm would report that as a corrupt backup.
type watchedReader struct {
	io.Reader
	err error // never io.EOF
}

func (w *watchedReader) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		w.err = err
	}
	return n, err
}

// guessCorruption guesses from the start of an unreadable backup what has happened to it, or returns "".
func guessCorruption(start []byte) string {
	firstLine, _, _ := bytes.Cut(start[:min(len(start), 64)], []byte("\n"))
	// A description can contain U+FFFD too, but only a conversion leaves no invalid byte. The last character may be cut off.
	wasDecoded := bytes.Contains(start, []byte("\uFFFD")) && len(start)-len(bytes.ToValidUTF8(start, nil)) < utf8.UTFMax
	switch {
	case bytes.HasPrefix(start, []byte("\x1f\x8b")):
		return "it is compressed with gzip; decompress it with gunzip first"
	case bytes.HasPrefix(start, []byte("\xfd7zXZ")), bytes.HasPrefix(start, []byte("\x28\xb5\x2f\xfd")), bytes.HasPrefix(start, []byte("BZh")):
		return "it is compressed with xz, zstd or bzip2; decompress it first"
	case bytes.HasPrefix(start, []byte("PK\x03\x04")), bytes.HasPrefix(start[min(len(start), 257):], []byte("ustar")):
		return "it is a ZIP or tar archive; extract the backup from it first"
	case bytes.HasPrefix(start, []byte("\xff\xfe")), bytes.HasSuffix(firstLine, []byte("\r")), wasDecoded:
		return "it was corrupted by a text conversion; copy the backup again in binary mode"
	}
	return ""
}
