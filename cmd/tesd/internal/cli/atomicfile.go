package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// replaceFile is like [os.WriteFile], but atomic.
func replaceFile(path string, data []byte, mode fs.FileMode) error {
	return fillFile(path, func(f *os.File) error {
		_, err := f.Write(data)
		return errors.Join(err, f.Chmod(mode))
	})
}

// fillFile passes a temporary file with mode 0600 to fill. If that succeeds, it syncs the file and
// renames it to path.
func fillFile(path string, fill func(*os.File) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".tmp-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // a no-op after the rename
	defer f.Close()
	if err := fill(f); err != nil {
		return err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
