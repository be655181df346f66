package server

import (
	"context"
	"io"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	logFlushEvery = 100 * time.Millisecond
	logBufferSize = 4 << 20 // bytes
)

// withLog calls do with a logger that writes to out. It returns when all log lines are written.
func withLog(out io.Writer, asJSON bool, level hclog.Level, do func(hclog.Logger) error) error {
	buffer := &logBuffer{out: out, size: logBufferSize}
	log := hclog.New(&hclog.LoggerOptions{Name: "tesd", Level: level, Output: buffer})
	if asJSON {
		log = newJSONLog("tesd", level, buffer)
	}
	ctx, end := context.WithCancel(context.Background())
	var flusher sync.WaitGroup
	flusher.Go(func() {
		buffer.run(ctx, func(lost int) {
			log.Warn("log lines were lost: the log is written faster than it is read", "lines", lost)
		})
	})
	defer flusher.Wait()
	defer end()
	return do(log)
}

// logBuffer writes log lines asynchronously, so that a slow terminal or pipe does not delay requests.
// When full, it drops and counts lines. It is safe for concurrent use.
type logBuffer struct {
	out  io.Writer
	size int

	mu    sync.Mutex
	lines []byte // to be written
	lost  int    // number of lines dropped since the last report
}

// Write adds a line. It never fails.
func (b *logBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.lines)+len(line) > b.size {
		b.lost++
	} else {
		b.lines = append(b.lines, line...)
	}
	return len(line), nil
}

// run flushes until ctx is done and the buffer is empty. It passes drop counts to report, which may log.
func (b *logBuffer) run(ctx context.Context, report func(lost int)) {
	tick := time.NewTicker(logFlushEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			b.flush(report)
		case <-ctx.Done():
			b.flush(report)
			b.flush(func(int) {}) // writes the last report
			return
		}
	}
}

func (b *logBuffer) flush(report func(lost int)) {
	b.mu.Lock()
	lines, lost := b.lines, b.lost
	b.lines, b.lost = make([]byte, 0, len(lines)), 0
	b.mu.Unlock()
	if len(lines) > 0 {
		b.out.Write(lines) // there is no other place to report an error
	}
	if lost > 0 {
		report(lost)
	}
}

// httpLog adapts the error log of an [http.Server]. Accept errors are warnings; the rest, mostly broken
// client connections, is logged at debug level.
type httpLog struct{ log hclog.Logger }

func newHTTPLog(l hclog.Logger) *log.Logger { return log.New(httpLog{l}, "", 0) }

func (l httpLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	if why, ok := strings.CutPrefix(text, "http: Accept error: "); ok {
		l.log.Warn("accept_failed", "error", why)
	} else {
		l.log.Debug(text)
	}
	return len(line), nil
}

// stoppingLog logs the errors of raft as information once its node is stopping. Peers that stop at the same time break their
// connections, which needs nobody's attention. A real failure still makes the node exit with an error.
type stoppingLog struct {
	hclog.Logger
	stopping *atomic.Bool
	isRaft   bool
}

func (l stoppingLog) Named(name string) hclog.Logger {
	return stoppingLog{Logger: l.Logger.Named(name), stopping: l.stopping, isRaft: strings.HasPrefix(name, "raft")}
}

func (l stoppingLog) Error(msg string, args ...any) {
	if l.isRaft && l.stopping.Load() {
		l.Logger.Info(msg, args...)
		return
	}
	l.Logger.Error(msg, args...)
}
