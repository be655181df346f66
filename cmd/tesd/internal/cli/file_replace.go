package cli

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tesd/tesd/internal/durable"
)

// ReplaceFile is like [os.WriteFile], but atomic and durable. It is for a path that the user has chosen; see FileToReplace.
func ReplaceFile(path string, data []byte, mode fs.FileMode) error {
	path, err := FileToReplace(path)
	if err != nil {
		return err
	}
	return durable.WriteFile(path, data, mode)
}

// ReplaceDataFile is like [ReplaceFile] for a private file in a data directory. It follows no link.
func ReplaceDataFile(path string, data []byte) error {
	if err := CheckReplaceable(path); err != nil {
		return err
	}
	return durable.WriteFile(path, data, 0o600)
}

// FillFile is like [ReplaceFile] for content that is not in memory.
func FillFile(path string, fill func(*os.File) error) error {
	path, err := FileToReplace(path)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(path, fill)
}

// FileToReplace follows the links of the caller and of root. It refuses a stream.
func FileToReplace(path string) (string, error) {
	if err := CheckReplaceable(path); err != nil {
		return "", err
	}
	return durable.FollowLinks(path)
}

// TellOfLink names the file that replacing path will overwrite, if path is a link to it.
func (a *App) TellOfLink(path string) {
	target, err := FileToReplace(path)
	if err != nil || target == path { // the replacement reports the error
		return
	}
	if target, err = filepath.EvalSymlinks(target); err == nil { // otherwise there is nothing to overwrite
		a.Tell("Overwriting %s, because %s is a link to it.\n", Printable(target), Printable(path))
	}
}

// OpenStream opens a pipe or a device for writing, unless another user may have planted it.
func OpenStream(path string) (*os.File, error) {
	end, err := durable.FollowLinks(path)
	if err != nil {
		return nil, err
	}
	if end != path && isDescriptor(path) { // the caller has opened it, and only the system can follow its link
		return os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	}
	return durable.OpenStream(end)
}

// CheckReplaceable returns an error if path is a stream, which a command must neither replace nor remove.
func CheckReplaceable(path string) error {
	if IsStream(path) {
		return fmt.Errorf("%s is a pipe, a device or a link to one, but must be a regular file", path)
	}
	return nil
}

// IsStream reports whether path leads to a pipe, a socket, a device or a file descriptor.
func IsStream(path string) bool {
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
