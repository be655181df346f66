package cli

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tesd/tesd/internal/durable"
)

// ReplaceFile is like [os.WriteFile], but atomic and durable. It refuses a stream.
func ReplaceFile(path string, data []byte, mode fs.FileMode) error {
	if err := CheckReplaceable(path); err != nil {
		return err
	}
	return durable.WriteFile(path, data, mode)
}

// fillFile is like [durable.ReplaceFile], but refuses a stream.
func fillFile(path string, fill func(*os.File) error) error {
	if err := CheckReplaceable(path); err != nil {
		return err
	}
	return durable.ReplaceFile(path, fill)
}

// CheckReplaceable returns an error if path is a stream, which a command must neither replace nor remove.
func CheckReplaceable(path string) error {
	if isStream(path) {
		return fmt.Errorf("%s is a pipe, a device or a link to one, but must be a regular file", path)
	}
	return nil
}

// isStream reports whether path leads to a pipe, a socket, a device or a file descriptor.
func isStream(path string) bool {
	info, err := os.Stat(path)
	if err == nil && info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket|fs.ModeDevice) != 0 {
		return true
	}
	return isDescriptor(path)
}

// isDescriptor reports whether path leads to a file descriptor, as /dev/stdout does. The type of the file does not show
// that, because the shell may have redirected the descriptor to a regular file.
func isDescriptor(path string) bool {
	path, err := filepath.Abs(path)
	if err != nil {
		return false
	}
	const maxLinks = 40 // links can form a cycle
	for range maxLinks {
		dir, err := filepath.EvalSymlinks(filepath.Dir(path))
		if err != nil {
			return false
		}
		if inProc, _ := filepath.Match("/proc/*/fd", dir); inProc || dir == "/dev/fd" {
			return true
		}
		if path, err = os.Readlink(path); err != nil {
			return false
		}
		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
	}
	return false
}

// writesTo reports whether w is the file at path.
func writesTo(w io.Writer, path string) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	opened, openedErr := file.Stat()
	named, namedErr := os.Stat(path)
	return openedErr == nil && namedErr == nil && os.SameFile(opened, named)
}
