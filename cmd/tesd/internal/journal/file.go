package journal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/filelock"
	"github.com/tesd/tesd/internal/durable"
)

// A file is a journal that is open for writing. After an error, it must not be used again.
type file struct {
	*progress
	disk *os.File
	size int64 // of its whole lines
	end  int64 // its size on the disk, which includes an unfinished line from before it was opened
}

// openFile creates or opens a journal, and locks it. It changes nothing in an existing file.
func openFile(path string) (*file, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}
	disk, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	f, err := lockAndLoad(disk)
	if err != nil {
		disk.Close()
		return nil, err
	}
	if err := durable.SyncName(path); err != nil {
		disk.Close()
		return nil, err
	}
	return f, nil
}

func lockAndLoad(disk *os.File) (*file, error) {
	locked, err := filelock.Try(disk)
	if err != nil {
		return nil, err
	}
	if !locked {
		return nil, fail(client.ErrConflict, "another process is writing it")
	}
	progress, size, err := load(disk)
	if err != nil {
		return nil, err
	}
	end, err := disk.Seek(0, io.SeekCurrent)
	return &file{progress: progress, disk: disk, size: size, end: end}, err
}

// append writes lines after the last whole one. It writes none if one of them does not continue the journal.
func (f *file) append(lines ...*line) error {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	for _, l := range lines {
		if !l.decode() {
			return fail(client.ErrVerification, "the cluster sent a damaged receipt or definition")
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
		return fmt.Errorf("another program removed, replaced, truncated or extended it; %s", startAnew)
	}
	return nil
}
