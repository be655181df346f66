package archive

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/node/blockfile"
)

const (
	formatVersion = 1

	manifestFile = "manifest"
	baseFile     = "base"
	endedFile    = "ended"

	// These are formats for a number; see numberIn.
	generationName = "%06d"
	logName        = "%06d.log"
	temporaryName  = "tmp-%06d.tesd"
)

// A manifest describes a generation as of the moment when it got its number. Its indexes reveal a copy that lacks the last log
// files of this generation or of the one before.
type manifest struct {
	Format int    `json:"format"`
	Chain  string `json:"chain"`
	Index  uint64 `json:"index"` // the last index of the log at that moment

	Previous client.LogPosition `json:"previous,omitzero"` // the base of the generation before, if the follower could read it
	Reached  uint64             `json:"reached,omitzero"`  // the last index of that generation

	// ForkOf is an earlier chain that this one does not descend from. The cluster has said so,
	// because the follower cannot afford to compare their states.
	ForkOf string `json:"forkOf,omitzero"`
}

// A line is a page of the log; see [client.LogPage]. It omits a digest and a state hash that the lines before it already have.
type line struct {
	After         uint64            `json:"after"` // the Index of the line before, so that a missing line is noticed
	Entries       []client.LogEntry `json:"entries,omitzero"`
	Index         uint64            `json:"index"`
	Digest        string            `json:"digest,omitzero"`
	StateHash     string            `json:"stateHash,omitzero"`
	CompleteUntil int64             `json:"completeUntil,omitzero"`
	Refused       bool              `json:"refused,omitzero"` // the follower stopped here, because the cluster refused its token
}

// A generation is a base and the log after it.
type generation struct {
	path     string
	manifest manifest
	base     client.LogBase
	baseSize int64
	err      error // why some of the fields above could not be read; nil if all could
	headErr  error // likewise for base and baseSize, which are still of use if only the manifest is damaged

	end logEnd // of the lines that were scanned or appended
}

// A logEnd says how far a log goes.
type logEnd struct {
	client.LogPosition
	completeUntil int64 // 0 if no line has a time
	refused       bool
	zeroed        bool // zeros follow the last line, and may have replaced any number of lines
	size          int64
	lastFile      int
}

func (e *logEnd) add(l *line, size int) {
	if len(l.Entries) > 0 {
		e.Index, e.Digest = l.Index, l.Digest
	}
	if l.CompleteUntil != 0 {
		e.completeUntil = l.CompleteUntil
	}
	e.refused = l.Refused
	e.zeroed = e.zeroed && l.Refused // any other line shows that the follower has fetched the lost lines again
	e.size += int64(size)
}

// openGeneration reads the manifest and the first line of the base.
func openGeneration(path string) *generation {
	g := &generation{path: path}
	g.err = missingIsDamage(g.readManifest())
	g.headErr = g.err
	if g.err == nil || isDamage(g.err) {
		g.headErr = missingIsDamage(g.readHead())
	}
	g.err = cmp.Or(g.err, g.headErr)
	return g
}

func missingIsDamage(err error) error {
	if missing, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrNotExist) {
		return damaged("%s is missing", missing.Path)
	}
	return err
}

func (g *generation) file(name string) string { return filepath.Join(g.path, name) }

func (g *generation) readManifest() error {
	text, err := os.ReadFile(g.file(manifestFile))
	switch {
	case err != nil:
		return err
	case !unseal(text, &g.manifest):
		return damaged("%s is damaged", g.file(manifestFile))
	case g.manifest.Format != formatVersion:
		return fmt.Errorf("%s has format %d: %w", g.path, g.manifest.Format, fsm.ErrNewerFormat)
	}
	return nil
}

func (g *generation) readHead() error {
	f, err := os.Open(g.file(baseFile))
	if err != nil {
		return err
	}
	defer f.Close()
	if err := json.NewDecoder(io.LimitReader(f, 4<<10)).Decode(&g.base); err != nil || g.base.ClusterID == "" {
		return damaged("%s is damaged or truncated", f.Name())
	}
	g.end = logEnd{LogPosition: g.base.LogPosition}
	g.baseSize, err = f.Seek(0, io.SeekEnd)
	return err
}

// verifyBase checks the SHA-256 of the base, which works for every feature level.
func (g *generation) verifyBase() error {
	if g.headErr != nil {
		return g.headErr
	}
	f, err := os.Open(g.file(baseFile))
	if err != nil {
		return err
	}
	defer f.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, io.LimitReader(f, g.baseSize-sha256.Size)); err != nil {
		return err
	}
	want, err := io.ReadAll(f)
	if err == nil && !bytes.Equal(want, sum.Sum(nil)) {
		return damaged("%s is damaged or truncated", f.Name())
	}
	return err
}

