package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/textfile"
)

// An inputBuffer collects up to [textfile.MaxInput] bytes.
type inputBuffer []byte

func (b *inputBuffer) Write(p []byte) (int, error) {
	if len(*b)+len(p) > textfile.MaxInput {
		return 0, fmt.Errorf("the file is larger than %d MiB", textfile.MaxInput>>20)
	}
	*b = append(*b, p...)
	return len(p), nil
}

// ReadInput reads the bytes of a file, or standard input for "-". kind describes the content in errors.
func (a *App) ReadInput(path, kind string) (text []byte, err error) {
	text, err = a.Interruptible(func() ([]byte, error) {
		content := inputBuffer{} // not nil, even for an empty file
		err := a.CopyInput(&content, path)
		return content, err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the %s: %w", kind, err)
	}
	return text, nil
}

// CopyInput copies a file to w, or standard input for "-". It may block indefinitely, because the file can be a named pipe.
func (a *App) CopyInput(w io.Writer, path string) error {
	if path == "-" {
		_, err := io.Copy(w, a.Stdin)
		return err
	}
	f, err := os.Open(path)
	if odd := CheckValue(path); odd != nil && errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; the name %w", err, odd)
	} else if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}

// readText reads a text in the same way, however an editor has saved it.
func (a *App) readText(path, kind string) ([]byte, error) {
	return ReadFile(a, path, kind, func(raw []byte) ([]byte, error) {
		text, _, err := textfile.Decode(raw)
		return text, err
	})
}

// ReadFile reads a file as [App.ReadInput] does, and decodes it.
func ReadFile[T any](a *App, path, kind string, decode func(text []byte) (T, error)) (v T, err error) {
	text, err := a.ReadInput(path, kind)
	if err != nil {
		return v, err
	}
	if v, err = decode(text); err != nil {
		return v, fmt.Errorf("%s: %w", path, err)
	}
	return v, nil
}

// ReadRegistry reads a registry file for an import. If source is empty, it defaults to the file name.
func (a *App) ReadRegistry(path, kind, source string) (fsm.Migrate, error) {
	if source == "" {
		source = "file:" + filepath.Base(path)
		if path == "-" {
			source = "file:stdin"
		}
	}
	return ReadFile(a, path, kind, func(text []byte) (fsm.Migrate, error) { return DecodeRegistry(text, source) })
}

// DecodeRegistry decodes and validates a registry file for an import, whose receipt will name source.
func DecodeRegistry(text []byte, source string) (fsm.Migrate, error) {
	entities, report := registryfile.Read(text)
	return fsm.Migrate{Source: source, Entities: entities}, report.Err()
}
