package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/filelock"
)

// A file is a journal that is open for writing. After an error, it must not be used again.
type file struct {
	*progress
	disk *os.File
	size int64 // of its whole lines
	end  int64 // its size on the disk, which includes an unfinished line from before it was opened
}

// openFile creates or opens a journal, and locks it. It changes nothing in an existing file.
func openFile(path string) (_ *file, err error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}
	f := new(file)
	if f.disk, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return nil, err
	}
	if err = lock(f.disk); err == nil {
		f.progress, f.size, err = load(f.disk)
	}
	if err == nil {
		f.end, err = f.disk.Seek(0, io.SeekCurrent)
	}
	if err != nil {
		f.disk.Close()
		return nil, err
	}
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		dir.Sync() // not every system can do that
		dir.Close()
	}
	return f, nil
}

func lock(f *os.File) error {
	if locked, err := filelock.Try(f); locked || err != nil {
		return err
	}
	return fail(client.ErrConflict, "another process is writing it")
}

// append writes lines after the last whole one. It writes none if one of them does not continue the journal.
func (f *file) append(lines ...*line) error {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	for _, l := range lines {
		if !l.decode() {
			return fail(client.ErrVerification, "the cluster has sent a damaged receipt or definition")
		}
		if err := f.add(l); err != nil {
			return errDiscontinued(err)
		}
		if err := encoder.Encode(l); err != nil {
			return err
		}
	}
	if err := f.checkInPlace(); err != nil {
		return err
	}
	if f.end > f.size {
		if err := f.disk.Truncate(f.size); err != nil {
			return err
		}
	}
	n, err := f.disk.WriteAt(text.Bytes(), f.size)
	f.size += int64(n)
	f.end = f.size
	return err
}

func errDiscontinued(cause any) error {
	return fail(client.ErrGap, "the cluster does not continue it: %v; %s", cause, startAnew)
}

// checkInPlace returns an error if something else, such as a rotation of logs, has removed the file or changed its size.
func (f *file) checkInPlace() error {
	opened, err := f.disk.Stat()
	if err != nil {
		return err
	}
	if named, err := os.Stat(f.disk.Name()); err != nil || !os.SameFile(opened, named) || opened.Size() != f.end {
		return fmt.Errorf("another program has removed, replaced, cut or extended it; %s", startAnew)
	}
	return nil
}