// loadBase verifies the base, and returns its state.
func (g *generation) loadBase() (*fsm.Machine, error) {
	if err := g.verifyBase(); err != nil {
		return nil, err
	}
	f, err := os.Open(g.file(baseFile))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content := bufio.NewReader(io.LimitReader(f, g.baseSize-sha256.Size))
	_, _ = content.ReadSlice('\n') // the head; if it has no end, the snapshot cannot be read either
	m, err := fsm.RestoreWith(content, blockfile.Temporary())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Name(), err)
	}
	return m, nil
}

// verify checks all checksums, and finds the end of the log.
func (g *generation) verify() error {
	if err := cmp.Or(g.err, g.verifyBase()); err != nil {
		return err
	}
	return g.scan(g.base.Index, skipLine)
}

func skipLine(*line) error { return nil }

// logStart returns the index after which the log begins, which is that of the base. It asks the first line of the log, so that
// the log stays usable however the base is damaged.
func (g *generation) logStart() uint64 {
	f, err := os.Open(g.file(fmt.Sprintf(logName, 1)))
	if err != nil {
		return g.base.Index // a scan will report the fault
	}
	defer f.Close()
	text, _ := bufio.NewReader(f).ReadBytes('\n')
	var first line
	if !unseal(text, &first) {
		return g.base.Index
	}
	return first.After
}

// scan passes each line of the log to visit, and stops at the first one that is damaged or missing. The log must begin after the
// index start.
func (g *generation) scan(start uint64, visit func(*line) error) error {
	g.end = logEnd{LogPosition: g.base.LogPosition}
	g.end.Index = start
	numbers, err := listNumbers(g.path, logName)
	if err != nil {
		return err
	}
	for _, number := range numbers {
		g.end.lastFile = number
		if err := g.scanFile(g.lastLog(), visit); err != nil {
			return err
		}
	}
	if g.end.completeUntil == 0 || g.end.Index < g.manifest.Index {
		return g.errTruncated()
	}
	return nil
}

func (g *generation) lastLog() string { return g.file(fmt.Sprintf(logName, g.end.lastFile)) }

func (g *generation) errTruncated() error {
	return damaged("%s lacks the log after index %d", g.path, g.end.Index)
}

// scanFile ignores a torn last line. Each line is synced before the next one is written, so a crash can tear only the last: it
// then lacks its end, or has zeros in place of a lost sector. The follower repeats such a line in the next file.
func (g *generation) scanFile(path string, visit func(*line) error) error {
	rest, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	for number := 1; bytes.IndexByte(rest, '\n') >= 0; number++ {
		text := rest[:bytes.IndexByte(rest, '\n')+1]
		rest = rest[len(text):]
		var l line
		switch {
		case len(rest) == 0 && bytes.IndexByte(text, 0) >= 0:
			g.end.zeroed = true
			return nil
		case !unseal(text, &l) || !l.isOrdered():
			return damaged("line %d of %s is damaged", number, path)
		case l.After != g.end.Index:
			return damaged("entries are missing before line %d of %s, which follows index %d instead of %d", number, path, l.After, g.end.Index)
		}
		if err := visit(&l); err != nil {
			return err
		}
		g.end.add(&l, len(text))
	}
	if bytes.IndexByte(rest, 0) >= 0 {
		g.end.zeroed = true
	}
	return nil
}

// isOrdered reports whether the entries lead from After to Index.
func (l *line) isOrdered() bool {
	at := l.After
	for _, e := range l.Entries {
		if e.Index <= at {
			return false
		}
		at = e.Index
	}
	return at == l.Index
}

func seal(value any) []byte {
	body, _ := json.Marshal(value) // cannot fail for a line or a manifest
	return fmt.Appendf(nil, "%s %s\n", checksum(body), body)
}

func unseal(text []byte, value any) bool {
	sum, body, _ := bytes.Cut(bytes.TrimSuffix(text, []byte("\n")), []byte(" "))
	return string(sum) == checksum(body) && json.Unmarshal(body, value) == nil
}

func checksum(body []byte) string {
	return fmt.Sprintf("%08x", crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
}

// A failure is an error that matches one of the classes of package client.
type failure struct {
	class   error
	message string
}

func (f *failure) Error() string { return f.message }
func (f *failure) Unwrap() error { return f.class }

func fail(class error, format string, args ...any) error {
	return &failure{class, fmt.Sprintf(format, args...)}
}

func damaged(format string, args ...any) error { return fail(client.ErrVerification, format, args...) }

// isDamage tells a fault in the content from an interruption, a newer format, or a file that cannot be opened.
func isDamage(err error) bool {
	isBad := errors.Is(err, client.ErrVerification) || errors.Is(err, fsm.ErrBadSnapshot)
	return isBad && !errors.Is(err, fsm.ErrNewerFormat)
}
