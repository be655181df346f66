package archive

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/durable"
)

// A new log file begins at either limit. The age is for tools that copy only files that no longer change.
const (
	logFileSize = 4 << 20
	logFileAge  = 5 * time.Minute
)

// A writer appends to the log of a generation. It never reopens a file, because that may end in a torn line.
type writer struct {
	*generation
	stateHash string // of the last page

	log      *os.File // nil until the next line
	logSize  int
	logBegan time.Time
}

// appendPage stores the page that follows the end of the log.
func (w *writer) appendPage(page *client.LogPage) error {
	l := &line{After: w.end.Index, Entries: page.Entries, Index: page.Index, CompleteUntil: page.CompleteUntil}
	if !l.isOrdered() {
		return damaged("a node sent a page that does not follow index %d", l.After)
	}
	if len(l.Entries) > 0 || page.StateHash != w.stateHash {
		l.Digest, l.StateHash = page.Digest, page.StateHash
	}
	w.stateHash = page.StateHash
	return w.append(l)
}

// append writes a line and syncs it. After an error, the writer must not be used again.
func (w *writer) append(l *line) error {
	if w.log == nil || w.logSize >= logFileSize || time.Since(w.logBegan) >= logFileAge {
		if err := w.beginFile(); err != nil {
			return err
		}
	}
	if _, err := os.Stat(w.log.Name()); err != nil { // writing to a deleted file would succeed
		return fmt.Errorf("the log was moved or removed: %w", err)
	}
	size, err := w.log.Write(seal(l))
	if err != nil {
		if w.logSize+size == 0 { // on a full disk, each restart would add an empty file
			w.close()
			_ = os.Remove(w.lastLog()) // if the file stays, readers skip it
		}
		return err
	}
	if err := w.log.Sync(); err != nil {
		return err
	}
	w.logSize += size
	w.end.add(l, size)
	return nil
}

func (w *writer) beginFile() error {
	w.close()
	w.end.lastFile++
	log, err := createFile(w.lastLog())
	if err != nil {
		return err
	}
	w.log = log
	w.logSize = 0
	w.logBegan = time.Now()
	return durable.SyncDir(w.path)
}

// close ends the current log file. The writer may be nil.
func (w *writer) close() {
	if w != nil && w.log != nil {
		w.log.Close() // every line has been synced
		w.log = nil
	}
}

func createFile(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}

// writeFile durably adds a file to the generation.
func (g *generation) writeFile(name string, content []byte) error {
	f, err := createFile(g.file(name))
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close(), durable.SyncDir(g.path))
}
